// SPDX-License-Identifier: Apache-2.0
//
// Resolves an image's USER with the image's own /etc/passwd and /etc/group, as Docker does. The
// image's author has written all three, so any bytes are possible. mesos-containerizer compiles
// this too: it uses only the C library, and allocates nothing.

#pragma once

#include <stddef.h>
#include <stdint.h>

enum { OCI_ID_COUNT = 65536, OCI_GROUPS_MAX = 1024, OCI_HOME_SIZE = 1024 };

// A part of a text, without a NUL at its end.
struct oci_text {
    const char *data;
    size_t size;
};

struct oci_account {
    uint32_t uid, gid;               // inside the container, so below OCI_ID_COUNT
    uint32_t groups[OCI_GROUPS_MAX]; // `gid` comes first
    size_t group_count;
    char home[OCI_HOME_SIZE];
};

enum oci_account_result {
    OCI_ACCOUNT_FOUND,
    OCI_ACCOUNT_NO_USER,
    OCI_ACCOUNT_NO_GROUP,
    OCI_ACCOUNT_LARGE_ID, // the uid or the gid is not below OCI_ID_COUNT
};

// `wanted` is USER or USER:GROUP; each is a name or a number, and an empty user is root. A number
// needs no entry. With a GROUP, the user loses the groups that list her as a member.
enum oci_account_result oci_account_find(const char *wanted, struct oci_text passwd,
                                         struct oci_text group, struct oci_account *ret_account);
