// SPDX-License-Identifier: Apache-2.0
//
// How an agent tells a running executor where it is now. An executor's environment is fixed at its
// start, but the agent may come back with other settings. So a restarted agent writes a *contact
// file* for each executor, and our executors read it before each connection.
//
// The file holds variables as /proc/PID/environ does: "NAME=value", each followed by a NUL. They
// replace the environment's token, sockets and TLS switch, and its endpoint if they name one.

#pragma once

// Names the executor's own folder. The file is missing there until the agent has restarted.
#define CONTACT_VARIABLE "MESOS_EXECUTOR_CONTACT"
#define CONTACT_FILE "contact"
// The folders are in this folder of --runtime_dir, named by container id.
#define CONTACT_FOLDERS "executors"
// Where a container with an image has its folder.
#define CONTACT_FOLDER_INSIDE "/mnt/mesos/agent/contact"

// Names the *token socket*, a Unix socket that takes only calls with an executor's token. Our
// executors use it in place of TLS, so they need no certificate, key or authority.
#define CONTACT_SOCKET_VARIABLE "MESOS_EXECUTOR_SOCKET"
#define CONTACT_SOCKET "agent.sock"

#define CONTACT_TOKEN_VARIABLE "MESOS_EXECUTOR_AUTHENTICATION_TOKEN"

// An executor that will read its contact file says so with this header of its SUBSCRIBE.
#define CONTACT_HEADER "Mesos-Executor-Contact"

// Tells a running task where its framework is now. A framework puts that into a label of this name,
// and gives the task a variable of this name. The agent then keeps the label's current value in a
// file in the executor's folder, and names that file in a second variable.
#define CONTACT_FRAMEWORK "MESOS_FRAMEWORK_CONTACT"
#define CONTACT_FRAMEWORK_FILE_VARIABLE "MESOS_FRAMEWORK_CONTACT_FILE"

enum { CONTACT_SIZE_MAX = 64 * 1024 };
