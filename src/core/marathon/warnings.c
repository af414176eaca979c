// SPDX-License-Identifier: Apache-2.0
//
// Finds what Marathon accepts in a definition, but cannot work as it is meant. A warning is a line
// of text. Nothing is stored, so a warning goes away with its cause.

#include <stdarg.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "marathon/rest.h"

enum { WARNINGS_MAX = 100 }; // in one answer

void rest_warn(struct rest_call *c, const char *format, ...)
{
    AUTO_BUF struct buf text = BUF_INIT;
    va_list args;
    if (c->warnings == NULL)
        c->warnings = doc_list(c->arena);
    if (c->warnings->count == WARNINGS_MAX)
        return;
    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    json_tree_add(c->warnings, doc_text(c->arena, arena_strdup(c->arena, text.data)));
}

void warnings_add_to_answer(struct rest_call *c)
{
    struct buf *body = &c->answer->body;
    // The Python client fails on an app with a member that it does not know.
    bool is_app = rest_is(c, "POST") && text_starts_with(c->request->path, "/v2/apps");
    if (c->warnings == NULL || c->answer->status >= 300 || body->size <= 2 ||
        body->data[body->size - 1] != '}' || (is_app && c->request->is_from_python))
        return;
    AUTO_FREE char *list = doc_print(c->warnings);
    body->size--;
    buf_printf(body, ",\"warnings\":%s}", list);
}

// ---- containers ----

// The options of `docker run` in Docker 28.
static const char docker_options[] =
    " add-host annotation attach blkio-weight blkio-weight-device cap-add cap-drop cgroup-parent"
    " cgroupns cidfile cpu-count cpu-percent cpu-period cpu-quota cpu-rt-period cpu-rt-runtime"
    " cpu-shares cpus cpuset-cpus cpuset-mems detach detach-keys device device-cgroup-rule"
    " device-read-bps device-read-iops device-write-bps device-write-iops disable-content-trust dns"
    " dns-opt dns-option dns-search domainname entrypoint env env-file expose gpus group-add"
    " health-cmd health-interval health-retries health-start-interval health-start-period"
    " health-timeout hostname init interactive io-maxbandwidth io-maxiops ip ip6 ipc isolation"
    " kernel-memory label label-file link link-local-ip log-driver log-opt mac-address memory"
    " memory-reservation memory-swap memory-swappiness mount net net-alias network network-alias"
    " no-healthcheck oom-kill-disable oom-score-adj pid pids-limit platform privileged publish"
    " publish-all pull quiet read-only restart rm runtime security-opt shm-size sig-proxy"
    " stop-signal stop-timeout storage-opt sysctl tmpfs tty ulimit use-api-socket user userns uts"
    " volume volume-driver volumes-from workdir ";

static void warn_of_parameter(struct rest_call *c, const struct app *app, const char *key)
{
    const char *why = NULL;
    if (strcmp(key, "name") == 0)
        why = "Mesos names containers itself";
    else if ((strcmp(key, "net") == 0 || strcmp(key, "network") == 0) &&
             app->spec.mode != NETWORK_CONTAINER)
        why = "the network comes from 'networks'";
    else if (strchr(key, ' ') != NULL ||
             strstr(docker_options, arena_printf(c->arena, " %s ", key)) == NULL)
        why = "a key is a long option of `docker run`, without its dashes";
    if (why != NULL)
        rest_warn(c, "%s: Docker starts no task with the parameter '%.100s': %s", app->id, key,
                  why);
}

static void warn_of_volume(struct rest_call *c, const struct app *app, const char *host,
                           const char *inner)
{
    if (host[0] != '\0' && host[0] != '/' && inner[0] != '/')
        rest_warn(
            c,
            "%s: no task starts with the volume at '%.200s': a relative hostPath, '%.200s', needs "
            "an absolute containerPath",
            app->id, inner, host);
}

// ---- dependencies ----

static void warn_of_dependencies(struct rest_call *c, const char *id, const struct json_tree *list)
{
    JSON_TREE_FOREACH (list, one)
        if (app_find(c->marathon, one->text) == NULL && !group_exists(c->marathon, one->text))
            rest_warn(c, "%s: its dependency '%s' does not exist, so nothing waits for it", id,
                      one->text);
}

void warn_of_group(struct rest_call *c, const char *id)
{
    const struct group *group = map_get(&c->marathon->groups, id);
    const struct json_tree *list = group != NULL ? doc_parse(c->arena, group->dependencies) : NULL;
    if (list != NULL)
        warn_of_dependencies(c, id, list);
}

void warn_of_app(struct rest_call *c, const struct app *app)
{
    const struct json_tree *container = json_tree_get(app->definition, "container");
    JSON_TREE_FOREACH (json_tree_get(json_tree_get(container, "docker"), "parameters"), one)
        warn_of_parameter(c, app, json_tree_text(one, "key"));
    JSON_TREE_FOREACH (json_tree_get(container, "volumes"), one)
        warn_of_volume(c, app, json_tree_text(one, "hostPath"),
                       json_tree_text(one, "containerPath"));
    warn_of_dependencies(c, app->id, json_tree_get(app->definition, "dependencies"));
}
