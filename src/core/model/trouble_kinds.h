// SPDX-License-Identifier: Apache-2.0
//
// All kinds of troubles, one row each:
//
//   K(ID, name, severity, part, text, remedy, command)
//
// In the last three, {0} stands for the subject, and {1} to {4} for the values. A command gets each
// as one shell word. A name never changes, nor does the meaning of a value: alert rules and the
// pages' translations depend on them.
//
// People paste a command without reading it, so it must not end or start work. A last resort goes
// into the remedy, with its cost. There, a command gets NAME for a value that would need quotes.

#pragma once

#include "model/trouble_kinds_service.h"

// clang-format off

// What any daemon finds on its machine, and the kinds of later releases.
#define TROUBLE_KINDS_OF_MACHINES(K)                                                               \
    K(OTHER_CRITICAL, "other_critical", CRITICAL, "other",                                         \
      "The daemon {0} reports a problem that this release does not know. In its own words: "       \
      "\"{1}\"",                                                                                   \
      "Read that daemon's own list of problems, and install one release everywhere.",              \
      "")                                                                                          \
    K(OTHER_WARNING, "other_warning", WARNING, "other",                                            \
      "The daemon {0} reports a problem that this release does not know. In its own words: "       \
      "\"{1}\"",                                                                                   \
      "Read that daemon's own list of problems, and install one release everywhere.",              \
      "")                                                                                          \
    K(OTHER_UNKNOWN, "other_unknown", UNKNOWN, "other",                                            \
      "The daemon {0} reports a problem that this release does not know. In its own words: "       \
      "\"{1}\"",                                                                                   \
      "Read that daemon's own list of problems, and install one release everywhere.",              \
      "")                                                                                          \
    K(DISK_NEARLY_FULL, "disk_nearly_full", WARNING, "machine",                                    \
      "The disk of {1} on {0} is {3}% full.",                                                      \
      "Free space or files in {2} on that machine, or enlarge that disk.",                         \
      "df -h --output=target,avail,pcent,iavail,ipcent {2}")                                       \
    K(DISK_FULL, "disk_full", CRITICAL, "machine",                                                 \
      "The disk of {1} on {0} is full. Its writes will fail once its reserve is used up.",         \
      "Free space or files in {2} on that machine, or enlarge that disk.",                         \
      "df -h --output=target,avail,pcent,iavail,ipcent {2}")                                       \
    K(DISK_HANGS, "disk_hangs", CRITICAL, "machine",                                               \
      "The disk of {1} on {0} does not answer.",                                                   \
      "Fix the disk or the mount of {2} on that machine.",                                         \
      "")                                                                                          \
    K(DISK_FAILS, "disk_fails", CRITICAL, "machine",                                               \
      "The work directory of {1} on {0} cannot be used: \"{3}\".",                                 \
      "Fix the disk or the mount of {2} on that machine, and restart the daemon.",                 \
      "sudo journalctl -k -n 50")                                                                  \
    K(CERTIFICATE_ENDS_SOON, "certificate_ends_soon", WARNING, "machine",                          \
      "The certificate of {1} on {0} ends at {3}.",                                                \
      "Put a new certificate into {2} on that machine, and reload the daemon with SIGHUP.",        \
      "sudo systemctl reload {4}")                                                                 \
    K(CERTIFICATE_ENDED, "certificate_ended", CRITICAL, "machine",                                 \
      "The certificate of {1} on {0} has ended at {3}. Clients that check it refuse it.",          \
      "Put a new certificate into {2} on that machine, and reload the daemon with SIGHUP.",        \
      "sudo systemctl reload {4}")                                                                 \
    K(CERTIFICATE_NOT_RENEWED, "certificate_not_renewed", WARNING, "machine",                      \
      "The certificate of {1} on {0} ends at {2}, and its renewal is overdue.",                    \
      "Start mesos-door on that machine; if it runs, its status says what stops the renewal.",     \
      "sudo systemctl start mesos-door; systemctl status mesos-door")                              \
    K(CERTIFICATE_LAPSED, "certificate_lapsed", CRITICAL, "machine",                               \
      "The certificate of {1} on {0} has ended at {2}, and was not renewed.",                      \
      "Start mesos-door on that machine; if it runs, its status says what stops the renewal.",     \
      "sudo systemctl start mesos-door; systemctl status mesos-door")                              \
    K(CERTIFICATE_NOT_YET_VALID, "certificate_not_yet_valid", CRITICAL, "machine",                 \
      "The certificate of {1} on {0} is not valid before {2}. That machine's clock is behind, "    \
      "or the issuer's clock was ahead.",                                                          \
      "Set the wrong clock. In a secure cluster, mesos-door then renews the certificate. "         \
      "Otherwise get a new certificate.",                                                          \
      "timedatectl")                                                                               \
    K(DOOR_DOWN, "door_down", WARNING, "machine",                                                  \
      "mesos-door does not run on {0}. Nobody can log in there, and its certificates are not "     \
      "renewed.",                                                                                  \
      "Start mesos-door on that machine.",                                                         \
      "sudo systemctl start mesos-door")                                                           \
    K(CLOCKS_APART, "clocks_apart", WARNING, "machine",                                            \
      "The clock of {0} differs from that of the leading master by {1} seconds.",                  \
      "Turn time synchronization on, on the machine whose clock is wrong.",                        \
      "sudo timedatectl set-ntp true")                                                             \
    K(DNS_PORT_CLOSED, "dns_port_closed", WARNING, "machine",                                      \
      "mesos-marathon on {0} answers no DNS queries: {1}.",                                        \
      "Free the port on that machine, and the daemon takes it by itself. Or choose another "       \
      "`dns_port`, with `mesos cluster set` or as a flag.",                                        \
      "sudo ss -tulpn")                                                                            \
    K(KEY_REPEATED, "key_repeated", WARNING, "machine",                                            \
      "The JSON in --{2} of {1} on {0} has a key twice. Only one of its values counts.",           \
      "The daemon's log names the key and its lines. Merge the values or delete one, and restart " \
      "the daemon.",                                                                               \
      "")                                                                                          \
    K(FORMER_LOGIN, "former_login", WARNING, "machine",                                            \
      "The login {2} of {1} on {0} is from before the lock. It has no role, and can run "          \
      "programs as root.",                                                                         \
      "Delete it from that daemon's file of logins, or limit it: see docs/mesos/securing.md.",     \
      "")                                                                                          \
    K(PASSWORD_HASHES_DIFFER, "password_hashes_differ", NOTE, "machine",                           \
      "The password file of {0} has other hashes than the leader's, so a password may differ.",    \
      "Copy the right file to all masters, and reload the daemons.",                               \
      "")                                                                                          \
    K(ZOOKEEPER_AWAY, "zookeeper_away", CRITICAL, "machine",                                       \
      "{1} on {0} cannot use ZooKeeper: {2}.",                                                     \
      "Start a quorum of ZooKeeper's servers, or fix the network or the flag --zk.",               \
      "")

