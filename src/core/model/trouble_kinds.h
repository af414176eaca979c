// SPDX-License-Identifier: Apache-2.0
//
// All kinds of troubles, one row each:
//
//   K(ID, name, severity, part, text, remedy, command)
//
// In the last three, {0} stands for the subject, and {1} to {4} for the values. A command gets each
// as one shell word. A name never changes, nor does the meaning of a value: alert rules and the
// pages' translations depend on them.

#pragma once

// clang-format off

// What masters and agents find.
#define TROUBLE_KINDS_OF_CLUSTER(K)                                                                \
    K(OTHER_CRITICAL, "other_critical", CRITICAL, "other", "{1}", "{2}", "")                       \
    K(OTHER_WARNING, "other_warning", WARNING, "other", "{1}", "{2}", "")                          \
    K(OTHER_UNKNOWN, "other_unknown", UNKNOWN, "other", "{1}", "{2}", "")                          \
    K(AGENT_UNREACHABLE, "agent_unreachable", WARNING, "agent",                                    \
      "Agent {0} is unreachable.",                                                                 \
      "Start its machine and mesos-agent. If it will never return, mark it gone.",                 \
      "mesos agent gone {1}")                                                                      \
    K(AGENT_DISK_FULL, "agent_disk_full", CRITICAL, "agent",                                       \
      "The disk of agent {0} is full, so it starts no tasks: {1}",                                 \
      "Free space in {2} on that machine.",                                                        \
      "")

