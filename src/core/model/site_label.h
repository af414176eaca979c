// SPDX-License-Identifier: Apache-2.0
//
// In a secure cluster, mesos-marathon tells the master which of its settings a new master's service
// needs too. Its framework has this label only if there are any. masterd/access/site.c reads it.

#pragma once

#define FRAMEWORK_SETTINGS_LABEL "marathon_settings"

// It has this label if an operator has given its web URL. The pages then take that as it is.
#define FRAMEWORK_GIVEN_URL_LABEL "marathon_url_is_given"