#define TROUBLE_KINDS_OF_MASTERS(K)                                                                \
    K(NO_LEADER, "no_leader", CRITICAL, "master",                                                  \
      "Master {0} knows no leader, so no task starts: {1}.",                                       \
      "Start the masters that are down, or fix the network between them.",                         \
      "mesos group status")                                                                        \
    K(MASTER_STANDS_BY, "master_stands_by", UNKNOWN, "master",                                     \
      "Master {0} does not lead, and speaks only for itself.",                                     \
      "Ask the leading master for the whole list.",                                                \
      "mesos status")                                                                              \
    K(MASTER_STARTS, "master_starts", UNKNOWN, "master",                                           \
      "Master {0} has just begun to lead, and does not know the whole cluster yet.",               \
      "Ask again in some seconds.",                                                                \
      "mesos status")                                                                              \
    K(MASTER_DOWN, "master_down", WARNING, "master",                                               \
      "Master {0} does not answer.",                                                               \
      "Start that machine and its mesos-master. If it is lost for good, use `mesos group "         \
      "replace`, or `mesos node remove` in a secure cluster.",                                     \
      "sudo systemctl start mesos-master")                                                         \
    K(MASTER_LEFT_ELECTION, "master_left_election", WARNING, "master",                             \
      "Master {0} has left the election in ZooKeeper, and {1} remain.",                            \
      "Start that machine and its mesos-master. If it is retired, restart the other masters "      \
      "one by one.",                                                                               \
      "sudo systemctl start mesos-master")                                                         \
    K(MASTER_BEHIND, "master_behind", WARNING, "master",                                           \
      "Master {0} has not caught up with the leader, so it could not take over.",                  \
      "Give that master a faster disk or network, or restart it if it has hung.",                  \
      "mesos group status")                                                                        \
    K(MASTER_UNFIT, "master_unfit", WARNING, "master",                                             \
      "Master {0} is of no use to its group: {1}.",                                                \
      "Fix that on its machine, or replace the master with `mesos group replace`.",                \
      "mesos group status")                                                                        \
    K(NO_QUORUM_MARGIN, "no_quorum_margin", WARNING, "master",                                     \
      "Only {1} of {2} masters can vote. One more failure leaves the cluster without a leader.",   \
      "Bring the other masters back, and stop none of these meanwhile.",                           \
      "mesos group status")                                                                        \
    K(TWO_MASTERS, "two_masters", WARNING, "master",                                               \
      "The cluster has two masters. If either fails, the cluster has no leader.",                  \
      "Add a third master, with `mesos cluster join` in a secure cluster, or else with `mesos "    \
      "group add`.",                                                                               \
      "mesos group status")                                                                        \
    K(MASTERS_CONFLICT, "masters_conflict", CRITICAL, "master",                                    \
      "Master {0} sees a state that competes with its own: {1}.",                                  \
      "Decide which state shall count, and start the other masters afresh.",                       \
      "mesos group status")                                                                        \
    K(REGISTRY_LOST, "registry_lost", WARNING, "master",                                           \
      "ZooKeeper has lost the registry, as the masters noticed at {1}. Agents, tasks and volumes " \
      "are kept. The quotas, weights, maintenance, drains and node labels are gone, and so is "    \
      "any state that mesos-marathon had there.",                                                  \
      "Keep ZooKeeper's dataDir on a disk, and not in /tmp. Restore its data, or set those "       \
      "things again. Then `mesos group accept-loss --registry` ends this.",                        \
      "")                                                                                          \
    K(LEADER_CLOCK_WRONG, "leader_clock_wrong", WARNING, "master",                                 \
      "The clock of the leading master {0} differs from that of most other nodes by {1} seconds.", \
      "Turn time synchronization on there.",                                                       \
      "sudo timedatectl set-ntp true")                                                             \
    K(MASTER_VERSION_DIFFERS, "master_version_differs", WARNING, "master",                         \
      "Master {0} runs release {1}, and the leader runs {2}.",                                     \
      "Finish the upgrade: install the same release on all masters, and restart them one by "      \
      "one.",                                                                                      \
      "")                                                                                          \
    K(MASTER_SETTINGS_DIFFER, "master_settings_differ", WARNING, "master",                         \
      "Master {0} has other settings than the leader, so an election would change them: {1}.",     \
      "Store the right values with `mesos cluster set`, and remove the local flags. Without a "    \
      "secure cluster, give all masters the same flags, and restart them. Copy a password file.",  \
      "mesos flags")                                                                               \
    K(MASTER_UNREPORTED, "master_unreported", UNKNOWN, "master",                                   \
      "Master {0} does not tell the leader of its disk, certificate and settings: {1}.",           \
      "Let the masters reach /troubles/own of each other, also in --firewall_rules.",              \
      "")                                                                                          \
    K(MASTER_OVERLOADED, "master_overloaded", WARNING, "master",                                   \
      "Master {0} cannot keep up with its input, and holds offers back.",                          \
      "Give it more processor time, or slow down the client that its log of slow turns names.",    \
      "")                                                                                          \
    K(MOST_AGENTS_SILENT, "most_agents_silent", CRITICAL, "master",                                \
      "{1} of {2} agents do not answer master {0}. The fault may be the master's, so their "       \
      "instances get no stand-ins yet.",                                                           \
      "Check the network and the load of that master, and then the power of the agents' nodes.",   \
      "mesos node list")                                                                           \
    K(AUTHORITY_ENDS_SOON, "authority_ends_soon", WARNING, "cluster",                              \
      "The cluster's CA expires at {1}, and all certificates with it.",                            \
      "Bring a new CA of your site with `mesos cluster authority replace --certificate=FILE "      \
      "--key=FILE`. With --own the cluster makes its own, which clients that trust only your "     \
      "site refuse.",                                                                              \
      "mesos cluster authority")                                                                   \
    K(AUTHORITY_EXPOSED, "authority_exposed", CRITICAL, "cluster",                                 \
      "A master that was removed knows the key of the cluster's CA.",                              \
      "Bring a new CA of your site with `mesos cluster authority replace --certificate=FILE "      \
      "--key=FILE`. With --own the cluster makes its own, which clients that trust only your "     \
      "site refuse.",                                                                              \
      "mesos cluster authority")                                                                   \
    K(LOGINS_HELD, "logins_held", CRITICAL, "cluster",                                             \
      "The restored users can neither log in nor start work, since some may have been removed "    \
      "after the backup.",                                                                         \
      "Remove those who have left, and run `mesos user confirm`.", \
      "mesos user list")                                                                           \
    K(ALERT_FAILED, "alert_failed", WARNING, "cluster",                                            \
      "Alerts are not delivered: {1}. The leading master tries again, unless they were refused.",  \
      "Fix the program or the webhook of the setting `alert`. The log of the leading master has "  \
      "a program's output.",                                                                       \
      "mesos cluster test-alert")                                                                  \
    K(SETTING_OVERRIDDEN, "setting_overridden", WARNING, "cluster",                                \
      "mesos-{1} on {0} has local flags that override the cluster's settings: {2}.",               \
      "Remove these flags from /etc on that node, and restart the daemon. To keep an agent's "     \
      "value, store it with `mesos cluster set --node`.",                                          \
      "mesos cluster settings")                                                                    \
    K(SETTINGS_NOT_APPLIED, "settings_not_applied", WARNING, "cluster",                            \
      "mesos-{1} on {0} lacks the cluster's newest settings: {2}",                                 \
      "Fix that node, or give it another value with `mesos cluster set --node`. Then repeat "      \
      "`mesos cluster set`. A daemon that only waits for tasks goes on by itself.",                \
      "mesos cluster settings")                                                                    \
    K(SETTING_TAKEN_BACK, "setting_taken_back", WARNING, "cluster",                                \
      "The change of {2} was taken back, since mesos-{1} on {0} did not start with it: {3}",       \
      "The former settings hold. Set another value, or fix that node and set the value again. "    \
      "Otherwise this warning clears after an hour.",                                              \
      "mesos cluster settings")                                                                    \
    K(BACKUP_FAILED, "backup_failed", WARNING, "backup",                                           \
      "The last backup of the {1} to {2} on {0} has failed: {3}",                                  \
      "Fix that, and save a backup; one that is saved to a file also ends this for a schedule "    \
      "that was given up.",                                                                        \
      "")                                                                                          \
    K(BACKUP_OVERDUE, "backup_overdue", WARNING, "backup",                                         \
      "The schedule on {0} has saved no backup of the {1} to {2} for over two of its "             \
      "intervals.",                                                                                \
      "See `systemctl status mesos-backup` there. Or start your `mesos group backup --every` "     \
      "again; if it was given up, save one backup to a file.",                                     \
      "")

