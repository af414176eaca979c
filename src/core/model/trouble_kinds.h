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
    K(LOGINS_HELD, "logins_held", WARNING, "cluster",                                              \
      "The restored users cannot log in, since some may have been removed after the backup.",      \
      "Remove those who have left, and run `mesos user confirm`.", \
      "mesos user list")                                                                           \
    K(ALERT_FAILED, "alert_failed", WARNING, "cluster",                                            \
      "Alerts are not delivered: {1}. The leading master keeps them, and tries again.",            \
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

// What the service finds. Its commands for work only show things. A command that starts or ends
// work is named in the remedy, with its cost.
#define TROUBLE_KINDS_OF_SERVICE(K)                                                                \
    K(SERVICE_NO_LEADER, "service_no_leader", CRITICAL, "service",                                 \
      "No mesos-marathon leads, so no app or job starts: {1}.",                                    \
      "Start mesos-marathon on a quorum of its machines, and fix the network between them. "       \
      "If a quorum runs and a machine was removed, restart the running ones.",                     \
      "mesos group status --service={0}")                                                          \
    K(SERVICE_DOWN, "service_down", WARNING, "service",                                            \
      "mesos-marathon {0} does not answer.",                                                       \
      "If that machine was removed from the cluster, leave it off. Otherwise start it and its "    \
      "mesos-marathon. If it is lost for good, use `mesos group replace --marathon`, or `mesos "   \
      "node remove` in a secure cluster.",                                                         \
      "sudo systemctl start mesos-marathon")                                                       \
    K(SERVICE_LEFT_ELECTION, "service_left_election", WARNING, "service",                          \
      "mesos-marathon {0} has left the election in ZooKeeper.",                                    \
      "Start that machine and its mesos-marathon. If it is retired, restart the other replicas "   \
      "one by one.",                                                                               \
      "sudo systemctl start mesos-marathon")                                                       \
    K(SERVICE_UNFIT, "service_unfit", WARNING, "service",                                          \
      "mesos-marathon {0} is of no use to its group: {1}.",                                        \
      "Fix that on its machine, or replace it with `mesos group replace --marathon`.",             \
      "mesos group status --marathon")                                                             \
    K(SERVICE_NO_MARGIN, "service_no_margin", WARNING, "service",                                  \
      "Only {1} of {2} replicas can vote. After one more failure, no app or job starts.",          \
      "Bring the other replicas back, and stop none of these meanwhile.",                          \
      "mesos group status --marathon")                                                             \
    K(SERVICE_CONFLICT, "service_conflict", CRITICAL, "service",                                   \
      "mesos-marathon {0} sees a state that competes with its own: {1}.",                          \
      "Decide which state shall count, and start the other replicas afresh.",                      \
      "mesos group status --service={0}")                                                          \
    K(SERVICE_SETTINGS_DIFFER, "service_settings_differ", WARNING, "service",                      \
      "mesos-marathon {0} has other settings than the leader, so an election would change them: "  \
      "{1}.",                                                                                      \
      "Store the right values with `mesos cluster set`, and remove the local flags. Without a "    \
      "secure cluster, give all replicas the same flags, and restart them. Copy a password file.", \
      "")                                                                                          \
    K(SERVICE_STANDBY_UNREPORTED, "service_standby_unreported", UNKNOWN, "service",                \
      "mesos-marathon {0} does not tell the leader of its disk and certificate: {1}.",             \
      "Let the replicas reach /troubles/own of each other.", \
      "")                                                                                          \
    K(SERVICE_NO_MASTER, "service_no_master", CRITICAL, "service",                                 \
      "mesos-marathon {0} is not subscribed at a master, so no app or job starts.",                \
      "Start the masters that its --master names, or fix the way to them. Its log has the "        \
      "cause.",                                                                                    \
      "")                                                                                          \
    K(SERVICE_DISPLACED, "service_displaced", CRITICAL, "service",                                 \
      "Another mesos-marathon has subscribed with the framework id of {0}.",                       \
      "Stop one of the two. If {0} is to stay, restart it then.",                                  \
      "")                                                                                          \
    K(SERVICE_NOT_TAKEN_OVER, "service_not_taken_over", CRITICAL, "service",                       \
      "mesos-marathon {0} has not taken over the framework {1}, which has its name and has "       \
      "tasks, but no mesos-marathon.",                                                             \
      "If that framework has a mesos-marathon of its own, start that. If the state was lost, "     \
      "restart all replicas with `--take_over_framework` and that id, before you define apps. "    \
      "Otherwise those would run twice, and get new, empty volumes. In a secure cluster, use "     \
      "`mesos cluster set take_over_framework=ID`. If the flag has no effect, the log of the "     \
      "leading mesos-marathon says why.",                                                          \
      "mesos framework list")                                                                      \
    K(STATE_LOST, "state_lost", CRITICAL, "service",                                               \
      "{0} has lost its state, and noticed that at {1}. Its earlier apps, cron jobs and pending batch jobs are gone. Their tasks may run on.",                                            \
      "An admin restores a backup from before the loss with `mesos group restore --marathon`. "    \
      "That ends this, and drops all that was defined or submitted since. Or she restores the "    \
      "definitions from JSON, as docs/troubleshooting/lost-state.md shows. Once all that is needed " \
      "is back, `mesos "\
      "group accept-loss` ends this.",                                                             \
      "mesos task list")                                                                           \
    K(SERVICE_CANNOT_WRITE, "service_cannot_write", CRITICAL, "service",                           \
      "mesos-marathon {0} cannot write its state to {1}, so it takes no change and starts "        \
      "nothing.",                                                                                  \
      "Free space there, or bring that store back. mesos-marathon's log has the cause.",           \
      "")                                                                                          \
    K(SERVICE_ROLE_REFUSED, "service_role_refused", WARNING, "service",                            \
      "The master refuses the role {0} to mesos-marathon, so its work in that role waits.",        \
      "Allow the role in the masters' --roles or --acls, and restart them. Or give that work "     \
      "another role.",                                                                             \
      "")                                                                                          \
    K(SERVICE_STARTING, "service_starting", UNKNOWN, "service",                                    \
      "mesos-marathon {0} has not read its state yet.",                                            \
      "Ask again in a moment.",                                                                    \
      "")                                                                                          \
    K(APP_DOWN_CRASHES, "app_down_crashes", CRITICAL, "app",                                       \
      "{0} is down, with 0 of {2} instances ready, since its tasks keep ending ({3}).",         \
      "Fix what its last failure or its output shows. Then deploy or "       \
      "restart it. If an earlier definition has worked, go back with `mesos app rollback`.",       \
      "mesos app info {0}")                                                                        \
    K(APP_SHORT_CRASHES, "app_short_crashes", WARNING, "app",                                      \
      "{0} has only {1} of {2} instances ready, since its tasks keep ending ({3}).",               \
      "Fix what its last failure or its output shows. Then deploy or "       \
      "restart it. If an earlier definition has worked, go back with `mesos app rollback`.",       \
      "mesos app info {0}")                                                                        \
    K(APP_DOWN_UNHEALTHY, "app_down_unhealthy", CRITICAL, "app",                                   \
      "{0} is down, with 0 of {2} instances ready, since they fail their health checks.",       \
      "Fix the program or its health check, and deploy it. If an earlier definition has "          \
      "worked, go back with `mesos app rollback`.",                                                \
      "mesos app info {0}")                                                                        \
    K(APP_SHORT_UNHEALTHY, "app_short_unhealthy", WARNING, "app",                                  \
      "{0} has only {1} of {2} instances ready, since the others fail their health checks.",       \
      "Fix the program or its health check, and deploy it. If an earlier definition has "          \
      "worked, go back with `mesos app rollback`.",                                                \
      "mesos app info {0}")                                                                        \
    K(APP_DOWN_NO_ROOM, "app_down_no_room", CRITICAL, "app",                                       \
      "{0} is down, with 0 of {2} instances ready, since they find no room: {3}.",              \
      "Add or reactivate an agent that fits, or end other work. Or let the app ask for less.",     \
      "mesos app info {0}")                                                                        \
    K(APP_SHORT_NO_ROOM, "app_short_no_room", WARNING, "app",                                      \
      "{0} has only {1} of {2} instances ready, since the others find no room: {3}.",              \
      "Add or reactivate an agent that fits, or end other work. Or let the app ask for less.",     \
      "mesos app info {0}")                                                                        \
    K(APP_OVER_LIMIT, "app_over_limit", WARNING, "app", \
      "{0} has only {1} of {2} instances ready, since {3}.", \
      "Let the app ask for less, or end other work of its user. An admin can raise the limit " \
      "with `mesos queue user`.", \
      "mesos app info {0}")                                                                        \
    K(APP_DOWN_AGENT_AWAY, "app_down_agent_away", CRITICAL, "app",                                 \
      "{0} is down, with 0 of {2} instances ready, since an agent with its tasks or volumes "   \
      "is away: {3} ({4}).",                                                                       \
      "Start or reactivate that agent. If the app has no volumes, `mesos node drain` with that "   \
      "name starts it elsewhere, though its task may still run there. If a restore of the "        \
      "cluster state has locked the agent out, run `mesos cluster join --again` there. Only if "   \
      "it will never return, give its id to `mesos node remove`, or to `mesos agent gone` if its " \
      "node has a new agent. That cannot be undone, and its instances get new, empty volumes.",    \
      "mesos app info {0}")                                                                        \
    K(APP_SHORT_AGENT_AWAY, "app_short_agent_away", WARNING, "app",                                \
      "{0} has only {1} of {2} instances ready, since an agent with its tasks or volumes is "      \
      "away: {3} ({4}).",                                                                          \
      "Start or reactivate that agent. If the app has no volumes, `mesos node drain` with that "   \
      "name starts it elsewhere, though its task may still run there. If a restore of the "        \
      "cluster state has locked the agent out, run `mesos cluster join --again` there. Only if "   \
      "it will never return, give its id to `mesos node remove`, or to `mesos agent gone` if its " \
      "node has a new agent. That cannot be undone, and its instances get new, empty volumes.",    \
      "mesos app info {0}")                                                                        \
    K(APP_DOWN_AGENT_CLOSED, "app_down_agent_closed", CRITICAL, "app",                             \
      "{0} is down, with 0 of {2} instances ready, since a volume of it is on {3} ({4}), "      \
      "which is drained or deactivated.",                                                          \
      "When the work on that machine is done, run `mesos node resume {3}`. The node then takes "   \
      "all kinds of work again.",                                                                  \
      "mesos app info {0}")                                                                        \
    K(APP_SHORT_AGENT_CLOSED, "app_short_agent_closed", WARNING, "app",                            \
      "{0} has only {1} of {2} instances ready, since a volume of it is on {3} ({4}), "            \
      "which is drained or deactivated.",                                                          \
      "When the work on that machine is done, run `mesos node resume {3}`. The node then takes "   \
      "all kinds of work again.",                                                                  \
      "mesos app info {0}")                                                                        \
    K(APP_VOLUME_AWAY, "app_volume_away", CRITICAL, "app",                                         \
      "{0} is down, since its volume {1} is on {2}, which is not connected.",                      \
      "Start that node, or its agent. Only if it is lost, stop the apps with that volume, "        \
      "destroy the volume with `mesos volume remove`, and restore an export with `mesos volume "   \
      "import`.",                                                                                  \
      "mesos volume list")                                                                         \
    K(APP_VOLUME_GONE, "app_volume_gone", CRITICAL, "app",                                         \
      "An instance of {0} does not start, since its volume {1} is on a node that the restored "    \
      "cluster lacks, such as a former master.",                                                   \
      "Save the data from that node's disk, or find an export. Then give the volume's id to "      \
      "`mesos volume remove`. The instance starts on a new, empty volume. Scale the app to 0, and "\
      "fill that volume with `mesos volume import --replace`.",                                    \
      "mesos volume list")                                                                         \
    K(APP_DOWN_NOT_READY, "app_down_not_ready", CRITICAL, "app",                                   \
      "{0} is down, with 0 of {2} instances ready, since they take long to become ready.",      \
      "Fix what they wait for: an image, a download or a check. Then restart the app.",            \
      "mesos app info {0}")                                                                        \
    K(APP_SHORT_NOT_READY, "app_short_not_ready", WARNING, "app",                                  \
      "{0} has only {1} of {2} instances ready, since the others take long to become ready.",      \
      "Fix what they wait for: an image, a download or a check. Then restart the app.",            \
      "mesos app info {0}")                                                                        \
    K(APP_NOT_SPREAD, "app_not_spread", WARNING, "app",                                            \
      "{0} has {1} of its {2} instances on {3}, although {4} has none and could take one.",        \
      "`mesos app restart` replaces the instances, and spreads them. If they belong on one node, " \
      "give the app the constraint hostname CLUSTER.",                                             \
      "mesos app info {0}")                                                                        \
    K(NODE_ACCESS, "node_access", WARNING, "app",                                                  \
      "The {1} {0} uses {2}, which no admin has allowed to {3}. It keeps running, but its owner "  \
      "cannot change it without giving that up.",                                                  \
      "Deploy it without that, or delete it. If you trust the owner like a user with ssh, give "   \
      "its name to `mesos project allow`.",                                                        \
      "")                                                                                          \
    K(APP_STARTING, "app_starting", NOTE, "app",                                                   \
      "{0} has {1} of {2} instances ready, and is starting the others.",                           \
      "No action is needed while it makes progress.",                                              \
      "mesos app info {0}")                                                                        \
    K(APP_RECOVERING, "app_recovering", UNKNOWN, "app",                                            \
      "{0} is down, with 0 of {2} instances ready. It may still recover by itself.",            \
      "Ask again in half a minute. If it is still down then, the status names the cause.",         \
      "mesos app info {0}")                                                                        \
    K(APP_NOT_JUDGED, "app_not_judged", UNKNOWN, "app",                                            \
      "{0} has too few instances, and mesos-marathon's new leader does not know yet why.",           \
      "Ask again in half a minute.",                                                               \
      "mesos app info {0}")                                                                        \
    K(VOLUME_UNDECIDED, "volume_undecided", CRITICAL, "app",                                       \
      "The volume {0} has several copies, and nothing tells which has the right data: {1}. No "    \
      "new task mounts it.",                                                                       \
      "Choose one with `mesos volume use COPY`. The others are kept, and `mesos volume export` "   \
      "shows what each holds.",                                                                    \
      "mesos volume list")                                                                         \
    K(VOLUME_MISSING, "volume_missing", CRITICAL, "app",                                           \
      "The volume {0} is gone from the node {1}.",                                                 \
      "Go on with another copy by `mesos volume use COPY`. Otherwise remove the volume, create "   \
      "it again, and import its last export.",                                                     \
      "mesos volume list")                                                                         \
    K(VOLUME_MISSING_RESTORABLE, "volume_missing_restorable", CRITICAL, "app",                     \
      "The volume {0} is gone from the node {1}.",                                                 \
      "Stop its apps, restore its last backup, and start them. If it has another copy, go on "     \
      "with that instead, by `mesos volume use COPY`.",                                            \
      "mesos volume restore {0}")                                                                  \
    K(VOLUME_MOVE_STUCK, "volume_move_stuck", WARNING, "app",                                      \
      "The move of the volume {0} from {1} to {2} makes no progress. No task can mount it.",       \
      "Bring both nodes back, and the move goes on. `mesos volume move --cancel` returns to the "  \
      "original.",                                                                                 \
      "mesos volume list")                                                                         \
    K(VOLUME_BACKUP_FAILED, "volume_backup_failed", WARNING, "backup",                             \
      "The last backup of the volume {0} has failed: {1}",                                         \
      "A backup needs the volume's node, the repository, and a backup command that succeeds in a " \
      "running task. It is tried again within 15 minutes, or by `mesos volume backup`.",           \
      "mesos volume backups {0}")                                                                  \
    K(REMOTE_BACKUP_FAILED, "remote_backup_failed", WARNING, "backup",                             \
      "The last backup by {0} has failed: {1}",                                                    \
      "Check that the repository is mounted or reachable on the masters, has room, and accepts "   \
      "the secrets. The backup is tried again within 15 minutes, or by `mesos volume backup`.",    \
      "mesos app logs {0}")                                                                        \
    K(REMOTE_BACKUP_OVERDUE, "remote_backup_overdue", WARNING, "backup",                           \
      "{0} has completed no backup for over two of its intervals, or does not report.",            \
      "It needs a master that takes work, a repository that answers, and no failing volume.",      \
      "mesos app info {0}")                                                                        \
    K(PACKAGE_BACKUP_MISSED, "package_backup_missed", WARNING, "backup",                           \
      "{0} on {1} has missed a regular backup.", "Its stderr says why. It keeps trying.",          \
      "mesos app info {0}")                                                                        \
    K(PACKAGE_RESTORE_ABANDONED, "package_restore_abandoned", WARNING, "backup",                   \
      "{0} on {1} could not begin a restore in time, and keeps its former data.",                  \
      "Clear the package's option `restore`. To try again, append #2 to its value.",               \
      "mesos app info {0}")                                                                        \
    K(APP_DOWN_BARRED, "app_down_barred", CRITICAL, "app",                                         \
      "{0} is down and starts no instance, since its user was removed or lost that right.",        \
      "Make that user a member again, or delete the app. To keep it, deploy it without the "       \
      "label MESOS_MEMBER.",                                                                       \
      "mesos app info {0}")                                                                        \
    K(APP_BARRED, "app_barred", WARNING, "app",                                                    \
      "{0} starts no instance, since its user was removed or lost that right.",                    \
      "Make that user a member again, or delete the app. To keep it, deploy it without the "       \
      "label MESOS_MEMBER.",                                                                       \
      "mesos app info {0}")                                                                        \
    K(DEPLOYMENT_STUCK, "deployment_stuck", WARNING, "app",                                        \
      "The deployment of {0} is stuck, since {2}. The old ones still serve.",                      \
      "Remove that cause, and it goes on. If it has changed the definition, `mesos app rollback "  \
      "--force` goes back, and ends the new instances.",                                           \
      "mesos app info {0}")                                                                        \
    K(DEPLOYMENT_NOT_ENDING, "deployment_not_ending", WARNING, "app",                              \
      "The deployment of {0} is stuck, since an old instance does not end.",                       \
      "End that task's processes on its machine, or restart the machine.",                         \
      "mesos app info {0}")                                                                        \
    K(STEP_FAILED, "step_failed", WARNING, "app", \
      "The one-time step {0} has failed, so its deployment has stopped there.", \
      "Fix the cause and deploy again, or roll back.", "mesos app logs {0}") \
    K(APP_EXITED, "app_exited", WARNING, "app", \
      "An instance of {0} has failed, and its restart policy starts no other.", \
      "Fix the cause, and deploy or restart the app.", "mesos app info {0}") \
    K(DEPLOYMENTS_FULL, "deployments_full", WARNING, "service",                                    \
      "{1} deployments are running, which is the most that may. Nobody can start another.",        \
      "Fix the apps whose deployments do not end. As a last resort, `mesos app delete` "           \
      "frees a place, and ends that app.",                                                         \
      "mesos app list")                                                                            \
    K(DEPLOYMENTS_NEARLY_FULL, "deployments_nearly_full", WARNING, "service",                      \
      "{1} deployments are running, of at most {2}. Only admins can start another.",               \
      "Fix the apps whose deployments do not end. As a last resort, `mesos app delete` "           \
      "frees a place, and ends that app.",                                                         \
      "mesos app list")                                                                            \
    K(JOB_FAILING, "job_failing", WARNING, "job",                                                  \
      "The job {0} has failed {1} times in a row.",                                                \
      "Fix what `mesos job logs --stderr` or `mesos job logs` shows. Its next success ends "       \
      "this; `mesos job run` starts it at once, even beside an active run.",                       \
      "mesos job info job:{0}")                                                                    \
    K(JOB_MISSED, "job_missed", WARNING, "job",                                                    \
      "The job {0} has missed a start, since no mesos-marathon led before its deadline, or a node "\
      "was awaited after a restore.",                                                              \
      "Wait for its next start. If it may run this late, start it with `mesos job run`.",          \
      "mesos job info job:{0}")                                                                    \
    K(JOB_NO_ROOM, "job_no_room", WARNING, "job",                                                  \
      "The job {0} has missed a start, since no agent took it before its deadline.",               \
      "Add an agent that fits, or let the job ask for less. Its next start ends this; `mesos "     \
      "job run` starts it at once, even beside an active run.",                                    \
      "mesos job info job:{0}")                                                                    \
    K(JOB_OVER_LIMIT, "job_over_limit", WARNING, "job",                                            \
      "The job {0} does not start on time, since a run would exceed its user's limit.",            \
      "Let the job ask for less, or end other work of its user. An admin can raise the limit "     \
      "with `mesos queue user`, or the setting `owner_limits`. The job's next start ends this.",                                  \
      "mesos job info job:{0}")                                                                    \
    K(JOB_NEVER_FITS, "job_never_fits", WARNING, "job",                                            \
      "A run of the job {0} waits for agents that the cluster lacks now: {1}.",                    \
      "Add an agent that fits. Or let the job ask for less, and give its waiting runs up with "    \
      "`mesos job stop`, which also kills its running ones.",                                      \
      "mesos job info job:{0}")                                                                    \
    K(JOB_OVERRUNS, "job_overruns", WARNING, "job",                                                \
      "The job {0} misses its starts, since its run {1} does not end.",                            \
      "See whether that run still works. If it hangs, `mesos job stop` ends it, and its work is "  \
      "lost.",                                                                                     \
      "mesos job logs job:{0} {1}")                                                                \
    K(JOB_PILES_UP, "job_piles_up", WARNING, "job",                                                \
      "The job {0} has {2} runs at once, and its run {1} does not end.",                           \
      "See whether that run still works. If it hangs, `mesos job stop` ends it, and its work is "  \
      "lost.",                                                                                     \
      "mesos job logs job:{0} {1}")                                                                \
    K(JOB_INVALID, "job_invalid", WARNING, "job",                                                  \
      "The job {0} cannot start, since mesos-marathon refuses its definition.",                    \
      "Start mesos-marathon with its former flags. Or add the job again, which names what is "     \
      "wrong.",                                                                                    \
      "mesos job info job:{0}")                                                                    \
    K(JOB_NO_ZONE, "job_no_zone", WARNING, "job",                                                  \
      "The job {0} does not start, since the leading mesos-marathon lacks its time zone.",         \
      "Install that zone (tzdata) on the replicas' machines, and restart them. Or give the job "   \
      "another zone.",                                                                             \
      "mesos job info job:{0}")                                                                    \
    K(JOB_BARRED, "job_barred", WARNING, "job",                                                    \
      "The job {0} does not start, since its user was removed or lost that right.",                \
      "Make that user a member again, or remove the job. To keep it, add it without the "          \
      "label MESOS_MEMBER.",                                                                       \
      "mesos job info job:{0}")                                                                    \
    K(RUN_NEVER_FITS, "run_never_fits", WARNING, "run",                                            \
      "Job {0} of {1} waits for agents that the cluster lacks now: {2}.",                          \
      "Add agents that fit, reactivate them, or bring them back from maintenance. `mesos job "     \
      "cancel` gives the job up, and also kills its running tasks.",                               \
      "mesos job info run:{0}")                                                                    \
    K(RUN_OVER_LIMIT, "run_over_limit", WARNING, "run",                                            \
      "Job {0} of {1} waits in vain: one task exceeds that user's limit.",                         \
      "Raise the limit with `mesos queue user`. `mesos job cancel` gives the job up, and also "    \
      "kills its running tasks.",                                                                  \
      "mesos job info run:{0}")                                                                    \
    K(RUN_REFUSED_BY_PARTITION, "run_refused_by_partition", WARNING, "run", \
      "Job {0} of {1} waits in vain: {2}.",                                                        \
      "Change its time limit or its partition with `mesos job update`, or the partition's " \
      "settings with `mesos queue partition`.", \
      "mesos job info run:{0}")                                                                    \
    K(RUN_DEPENDENCY_FAILED, "run_dependency_failed", WARNING, "run",                              \
      "Job {0} of {1} waits in vain: a job that it needs has failed.",                             \
      "Fix that other job, and repeat it with `mesos job requeue --failed`. `mesos job cancel` "   \
      "gives the waiting job up, and also kills its running tasks.",                               \
      "mesos job info run:{0}")                                                                    \
    K(RUN_RESERVATION_OVER, "run_reservation_over", WARNING, "run",                                \
      "Job {0} of {1} waits in vain: the reservation {2} is gone, is not for that user, or "       \
      "leaves it no time.",                                                                        \
      "Give it another reservation, or none, with `mesos job update --reservation`. `mesos job "   \
      "cancel` gives the job up, and also kills its running tasks.",                               \
      "mesos job info run:{0}")                                                                    \
    K(RUN_REACHES_MAINTENANCE, "run_reaches_maintenance", WARNING, "run",                          \
      "Job {0} of {1} may still run on {2} when its maintenance begins at {3}.",                   \
      "Move the window with `mesos maintenance schedule`, or lower the job's time limit with "     \
      "`mesos job update --time`. Otherwise `mesos maintenance start` kills the job.",             \
      "mesos job info run:{0}")                                                                    \
    K(RUN_BARRED, "run_barred", WARNING, "run",                                                    \
      "Job {0} of {1} waits in vain: the account that submitted it may start no more work.",       \
      "Give that account its role back. `mesos job cancel` gives the job up, and also kills its "  \
      "running tasks.",                                                                            \
      "mesos job info run:{0}")                                                                    \
    K(RUN_HELD_BY_RESTORE, "run_held_by_restore", WARNING, "run",                                  \
      "Job {0} of {1} has tasks that a restore holds. They may have run after the backup.",        \
      "Find out whether they have. Once all agents are back, `mesos job release` starts them, "    \
      "perhaps for the second time. It starts all held tasks of the job, also those that a "       \
      "user holds. `mesos job hold` holds all that wait, without this warning; only an admin can " \
      "release an admin's hold. "                                                                  \
      "`mesos job cancel` gives the job up, and also kills its running tasks.",                    \
      "mesos job info run:{0}")                                                                    \
    K(AGENT_FORGOTTEN, "agent_forgotten", CRITICAL, "agent",                                       \
      "The leading master does not know agent {0} (id {1}), where mesos-marathon has tasks. Apps " \
      "without volumes start elsewhere after a minute, and their old tasks may run on. Jobs wait " \
      "for the agent, or until their leases have ended.",                                          \
      "Start that machine and its agent. After a restore of a secure cluster's state, run "        \
      "`mesos cluster join --again` there as root, with a new token for agents; its tasks go "     \
      "on. If it is off for good, give its id to `mesos agent gone`.",                             \
      "mesos node list")                                                                           \
    K(JOBS_AWAIT_AGENT, "jobs_await_agent", WARNING, "agent",                                      \
      "Jobs on the unreachable agent {0} (id {1}) have no lease, so they may still run. Until it " \
      "returns, they neither end nor start again.",                                                \
      "Start that machine and its agent. If it is off for good, give its id to "                   \
      "`mesos node remove`. That cannot be undone.",                                               \
      "mesos node list")                                                                           \
    K(RESTORE_AWAITS_AGENT, "restore_awaits_agent", CRITICAL, "agent",                             \
      "Agent {0} (id {1}) has been away since the state was restored or lost, and may have newer " \
      "tasks and volumes. Until it returns, apps get no new volumes, and cron jobs whose runs "    \
      "must not overlap wait.",                                                                    \
      "Start that machine and its agent. If it is off for good, give its id to "                   \
      "`mesos node remove`. That cannot be undone.",                                               \
      "mesos node list")                                                                           \
    K(TASKS_UNDEFINED, "tasks_undefined", WARNING, "cluster",                                      \
      "{0} has tasks from a lost state, but no definition. If they end, nothing starts them "      \
      "again.",                                                                                    \
      "An admin can restore its definition, or deploy it again, with its owner as `user`. A "      \
      "member first ends her tasks with `mesos task kill`, so the app is down until she has "      \
      "deployed it.",                                                                              \
      "mesos task list")                                                                           \
    K(JOBS_UNLISTED, "jobs_unlisted", WARNING, "cluster",                                          \
      "Jobs of {0} run that mesos-marathon's state lacks. `squeue` and `mesos job` do not know "   \
      "them.",                                                                                     \
      "Do not submit them again. They run to their end, and `mesos task kill` ends them earlier.", \
      "mesos task list")                                                                           \
    K(TASKS_UNLISTED, "tasks_unlisted", WARNING, "cluster",                                        \
      "{0} has tasks that mesos-marathon's state lacks. They run on, but are none of its "         \
      "instances.",                                                                                \
      "`mesos app info` names them, and says what to do. A restart replaces those of the app's "   \
      "own user. Those of another user are ended with `mesos task kill`, by her or an admin.",     \
      "mesos task list")                                                                           \
    K(VOLUME_IN_DOUBT, "volume_in_doubt", WARNING, "cluster", \
      "{0} has more volumes than it needs, and nothing tells which have its current data. One " \
      "candidate is on {2}: `mesos volume use {1}`.", \
      "Look at the candidates' data, and choose one for each instance. Until then, no instance " \
      "moves to any of them. The others are kept as spares.", \
      "mesos volume list")                                                                         \
    K(UNDEFINED_APP_DOWN, "undefined_app_down", CRITICAL, "cluster",                               \
      "{0} is down: its last task from a lost state has ended or is unreachable, and it has no "   \
      "definition.",                                                                               \
      "If its agent is away, bring that back first: its task may still run, and its volumes are "  \
      "there. Otherwise deploy it again. An admin must give its owner as `user`. If nobody needs " \
      "it, deploy it with 0 instances, which starts nothing.",                                     \
      "mesos task list")                                                                           \
    K(HOST_NOT_SERVED, "host_not_served", CRITICAL, "app",                                         \
      "The ingress does not serve the host name {0}.",                                             \
      "The list says why. For a certificate, the name must lead to port 80 of the balancers. "     \
      "After a fix, `mesos ingress renew` orders it at once. A route with `tls: false` needs no "  \
      "certificate.",                                                                              \
      "mesos ingress list")                                                                        \
    K(HOST_NOT_RENEWED, "host_not_renewed", WARNING, "app",                                        \
      "The certificate of {0} was not renewed or replaced. It expires at {1}.",                    \
      "The list says why. For a certificate, the name must lead to port 80 of the balancers. "     \
      "After a fix, `mesos ingress renew` orders it at once.",                                     \
      "mesos ingress list")                                                                        \
    K(ROUTES_DO_NOT_FIT, "routes_do_not_fit", CRITICAL, "app",                                     \
      "The balancer on {1} leaves out routes of {0}, since it has no memory for them.",            \
      "Remove routes or instances of that owner, or give the balancers more memory: `mesos "       \
      "package update haproxy --set mem=MB`.",                                                     \
      "mesos ingress list")                                                                        \
    K(ROUTES_DO_NOT_LOAD, "routes_do_not_load", CRITICAL, "app",                                   \
      "The balancer on {1} leaves out routes of {0}, since HAProxy refuses them.",                 \
      "The balancer's stderr says why. Change or remove the routes that the list shows as failed.",\
      "mesos ingress list")                                                                        \
    K(AGENT_RESTS, "agent_rests", WARNING, "agent",                                                \
      "Agent {0} is quarantined, since many programs fail only there.",                            \
      "Fix what fails there. Then `mesos node resume` gives it work again.",                       \
      "mesos agent rests")                                                                         \
    K(AGENT_RESTS_FROM, "agent_rests_from", WARNING, "agent",                                      \
      "Agent {0} is quarantined for {2}, whose tasks fail or cannot start there.",                 \
      "Fix what fails there, or a wrong path of that work. Then `mesos node resume` gives the "    \
      "agent work again.",                                                                         \
      "mesos agent rests")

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
