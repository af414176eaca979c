// SPDX-License-Identifier: Apache-2.0
//
// In a secure cluster, mesos-marathon tells the master which of its settings a new master's service
// needs too. Its framework has this label only if there are any. masterd/access/site.c reads it.

#pragma once

#define FRAMEWORK_SETTINGS_LABEL "marathon_settings"
