// SPDX-License-Identifier: Apache-2.0
//
// To add a default: a row here, and one in docs/admin/defaults.md. Only a feature that changes the
// host, opens a port, grants access or departs from Mesos or Marathon belongs here. A protection
// has no setting, and any other good value is its flag's own default.

#include "cli/cluster/join/defaults.h"

#include "base/mem.h"
#include "model/job_access.h"

#define QUOTE(word) #word
#define TEXT_OF(macro) QUOTE(macro)
#define IMAGE_GC                                                                                   \
    "{\"image_disk_headroom\":0.1,\"image_disk_watch_interval\":{\"nanoseconds\":300000000000}}"

const struct cluster_default cluster_defaults[] = {
    {"agent", "node_features", "images,gpus,bridge,dns", .beside_gpus = "images,bridge,dns",
     .unstarted = "images,bridge",
     .effect =
         "Each node that can runs images, for members too. With 'gpus' it offers its NVIDIA GPUs. "
         "It has the "
         "network mesos-bridge, and resolves the cluster's names for new tasks. Open UDP port 789 "
         "between the nodes, for private networks. Admins' tasks "
         "may mount host paths. On a GPU node, a new job that asks for no GPU sees none."},
    {"agent", "reconfiguration_policy", "any",
     .effect =
         "An agent restarts with its tasks after its resources have changed, as by new GPUs."},
    {"agent", "image_gc_config", IMAGE_GC, .unstarted = IMAGE_GC,
     .effect = "When a node's disk is 90% full, it deletes the images that no container uses."},
    {"agent", "publishable_ports", "[1024-9999,20001-29999,32768-55999]",
     .effect = "Any user's app can publish one of these ports, if its node does not use the port. "
               "Rules of ufw for incoming ports do not close it."},
    {"agent", "dns_port", TEXT_OF(DEFAULT_DNS_PORT), .risk = DEFAULT_TAKES_DNS_PORT,
     .effect = "Nodes run dnsmasq, and ask the masters at this port. New instances of apps get "
               "their own /etc/resolv.conf, so the node no longer sees what they mount."},
    {"marathon", "dns_port", TEXT_OF(DEFAULT_DNS_PORT), .risk = DEFAULT_TAKES_DNS_PORT,
     .effect =
         "mesos-marathon answers DNS queries about apps, without a login. Open this port, UDP "
         "and TCP, for the nodes only."},
    {"marathon", "mesos_role", DEFAULT_ROLE, .risk = DEFAULT_CHANGES_ROLE,
     .effect = "Apps can have persistent volumes. Running apps and submitted jobs keep their role. "
               "An app restarts once, when it is next deployed from a file without `role`. A "
               "member must do that before she can scale her app up."},
    {"marathon", "default_runtime", "oci",
     .effect = "New apps and jobs run their images by Docker's rules, and root in the image is not "
               "the node's root. Existing ones, their updates and packages keep their rules."},
    {"marathon", "job_access", JOB_ACCESS_QUEUE,
     .effect = "On any node, a job can list, submit and cancel jobs as its user. So can root on "
               "that node, while the job runs there. A job that root submits to a master has all "
               "of that user's rights as a member."},
    {"marathon", "enable_features", "gpu_resources", .risk = DEFAULT_OPENS_GPUS,
     .effect = "Apps and cron jobs may ask for GPUs."},
    {"master", "filter_gpu_resources", "false", "true", .risk = DEFAULT_OPENS_GPUS,
     .effect = "A node whose GPUs are found stays open to all frameworks."},
    {"master", "agent_silence_timeout", "10secs",
     .effect = "A node that has been silent for 10 seconds gets no new tasks, also while no "
               "mesos-marathon runs."},
};

const size_t cluster_default_count = ARRAY_COUNT(cluster_defaults);