// What the service finds.
#define TROUBLE_KINDS_OF_SERVICE(K)                                                                \
    K(SERVICE_NO_LEADER, "service_no_leader", CRITICAL, "service",                                 \
      "No service leads, so no app, job or run starts: {1}.",                                      \
      "Start mesos-marathon on a majority of its machines, and mend the network between them.",    \
      "mesos group status --service={0}")                                                          \
    K(SERVICE_NO_MASTER, "service_no_master", CRITICAL, "service",                                 \
      "The service {0} is not subscribed at a master, so no app, job or run starts.",              \
      "Start the masters that its --master names, or mend the way to them. Its log has the "       \
      "cause.",                                                                                    \
      "")                                                                                          \
    K(SERVICE_DISPLACED, "service_displaced", CRITICAL, "service",                                 \
      "Another service has subscribed with the framework id of {0}.",                              \
      "Stop one of the two. If {0} is to stay, restart it then.",                                  \
      "")                                                                                          \
    K(SERVICE_CANNOT_WRITE, "service_cannot_write", CRITICAL, "service",                           \
      "The service {0} cannot write its state to {1}, so it takes no change and starts nothing.",  \
      "Free space there, or bring that store back. The service's log has the cause.",              \
      "")                                                                                          \
    K(SERVICE_ROLE_REFUSED, "service_role_refused", WARNING, "service",                            \
      "The master refuses the role {0} to the service, so its work in that role waits.",           \
      "Allow the role in the masters' --roles or --acls, and restart them. Or give that work "     \
      "another role.",                                                                             \
      "")                                                                                          \
    K(SERVICE_STARTING, "service_starting", UNKNOWN, "service",                                    \
      "The service {0} has not read its state yet.",                                               \
      "Ask again in a moment.",                                                                    \
      "")                                                                                          \
    K(APP_DOWN_CRASHES, "app_down_crashes", CRITICAL, "app",                                       \
      "{0} is down, with none of {2} instances ready, since its tasks keep ending ({3}).",         \
      "Mend what its output shows, and deploy or restart it. Or go back with `mesos app "          \
      "rollback`.",                                                                                \
      "mesos app info {0}")                                                                        \
    K(APP_SHORT_CRASHES, "app_short_crashes", WARNING, "app",                                      \
      "{0} has only {1} of {2} instances ready, since its tasks keep ending ({3}).",               \
      "Mend what its output shows, and deploy or restart it. Or go back with `mesos app "          \
      "rollback`.",                                                                                \
      "mesos app info {0}")                                                                        \
    K(APP_DOWN_UNHEALTHY, "app_down_unhealthy", CRITICAL, "app",                                   \
      "{0} is down, with none of {2} instances ready, since they fail their health checks.",       \
      "Mend the program or its health check, and deploy it. Or go back with `mesos app "           \
      "rollback`.",                                                                                \
      "mesos app info {0}")                                                                        \
    K(APP_SHORT_UNHEALTHY, "app_short_unhealthy", WARNING, "app",                                  \
      "{0} has only {1} of {2} instances ready, since the others fail their health checks.",       \
      "Mend the program or its health check, and deploy it. Or go back with `mesos app "           \
      "rollback`.",                                                                                \
      "mesos app info {0}")                                                                        \
    K(APP_DOWN_NO_ROOM, "app_down_no_room", CRITICAL, "app",                                       \
      "{0} is down, with none of {2} instances ready, since they find no room: {3}.",              \
      "Add or reactivate an agent that fits, or end other work. Or let the app ask for less.",     \
      "mesos app info {0}")                                                                        \
    K(APP_SHORT_NO_ROOM, "app_short_no_room", WARNING, "app",                                      \
      "{0} has only {1} of {2} instances ready, since the others find no room: {3}.",              \
      "Add or reactivate an agent that fits, or end other work. Or let the app ask for less.",     \
      "mesos app info {0}")                                                                        \
    K(APP_DOWN_AGENT_AWAY, "app_down_agent_away", CRITICAL, "app",                                 \
      "{0} is down, with none of {2} instances ready, since an agent with its tasks or volumes "   \
      "is away.",                                                                                  \
      "Start or reactivate that agent. If it will never return, use `mesos agent gone`.",          \
      "mesos app info {0}")                                                                        \
    K(APP_SHORT_AGENT_AWAY, "app_short_agent_away", WARNING, "app",                                \
      "{0} has only {1} of {2} instances ready, since an agent with its tasks or volumes is "      \
      "away.",                                                                                     \
      "Start or reactivate that agent. If it will never return, use `mesos agent gone`.",          \
      "mesos app info {0}")                                                                        \
    K(APP_DOWN_NOT_READY, "app_down_not_ready", CRITICAL, "app",                                   \
      "{0} is down, with none of {2} instances ready, since they take long to become ready.",      \
      "Mend what they wait for: an image, a download or a check. Then restart the app.",           \
      "mesos app info {0}")                                                                        \
    K(APP_SHORT_NOT_READY, "app_short_not_ready", WARNING, "app",                                  \
      "{0} has only {1} of {2} instances ready, since the others take long to become ready.",      \
      "Mend what they wait for: an image, a download or a check. Then restart the app.",           \
      "mesos app info {0}")                                                                        \
    K(APP_NOT_JUDGED, "app_not_judged", UNKNOWN, "app",                                            \
      "{0} is below its number, and the service's new leader does not know yet why.",              \
      "Ask again in half a minute.",                                                               \
      "mesos app info {0}")                                                                        \
    K(APP_BARRED, "app_barred", WARNING, "app",                                                    \
      "{0} starts no instance, since the account that made it may not any more.",                  \
      "Give that account its role back, or delete the app.",                                       \
      "mesos app delete {0}")                                                                      \
    K(DEPLOYMENT_STUCK, "deployment_stuck", WARNING, "app",                                        \
      "The deployment of {0} is stuck, since {2}. The old ones still serve.",                      \
      "Remove that cause, or go back to the former definition.",                                   \
      "mesos app rollback {0} --force")                                                            \
    K(DEPLOYMENT_NOT_ENDING, "deployment_not_ending", WARNING, "app",                              \
      "The deployment of {0} is stuck, since an old instance does not end.",                       \
      "End that task's processes on its machine, or restart the machine.",                         \
      "mesos app info {0}")                                                                        \
    K(JOB_FAILING, "job_failing", WARNING, "job",                                                  \
      "The job {0} has failed {1} times in a row.",                                                \
      "Mend what `mesos job logs` shows, and run it once with success.",                           \
      "mesos job run {0} --wait")                                                                  \
    K(JOB_MISSED, "job_missed", WARNING, "job",                                                    \
      "The job {0} has missed a start, since no service led before its deadline.",                 \
      "Run it now, or wait for its next start.",                                                   \
      "mesos job run {0}")                                                                         \
    K(JOB_NO_ROOM, "job_no_room", WARNING, "job",                                                  \
      "The job {0} has missed a start, since no agent took it before its deadline.",               \
      "Add an agent that fits, or let the job ask for less. Then run it.",                         \
      "mesos job run {0}")                                                                         \
    K(JOB_OVERRUNS, "job_overruns", WARNING, "job",                                                \
      "The job {0} misses its starts, since its run {1} does not end.",                            \
      "Stop that run, if it hangs.",                                                               \
      "mesos job stop {0} {1}")                                                                    \
    K(JOB_BARRED, "job_barred", WARNING, "job",                                                    \
      "The job {0} does not start, since the account that made it may not any more.",              \
      "Give that account its role back, or remove the job.",                                       \
      "mesos job remove {0}")                                                                      \
    K(RUN_NEVER_FITS, "run_never_fits", WARNING, "run",                                            \
      "Run {0} of {1} can never start: {2}.",                                                      \
      "Add agents that fit, or cancel it and ask for less.",                                       \
      "mesos job cancel {0}")                                                                      \
    K(RUN_OVER_LIMIT, "run_over_limit", WARNING, "run",                                            \
      "Run {0} of {1} can never start: one element exceeds that user's limit.",                    \
      "Raise the limit with `mesos queue user`, or cancel the run.",                               \
      "mesos job cancel {0}")                                                                      \
    K(RUN_DEPENDENCY_FAILED, "run_dependency_failed", WARNING, "run",                              \
      "Run {0} of {1} can never start: a run that it waits for has ended in another way.",         \
      "Let it start without that, or cancel it.",                                                  \
      "mesos job update {0} --after=none")                                                         \
    K(RUN_RESERVATION_OVER, "run_reservation_over", WARNING, "run",                                \
      "Run {0} of {1} can never start: the reservation {2} is gone, or leaves it no time.",        \
      "Take it out of the reservation, or cancel it.",                                             \
      "mesos job update {0} --reservation=none")                                                   \
    K(RUN_BARRED, "run_barred", WARNING, "run",                                                    \
      "Run {0} of {1} can never start: the account that submitted it may not any more.",           \
      "Give that account its role back, or cancel the run.",                                       \
      "mesos job cancel {0}")                                                                      \
    K(AGENT_RESTS, "agent_rests", WARNING, "agent",                                                \
      "Agent {0} rests from all work, since many programs fail only there.",                       \
      "Mend what `mesos agent rests` shows, and wake it.",                                         \
      "mesos agent wake {1}")                                                                      \
    K(AGENT_RESTS_FROM, "agent_rests_from", WARNING, "agent",                                      \
      "Agent {0} rests from {2}, whose tasks fail only there.",                                    \
      "Mend what `mesos agent rests` shows, and wake it.",                                         \
      "mesos agent wake {1}")

