// SPDX-License-Identifier: Apache-2.0
//
// Identifies a client of a secure cluster: by its certificate, by a service account's secret, or
// because a master speaks for it. Used by login.c.

#pragma once

#include "api/gate.h"
#include "auth/credentials.h"
#include "net/tls_trust.h"

struct identities;

// Follows the name in API_FOR_HEADER if that is a login of a file. The receiver cannot tell, since
// its roster may lack a new account, and only the ACLs limit such a login.
#define IDENTITY_OF_FILE ";file"
// Follows the name if only an agent has vouched for the person. The receiver's roster may already
// have her as an admin.
#define IDENTITY_OF_AGENT ";agent"

// Both arguments must outlive the result.
struct identities *identities_new(const struct roster *roster, const struct acls *acls);
struct identities *identities_free(struct identities *all); // NULL is fine; returns NULL
// Call it when the roster or the ACLs have changed. A principal is gone once its key is revoked, or
// its rank, its Unix account or its secret is another.
void identities_refresh(struct identities *all);

// Refuses a certificate that this roster has ended, whatever the handshake has found.
int identity_check_standing(const struct roster *roster, const struct tls_peer *peer,
                            struct error *err);
// Refuses a login of a file whose name the roster lists. It would get that account's rank.
int identity_check_file_login(const struct roster *roster, const char *name, struct error *err);

// Whether only an agent has vouched for this person.
bool identity_is_of_agent(const struct principal *who);

// These return NULL and a sentence for the client if it does not count.
const struct principal *identities_by_certificate(struct identities *all,
                                                  const struct tls_peer *peer, struct error *err);
// `value` is that of API_FOR_HEADER. `peer` may be NULL.
const struct principal *identities_by_master(struct identities *all, const struct tls_peer *peer,
                                             const char *value, struct error *err);
// NULL: there is no such named login, or it has another secret.
const struct principal *identities_by_login(struct identities *all, const struct credential *given);
// Whether the login is right, but held after a restore (auth/hold.h).
bool identity_is_held(const struct roster *roster, const struct credential *given);
