// SPDX-License-Identifier: Apache-2.0
//
// A stack is the group of apps that a Compose file becomes. Each app has the stack's name in this
// label.

#pragma once

#define STACK_LABEL "MESOS_STACK"
#define STACK_UPLOAD_PREFIX "compose." // of the secrets that hold a stack's files
