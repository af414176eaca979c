// SPDX-License-Identifier: Apache-2.0
//
// The optional parts of an agent that some tasks need. An agent tells the master which of them are
// broken, as a *list*: a text of names, each followed by a newline. The master offers no resource
// of such a part. Plugins are not resources, so offers also name the parts, in an attribute.

#pragma once

#include "base/arena.h"
#include "model/resource_entry.h"

#define BROKEN_PARTS_ATTRIBUTE "mesos_broken_parts"
// Before the root of a MOUNT or PATH disk, as the agent's resources spell that root.
#define BROKEN_DISK_PREFIX "disk:"
#define BROKEN_GPUS_PREFIX "gpus:" // before the number of failed GPUs that no task holds
#define BROKEN_VOLUMES "volumes"   // the persistent volumes in the work directory

// A set of parts has these bits. MOUNT and PATH disks have no bit.
enum agent_part {
    AGENT_PART_GPUS = 1 << 0,
    AGENT_PART_VOLUMES = 1 << 1,
    AGENT_PART_CNI = 1 << 2,
    AGENT_PART_VOLUME_DRIVERS = 1 << 3,
    AGENT_PART_SECRETS = 1 << 4,
    AGENT_PART_IMAGES = 1 << 5,
    // The runtime `oci`. No list names it: an agent lacks it unless the master says otherwise, with
    // OCI_ATTRIBUTE, since Apache's agents and masters know nothing of it.
    AGENT_PART_OCI = 1 << 6,
    AGENT_PART_BRIDGE = 1 << 7,     // the bridge for that runtime; likewise, with BRIDGE_ATTRIBUTE
    AGENT_PART_GPU_SHARES = 1 << 8, // likewise, with GPU_SHARES_ATTRIBUTE
    AGENT_PART_OVERLAY = 1 << 12,   // likewise, with OVERLAY_ATTRIBUTE
    // The master adds these to the attribute, by the agents' probes (master/probes.h).
    AGENT_PART_BRIDGE_TRAFFIC = 1 << 13,
    AGENT_PART_OVERLAY_TRAFFIC = 1 << 14,
    AGENT_PART_BRIDGE_LAUNCH = 1 << 15, // no container can start on the bridge
    AGENT_PARTS_TRAFFIC = AGENT_PART_BRIDGE_TRAFFIC | AGENT_PART_OVERLAY_TRAFFIC,
    AGENT_PARTS_PROBED = AGENT_PARTS_TRAFFIC | AGENT_PART_BRIDGE_LAUNCH,
};

// Returns the set of the parts in a list, or in an attribute's text. It skips unknown names, and
// takes NULL for an empty list.
unsigned broken_parts_read(const char *text);
// Returns the attribute's text for a set, such as "network/cni,secret_resolver".
char *broken_parts_text(struct arena *arena, unsigned parts);
// Returns NULL for the disk of the work directory. `source` may be NULL.
const char *broken_parts_disk_root(const Mesos__V1__Resource__DiskInfo__Source *source);
// Returns the number after BROKEN_GPUS_PREFIX, or 0. `list` may be NULL.
int64_t broken_parts_gpu_count(const char *list);
// Subtracts what the list withholds. Unreserved GPUs go before reserved GPUs.
void broken_parts_withhold(const char *list, struct resources *available);
// Whether the resource belongs to a part in the list. This fits resources_filter.
bool broken_parts_have_resource(const struct resource_entry *entry, const void *list);
