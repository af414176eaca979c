// SPDX-License-Identifier: Apache-2.0
//
// The connections between the members of a group. They are links (net/link.h) to the daemons' own
// ports, with the daemons' TLS. A member sends on links that it has opened, and receives on links
// that it has accepted. So it takes messages only from those that have shown the password.
// In a secure cluster both ends must have a master's key, and need no password.
//
// Messages may be lost. A link is opened for the first message, and again when it has broken or
// gone silent. Its host is resolved each time. In a secure cluster the roster says where a
// member is.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "env/env.h"
#include "net/http.h"

#define MEMBER_LINK_PATH "/members/link"

struct member_links;

struct member_links_callbacks {
    // A negative result closes the link that the message came by.
    int (*on_message)(void *ctx, const void *data, size_t size, struct error *err);
    // The link to that member was closed or refused. A link that has only gone silent does not
    // count.
    void (*on_lost)(void *ctx, const char *name);
};

// `credential`: the path of the file with the password, or NULL. `is_plain`: links use no TLS.
int member_links_new(struct env *env, const char *credential, bool is_plain,
                     const struct member_links_callbacks *callbacks, void *ctx,
                     struct member_links **ret_links, struct error *err);
// NULL is fine; returns NULL.
struct member_links *member_links_free(struct member_links *links);

void member_links_send(struct member_links *links, const char *name, const void *data, size_t size);
// Whether messages have lately gone to that member.
bool member_links_has(const struct member_links *links, const char *name);
// Why the request is no member's: it lacks the group's password, or a master's key. NULL: it is
// one.
const char *member_links_find_lack(const struct member_links *links, const struct http_request *r);
// The value of the header Authorization for other members. NULL: the group has no password.
const char *member_links_authorization(const struct member_links *links);
// In a secure cluster: ends the links of machines that the roster lists no longer.
void member_links_cut_removed(struct member_links *links);
// Responds to a trusted request for MEMBER_LINK_PATH.
void member_links_accept(struct member_links *links, struct http_request *r);

// Why the last link to that member has failed. NULL: it works, or was never needed.
const char *member_links_problem(const struct member_links *links, const char *name);
// What the link shows of a member, whether its own messages arrive or not.
enum member_presence {
    MEMBER_ABSENT,
    MEMBER_AWAITED, // the first try has just begun
    MEMBER_PRESENT, // it takes our messages, or refuses our password or our TLS
};
enum member_presence member_links_presence(const struct member_links *links, const char *name);
// Whether the holder of this key takes that member's messages, at the address in the roster.
bool member_links_reaches(const struct member_links *links, const char *name, const char *key);
// Whether that member has accepted our link at this IP address of its machine.
bool member_links_ends_at(const struct member_links *links, const char *name, const char *ip);
// How many messages were dropped because their link was down or full.
uint64_t member_links_dropped(const struct member_links *links);
