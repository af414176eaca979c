// SPDX-License-Identifier: Apache-2.0
//
// The flags of mesos-agent. One table has the flags that work. The other has flags of Mesos that
// this agent does not implement. Scripts that pass those with their defaults keep working, and
// other values get a clear error.

#include "agentd/flags.h"

#include <dirent.h>
#include <errno.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "agentd/health/gpus.h"
#include "agentd/health/health.h"
#include "agentd/published_ports.h"
#include "base/buf.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/timer.h"
#include "base/variables.h"
#include "container/default_limits.h"
#include "container/features/features.h"
#include "container/image_use.h"
#include "container/isolation.h"

#define NAMED(member, name, ...) FLAG_ROW(struct agent_flags, member, name, NULL, __VA_ARGS__)
// A flag has the name of its member: in struct agent_flags, or in the options of the containerizer
// or of the core. There the member of a duration ends in _ns.
#define ROW(name, ...) NAMED(name, #name, __VA_ARGS__)
#define CONTAINER(name, ...) NAMED(container.name, #name, __VA_ARGS__)
#define CONTAINER_TIME(name, text, options, help)                                                  \
    NAMED(container.name##_ns, #name, FLAG_DURATION, text, options, help)
#define CORE(name, ...) NAMED(core.name, #name, __VA_ARGS__)
#define CORE_TIME(name, text, options, help)                                                       \
    NAMED(core.name##_ns, #name, FLAG_DURATION, text, options, help)

static char isolation_help[4096]; // filled in by agent_flags_tables

static const struct flag rows[] = {
    ROW(master, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_REQUIRED | FLAG_URL,
        "The masters, as host1:port1,host2:port2,... One of them will do, since it names the "
        "others. With --membership, the default is the roster's masters. "
        "Or the ZooKeeper where masters elect their leader: "
        "zk://[user:password@]host1:port1,host2:port2,.../path. May be file:///path of a file with "
        "the same in it."),
    CORE(cluster_id, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_NOT_EMPTY,
         "Not in Mesos. The id of the cluster that this agent belongs to, as 'mesos cluster-id' "
         "prints it. Not given: the first one that admits it. With another id, an agent without "
         "tasks moves to that cluster."),
    NAMED(daemon.port, "port", FLAG_INT, "5051", FLAG_MACHINE | FLAG_LOCAL,
          "The port to listen on."),
    CONTAINER(work_dir, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_REQUIRED,
              "Where sandboxes lie. It must survive restarts; /tmp is no good place."),
    CONTAINER(runtime_dir, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_NOT_EMPTY,
              "Where the state of running containers lies, until the machine restarts. "
              "Without it: /var/run/mesos for root, else a directory in work_dir."),
    CONTAINER(
        launcher_dir, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_NOT_EMPTY,
        "Where mesos-executor, mesos-containerizer and the other helpers lie. Without it: beside "
        "this program, or in ../libexec/mesos from there."),
    CONTAINER(
        launcher, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_NOT_EMPTY,
        "How containers are started: linux (cgroups and namespaces) or posix. Without it: linux "
        "for root."),
    CONTAINER(isolation, FLAG_TEXT, "posix/cpu,posix/mem", FLAG_CLUSTER, isolation_help),
    CONTAINER(container_limits, FLAG_TEXT, NULL, FLAG_CLUSTER,
              "What to limit for each container, beside what --isolation says: cpus,mem,pids or "
              "some of them. The agent "
              "adds the isolators, and holds containers to their cpus and keeps them out of swap. "
              "It warns of each limit "
              "that the machine lacks, and starts without it."),
    CONTAINER(node_features, FLAG_TEXT, NULL, FLAG_CLUSTER,
              "Not in Mesos. What to switch on if this node can: images,gpus,bridge,dns or some of "
              "them. The agent adds the isolators. It says what the node lacks for a feature, and "
              "starts without that feature. `mesos cluster init` sets all four."),
    CONTAINER(probe_network, FLAG_BOOL, "true", FLAG_CLUSTER,
              "Not in Mesos. With the feature 'bridge', the agent keeps trying the network of "
              "containers. The status names a failure, and apps that can run elsewhere do so."),
    CONTAINER(bridge_subnet, FLAG_TEXT, "10.213.0.0/22", FLAG_CLUSTER | FLAG_NOT_EMPTY,
              "Not in Mesos. With the feature 'bridge': the addresses of the network mesos-bridge. "
              "All nodes may have the same."),
    ROW(publishable_ports, FLAG_TEXT, NULL, FLAG_CLUSTER,
        "Not in Mesos. The ports that any user's app may get as its `publishedPort`, such as "
        "[1024-9999]. The ports of the cluster's daemons, and those in use, are never given."),
    CONTAINER(private_subnet, FLAG_TEXT, "10.214.0.0/15", FLAG_CLUSTER | FLAG_NOT_EMPTY,
              "Not in Mesos. With the feature 'bridge': the addresses of private networks, half of "
              "them for containers. All nodes must have the same."),
    CONTAINER(dns_port, FLAG_INT, "0", FLAG_CLUSTER,
              "Not in Mesos. With the feature 'dns': the --dns_port of the masters' "
              "mesos-marathon."),
    CONTAINER(dns_domain, FLAG_TEXT, "mesos", FLAG_CLUSTER | FLAG_NOT_EMPTY,
              "Not in Mesos. With the feature 'dns': the --dns_domain of the masters' "
              "mesos-marathon."),
    CONTAINER(cgroups_pids_max, FLAG_SIZE, NULL, FLAG_CLUSTER,
              "How many processes and threads a container may have (with cgroups/pids). Not given: "
              "15% of the "
              "machine's with 'pids' in --container_limits, and else any number."),
    CONTAINER(cgroups_hierarchy, FLAG_TEXT, "/sys/fs/cgroup", FLAG_MACHINE | FLAG_LOCAL,
              "Where cgroups are mounted."),
    CONTAINER(cgroups_root, FLAG_TEXT, "mesos", FLAG_MACHINE | FLAG_LOCAL,
              "The cgroup beneath which containers get theirs. Without root it is in the cgroup "
              "that is delegated to the agent."),
    CONTAINER(systemd_enable_support, FLAG_BOOL, "true", FLAG_MACHINE | FLAG_LOCAL,
              "Keep tasks out of the agent's systemd unit, in a scope of their own. An agent "
              "without root asks the user's systemd for one if it needs cgroups."),
    CONTAINER(systemd_runtime_directory, FLAG_TEXT, "/run/systemd/system",
              FLAG_MACHINE | FLAG_LOCAL, "The directory that exists only where systemd runs."),
    CONTAINER(cgroups_enable_cfs, FLAG_BOOL, "false", FLAG_CLUSTER,
              "Hold containers to their cpus also while others are idle."),
    CONTAINER(
        revocable_cpu_low_priority, FLAG_BOOL, "true", FLAG_CLUSTER,
        "Give containers with revocable cpus a hundredth of the weight that others have when cpus "
        "are scarce (with cgroups/cpu)."),
    CONTAINER(cgroups_limit_swap, FLAG_BOOL, "false", FLAG_CLUSTER,
              "Limit memory and swap together."),
    CONTAINER_TIME(cgroups_destroy_timeout, "60secs", FLAG_CLUSTER,
                   "How long the removal of a container's cgroup may take."),
    CONTAINER_TIME(
        container_disk_watch_interval, "15secs", FLAG_CLUSTER,
        "How often it is looked at what containers have on disk (with disk/du or disk/xfs)."),
    CONTAINER(
        enforce_container_disk_quota, FLAG_BOOL, "false", FLAG_CLUSTER,
        "End containers that have more on disk than they asked for (with disk/du), or keep them "
        "from writing more (with disk/xfs)."),
    CONTAINER(
        default_container_shm_size, FLAG_BYTES, NULL, FLAG_CLUSTER,
        "How large the /dev/shm of a container is that has its own (with namespaces/ipc) and does "
        "not say."),
    CONTAINER(
        disallow_sharing_agent_ipc_namespace, FLAG_BOOL, "false", FLAG_CLUSTER,
        "Refuse containers that ask for the agent's own shared memory (with namespaces/ipc)."),
    CONTAINER(disallow_sharing_agent_pid_namespace, FLAG_BOOL, "false", FLAG_CLUSTER,
              "Refuse containers that ask to see all processes (with namespaces/pid)."),
    CONTAINER(cgroups_net_cls_primary_handle, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_NOT_EMPTY,
              "The upper half of the class that marks what a container sends, like 0xAAAA (with "
              "cgroups/net_cls). Not given: there are no classes."),
    CONTAINER(cgroups_net_cls_secondary_handles, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_NOT_EMPTY,
              "The range of its lower half, of which each container gets one: 0xAAAA,0xBBBB."),
    CONTAINER(allowed_devices, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_NOT_EMPTY,
              "Devices that containers may use beside those that every program needs (with "
              "cgroups/devices and linux/devices): {\"allowed_devices\":[{\"device\":{\"path\":"
              "\"/dev/fuse\"},\"access\":{\"read\":true,\"write\":true}}]}."),
    FLAG_ROW(struct agent_flags, container.effective_capabilities, "effective_capabilities",
             "allowed_capabilities", FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_NOT_EMPTY,
             "The capabilities of containers that do not name theirs (with linux/capabilities): "
             "{\"capabilities\":[\"NET_RAW\"]}."),
    CONTAINER(bounding_capabilities, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_NOT_EMPTY,
              "The most that any container can have, in the same form."),
    CONTAINER(
        host_path_volume_force_creation, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_NOT_EMPTY,
        "Directories of this machine, with colons between them, beneath which volumes of type "
        "HOST_PATH are made where they are missing."),
    CONTAINER(default_container_info, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_NOT_EMPTY,
              "The ContainerInfo of tasks and executors that come without one, as JSON: say "
              "{\"type\":\"MESOS\",\"volumes\":[{\"host_path\":\"tmp\",\"container_path\":\"/tmp\","
              "\"mode\":\"RW\"}]} for a /tmp of their own (with filesystem/linux)."),
    CONTAINER(pin_cpus, FLAG_BOOL, "true", FLAG_CLUSTER,
              "Not in Mesos. Batch jobs with whole cpus get CPUs of their own, as do "
              "other command tasks with MESOS_PIN_CPUS=1. In a container that may use all "
              "CPUs, only if this flag is given."),
    CONTAINER(gpu_variables, FLAG_BOOL, "true", FLAG_CLUSTER,
              "Not in Mesos. Tasks with gpus are told theirs by CUDA_VISIBLE_DEVICES and similar "
              "variables."),
    CONTAINER(nvidia_gpu_devices, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_NOT_EMPTY,
              "Which GPUs containers may have, by their numbers: 0,1. Not "
              "given: all, or without gpu/nvidia the first ones."),
    CONTAINER(docker_volume_checkpoint_dir, FLAG_TEXT, "/var/run/mesos/isolators/docker/volume",
              FLAG_MACHINE | FLAG_LOCAL | FLAG_NOT_EMPTY,
              "Where it is written down which volumes of Docker's drivers are mounted (with "
              "docker/volume). The default stands for the same directory in runtime_dir."),
    CONTAINER(docker_volume_chown, FLAG_BOOL, "false", FLAG_CLUSTER,
              "Whether such a volume becomes the container's user's, without what is in it."),
    CONTAINER(
        perf_events, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_NOT_EMPTY,
        "What perf(1) counts for each container, in its words, with commas: cycles,task-clock "
        "(with cgroups/perf_event). Not given: nothing."),
    CONTAINER_TIME(perf_interval, "60secs", FLAG_CLUSTER, "How often."),
    CONTAINER_TIME(perf_duration, "10secs", FLAG_CLUSTER, "For how long each time."),
    CONTAINER(
        volume_gid_range, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_NOT_EMPTY,
        "Groups through which tasks of different users share persistent volumes and places of a "
        "pod: [10000-20000]. No user may be in them. Not given: such a volume is its first "
        "user's."),
    CONTAINER(
        xfs_project_range, FLAG_TEXT, "[5000-10000]", FLAG_CLUSTER,
        "Numbers of XFS projects that sandboxes and volumes get (with disk/xfs). Nothing else on "
        "the disk may use them."),
    CONTAINER(
        xfs_kill_containers, FLAG_BOOL, "false", FLAG_CLUSTER,
        "End containers that have more on disk than they asked for, rather than keep them from "
        "writing more (with disk/xfs and --enforce_container_disk_quota)."),
    CONTAINER(xfs_quota_headroom, FLAG_BYTES, "10MB", FLAG_CLUSTER,
              "How much such a container may write beyond its quota until it is ended."),
    CONTAINER(seccomp_config_dir, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_NOT_EMPTY,
              "Where profiles of system calls lie, in Docker's form (with linux/seccomp)."),
    CONTAINER(seccomp_profile_name, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_NOT_EMPTY,
              "The file in there for containers that name no other. Not given: they have none."),
    CONTAINER(
        switch_user, FLAG_BOOL, "true", FLAG_CLUSTER,
        "Run tasks as the user that their framework or command names, rather than as the agent's "
        "own. Needs root."),
    ROW(resources, FLAG_TEXT, NULL, FLAG_MACHINE,
        "What this agent offers: \"cpus:4;mem:1024;ports:[31000-32000]\" or a JSON array. What is "
        "not named is taken from the machine, within the limits of the cgroups that hold the "
        "tasks."),
    ROW(default_role, FLAG_TEXT, "*", FLAG_CLUSTER,
        "The role for which resources are reserved that name none."),
    ROW(attributes, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_NOT_EMPTY,
        "\"rack:2;u:1\": what frameworks may choose by."),
    CORE_TIME(gc_delay, "1weeks", FLAG_CLUSTER,
              "How long a sandbox stays after its executor ended. Except for the jobs of "
              "mesos-marathon, it gets shorter as the disk fills."),
    CORE(gc_disk_headroom, FLAG_DOUBLE, "0.1", FLAG_CLUSTER,
         "The part of the disk that is kept free: the age allowed to sandboxes is "
         "gc_delay * max(0, 1 - gc_disk_headroom - usage). Usage is that of bytes or of inodes, "
         "whichever is greater."),
    ROW(disk_watch_interval, FLAG_DURATION, "1mins", FLAG_CLUSTER,
        "How often the disk's usage is looked at."),
    ROW(required_mounts, FLAG_TEXT, NULL, FLAG_CLUSTER,
        "Not in Mesos. Mount points, as /home,/data. The agent takes no new tasks while one of "
        "these paths is not mounted, or does not respond. Its running tasks go on."),
    ROW(health_script, FLAG_TEXT, NULL, FLAG_CLUSTER,
        "Not in Mesos. The absolute path of a program that checks this node, such as "
        "/usr/sbin/nhc. The agent takes new tasks only while its last run has exited with 0. "
        "'mesos status' shows the first line that a failed run has printed."),
    ROW(health_interval, FLAG_DURATION, "30secs", FLAG_CLUSTER,
        "Not in Mesos. The pause between two runs of --health_script."),
    ROW(health_timeout, FLAG_DURATION, "1mins", FLAG_CLUSTER,
        "Not in Mesos. After this time --health_script is killed, and has failed."),
    ROW(gpu_check_interval, FLAG_DURATION, "10secs", FLAG_CLUSTER,
        "Not in Mesos. The pause between two checks of the health and use of NVIDIA GPUs."),
    ROW(gpu_check_timeout, FLAG_DURATION, "25secs", FLAG_CLUSTER,
        "Not in Mesos. A GPU that does not answer a check within this time has failed."),
    ROW(gpu_idle_time, FLAG_DURATION, "2hrs", FLAG_CLUSTER,
        "Not in Mesos. 'mesos status' names an allocated GPU that has been idle for this long, "
        "with its user. 0secs: never."),
    CORE_TIME(registration_backoff_factor, "1secs", FLAG_CLUSTER,
              "The unit of the back-off between tries to register."),
    CORE_TIME(
        executor_registration_timeout, "1mins", FLAG_CLUSTER,
        "How long an executor may take from its launch to its SUBSCRIBE. The time starts anew "
        "once its images are pulled."),
    CORE_TIME(
        executor_reregistration_timeout, "10secs", FLAG_CLUSTER,
        "How long executors of checkpointing frameworks may take to come back to an agent that was "
        "started anew; who takes longer is ended. They try at least five times in it."),
    CORE_TIME(executor_shutdown_grace_period, "5secs", FLAG_CLUSTER,
              "How long an executor may take to end after SHUTDOWN."),
    ROW(http_heartbeat_interval, FLAG_DURATION, "30secs", FLAG_CLUSTER,
        "How often an open stream of a container's output is shown to be alive."),
    ROW(executor_environment_variables, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_SECRET,
        "A JSON object of variables for executors, and so for tasks: {\"LANG\":\"C.UTF-8\"}. They "
        "inherit nothing of the agent's own environment; PATH and HOME are set in any case."),
    CORE_TIME(
        recovery_timeout, "15mins", FLAG_CLUSTER,
        "How long executors of checkpointing frameworks wait for their agent to come back: what "
        "they are told in MESOS_RECOVERY_TIMEOUT."),
    ROW(recover, FLAG_TEXT, "reconnect", FLAG_MACHINE | FLAG_LOCAL,
        "What becomes of executors that a former agent left: reconnect (go on with them), "
        "cleanup (end them, and then this agent: for an incompatible upgrade) or end_tasks (end "
        "each task by its kill policy, tell the master, and exit)."),
    ROW(serve_only_executors, FLAG_BOOL, "false", FLAG_MACHINE | FLAG_LOCAL,
        "With --recover=cleanup or end_tasks: answer only the requests that executors need to end "
        "their tasks."),
    ROW(browse_volumes, FLAG_BOOL, "false", FLAG_CLUSTER,
        "Show the files of persistent volumes in sandboxes, to those who may run `mesos task "
        "exec`. A secure cluster always does."),
    ROW(strict, FLAG_BOOL, "true", FLAG_MACHINE | FLAG_LOCAL,
        "Whether checkpoints that cannot be understood keep the agent from starting. Otherwise "
        "they are left out. Likewise for settings that would lock out a running executor."),
    ROW(give_back, FLAG_BOOL, "false", FLAG_MACHINE | FLAG_LOCAL,
        "Do not start, but hand this stopped agent and its running tasks to Apache Mesos' agent, "
        "which you then start with the same flags (docs/mesos/migration.md). Needs no --master. "
        "Taking "
        "over from Mesos' agent needs no flag."),
    ROW(dry_run, FLAG_BOOL, "false", FLAG_MACHINE | FLAG_LOCAL,
        "Do not start, and change nothing. Print what taking over from Apache Mesos' agent, or "
        "--give_back, would take, what would end, and what blocks it. The agent may still run."),
    ROW(reconfiguration_policy, FLAG_TEXT, "equal", FLAG_CLUSTER,
        "What may have changed since the former agent, so that its id and tasks are taken over: "
        "equal (nothing), additive (more resources and attributes, and a first domain), or any "
        "(all resources, attributes and the domain)."),
    NAMED(core.max_completed_executors, "max_completed_executors_per_framework", FLAG_SIZE, "150",
          FLAG_CLUSTER, "How many ended executors of a framework are remembered."),
    ROW(max_event_stream_size, FLAG_BYTES, "64MB", FLAG_CLUSTER,
        "How many bytes may wait on the stream of events of one executor, or of somebody who reads "
        "a container's output, while the reader stands still. When it is more and nothing was read "
        "for ten seconds, or sixteen times as much, the stream is closed."),
    CONTAINER(fetcher_cache_dir, FLAG_TEXT, NULL, FLAG_CLUSTER,
              "Where fetched files are cached, in one directory per agent. Without it: in "
              "work_dir, as fetch."),
    CONTAINER(fetcher_cache_size, FLAG_BYTES, "2GB", FLAG_CLUSTER, "How large that cache may get."),
    CONTAINER_TIME(fetcher_stall_timeout, "1mins", FLAG_CLUSTER,
                   "How long a download may stand still."),
    ROW(resource_estimator, FLAG_TEXT, NULL, FLAG_CLUSTER,
        "What tells how much may be offered a second time, as revocable resources: "
        "org_apache_mesos_FixedResourceEstimator. How much, --modules says. Not given: nothing."),
    ROW(qos_controller, FLAG_TEXT, NULL, FLAG_CLUSTER,
        "What takes down those who use revocable resources when there is too much to do: "
        "org_apache_mesos_LoadQoSController, with its thresholds in --modules."),
    ROW(qos_correction_interval_min, FLAG_DURATION, "0ns", FLAG_CLUSTER,
        "The shortest time between two corrections; a second at least."),
    ROW(oversubscribed_resources_interval, FLAG_DURATION, "15secs", FLAG_CLUSTER,
        "How often the estimator is asked. The master is told when its response changed."),
    CONTAINER(container_logger, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_NOT_EMPTY,
              "What limits the stdout and stderr of containers: "
              "org_apache_mesos_LogrotateContainerLogger, with its parameters in --modules "
              "(docs/admin/logs.md). Not given: only the logs of apps are limited, if the setting "
              "marathon.app_log_size is on."),
    ROW(modules, FLAG_TEXT, NULL, FLAG_CLUSTER,
        "Parameters of --resource_estimator, --qos_controller and --container_logger, as JSON in "
        "Mesos' form: {\"libraries\":[{\"modules\":[{"
        "\"name\":..,\"parameters\":[{\"key\":\"resources\",\"value\":\"cpus:2\"}]}]}]}; the keys "
        "of the first two are resources, load_threshold_5min and load_threshold_15min. No other "
        "module can be "
        "loaded."),
    NAMED(daemon.credentials, "http_credentials", FLAG_TEXT, NULL,
          FLAG_CLUSTER | FLAG_LOCAL | FLAG_OWN_FILE | FLAG_NOT_EMPTY,
          "A file with the principals that may log in here and their secrets, in the forms that "
          "--credentials of mesos-master takes. A path, or file:// and a path."),
    NAMED(daemon.authenticate_http_readwrite, "authenticate_http_readwrite", FLAG_BOOL, "false",
          FLAG_CLUSTER | FLAG_LOCAL,
          "Whether a principal and its secret are needed to change anything, and for the "
          "operator API (HTTP Basic)."),
    NAMED(daemon.acls, "acls", FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_DOCUMENT | FLAG_OWN_FILE,
          "Who may do what at this agent, as --acls of mesos-master has it."),
    ROW(authenticate_http_executors, FLAG_BOOL, "false", FLAG_CLUSTER,
        "Whether executors must show the token that they got from the agent."),
    FLAG_ROW(
        struct agent_flags, jwt_secret_key, "jwt_secret_key", "executor_secret_key", FLAG_TEXT,
        NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_OWN_FILE | FLAG_NOT_EMPTY,
        "A file whose bytes are the key that these tokens are signed with. Not given: the agent "
        "makes one, and keeps it in its work_dir."),
    ROW(credential, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_OWN_FILE | FLAG_NOT_EMPTY,
        "A file with the principal and the secret by which this agent logs in at the master: "
        "{\"principal\":..,\"secret\":..}, or both in one line. A path, or file:// and a path."),
    CONTAINER(
        secret_resolver, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_OWN_FILE | FLAG_NOT_EMPTY,
        "The absolute path of a program that looks up secrets of type REFERENCE, one at a time "
        "(docs/admin/security.md). Not given: tasks with such a secret fail."),
    ROW(http_executor_domain_sockets, FLAG_BOOL, "false", FLAG_CLUSTER,
        "Whether executors reach this agent by a domain socket rather than by its port, which then "
        "may be closed to tasks."),
    ROW(domain_socket_location, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_NOT_EMPTY,
        "Where that socket lies, or systemd:NAME for one that systemd passes. Not given: in "
        "runtime_dir, as agent.sock."),
    CONTAINER(frameworks_home, FLAG_TEXT, "", FLAG_CLUSTER,
              "Put before relative paths of URIs to fetch."),
    ROW(image_providers, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_NOT_EMPTY,
        "With 'docker' containers may have images, of Docker's and OCI's form."),
    CONTAINER(
        docker_registry, FLAG_TEXT, "https://registry-1.docker.io", FLAG_CLUSTER | FLAG_NOT_EMPTY,
        "The registry of images whose name has none; or a directory in which they lie, as 'docker "
        "save' writes them: NAME.tar."),
    CONTAINER(
        docker_config, FLAG_TEXT, NULL,
        FLAG_CLUSTER | FLAG_DOCUMENT | FLAG_SECRET | FLAG_NOT_EMPTY | FLAG_OWN_FILE,
        "Docker's configuration with logins for registries: JSON, or a file with it, which is read "
        "for each pull."),
    CONTAINER(
        docker_store_dir, FLAG_TEXT, IMAGE_STORE_DEFAULT, FLAG_CLUSTER | FLAG_NOT_EMPTY,
        "Where images are kept. It should survive restarts of the machine; agents may share it. "
        "Without root the default is the directory 'images' in work_dir."),
    NAMED(container.ignores_image_runtime, "docker_ignore_runtime", FLAG_BOOL, "false",
          FLAG_CLUSTER, "Leave entry point, environment and working directory of images out."),
    NAMED(
        container.image_backend, "image_provisioner_backend", FLAG_TEXT, NULL,
        FLAG_CLUSTER | FLAG_NOT_EMPTY,
        "How the layers of an image become a root: overlay mounts them, copy copies them for each "
        "container. Not given, or any other: overlay, and copy where that does not work."),
    CONTAINER_TIME(image_pull_timeout, "1hrs", FLAG_CLUSTER,
                   "How long a container may wait for one image, of type MESOS or DOCKER. If "
                   "--executor_registration_timeout is longer, that counts."),
    ROW(image_gc_config, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_NOT_EMPTY,
        "Removes images that no container has when the disk fills. JSON, or a file with it: "
        "{\"image_disk_headroom\":0.1,\"image_disk_watch_interval\":{\"nanoseconds\":"
        "3600000000000},\"excluded_images\":[]} looks every hour, and keeps a tenth free. Not "
        "given: images stay."),
    CONTAINER(sandbox_directory, FLAG_TEXT, "/mnt/mesos/sandbox", FLAG_CLUSTER | FLAG_NOT_EMPTY,
              "Where a container with an image sees its sandbox."),
    ROW(containerizers, FLAG_TEXT, "mesos", FLAG_CLUSTER | FLAG_NOT_EMPTY,
        "Who runs containers: mesos (this agent) and docker (the Docker engine, for containers of "
        "type DOCKER), as in 'docker,mesos'."),
    CONTAINER(docker, FLAG_TEXT, "docker", FLAG_CLUSTER | FLAG_NOT_EMPTY,
              "The program by which the Docker engine is called; podman will do as well."),
    CONTAINER(docker_socket, FLAG_TEXT, "/var/run/docker.sock", FLAG_CLUSTER | FLAG_NOT_EMPTY,
              "The engine's socket: a path, or a URL as docker -H takes it."),
    CONTAINER_TIME(docker_remove_delay, "6hrs", FLAG_CLUSTER,
                   "How long containers of the engine are kept after their end, to look at them."),
    CONTAINER(
        docker_kill_orphans, FLAG_BOOL, "true", FLAG_CLUSTER,
        "Whether an agent that starts removes those of its former containers that it does not know "
        "any more."),
    CONTAINER_TIME(docker_stop_timeout, "0ns", FLAG_CLUSTER,
                   "How long containers of the engine may take to end, if that is longer than "
                   "--executor_shutdown_grace_period."),
    ROW(docker_mesos_image, FLAG_TEXT, NULL, FLAG_MACHINE | FLAG_LOCAL | FLAG_NOT_EMPTY,
        "Refused: executors run beside their agent, so start that on the host."),
    CONTAINER(
        network_cni_config_dir, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_NOT_EMPTY,
        "A directory with configurations of networks, a file for each, as plugins by the Container "
        "Network Interface have them. It is read for each container that joins one."),
    CONTAINER(network_cni_plugins_dir, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_NOT_EMPTY,
              "The directories with the plugins, separated by colons."),
    CONTAINER_TIME(
        network_cni_timeout, "30secs", FLAG_CLUSTER,
        "How long a plugin may take to join a container to a network, or to take it out."),
    CONTAINER(
        network_cni_root_dir_persist, FLAG_BOOL, "false", FLAG_MACHINE | FLAG_LOCAL,
        "Keep the containers' network namespaces and their files for /etc in work_dir rather than "
        "in runtime_dir. What is needed to give their addresses back is always in work_dir."),
    CONTAINER(network_cni_metrics, FLAG_BOOL, "true", FLAG_CLUSTER,
              "Tell what containers send and receive in networks of their own."),
    CONTAINER(
        default_container_dns, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_NOT_EMPTY,
        "Name servers for containers whose network or task names none, as JSON: "
        "{\"mesos\":[{\"network_mode\":\"CNI\",\"network_name\":\"n1\",\"dns\":{\"nameservers\":["
        "\"10.0.0.2\"]}}],\"docker\":[{\"network_mode\":\"BRIDGE\",\"dns\":{\"nameservers\":["
        "\"10.0.0.1\"]}}]}. Without network_name it is for all others."),
    CONTAINER_TIME(container_ports_watch_interval, "30secs", FLAG_CLUSTER,
                   "With --isolation=network/ports: how often containers are looked at."),
    CONTAINER(
        enforce_container_ports, FLAG_BOOL, "false", FLAG_CLUSTER,
        "End a container that listens on ports which it does not have. Without it the log tells."),
    CONTAINER(check_agent_port_range_only, FLAG_BOOL, "false", FLAG_CLUSTER,
              "Look only at ports that this agent offers."),
    CONTAINER(container_ports_isolated_range, FLAG_TEXT, NULL, FLAG_CLUSTER | FLAG_NOT_EMPTY,
              "Look only at these ports, such as [31000-32000]."),
};

// Flags of Mesos that this agent does not implement.
#define MISSING(...) FLAG_MISSING(struct agent_flags, __VA_ARGS__)
#define PENDING(n, name, alias, type, text)                                                        \
    MISSING(n, name, alias, type, text, FLAG_NOT_YET, NULL, NULL)
// A flag whose default value has a second name, in older versions of Mesos or in most guides.
#define PENDING_NAME(n, name, text, other)                                                         \
    MISSING(n, name, NULL, FLAG_TEXT, text, FLAG_NOT_YET, NULL, other)
#define PENDING_TEXT(n, name, text) PENDING(n, name, NULL, FLAG_TEXT, text)
#define PENDING_TIME(n, name, text) PENDING(n, name, NULL, FLAG_DURATION, text)

// A flag that accepts every value and has no effect. It asks for what the agent does anyway, or it
// configures a part of Mesos that cannot be turned on here. A flag that promises safety must never
// be one.
#define IDLE(n, name, type, text, why) MISSING(n, name, NULL, type, text, FLAG_IDLE, why ".", NULL)
#define NO_APPC "images are those of Docker and OCI"
#define EMPTY_FOLDER "the directory must be empty, since nothing is loaded from it"
#define NO_IP6 "tasks on the host's network report only its IPv4 address"
#define FIRST_REQUEST "the agent logs in with its first request"

// Flags of Mesos' isolator network/port_mapping.
#define SHAPING(n, name, type, text)                                                               \
    MISSING(n, name, NULL, type, text, FLAG_REFUSED,                                               \
            "the CNI plugin 'bandwidth' limits what containers send and receive in a network of "  \
            "their own (docs/services/networks.md)",                                               \
            NULL)

static const struct flag missing_rows[] = {
    IDLE(0, "resource_provider_config_dir", FLAG_TEXT, NULL, EMPTY_FOLDER),
    IDLE(1, "csi_plugin_config_dir", FLAG_TEXT, NULL, EMPTY_FOLDER),
    IDLE(2, "disk_profile_adaptor", FLAG_TEXT, NULL, "there are no resource providers"),
    IDLE(6, "appc_simple_discovery_uri_prefix", FLAG_TEXT, "http://", NO_APPC),
    IDLE(7, "appc_store_dir", FLAG_TEXT, "/tmp/mesos/store/appc", NO_APPC),
    MISSING(13, "hadoop_home", NULL, FLAG_TEXT, NULL, FLAG_REFUSED,
            "the fetcher cannot download from hdfs:// or s3n://. Leave the flag out if no task has "
            "such a URI",
            ""),
    IDLE(16, "authentication_backoff_factor", FLAG_DURATION, "1secs", FIRST_REQUEST),
    IDLE(17, "authentication_timeout_min", FLAG_DURATION, "5secs", FIRST_REQUEST),
    IDLE(18, "authentication_timeout_max", FLAG_DURATION, "1mins", FIRST_REQUEST),
    IDLE(19, "executor_reregistration_retry_interval", FLAG_DURATION, NULL,
         "executors connect by themselves"),
    IDLE(21, "gc_non_executor_container_sandboxes", FLAG_BOOL, "false",
         "the sandbox of a nested container is removed with that of its executor"),
    IDLE(26, "cgroups_cpu_enable_pids_and_tids_count", FLAG_BOOL, "false",
         "processes and threads are always counted"),
    MISSING(30, "agent_subsystems", "slave_subsystems", FLAG_TEXT, NULL, FLAG_IDLE,
            "the agent stays in the cgroups that it was started in.", NULL),
    IDLE(44, "agent_features", FLAG_TEXT, NULL, "the agent always has all its capabilities"),
    IDLE(67, "modules_dir", FLAG_TEXT, NULL, EMPTY_FOLDER),
    PENDING_TEXT(68, "authenticatee", "crammd5"),
    PENDING_TEXT(69, "authorizer", "local"),
    PENDING_NAME(70, "http_authenticators", NULL, "basic"),
    PENDING_TEXT(76, "hooks", NULL),
    PENDING_TEXT(82, "master_detector", NULL),
    IDLE(85, "http_command_executor", FLAG_BOOL, "false",
         "the command executor always speaks HTTP"),
    IDLE(86, "ip6", FLAG_TEXT, NULL, NO_IP6),
    IDLE(89, "ip6_discovery_command", FLAG_TEXT, NULL, NO_IP6),
    IDLE(90, "memory_profiling", FLAG_BOOL, "false", "there is no /memory-profiler"),
    IDLE(92, "initialize_driver_logging", FLAG_BOOL, "true", "there is no driver in this program"),
    SHAPING(97, "ephemeral_ports_per_container", FLAG_TEXT, "1024"),
    SHAPING(98, "eth0_name", FLAG_TEXT, NULL),
    SHAPING(99, "lo_name", FLAG_TEXT, NULL),
    SHAPING(100, "egress_rate_limit_per_container", FLAG_TEXT, NULL),
    SHAPING(101, "egress_rate_per_cpu", FLAG_TEXT, NULL),
    SHAPING(102, "minimum_egress_rate_limit", FLAG_TEXT, NULL),
    SHAPING(103, "maximum_egress_rate_limit", FLAG_TEXT, NULL),
    SHAPING(104, "egress_ceil_limit", FLAG_TEXT, NULL),
    SHAPING(105, "egress_burst", FLAG_TEXT, NULL),
    SHAPING(106, "egress_unique_flow_per_container", FLAG_BOOL, "false"),
    SHAPING(107, "egress_flow_classifier_parent", FLAG_TEXT, "root"),
    SHAPING(108, "ingress_rate_limit_per_container", FLAG_TEXT, NULL),
    SHAPING(109, "ingress_rate_per_cpu", FLAG_TEXT, NULL),
    SHAPING(110, "minimum_ingress_rate_limit", FLAG_TEXT, NULL),
    SHAPING(111, "maximum_ingress_rate_limit", FLAG_TEXT, NULL),
    SHAPING(112, "ingress_ceil_limit", FLAG_TEXT, NULL),
    SHAPING(113, "ingress_burst", FLAG_TEXT, NULL),
    SHAPING(114, "ingress_isolate_existing_containers", FLAG_BOOL, "true"),
    SHAPING(115, "network_link_speed", FLAG_TEXT, NULL),
    SHAPING(116, "network_enable_socket_statistics_summary", FLAG_BOOL, "false"),
    SHAPING(117, "network_enable_socket_statistics_details", FLAG_BOOL, "false"),
    SHAPING(118, "network_enable_snmp_statistics", FLAG_BOOL, "false"),
    SHAPING(119, "network_enable_rate_statistics", FLAG_BOOL, "false"),
    SHAPING(120, "network_rate_statistics_window", FLAG_TEXT, NULL),
    SHAPING(121, "network_rate_statistics_interval", FLAG_TEXT, NULL),
};

static const struct flag_table tables[] = DAEMON_FLAG_TABLES(rows, missing_rows);

size_t agent_flags_tables(const struct flag_table **ret_tables)
{
    AUTO_BUF struct buf help = BUF_INIT;
    buf_puts(&help, "The isolators that measure and confine containers, separated by commas:\n");
    isolation_put_help(&help);
    buf_puts(&help, "Some need root. If one lacks what it needs, the agent says so and exits.");
    CHECK(help.size < sizeof(isolation_help));
    memcpy(isolation_help, help.data, help.size + 1);
    *ret_tables = tables;
    return ARRAY_COUNT(tables);
}

void agent_flags_free(struct agent_flags *flags)
{
    flags_free(tables, ARRAY_COUNT(tables), flags);
}

static int check_containerizers(struct agent_flags *f, struct error *err)
{
    static const char *const known[] = {"mesos", "docker", "docker,mesos", "mesos,docker"};
    bool is_known = false;
    for (size_t i = 0; i < ARRAY_COUNT(known); i++)
        is_known |= strcmp(f->containerizers, known[i]) == 0;
    if (!is_known) {
        return error_set(err, -EINVAL,
                         "Flag 'containerizers' must be 'mesos', 'docker' or 'docker,mesos'");
    }
    f->container.has_docker = strstr(f->containerizers, "docker") != NULL;
    f->container.lacks_mesos = strstr(f->containerizers, "mesos") == NULL;
    if (f->container.docker_stop_timeout_ns < 0 || f->container.docker_remove_delay_ns < 0) {
        return error_set(err, -EINVAL,
                         "Flags 'docker_stop_timeout' and 'docker_remove_delay' must not be "
                         "negative");
    }
    if (f->docker_mesos_image != NULL && f->container.has_docker) {
        return error_set(err, -ENOTSUP,
                         "Flag 'docker_mesos_image' is not supported: executors run beside their "
                         "agent. Start the agent on the host, where they outlive it");
    }
    return 0;
}

// Settings often name these folders without using them.
static int check_unused_folders(const struct agent_flags *f, struct error *err)
{
    for (const struct flag *row = missing_rows; row < missing_rows + ARRAY_COUNT(missing_rows);
         row++) {
        AUTO_BUF struct buf path = BUF_INIT;
        if (!text_is_equal(row->help, EMPTY_FOLDER ".") || !flag_put_value(row, f, &path) ||
            path.size == 0)
            continue;
        DIR *folder = opendir(path.data);
        bool is_empty = folder != NULL;
        for (const struct dirent *entry; is_empty && (entry = readdir(folder)) != NULL;)
            is_empty = entry->d_name[0] == '.';
        if (folder != NULL)
            closedir(folder);
        if (!is_empty)
            return error_set(err, -ENOTSUP,
                             "--%s is not supported yet, unless it names an empty directory",
                             row->name);
    }
    return 0;
}

// Mesos takes a list in any case, such as "APPC,DOCKER". A task with an appc image fails by itself.
static bool names_docker(const char *providers)
{
    static const char *const known[] = {"docker", "docker,appc", "appc,docker"};
    for (size_t i = 0; i < ARRAY_COUNT(known); i++)
        if (strcasecmp(providers, known[i]) == 0)
            return true;
    return false;
}

static int check_values(struct agent_flags *f, struct error *err)
{
    if (f->max_event_stream_size < 1024)
        return error_set(err, -EINVAL, "Flag 'max_event_stream_size' must be at least 1KB");
    if (!(f->core.gc_disk_headroom >= 0.0 && f->core.gc_disk_headroom <= 1.0)) {
        return error_set(err, -EINVAL,
                         "Invalid value '%g' for --gc_disk_headroom. Must be between 0.0 and 1.0.",
                         f->core.gc_disk_headroom);
    }
    const struct {
        const char *name;
        int64_t value;
    } positive[] = {
        {"disk_watch_interval", f->disk_watch_interval},
        {"perf_interval", f->container.perf_interval_ns},
        {"container_disk_watch_interval", f->container.container_disk_watch_interval_ns},
        {"registration_backoff_factor", f->core.registration_backoff_factor_ns},
        {"executor_registration_timeout", f->core.executor_registration_timeout_ns},
        {"image_pull_timeout", f->container.image_pull_timeout_ns},
        {"network_cni_timeout", f->container.network_cni_timeout_ns},
        {"container_ports_watch_interval", f->container.container_ports_watch_interval_ns},
    };
    for (size_t i = 0; i < ARRAY_COUNT(positive); i++)
        if (positive[i].value <= 0)
            return error_set(err, -EINVAL, "Flag '%s' must be greater than 0", positive[i].name);
    if (f->http_heartbeat_interval < NS_PER_MS)
        return error_set(err, -EINVAL, "Flag 'http_heartbeat_interval' must be at least 1ms");
    if (f->core.gc_delay_ns < 0 || f->core.executor_shutdown_grace_period_ns < 0) {
        return error_set(err, -EINVAL,
                         "Flags 'gc_delay' and 'executor_shutdown_grace_period' "
                         "must not be negative");
    }
    if (f->container.secret_resolver != NULL && f->container.secret_resolver[0] != '/') {
        return error_set(err, -EINVAL,
                         "Flag 'secret_resolver': '%s' is not the absolute path of a program. "
                         "Modules of Mesos cannot be loaded",
                         f->container.secret_resolver);
    }
    if (f->image_providers != NULL && !names_docker(f->image_providers))
        return error_set(err, -EINVAL, "Flag 'image_providers' may only be 'docker'");
    if (f->image_gc_config != NULL && agent_images_check_config(f->image_gc_config, err) < 0)
        return error_wrap(err, -EINVAL, "Flag 'image_gc_config' cannot be used");
    if (f->container.sandbox_directory[0] != '/')
        return error_set(err, -EINVAL, "Flag 'sandbox_directory' must be an absolute path");
    int r = check_containerizers(f, err);
    if (r == 0)
        r = default_limits_check(&f->container, err);
    if (r == 0)
        r = features_check(&f->container, err);
    if (r == 0)
        r = published_ports_check_flag(f->publishable_ports, err);
    if (r < 0)
        return r;
    if (strcmp(f->recover, "reconnect") != 0 && strcmp(f->recover, "cleanup") != 0 &&
        strcmp(f->recover, "end_tasks") != 0)
        return error_set(err, -EINVAL,
                         "Flag 'recover' must be 'reconnect', 'cleanup' or 'end_tasks'");
    if (f->serve_only_executors && strcmp(f->recover, "reconnect") == 0)
        return error_set(err, -EINVAL,
                         "Flag 'serve_only_executors' needs --recover=cleanup or end_tasks");
    if (strcmp(f->reconfiguration_policy, "equal") != 0 &&
        strcmp(f->reconfiguration_policy, "additive") != 0 &&
        strcmp(f->reconfiguration_policy, "any") != 0) {
        return error_set(err, -EINVAL,
                         "Flag 'reconfiguration_policy' must be 'equal', 'additive' or 'any'");
    }
    return 0;
}

int agent_flags_parse(struct agent_flags *flags, int argc, char *const argv[],
                      char *const environment[], struct error *err)
{
    AUTO_FREE bool *given = NULL;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    static char *const no_master[] = {(char *)"MESOS_MASTER=none", NULL};
    for (int i = 1; i < argc; i++)
        if (strcmp(argv[i], "--give_back") == 0 || strcmp(argv[i], "--give_back=true") == 0)
            environment = variables_merge(arena, no_master, environment);
    environment = daemon_flags_add_masters(arena, "MESOS_", argc, argv, environment);
    int r = daemon_flags_parse(tables, &flags->daemon, sizeof(*flags), argc, argv, environment,
                               &given, err);
    if (r != 0)
        return r;
    flags->daemon.tls.is_plain_locally = flags->daemon.membership != NULL;
    if (flags->container.fetcher_cache_dir == NULL)
        flags->container.fetcher_cache_dir = mem_printf("%s/fetch", flags->container.work_dir);
    flags->container.insists_on_pinning = daemon_flags_is_given(tables, given, "pin_cpus");
    if (geteuid() != 0 && !daemon_flags_is_given(tables, given, "docker_store_dir") &&
        access(IMAGE_STORE_DEFAULT, W_OK) < 0) {
        mem_free((char *)(uintptr_t)flags->container.docker_store_dir);
        flags->container.docker_store_dir = mem_printf("%s/images", flags->container.work_dir);
    }
    r = check_values(flags, err);
    if (r == 0)
        r = cluster_id_check_flag(flags->core.cluster_id, err);
    if (r == 0)
        r = agent_health_check_flags(flags, err);
    if (r == 0)
        r = agent_gpus_check_flags(flags, err);
    if (r == 0)
        r = check_unused_folders(flags, err);
    if (r < 0)
        agent_flags_free(flags);
    return r;
}

const char *agent_program_name(void)
{
    bool is_slave = strcmp(program_invocation_short_name, "mesos-slave") == 0;
    return is_slave ? "mesos-slave" : "mesos-agent";
}
