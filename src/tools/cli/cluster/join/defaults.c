// SPDX-License-Identifier: Apache-2.0
//
// To add a default: a row here, and one in docs/admin/defaults.md.

#include "cli/cluster/join/defaults.h"

#include "base/mem.h"
#include "model/compatibility.h"
#include "model/job_access.h"
#include "net/launch_ports.h"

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
    {"agent", "probe_network", "true",
     .effect =
         "Nodes with the bridge switch IP forwarding on, and keep trying it and UDP port 789. "
         "A blocked path is a problem in `mesos status`, and apps avoid its node."},
    {"agent", "reconfiguration_policy", "any",
     .effect =
         "An agent restarts with its tasks after its resources have changed, as by new GPUs."},
    {"agent", "image_gc_config", IMAGE_GC, .unstarted = IMAGE_GC,
     .effect = "When a node's disk is 90% full, it deletes the images that no container uses."},
    {"agent", "isolate_gpus", "true",
     .effect = "On a node that offers its NVIDIA GPUs, a new task can open only those that it has "
               "requested."},
    {"agent", "private_job_shm", "true",
     .effect = "Each new job gets an empty /dev/shm, which is freed when the job ends. Jobs that "
               "pass files to each other there need MESOS_PRIVATE_SHM=0."},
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
    {"marathon", "app_log_size", "10MB",
     .effect = "New instances of apps and pods keep only the last 50MB of stdout, and of stderr."},
    {"marathon", "auto_mem_limit", "4GB",
     .effect = "A Compose service without a memory limit reserves 128MB, and may use up to 4GB, "
               "unless its owner has a limit on memory. A role's quota counts only the 128MB."},
    {"marathon", "personal_groups", "true",
     .effect = "A member can no longer take the group /ann, or a volume name such as ann.data, if "
               "ann is another user. She keeps the groups and volumes that she has."},
    {"marathon", "compatibility_level", COMPATIBILITY_0_5,
     .effect =
         "Changes only a cluster that came straight from 0.4.0 or earlier. Users' limits then "
         "count their apps, cron jobs and frameworks, which may have to wait. Slurm's commands "
         "show nodes by name. docs/admin/upgrading.md lists the rest."},
    {"marathon", "owned_domains", "true",
     .effect = "A member can no longer take a host name below or above another owner's name, or an "
               "id such as /web-shop or shop.backup, if shop is a project or another user. She "
               "keeps the names, groups and cron jobs that she has."},
    {"marathon", "owner_limits", "standard",
     .effect = "Members can store only so much for each owner, such as 300 apps and 1,000 routes. "
               "An owner keeps what she has, but only the newest 16MB of earlier versions."},
    {"marathon", "request_before_ready", "true",
     .effect = "A new instance with a host name gets traffic only once its first route answers "
               "with a status below 500. An app whose route always fails needs a health check."},
    {"marathon", "rollback_skips_steps", "true",
     .effect = "A stack's rollback no longer repeats the former one-time steps, such as a "
               "migration. `mesos app restart STACK/STEP` runs a step."},
    {"marathon", "headroom", "0.2",
     .effect = "Batch jobs leave room for one node's stateless instances, a rolling update and "
               "`mesos app run`, up to a fifth of the cluster. Without apps they leave nothing."},
    {"marathon", "job_access", JOB_ACCESS_QUEUE,
     .effect = "On any node, a job can list, submit and cancel jobs as its user. So can root on "
               "that node, while the job runs there. A job that root submits to a master has all "
               "of that user's rights as a member."},
    {"marathon", "job_requeue", "true",
     .effect = "A new job of sbatch starts again when its node fails, as under Slurm. A script "
               "that must not run twice needs --no-requeue."},
    {"marathon", "job_node_names", "true",
     .effect = "In new jobs, $SLURM_JOB_NODELIST, $SLURMD_NODENAME and %N have the nodes' names "
               "where those resolve, and not their addresses."},
    {"marathon", "enable_features", "gpu_resources", .risk = DEFAULT_OPENS_GPUS,
     .effect = "Apps and cron jobs may ask for GPUs."},
    {"marathon", "election_timeout", "2secs",
     .effect = "A standby mesos-marathon takes over after 2 seconds of silence."},
    {"marathon", "launch_ports", LAUNCH_PORTS_DEFAULT,
     .effect = "MPI in new jobs listens only on these TCP ports. That overrides ports in MPI's own "
               "configuration files, so a firewall must open this range between the nodes."},
    {"master", "launch_ports", LAUNCH_PORTS_DEFAULT, .effect = "The same for mesos-mpirun."},
    {"master", "filter_gpu_resources", "false", "true", .risk = DEFAULT_OPENS_GPUS,
     .effect = "A node whose GPUs are found stays open to all frameworks."},
    {"master", "confine_projects", "true", "false",
     .effect = "A project gets no paths of a node, and not its network, until `mesos project "
               "allow`. Work that has them keeps running, but cannot be changed. Projects' jobs "
               "wait for a node with the bridge."},
    {"master", "backup_dir", DEFAULT_BACKUP_DIR,
     .effect = "Each master saves the whole cluster there every hour, with its keys, and keeps the "
               "last 24 backups."},
    {"master", "agent_silence_timeout", "10secs",
     .effect = "A node that has been silent for 10 seconds gets no new tasks, also while no "
               "mesos-marathon runs."},
};

const size_t cluster_default_count = ARRAY_COUNT(cluster_defaults);
