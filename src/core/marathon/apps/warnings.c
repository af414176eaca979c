// SPDX-License-Identifier: Apache-2.0
//
// Finds what Marathon accepts in a definition, but cannot work as it is meant. A warning is a line
// of text. Only unknown fields are stored, so every other warning goes away with its cause.

#include <stdarg.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "marathon/state/rest.h"

enum { WARNINGS_MAX = 100 };     // in one answer
enum { HEADER_SIZE_MAX = 1000 }; // proxies refuse long headers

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

// Returns the warnings as one quoted string of printable ASCII.
static char *make_header(const struct json_tree *warnings)
{
    AUTO_BUF struct buf text = BUF_INIT;
    JSON_TREE_FOREACH (warnings, one)
        buf_printf(&text, "%s%s", text.size > 0 ? "; " : "", one->text);
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] < ' ' || text.data[i] > '~' || strchr("\"\\", text.data[i]) != NULL)
            text.data[i] = '?';
    return mem_printf("299 - \"%.*s%s\"", HEADER_SIZE_MAX, text.data,
                      text.size > HEADER_SIZE_MAX ? "..." : "");
}

void warnings_add_to_answer(struct rest_call *c)
{
    struct buf *body = &c->answer->body;
    if (c->warnings != NULL)
        c->answer->warning = make_header(c->warnings);
    // The Python client fails on an app with a member that it does not know.
    bool is_app = rest_is(c, "POST") && text_starts_with(c->request->path, "/v2/apps");
    if (c->warnings == NULL || c->answer->status >= 300 || body->size <= 2 ||
        body->data[body->size - 1] != '}' || (is_app && c->request->is_from_python))
        return;
    AUTO_FREE char *list = doc_print(c->warnings);
    body->size--;
    buf_printf(body, ",\"warnings\":%s}", list);
}

// ---- unknown fields ----

void warn_of_unknown(struct rest_call *c, const char *id, const struct json_tree *unknown)
{
    for (const struct json_tree *one = WIRE_GET(unknown, first); one != NULL; one = one->next)
        if (one->text != NULL)
            rest_warn(c, "%.300s: an unknown field is ignored: %s", id, one->text);
}

void warn_of_kept_unknown(struct rest_call *c, const struct app *app)
{
    if (app->unknown != NULL)
        warn_of_unknown(c, app->id, doc_parse(c->arena, app->unknown));
}

// The list stays through a scaling, a restart, and a response that is sent back as it is.
void warnings_keep_unknown(struct app *app, const struct change *change)
{
    if (change->unknown == NULL && !change->is_written && !change->sets_definition)
        return;
    AUTO_FREE char *text = change->unknown != NULL ? doc_print(change->unknown) : NULL;
    if (text_is_equal(text, app->unknown))
        return;
    mem_free(app->unknown);
    app->unknown = TAKE_PTR(text);
    marathon_keep(app->marathon, "app", app->id);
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

static void warn_of_dependency(struct rest_call *c, const char *id, const char *other)
{
    if (app_find(c->marathon, other) == NULL && !group_exists(c->marathon, other))
        rest_warn(c, "%s: its dependency '%s' does not exist, so nothing waits for it", id, other);
}

void warn_of_group(struct rest_call *c, const char *id)
{
    const struct app_group *group = map_get(&c->marathon->groups, id);
    const struct json_tree *list = group != NULL ? doc_parse(c->arena, group->dependencies) : NULL;
    for (const struct json_tree *one = WIRE_GET(list, first); one != NULL; one = one->next)
        warn_of_dependency(c, id, one->text);
}

void warn_of_app(struct rest_call *c, const struct app *app)
{
    const Marathon__Container *container = app->definition->container;
    const Marathon__Docker *docker = WIRE_GET(container, docker);
    if (app->undone != NULL)
        rest_warn(c, "%s: %s", app->id, app->undone);
    WIRE_FOREACH (docker, parameters, one)
        warn_of_parameter(c, app, one->key);
    WIRE_FOREACH (container, volumes, one)
        if (one->host_path != NULL)
            warn_of_volume(c, app, one->host_path, one->container_path);
    WIRE_FOREACH (app->definition, dependencies, one)
        warn_of_dependency(c, app->id, one);
}
