// SPDX-License-Identifier: Apache-2.0
//
// The local flags that a new master needs too: the rules (FLAG_RULE) that the leader and its
// service have as local flags. An election would switch off what the newcomer lacks. The cluster's
// own settings are not among these, since the newcomer gets them when it joins.
//
// A setting is a line, such as "mesos-master --acls" or "mesos-marathon --mesos_role=web". The
// newcomer lists its own, by packaging/cluster-services. No line holds a secret.

#include "api/common.h"
#include "master/services.h"
#include "masterd/access/shell.h"
#include "model/site_label.h"
#include "settings/compare.h"
#include "wire/json_tree.h"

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

bool access_services_have_logins(const struct master_access *s)
{
    const Meseta__Settings__Stored *stored = access_settings(s->core);
    AUTO_BUF struct buf flags = BUF_INIT;
    put_services_settings(s, &flags);
    for (size_t i = 0; stored != NULL && i < stored->n_settings; i++)
        buf_printf(&flags, "mesos-%s --%s\n", stored->settings[i]->daemon,
                   stored->settings[i]->name);
    return flags.size > 0 && (strstr(flags.data, "mesos-marathon --http_users\n") != NULL ||
                              strstr(flags.data, "mesos-marathon --http_credentials\n") != NULL);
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
    const struct api_common_options *daemon = &s->server->common->options;
    settings_put_rules("mesos-master", daemon->flags, daemon->flag_table_count, daemon->flag_values,
                       &needed);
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
