// SPDX-License-Identifier: Apache-2.0
//
// `mesos app run` submits a job whose name is the id of its app. The job has the app's size, but at
// least these amounts, since an app may use more than it reserves and a job may not.

#pragma once

#define APP_COMMAND_CPUS_MIN 0.5
#define APP_COMMAND_MEM_MB_MIN 512.0
