// SPDX-License-Identifier: Apache-2.0
//
// Lists of masters, and what a master answers when it is asked who leads. This is the part of
// leader_watch.h that needs no HTTP client.
//
//   GET /meseta/leader[?seen=TAG]
//   {"self": ID, "leader": ID or "", "masters": ["m1:5050", ...], "tag": TAG}
//
// A master names itself as the leader only once it serves. It then adds "cluster", and perhaps
// "former_cluster" (model/cluster_id.h) and "provisional" (masterd/identity.h). With `seen`, it
// holds the response until the tag changes, or for LEADER_HOLD_NS.

#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/buf.h"
#include "base/error.h"
#include "base/timer.h"
#include "model/cluster_id.h"
#include "net/address.h"

#define LEADER_PATH "/meseta/leader"
#define LEADER_HOLD_NS (30 * NS_PER_S)
// "ID m1:5050,m2:5050": a leader that has peers sends this to agents and schedulers that connect.
#define MASTERS_HEADER "Meseta-Masters"
// A leader sends its cluster_claim_text to them. A scheduler sends its own id with SUBSCRIBE.
#define CLUSTER_HEADER "Meseta-Cluster"
// An agent sends its host name and CLUSTER_HEADER, so that another cluster's leader can name it.
#define AGENT_HEADER "Meseta-Agent"

enum { MASTER_LIST_MAX = 16, MASTER_ID_SIZE = ADDRESS_HOST_SIZE + 8, LEADER_VIEW_SIZE_MAX = 16384 };

struct master_list {
    size_t count;
    struct address items[MASTER_LIST_MAX];
};

// Parses addresses (address_parse_master) between commas or line breaks, or "file:///path" to a
// file with these. An address that is repeated counts once.
int master_list_parse(const char *text, struct master_list *ret_list, struct error *err);
// Adds an address, unless the list has it or is full.
void master_list_add(struct master_list *list, const struct address *address);
bool master_list_has(const struct master_list *list, const struct address *address);
bool master_list_has_tls(const struct master_list *list); // whether one has https://
void master_list_put(const struct master_list *list, struct buf *out);

// One master's answer. The empty texts mean "unknown".
struct leader_view {
    char self[MASTER_ID_SIZE];
    char leader[MASTER_ID_SIZE];
    char tag[MASTER_ID_SIZE];
    struct master_list masters;
    struct cluster_claim cluster; // only from a master that leads
};

bool leader_view_leads(const struct leader_view *view); // whether its sender leads
// -EBADMSG: it is no such answer. Addresses that cannot be parsed are left out.
int leader_view_parse(const char *json, size_t size, struct leader_view *ret_view,
                      struct error *err);
// Masters of Apache Mesos lack LEADER_PATH. This makes a view from the
// Location of their /redirect (NULL: no leader). Addresses serve as ids.
void leader_view_from_redirect(const struct address *sender, const char *location,
                               struct leader_view *ret_view);
// Parses a MASTERS_HEADER as its sender's view. -EBADMSG: it is malformed.
int leader_view_from_header(const char *value, struct leader_view *ret_view);