// What `mesos status` finds while it asks.
#define TROUBLE_KINDS_OF_COMMAND(K)                                                                \
    K(NO_MASTER_FOUND, "no_master_found", CRITICAL, "master",                                      \
      "No leading master was found at {0}, which is from {1}.",                                    \
      "Start mesos-master on a majority of its machines. If they run, check that address and "     \
      "the network.",                                                                              \
      "")                                                                                          \
    K(NO_MASTER_ELECTED, "no_master_elected", CRITICAL, "master",                                  \
      "ZooKeeper at {0} names no leading master: {1}.",                                            \
      "Start a majority of ZooKeeper's servers, and a master.",                                    \
      "")                                                                                          \
    K(MASTER_NOT_HEARD, "master_not_heard", UNKNOWN, "master",                                     \
      "The master {0} has not told its troubles: {1}.",                                            \
      "If it should run, start it, and check the way to it from here.",                            \
      "")                                                                                          \
    K(SERVICE_NOT_HEARD, "service_not_heard", UNKNOWN, "service",                                  \
      "The service {0} has not told its troubles: {1}.",                                           \
      "If it should run, start it, and check the way to it from here.",                            \
      "")                                                                                          \
    K(SERVICE_NOT_FOUND, "service_not_found", UNKNOWN, "service",                                  \
      "No master has said where mesos-marathon is, so apps and jobs were not looked at.",          \
      "If the cluster has that service, name it with --service.",                                  \
      "")                                                                                          \
    K(SERVICE_NOT_SEEN_LEADING, "service_not_seen_leading", UNKNOWN, "service",                    \
      "No service has named a leader.",                                                            \
      "Ask again in a moment: an election takes some seconds.",                                    \
      "")

#define TROUBLE_KINDS(K)                                                                           \
    TROUBLE_KINDS_OF_CLUSTER(K) TROUBLE_KINDS_OF_SERVICE(K) TROUBLE_KINDS_OF_COMMAND(K)

// clang-format on
