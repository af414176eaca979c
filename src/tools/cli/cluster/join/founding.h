// SPDX-License-Identifier: Apache-2.0
//
// Makes all that the first machine of a secure cluster needs. It writes no file.

#pragma once

#include "net/pki.h"

struct founding_options {
    const char *name;         // of this machine
    const char *const *hosts; // its names and addresses; the others reach it by the first one
    size_t host_count;
    uint16_t port, service_port; // service_port may be 0
    const char *master_key, *agent_key;
    const char *authority_certificate, *authority_key; // a site's own; NULL: make one
    int64_t lifetime_s;                                // of machines' certificates; 0: 30 days
    bool is_locking;
    bool has_defaults, has_dns; // it gets the settings of defaults.h; and among them, those for DNS
    bool is_unstarted;          // it gets only their `unstarted` values
    int64_t now;
};

struct founding {
    char *json;   // for MEMBERSHIP_FOUNDING; it holds the CA's key
    char *roster; // JSON
    char *authority_certificate, *master_certificate, *agent_certificate;
};

int founding_make(const struct founding_options *options, struct founding *ret_founding,
                  struct error *err);
void founding_free(struct founding *founding);
// Issues a certificate for a private key. `order` needs no request. The caller frees the result.
int founding_certify(const struct pki_authority *authority, const char *key, struct pki_order order,
                     char **ret_certificate, struct error *err);
