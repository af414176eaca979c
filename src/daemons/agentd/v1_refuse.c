// SPDX-License-Identifier: Apache-2.0
//
// Calls of the agent's operator API about images, and about resource providers, which no agent has
// yet.

#include <errno.h>

#include "agentd/v1.h"
#include "base/mem.h"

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

// As Mesos' agent says it that was started without that flag.
static void refuse_config(struct api_v1_request *q)
{
    http_respond_text(q->http, 500, "Missing required flag --resource_provider_config_dir");
}

static void mark_provider_gone(struct api_v1_request *q)
{
    http_respond_text(q->http, 500, "Attempted to remove an unknown resource provider");
}

static void on_pruned(void *ctx, const char *text, const struct error *err)
{
    struct http_request *r = ctx;
    (void)text;
    if (err != NULL)
        http_respond_text(r, 500, "%s", err->text);
    else
        http_respond_status(r, 200);
}

static void prune_images(struct api_v1_request *q)
{
    const struct agent_daemon *d = q->ctx;
    const Mesos__V1__Agent__Call__PruneImages *body = (const void *)q->body;
    size_t count = body != NULL ? body->n_excluded_images : 0, kept_count = 0;
    const char **kept = arena_calloc(http_arena(q->http), count + 1, sizeof(*kept));
    for (size_t i = 0; i < count; i++)
        if (body->excluded_images[i]->docker != NULL)
            kept[kept_count++] = body->excluded_images[i]->docker->name;
    if (containerizer_prune_images(d->containerizer, kept, kept_count, on_pruned, q->http) < 0)
        http_respond_text(q->http, 501, "This agent has no images (--image_providers)");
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
    {"PRUNE_IMAGES", ACTION_PRUNE_IMAGES, prune_images, NULL, API_V1_BODY_OPTIONAL},
    {0},
};
