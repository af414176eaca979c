// SPDX-License-Identifier: Apache-2.0
//
// What the agent, mesos-job-files and the command line agree on about the results in a sandbox.

#pragma once

// The agent leaves this file in a sandbox that it has emptied, with that text.
#define RESULTS_DELETED_FILE "mesos-deleted.txt"
#define RESULTS_DELETED_TEXT                                                                       \
    "The agent has deleted the files of this task, because its disk ran out of room"
// It leaves this one if it has deleted only the newest files of a stopped job. The rest can be
// fetched, but no further attempt starts from it.
#define RESULTS_TRIMMED_FILE "mesos-trimmed.txt"

// Ends the name of a link in WORK_DIR/uploads/OWNER to a sandbox whose results have been fetched.
#define RESULTS_FETCHED_SUFFIX ".fetched"
