// SPDX-License-Identifier: Apache-2.0
//
// The defaults of a complete cluster, in one table. `mesos cluster init` stores them as cluster
// settings, and `mesos cluster adopt-defaults` does so in a cluster that exists. A daemon knows
// nothing of them, so neither an upgrade nor a daemon that is started by hand gets them.

#pragma once

#include <stddef.h>

#define DEFAULT_ROLE "services"
#define DEFAULT_DNS_PORT 8053

// What must be judged before a running cluster gets a default (cli_adopt.c).
enum default_risk {
    DEFAULT_IS_SAFE,
    DEFAULT_CHANGES_ROLE,   // rules for the former role would no longer hold
    DEFAULT_OPENS_GPUS,     // GPU nodes would no longer be kept for work that wants GPUs
    DEFAULT_TAKES_DNS_PORT, // the port may be taken, or DNS may be on at another port
};

struct cluster_default {
    const char *daemon; // "master", "marathon" or "agent"
    const char *name;   // of its flag
    const char *value;  // every node must start with it, whatever that node lacks
    const char *usual;  // of a master: what /flags shows if nobody has set it, or NULL for nothing
    enum default_risk risk;
    const char *beside_gpus; // the value for a cluster that has GPU nodes already; NULL: `value`
    // The value of `init --no-start`, which must suit any flags that a script gives its daemons.
    const char *unstarted; // NULL: none is stored
    const char *effect;    // sentences for the preview, with the cost
};

extern const struct cluster_default cluster_defaults[];
extern const size_t cluster_default_count;
