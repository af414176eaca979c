// SPDX-License-Identifier: Apache-2.0
//
// The site's settings that a new master needs. Each daemon goes by its own flags, so an election
// would switch off what the newcomer lacks.
//
// A setting is a line, such as "mesos-master --acls" or "mesos-marathon --mesos_role=web". The
// newcomer lists its own, by packaging/cluster-services. No line holds a secret.

#include "api/common.h"
#include "master/services.h"
#include "masterd/access/shell.h"
#include "model/site_label.h"
#include "wire/json_tree.h"

static const char *const rules[] = {"acls",  "credentials", "group_credential", "firewall_rules",
                                    "roles", "rate_limits", "whitelist"};

static void put_masters_settings(struct master_access *s, struct arena *arena, struct buf *out)
{
    Mesos__V1__Flag **flags;
    size_t count = api_list_flags(s->server->common, arena, &flags);
    for (size_t i = 0; i < count; i++) {
        const char *name = flags[i]->name, *value = flags[i]->value;
        for (size_t k = 0; k < ARRAY_COUNT(rules); k++)
            if (text_is_equal(name, rules[k]) && value[0] != '\0')
                buf_printf(out, "mesos-master --%s\n", name);
        if (text_is_equal(name, "root_submissions") && text_is_equal(value, "false"))
            buf_puts(out, "mesos-master --root_submissions=false\n");
    }
}

static void put_services_settings(const struct master_access *s, struct buf *out)
{
    MAP_FOREACH (&s->server->core->frameworks, entry) {
        const struct framework *framework = entry->value;
        const Mesos__V1__FrameworkInfo *info = framework->info;
        if (info->labels == NULL || !master_is_operators_framework(framework))
            continue; // a member can give her framework any label
        for (size_t i = 0; i < info->labels->n_labels; i++) {
            const Mesos__V1__Label *label = info->labels->labels[i];
            if (text_is_equal(label->key, FRAMEWORK_SETTINGS_LABEL) && label->value != NULL)
                buf_printf(out, "%s\n", label->value);
        }
    }
}

bool access_require_settings(struct master_access *s, struct http_request *r)
{
    struct arena *arena = http_arena(r);
    struct json_tree *json;
    size_t size;
    const char *body = http_body(r, &size);
    if (json_tree_read(arena, body, size, &json, NULL) < 0 || !json_tree_has(json, "settings"))
        return true;
    const char *own = arena_printf(arena, "\n%s\n", json_tree_text(json, "settings"));
    AUTO_BUF struct buf needed = BUF_INIT;
    AUTO_BUF struct buf lacked = BUF_INIT;
    put_masters_settings(s, arena, &needed);
    put_services_settings(s, &needed);
    for (char *rest = needed.data, *line; (line = strsep(&rest, "\n")) != NULL;)
        if (line[0] != '\0' && strstr(own, arena_printf(arena, "\n%s\n", line)) == NULL)
            buf_printf(&lacked, "%s%s", lacked.size > 0 ? ", " : "", line);
    if (lacked.size > 0) {
        api_audit(r, NULL, "the new master lacks settings");
        http_respond_text(r, 412, "%s", lacked.data);
    }
    return lacked.size == 0;
}
