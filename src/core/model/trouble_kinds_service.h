// SPDX-License-Identifier: Apache-2.0
//
// The kinds of troubles that the service finds. trouble_kinds.h explains the rows.
//
// Their commands for work only show things. A command that starts or ends work is named in the
// remedy, with its cost.

#pragma once

// clang-format off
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
      "destroy the volume with `mesos volume remove`, and bring back a backup with `mesos volume " \
      "restore`, or an export with `mesos volume import`.",                                        \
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
      "The {1} {0} uses {2}, which no admin has allowed to {3}. It is not stopped, but its owner " \
      "cannot change it without giving that up.",                                                  \
      "Deploy it without that, or delete it. If you trust the owner like a user with ssh, give "   \
      "its name to `mesos project allow`.",                                                        \
      "")                                                                                          \
    K(NAME_RESERVED, "name_reserved", WARNING, "app",                                              \
      "The {1} {0} of {2} has a name that is kept for {3}. It keeps working, but can pass for "    \
      "that owner's.",                                                                             \
      "Create it again under another name, and then delete it.",                                   \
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
      "{0} still runs, but starts no instance, since its user was removed or lost that right.",    \
      "Make that user a member again, or delete the app. To keep it, deploy it without the "       \
      "label MESOS_MEMBER.",                                                                       \
      "mesos app info {0}")                                                                        \
    K(APP_HELD, "app_held", WARNING, "app",                                                        \
      "{0} starts no instance until an admin confirms the restored users.",                        \
      "Remove those who have left, and run `mesos user confirm`.", "mesos app info {0}") \
    K(APP_SECRET_GONE, "app_secret_gone", WARNING, "app",                                          \
      "{0} still runs with the value of the secret {1}, which was removed.",                       \
      "Set that secret anew and restart the app, or delete the app.", "mesos app info {0}")        \
    K(RELEASE_FAILED, "release_failed", WARNING, "app",                                            \
      "Release {1} of the stack {0} has failed, at {2}.",                                          \
      "The stack's history has the reason, and tells whether it was rolled back. Deploy a "        \
      "corrected file.",                                                                           \
      "mesos app versions {0}")                                                                    \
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
    K(CRON_FAILING, "cron_failing", WARNING, "app", \
      "The scheduled app {0} has failed {1} times in a row.", \
      "Fix the cause. Its next success ends this; `mesos app run` starts it at once.", \
      "mesos app logs {0}") \
    K(CRON_LATE, "cron_late", WARNING, "app", \
      "The scheduled app {0} does not start on time, since {1}.", \
      "Remove that cause. One run then makes up for the missed times.", "mesos app info {0}") \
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
      "`mesos job cancel` gives the job up, and also kills its running tasks. If it is still "     \
      "wanted, give that account its role back.",                                                  \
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
    K(HOST_IN_OTHER_DOMAIN, "host_in_other_domain", WARNING, "app",                                \
      "The host name {0} of {1} is below {2}, which belongs to {3}. It is still served, and "      \
      "browsers send it that domain's cookies.",                                                   \
      "Take the name out of its app. If both owners trust each other, an admin confirms its "      \
      "owner with `mesos ingress give`.",                                                          \
      "mesos ingress list")                                                                        \
    K(INGRESS_TRUSTS_CLIENTS, "ingress_trusts_clients", WARNING, "app",                            \
      "The ingress {0} passes on the forwarding headers of every client, so anybody can claim "    \
      "another address.",                                                                          \
      "Run `mesos package update haproxy`, which restarts the balancers in turn. If a proxy is "   \
      "in front of them, name it in the option `trusted_proxies`.",                                \
      "")                                                                                          \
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
// clang-format on
