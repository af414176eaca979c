// SPDX-License-Identifier: Apache-2.0
//
// The operator API's calls about resource providers. This agent has none, so it refuses them.

#include <errno.h>

#include "agentd/v1/v1.h"

static int is_new(const Mesos__V1__ResourceProviderInfo *info, const char *member,
                  struct error *err)
{
    return info->id == NULL ? 0
                            : error_set(err, -EINVAL, "Expecting '%s.info.id' to be unset", member);
}

static int validate_add(const struct api_v1_request *q, struct error *err)
{
    return is_new(((const Mesos__V1__Agent__Call__AddResourceProviderConfig *)q->body)->info,
                  "add_resource_provider_config", err);
}

static int validate_update(const struct api_v1_request *q, struct error *err)
{
    return is_new(((const Mesos__V1__Agent__Call__UpdateResourceProviderConfig *)q->body)->info,
                  "update_resource_provider_config", err);
}

// Mesos' agent answers the same when it was started without that flag.
static void refuse_config(struct api_v1_request *q)
{
    http_respond_text(q->http, 500, "Missing required flag --resource_provider_config_dir");
}

static void mark_provider_gone(struct api_v1_request *q)
{
    http_respond_text(q->http, 500, "Attempted to remove an unknown resource provider");
}

const struct api_v1_row agent_v1_refuse_rows[] = {
    {"ADD_RESOURCE_PROVIDER_CONFIG", ACTION_MODIFY_RESOURCE_PROVIDER_CONFIG, refuse_config,
     validate_add, 0},
    {"UPDATE_RESOURCE_PROVIDER_CONFIG", ACTION_MODIFY_RESOURCE_PROVIDER_CONFIG, refuse_config,
     validate_update, 0},
    {"REMOVE_RESOURCE_PROVIDER_CONFIG", ACTION_MODIFY_RESOURCE_PROVIDER_CONFIG, refuse_config, NULL,
     0},
    {"MARK_RESOURCE_PROVIDER_GONE", ACTION_MARK_RESOURCE_PROVIDER_GONE, mark_provider_gone, NULL,
     0},
    {0},
};
