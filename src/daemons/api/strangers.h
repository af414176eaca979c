// SPDX-License-Identifier: Apache-2.0
//
// Decides whether a client without a login is a *stranger*, whom the gate treats as a viewer. That
// is anybody who does not come from
//
//   - a private address, or a network of --trusted_networks,
//   - a node that the daemon knows, or
//   - a process of this machine, which may arrive from the public address of its NAT.
//
// The machine's own subnet does not count, since a provider's other customers may share it.
// Only the connection counts. A header can make its sender a stranger, and never the opposite.

#pragma once

#include "api/gate.h"
#include "net/http.h"

struct strangers;

// A request that has had to wait is passed to `go_on`. -EINVAL: the flag's value is invalid.
int strangers_new(struct env *env, const struct api_trust *trust, http_handler_fn *go_on, void *ctx,
                  struct strangers **ret_strangers, struct error *err);
struct strangers *strangers_free(struct strangers *s);          // NULL is fine; returns NULL
void strangers_add_node(struct strangers *s, const char *host); // a name or an IP address

enum strangers_verdict { STRANGERS_NO, STRANGERS_YES, STRANGERS_LATER };
// STRANGERS_LATER: the request waits for the name service.
enum strangers_verdict strangers_judge(struct strangers *s, struct http_request *r);
// Whether a stranger's request may go on to its route's action. If not, it has been answered.
bool strangers_admit(struct strangers *s, struct http_request *r);
// Responds with 403, and names the flag.
void strangers_refuse(struct strangers *s, struct http_request *r);
