// SPDX-License-Identifier: Apache-2.0
//
// DNS messages (RFC 1035, with EDNS of RFC 6891): parses a query, and builds its response.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"

enum {
    DNS_HEADER_SIZE = 12, // so this is also where the question's name begins
    DNS_LABEL_MAX = 63,
    DNS_NAME_MAX = 253,      // as text
    DNS_UDP_SIZE_MAX = 1232, // fits into one packet on any IPv6 path
};

enum dns_type {
    DNS_A = 1,
    DNS_NS = 2,
    DNS_SOA = 6,
    DNS_AAAA = 28,
    DNS_SRV = 33,
    DNS_OPT = 41,
    DNS_IXFR = 251,
    DNS_AXFR = 252,
    DNS_ANY = 255,
};

enum dns_code {
    DNS_NOERROR = 0,
    DNS_FORMERR = 1,
    DNS_SERVFAIL = 2,
    DNS_NXDOMAIN = 3,
    DNS_NOTIMP = 4,
    DNS_REFUSED = 5,
    DNS_BADVERS = 16,
};

struct dns_query {
    enum dns_code code; // other than DNS_NOERROR: respond with just that
    uint16_t id, flags, type;
    // In lower case, without the final dot. A byte that no name of ours has is a '?'.
    char name[DNS_NAME_MAX + 1];
    uint8_t question[DNS_NAME_MAX + 6]; // as it came
    size_t question_size;               // 0: it could not be parsed
    bool is_udp, has_edns, wants_dnssec;
    size_t size_max; // of the response
};

// Returns false if the bytes get no response. A name outside `domain` is refused.
bool dns_read(const void *data, size_t size, bool is_udp, const char *domain,
              struct dns_query *ret_query);
// Whether `name` is `domain`, or lies below it.
bool dns_is_in(const char *name, const char *domain);
// Whether it consists of labels of 1 to 63 bytes, and is not too long.
bool dns_is_name(const char *name);

enum dns_section { DNS_ANSWER, DNS_AUTHORITY, DNS_ADDITIONAL };

struct dns_response {
    const struct dns_query *query;
    struct buf *out;
    uint32_t ttl;
    uint16_t counts[3]; // by section
    bool is_full;       // a record did not fit, so no more are added
    bool is_cut;        // that record was not an additional one
};

// Replaces the contents of `out`. Add the records in the order of their sections.
struct dns_response dns_begin(const struct dns_query *query, uint32_t ttl, struct buf *out);
// Adds an A or AAAA record if the query asks for that type. Ignores a text that is no IP address.
void dns_add_address(struct dns_response *r, const char *ip);
// Returns the position of `target` in the message, for dns_add_glue.
size_t dns_add_srv(struct dns_response *r, uint16_t port, const char *target);
// Adds the address of the name at that position as an additional record.
void dns_add_glue(struct dns_response *r, size_t name_at, const char *ip);
// Adds the zone's NS or SOA record. The question's name lies in `domain`.
void dns_add_zone(struct dns_response *r, enum dns_section section, enum dns_type type,
                  const char *domain);
void dns_finish(struct dns_response *r, enum dns_code code);

void dns_respond_empty(const struct dns_query *query, enum dns_code code, struct buf *out);
// Whether a response says what the name has, or that it does not exist.
bool dns_is_answer(const struct buf *response);
size_t dns_count_answers(const struct buf *response); // 0 for an empty buffer
// Rewrites a response for another query with the same name and type.
void dns_readdress(const struct dns_query *query, struct buf *response);