#define TROUBLE_KINDS_OF_AGENTS(K)                                                                 \
    K(NO_AGENTS, "no_agents", CRITICAL, "cluster",                                                 \
      "No agent takes tasks.",                                                                     \
      "Start an agent, or reactivate one. If agents run, their logs say why they stay away.",      \
      "mesos node list")                                                                           \
    K(AGENTS_UNREPORTED, "agents_unreported", UNKNOWN, "cluster",                                  \
      "Agents of Apache Mesos tell nothing of their disks, "              \
      "certificates and clocks: {1} in all, such as {0}.",                                         \
      "Upgrade those agents.",                                                                     \
      "")                                                                                          \
    K(AGENT_DISCONNECTED, "agent_disconnected", WARNING, "agent",                                  \
      "Agent {0} does not answer, and gets no new tasks.",                                         \
      "Start that machine and its agent, or fix the network; `systemctl status mesos-slave` "      \
      "there says why the agent stays away.",                                                      \
      "sudo systemctl start mesos-slave")                                                          \
    K(AGENT_UNREACHABLE, "agent_unreachable", WARNING, "agent",                                    \
      "Agent {0} is unreachable, and its tasks count as lost.",                                    \
      "Start that machine and its agent. Only if it will never return, give its id ({2}) to "      \
      "`mesos node remove`. That cannot be undone, and its instances get new, empty volumes.",     \
      "sudo systemctl start mesos-slave")                                                          \
    K(AGENT_FLAPS, "agent_flaps", WARNING, "agent",                                                \
      "Agent {0} loses its connection again and again.",                                           \
      "Fix its network, or what makes it restart; its log says which. This ends when it stays "    \
      "connected.",                                                                                \
      "journalctl -u mesos-slave -n 50")                                                           \
    K(AGENT_DISK_FULL, "agent_disk_full", CRITICAL, "agent",                                       \
      "The disk of agent {0} is full, so it takes no tasks.",                                      \
      "Free space or files in {1} on that machine, or enlarge that disk.",                         \
      "df -h --output=target,avail,pcent,iavail,ipcent {1}")                                       \
    K(AGENT_DISK_FILLED, "agent_disk_filled", WARNING, "agent",                                    \
      "The disk of agent {0} is filled by {1} of user {2}, with {3}.",                             \
      "Ask that user to delete files, or enlarge that disk.",                                      \
      "sudo du -xsh {4}")                                                                          \
    K(AGENT_STOPPED_FILLER, "agent_stopped_filler", WARNING, "agent",                              \
      "The disk of agent {0} was filled by {1} of user {2}, with {3}. The agent stopped that.",    \
      "Have that user write less, or to another disk. Files in a volume or outside the sandbox "   \
      "stay until somebody deletes them.",                                                         \
      "sudo du -xsh {4}")                                                                          \
    K(AGENT_DELETED_RESULTS, "agent_deleted_results", WARNING, "agent",                            \
      "Agent {0} has deleted the results of {1} of its finished tasks, since its disk was full.",  \
      "Its log names them. Fetch results sooner, or enlarge that disk.",                           \
      "")                                                                                          \
    K(AGENT_UNHEALTHY, "agent_unhealthy", CRITICAL, "agent",                                       \
      "Agent {0} fails its health check, and takes no new tasks: \"{1}\"",                         \
      "Fix that on its node. The agent takes tasks again once its required mounts are there, "     \
      "and its health script succeeds.",                                                           \
      "journalctl -u mesos-slave -n 50")                                                           \
    K(AGENT_CANNOT_START_TASKS, "agent_cannot_start_tasks", CRITICAL, "agent",                     \
      "Agent {0} takes no tasks. It says: \"{1}\"",                                                \
      "Fix that on its machine; the agent tries again by itself within 15 seconds.",               \
      "journalctl -u mesos-slave -n 50")                                                           \
    K(AGENT_PART_BROKEN, "agent_part_broken", WARNING, "agent",                                    \
      "Agent {0} cannot use {1}, and starts no task that needs it. It says: \"{2}\"",              \
      "Fix that on its node, and restart the agent. Its tasks survive the restart.",               \
      "journalctl -u mesos-slave -n 50")                                                           \
    K(AGENT_DISK_OPEN, "agent_disk_open", WARNING, "agent",                                        \
      "The volume at {1} on agent {0} is closed to other users only by its own mode.",             \
      "Mount that disk alone in a directory of mode 700: see docs/troubleshooting/disks.md.", "")  \
    K(FEATURE_LOST, "feature_lost", WARNING, "agent",                                              \
      "Node {0} has lost its feature {1}. It says: \"{2}\"",                                       \
      "Fix that on the node, and restart the agent. Or take the feature out of that node's "       \
      "`node_features`.",                                                                          \
      "")                                                                                          \
    K(PORTS_UNGUARDED, "ports_unguarded", WARNING, "agent",                                        \
      "Node {0} cannot keep strangers off the ports of Spark, Hadoop or ZooKeeper. It says: "      \
      "\"{1}\"",                                                                                   \
      "Install nftables on that node, and run its agent as root.",                                 \
      "")                                                                                          \
    K(AGENT_PORT_CLOSED, "agent_port_closed", WARNING, "agent", \
      "The leading master cannot connect to port {2} of node {0}, so logs, shells and backups " \
      "fail there. Its firewall ({1}), or its provider's, is the likely cause.", \
      "Open that port. The command also opens the node's ports for tasks and for MPI, to any " \
      "source. With iptables or nftables, also add the rule to those that the node loads at boot.", \
      "")                                                                                          \
    K(BRIDGE_BLOCKED, "bridge_blocked", WARNING, "agent",                                          \
      "Containers on node {0} cannot reach {3}. Its firewall ({1}) is the likely cause.",          \
      "On that node, allow traffic from mesos-bridge to ports 53 and {2}, and to other machines. " \
      "With iptables or nftables, also add the rules to those that it loads at boot. If the "      \
      "block is deliberate, run `mesos cluster set probe_network=false --node=NODE`.",             \
      "")                                                                                          \
    K(BRIDGE_FAILS, "bridge_fails", WARNING, "agent",                                              \
      "Containers on node {0} may have no network. It says: \"{1}\"",                              \
      "Fix that on the node. Its agent tries again by itself.",                                    \
      "journalctl -u mesos-slave -n 50")                                                           \
    K(PRIVATE_PORT_CLOSED, "private_port_closed", WARNING, "agent",                                \
      "Private networks do not pass between node {0} and other nodes. UDP port 789 is probably "   \
      "closed in its firewall ({1}), or in its provider's.",                                       \
      "Open that port. The command admits any source, though only the nodes need it. With "        \
      "iptables or nftables, also add the rules to those that the node loads at boot. If the "     \
      "block is deliberate, run `mesos cluster set probe_network=false --node=NODE`.",             \
      "")                                                                                          \
    K(MTU_TOO_LARGE, "mtu_too_large", WARNING, "agent",                                            \
      "Packets of more than {1} bytes are lost between node {0} and other nodes, so large "        \
      "transfers hang. Its MTU is probably larger than its network's.",                            \
      "Raise the MTU of the switch. Or lower it on that node, also in its network configuration.", \
      "sudo ip link set dev {2} mtu {1} && sudo systemctl restart mesos-slave")                    \
    K(PRIVATE_PATH_BROKEN, "private_path_broken", WARNING, "agent",                                \
      "Node {0} misses packets of private networks from node {1}, though both work with other "    \
      "nodes.",                                                                                    \
      "Let UDP port 789 pass between the two nodes, with packets as large as their MTU.",          \
      "")                                                                                          \
    K(GPUS_SHARED, "gpus_shared", WARNING, "agent",                                                \
      "On node {0}, {1} running containers can open the GPUs of other tasks.",                     \
      "That ends with them, if they started before the node isolated its GPUs. Otherwise the "     \
      "agent's log says at its start what is missing.",                                            \
      "journalctl -u mesos-slave -g GPUs")                                                         \
    K(GPU_FAILED, "gpu_failed", WARNING, "agent",                                                  \
      "GPU {1} of node {0} has failed, and gets no work: \"{2}\"",                                 \
      "Reset or replace the GPU, or fix its driver. It gets work again once it is healthy.",       \
      "nvidia-smi -q")                                                                             \
    K(GPU_IDLE, "gpu_idle", NOTE, "agent",                                                         \
      "GPU {3} of node {0} has been idle for {4}, while {1} of user {2} holds it.",                \
      "Ask that user whether the GPU is still needed.",                                            \
      "mesos node info {0}")                                                                       \
    K(AGENT_DUPLICATE, "agent_duplicate", CRITICAL, "agent",                                       \
      "Agent {0} is refused, since it has the id, key or volumes of {1}. One of these nodes is "   \
      "a copy of the other.",                                                                      \
      "Switch the copy off. Only if the refused node shall count, as after its disk was moved "    \
      "or restored: give it any newer volume data, and keep the other node off. Then delete "      \
      "meta/duplicate in its work directory, and restart its agent.",                              \
      "mesos node list")                                                                           \
    K(AGENT_SUPERSEDED, "agent_superseded", WARNING, "agent",                                      \
      "Agent {0} is away, and {3} now has its volumes, or a copy of them.",                        \
      "Do not start it again. Once its data is no longer needed, give its id ({2}) to `mesos "     \
      "agent gone`, which cannot be undone.",                                                      \
      "mesos node list")                                                                           \
    K(AGENT_MISSING, "agent_missing", WARNING, "agent",                                            \
      "Node {0} has joined the cluster, but no agent of it is registered.",                        \
      "Start that node and its agent; `systemctl status mesos-slave` there says why the agent "    \
      "stays away. If the node is retired, use `mesos node remove`.",                              \
      "sudo systemctl start mesos-slave")                                                          \
    K(AGENT_NOT_REGISTERED, "agent_not_registered", CRITICAL, "agent",                             \
      "Agent {0} finds no leading master.",                                                        \
      "Start the masters, or fix the network or the agent's flag --master.",                       \
      "mesos status")                                                                              \
    K(AGENT_REFUSED, "agent_refused", CRITICAL, "agent",                                           \
      "The master refuses agent {0}: {1}",                                                         \
      "Change the settings that this names, and restart the agent.",                               \
      "journalctl -u mesos-slave -n 50")                                                           \
    K(AGENT_OF_OTHER_CLUSTER, "agent_of_other_cluster", WARNING, "agent",                          \
      "Agent {0} stays away, since it belongs to the cluster {1}, and this is the cluster {2}.",   \
      "If the masters have lost their state, restore a backup, or restart them with "              \
      "`--cluster_id` and the agent's cluster. Otherwise correct the agent's `--master`, or move " \
      "the agent as docs/troubleshooting/cluster-id.md shows.",                                    \
      "")                                                                                          \
    K(MAINTENANCE_OVERDUE, "maintenance_overdue", WARNING, "agent",                                \
      "The maintenance of {0} was to end at {1}, and the machine is still down.",                  \
      "If the work on it is done, `mesos maintenance stop` lets it take tasks again. Otherwise "   \
      "schedule a longer window.",                                                                 \
      "mesos maintenance status")                                                                  \
    K(MAINTENANCE_MISSED, "maintenance_missed", WARNING, "agent",                                  \
      "The maintenance window of {0} has ended at {1}, and the machine is still in the "           \
      "schedule. Frameworks may avoid it.",                                                        \
      "Take the machine out of the schedule, or schedule a new window.",                           \
      "mesos maintenance schedule --remove {2}")

