// SPDX-License-Identifier: Apache-2.0
//
// Keys, signing requests and certificates of a secure cluster, on OpenSSL (docs/admin/cluster.md).
//
// All of them are PEM texts; free those that are returned with mem_free(). Times are seconds since
// 1970. Any thread may call these functions. Most take a millisecond or more, so a daemon calls
// them off its loop.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "auth/join_token.h"
#include "base/error.h"

enum {
    PKI_FINGERPRINT_SIZE = 65, // 64 lower-case hexadecimal digits and a NUL
    PKI_NAME_SIZE = 65,
    PKI_HOST_SIZE = 254,
    PKI_HOSTS_MAX = 32,
    PKI_TEXT_SIZE_MAX = 16 * 1024,
    // A certificate is valid from this long before it was issued, for clocks that are behind.
    PKI_CLOCK_SLACK_S = 300,
};

// ---- keys and secrets ----

int pki_make_key(char **ret_key, struct error *err); // ECDSA P-256
// The SHA-256 of the public key of a private key, a certificate or a request.
int pki_fingerprint(const char *pem, char ret_fingerprint[PKI_FINGERPRINT_SIZE], struct error *err);
struct x509_st; // OpenSSL's
int pki_fingerprint_x509(const struct x509_st *certificate,
                         char ret_fingerprint[PKI_FINGERPRINT_SIZE], struct error *err);
// 128 random bits as hexadecimal digits, for a token or a named login.
void pki_make_secret(char ret_secret[JOIN_SECRET_SIZE]);
// The SHA-256 of that text. It is fast enough for a loop.
void pki_hash_secret(const char *secret, char ret_hash[PKI_FINGERPRINT_SIZE]);

// ---- authorities ----

struct pki_authority {
    char *certificate, *key;
    char fingerprint[PKI_FINGERPRINT_SIZE];
    int64_t expires;
};

// Makes a CA that lasts ten years.
int pki_make_authority(int64_t now, struct pki_authority *ret_authority, struct error *err);
// Checks that a site's own CA can sign for servers and clients. Of a chain, it takes the first
// certificate.
int pki_check_authority(const char *certificate, const char *key, int64_t now,
                        struct pki_authority *ret_authority, struct error *err);
// Returns the index of the first host that the CA's name constraints forbid, or `count`.
size_t pki_find_forbidden_host(const struct pki_authority *authority, const char *const *hosts,
                               size_t count, int64_t now);
void pki_authority_free(struct pki_authority *authority);

// ---- requests ----

// `hosts` are names and IP addresses; there may be none.
int pki_make_request(const char *key, const char *const *hosts, size_t host_count,
                     char **ret_request, struct error *err);

struct pki_hosts {
    char names[PKI_HOSTS_MAX][PKI_HOST_SIZE];
    size_t count;
};

// Checks that the holder of a P-256 key has signed the request. The hosts are only its claim.
// `ret_hosts` may be NULL.
int pki_verify_request(const char *request, char ret_key[PKI_FINGERPRINT_SIZE],
                       struct pki_hosts *ret_hosts, struct error *err);

// ---- certificates ----

struct pki_order {
    const char *request; // a verified one; only its key is taken
    enum member_kind kind;
    const char *name;
    const char *voucher;      // only for a person: a fingerprint
    const char *const *hosts; // only for a machine
    size_t host_count;
    int64_t now, lifetime_s; // it never outlasts the CA
};

// Issues a certificate, without the hosts that the CA's name constraints forbid.
int pki_issue(const char *authority_certificate, const char *authority_key,
              const struct pki_order *order, char **ret_certificate, struct error *err);

struct pki_facts {
    enum member_kind kind;
    char name[PKI_NAME_SIZE];
    char voucher[PKI_FINGERPRINT_SIZE]; // "" for a machine
    char key[PKI_FINGERPRINT_SIZE];
    int64_t issued; // PKI_CLOCK_SLACK_S after the start of its validity
    int64_t expires;
};

// These do not check who has signed. They return -EINVAL for a certificate that is not a member's.
int pki_read_certificate(const char *certificate, struct pki_facts *ret_facts, struct error *err);
int pki_read_x509(const struct x509_st *certificate, struct pki_facts *ret_facts,
                  struct error *err);
// The names and addresses in a certificate.
int pki_read_hosts(const char *certificate, struct pki_hosts *ret_hosts, struct error *err);

// Checks that this CA has signed the certificate, and that both are valid at `now`.
int pki_verify(const char *certificate, const char *authority_certificate, int64_t now,
               struct error *err);
