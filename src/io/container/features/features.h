// SPDX-License-Identifier: Apache-2.0
//
// --node_features: abilities that the agent switches on if its node has what they need. One value
// of the flag therefore suits all nodes of a cluster, unlike --isolation.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/error.h"

struct containerizer;
struct containerizer_options;

enum feature { FEATURE_IMAGES, FEATURE_GPUS, FEATURE_BRIDGE, FEATURE_DNS, FEATURE_COUNT };

enum feature_state {
    FEATURE_OFF,     // the flag does not name it
    FEATURE_ON,      // it works
    FEATURE_NONE,    // the node has no such hardware, and lacks nothing
    FEATURE_MISSING, // the node lacks something for it
};

struct feature_finding {
    enum feature_state state;
    struct error what; // its text tells what was found, or what is missing and how to get it
    bool is_lost;      // it is missing, and was on at an earlier start
};

struct features {
    struct feature_finding all[FEATURE_COUNT];
    bool seeks_gpus;            // gpu/nvidia is on by this flag, so the node may have no GPU
    const char *networks_dir;   // has the configuration of mesos-bridge; NULL: there is no bridge
    const char *bridge_address; // the node's own address on that bridge; or NULL
    struct resolver *resolver;  // resolver.c
    uint32_t overlay_subnet, overlay_prefix; // The prefix is 0 if the node has no overlay.
};

// Checks --node_features and the subnets.
int features_check(const struct containerizer_options *options, struct error *err);
// Tries each named feature, and adds its options and isolators. Call it before the isolators start.
void features_choose(struct containerizer *c);
// Notes the GPUs, logs all findings, and writes them to FEATURES_FILE. Call it after the recovery.
void features_report(struct containerizer *c);

// In the runtime directory, for `mesos cluster init` and `join`. A line is "NAME STATE TEXT".
#define FEATURES_FILE "features"

const char *feature_name(enum feature feature);
const char *feature_state_name(enum feature_state state);
const struct feature_finding *features_find(const struct containerizer *c, enum feature feature);

// Appends the parts that missing features leave out, as a list of model/broken_parts.h. They keep
// work away, but are no problem in `mesos status` unless they are lost, since a node need not have
// every feature.
void features_put_lacks(const struct containerizer *c, struct buf *list);

// Whether the node has a GPU of NVIDIA, with or without a driver.
bool features_see_nvidia_gpu(void);

// ---- for the files of this directory ----

// Returns the path of a program in the agent's PATH or in the usual directories, in the
// containerizer's arena; or NULL.
const char *features_find_program(struct containerizer *c, const char *name);
// Runs `trial` on a thread of its own, which may enter new namespaces. Returns the trial's result.
int features_try_on_thread(int (*trial)(void));
// Fails unless containers can have mounts of their own.
int features_try_mounts(const struct containerizer *c, struct error *what);

// A trial returns 0 with what it has found in `what`, or a negative code with what is missing.
int bridge_try(struct containerizer *c, struct error *what);
int bridge_check_subnets(const struct containerizer_options *options, struct error *err);