#define TROUBLE_KINDS_OF_FRAMEWORKS(K)                                                             \
    K(FRAMEWORK_DISCONNECTED, "framework_disconnected", WARNING, "framework",                      \
      "The framework \"{3}\" of {2} is not connected, so nobody looks after its tasks.",           \
      "Start its scheduler. Only if it will never return, use `mesos framework teardown`, "        \
      "which kills its tasks.",                                                                    \
      "mesos framework info {1}")                                                                  \
    K(FRAMEWORK_KEEPS_OFFERS, "framework_keeps_offers", WARNING, "framework",                      \
      "The framework \"{3}\" of {2} keeps offers unanswered, while another framework gets none.",  \
      "Make its scheduler decline the offers that it does not use. Or let offers expire with the " \
      "masters' setting `offer_timeout`.",                                                         \
      "mesos framework info {1}")                                                                  \
    K(SERVICE_DISCONNECTED, "service_disconnected", CRITICAL, "service",                           \
      "mesos-marathon {0} is not connected. No app is repaired, and no job starts.",               \
      "Start mesos-marathon. If it runs, its log says why it stays away. Only if mesos-marathon "  \
      "is retired, find its id with `mesos framework list`, and use `mesos framework "             \
      "teardown`, which ends all its apps, jobs and runs.",                                        \
      "sudo systemctl start mesos-marathon")                                                       \
    K(SERVICE_REPLACED, "service_replaced", CRITICAL, "service",                                   \
      "mesos-marathon {0} is connected, but not as the framework {1} of that name. Nobody looks "  \
      "after the work of that framework.",                                                         \
      "If that framework has a mesos-marathon of its own, start that. If mesos-marathon has lost " \
      "its state, restart it with `--take_over_framework` and that id, before you define apps. "   \
      "In a secure cluster, use `mesos cluster set take_over_framework=ID`. If the flag has no "   \
      "effect, the log of the leading mesos-marathon says why. Only if nobody needs that work, "   \
      "use `mesos framework teardown`, which ends all apps, jobs and runs of that framework.",     \
      "mesos framework info {1}")                                                                  \
    K(SERVICE_MISSING, "service_missing", CRITICAL, "service",                                     \
      "No mesos-marathon has connected to the leading master. No app is repaired, and no job "     \
      "starts.",                                                                                   \
      "Start mesos-marathon on the master machines.",                                              \
      "sudo systemctl start mesos-marathon")                                                       \
    K(SERVICE_SILENT, "service_silent", CRITICAL, "service",                                       \
      "mesos-marathon {0} is connected, but has stopped reporting. It may hang.",                  \
      "Restart the leading mesos-marathon, or fix the network to it.",                             \
      "sudo systemctl restart mesos-marathon")                                                     \
    K(SERVICE_HIDDEN, "service_hidden", UNKNOWN, "service",                                        \
      "mesos-marathon has a problem that the masters' rules hide from you.",                       \
      "Ask somebody who may see all frameworks.",                                                  \
      "")                                                                                          \
    K(SERVICE_UNREPORTED, "service_unreported", UNKNOWN, "service",                                \
      "mesos-marathon {0} has not told the master of its apps and jobs.",                          \
      "Ask again in some seconds. If this stays, allow "               \
      "/troubles/report in --firewall_rules.",                                                     \
      "")

