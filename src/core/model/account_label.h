// SPDX-License-Identifier: Apache-2.0
//
// The label by which the service tells the master which account a job's task is recorded for.

#pragma once

#define ACCOUNT_LABEL "meseta_account"
#define ACCOUNT_TASK_PREFIX "Run." // the label counts only for the tasks of submitted runs
