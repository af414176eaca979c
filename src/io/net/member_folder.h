// SPDX-License-Identifier: Apache-2.0
//
// Writes the folder of a member machine, for `mesos cluster init` and `join`, and for the door
// (docs/door.md lists its files). Each file is replaced in one step. All of this may block.

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "auth/roster.h"
#include "net/pki.h"

// What machine.json holds: how this machine was set up.
struct member_machine {
    char name[PKI_NAME_SIZE];
    enum member_kind kind;       // a master machine is an agent too
    char address[PKI_HOST_SIZE]; // by which the others reach it
    bool address_is_given;       // by an operator, so it never changes by itself
    uint16_t port, service_port; // of its master and service; 0 on an agent machine
};

int member_folder_read_machine(const char *folder, struct member_machine *ret_machine,
                               struct error *err);
int member_folder_write_machine(const char *folder, const struct member_machine *machine,
                                struct error *err);

// `file` is "key.pem" or "cert.pem".
int member_folder_read_pem(const char *folder, enum member_kind kind, const char *file,
                           char **ret_pem, struct error *err);
int member_folder_write_pem(const char *folder, enum member_kind kind, const char *file,
                            const char *pem, struct error *err);

// -ENOENT: the folder is no member's.
int member_folder_read_roster(const char *folder, struct roster **ret_roster, struct error *err);
// Writes ca.pem, and then roster.json.
int member_folder_write_roster(const char *folder, const struct roster *roster, struct error *err);