// What masters and agents find.
#define TROUBLE_KINDS_OF_CLUSTER(K)                                                                \
    TROUBLE_KINDS_OF_MACHINES(K) TROUBLE_KINDS_OF_MASTERS(K) TROUBLE_KINDS_OF_AGENTS(K)            \
    TROUBLE_KINDS_OF_FRAMEWORKS(K)

// What `mesos status` finds while it asks.
#define TROUBLE_KINDS_OF_COMMAND(K)                                                                \
    K(NO_MASTER_FOUND, "no_master_found", CRITICAL, "master",                                      \
      "No leading master was found at {0}, which is from {1}.",                                    \
      "Start mesos-master on a quorum of its machines. If they run, check that address and "       \
      "the network.",                                                                              \
      "")                                                                                          \
    K(NO_MASTER_ELECTED, "no_master_elected", CRITICAL, "master",                                  \
      "ZooKeeper at {0} names no leading master: {1}.",                                            \
      "Start a quorum of ZooKeeper's servers, and a master.",                                      \
      "")                                                                                          \
    K(MASTER_NOT_HEARD, "master_not_heard", UNKNOWN, "master",                                     \
      "The master {0} has not told its problems: {1}.",                                            \
      "If it refuses you, set its login. If it does not answer, start it, or check the way to "    \
      "it from here.",                                                                             \
      "")                                                                                          \
    K(SERVICE_NOT_HEARD, "service_not_heard", UNKNOWN, "service",                                  \
      "mesos-marathon {0} has not told its problems: {1}.",                                        \
      "If it refuses you, set its login. If it does not answer, start it, or check the way to "    \
      "it from here.",                                                                             \
      "")                                                                                          \
    K(SERVICE_NOT_FOUND, "service_not_found", UNKNOWN, "service",                                  \
      "No master has said where mesos-marathon is, so apps and jobs were not looked at.",          \
      "If the cluster has mesos-marathon, name it with --service.",                                \
      "")                                                                                          \
    K(SERVICE_NOT_SEEN_LEADING, "service_not_seen_leading", UNKNOWN, "service",                    \
      "No mesos-marathon has named a leader.",                                                     \
      "Ask again in a moment: an election takes some seconds.",                                    \
      "")

#define TROUBLE_KINDS(K)                                                                           \
    TROUBLE_KINDS_OF_CLUSTER(K) TROUBLE_KINDS_OF_SERVICE(K) TROUBLE_KINDS_OF_COMMAND(K)

// clang-format on
