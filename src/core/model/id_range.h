// SPDX-License-Identifier: Apache-2.0
//
// The ranges of user and group ids that containers with OciInfo have on the nodes. Each owner has
// one range. The master takes it from the *area* that --oci_ids names.

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"

// Above /etc/subuid's default (to 600100000), systemd's containers (to 1879048191) and sssd's
// mapping (to 2000200000). Below systemd's foreign ids (from 2147352576), and so below 2^31, where
// FreeIPA's subordinate ids begin and some programs take ids for negative.
#define ID_AREA_DEFAULT "2000224256-2147352575"

// In the offers of an agent that can run such containers, and only from a master that gives ranges.
#define OCI_ATTRIBUTE "mesos_oci"

enum { ID_RANGE_SIZE = 65536, ID_OWNER_SIZE_MAX = 255 };

struct id_area {
    uint32_t first_id;    // a multiple of ID_RANGE_SIZE
    uint32_t range_count; // not 0
};

// Reads "FIRST-LAST".
int id_area_parse(const char *text, struct id_area *ret_area, struct error *err);

// Whether any area could have a range that begins there.
bool id_range_is_valid(uint32_t first_id);

enum id_file {
    ID_FILE_PASSWD,
    ID_FILE_GROUP,
    ID_FILE_SUBORDINATE, // /etc/subuid or /etc/subgid
};
// Returns the name in the first line of the file's `text` that has an id of the range, or NULL. It
// cuts `text` into pieces, and skips lines that it cannot read.
const char *id_range_find_holder(uint32_t first_id, enum id_file kind, char *text);
