// SPDX-License-Identifier: Apache-2.0
//
// Messages of a task's last status, for cases that Mesos has no reason code for. Programs read the
// cause (causes.h).

#pragma once

#define END_UNKNOWN_TEXT "Abnormal executor termination: unknown container" // Mesos' words
#define END_AFTER_REBOOT "; the machine has restarted" // also for a task that its agent lacks
#define END_AFTER_CLEANUP "; the agent was started with --recover=cleanup"
#define END_REBOOTED_TEXT END_UNKNOWN_TEXT END_AFTER_REBOOT
#define END_LATEST_TEXT "Reconciliation: Latest task state" // the master knows the task
#define END_UNDELIVERED_TEXT "Killed before delivery to the executor"
#define END_REMOVED_TEXT "Its agent was removed" // with TASK_UNKNOWN, only to a mesos-marathon
#define END_VANISHED_TEXT END_UNKNOWN_TEXT "; it vanished while the agent was down"
