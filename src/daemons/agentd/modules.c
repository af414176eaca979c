// SPDX-License-Identifier: Apache-2.0
//
// --modules. No module can be loaded, but three that come with Mesos are built in, and the flag has
// their parameters.

#include <errno.h>
#include <string.h>

#include "agentd/daemon.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/text_file.h"
#include "container/logger.h"
#include "env/repeated_keys.h"
#include "proto/module.pb-c.h"
#include "wire/wire.h"

enum { FILE_SIZE_MAX = 1 << 20 };

static bool is_built_in(const char *name)
{
    return text_is_equal(name, AGENT_ESTIMATOR) || text_is_equal(name, AGENT_CONTROLLER) ||
           text_is_equal(name, LOGGER_MODULE);
}

static int walk(const Mesos__V1__Modules *modules, const char *name, agent_parameter_fn *take,
                void *ctx, struct error *err)
{
    int r = 0;
    for (size_t i = 0; i < modules->n_libraries; i++) {
        const Mesos__V1__Modules__Library *library = modules->libraries[i];
        for (size_t k = 0; k < library->n_modules && r == 0; k++) {
            const Mesos__V1__Modules__Library__Module *module = library->modules[k];
            if (!is_built_in(module->name)) {
                return error_set(err, -ENOTSUP, "'%s' is not built in, and no module can be loaded",
                                 module->name != NULL ? module->name : "");
            }
            size_t count =
                take != NULL && strcmp(module->name, name) == 0 ? module->n_parameters : 0;
            for (size_t n = 0; n < count && r == 0; n++)
                r = take(ctx, module->parameters[n]->key, module->parameters[n]->value, err);
        }
    }
    return r;
}

int agent_modules_read(struct agent_daemon *d, const char *name, agent_parameter_fn *take,
                       void *ctx, struct error *err)
{
    const char *text = d->flags->modules;
    AUTO_FREE char *content = NULL;
    ProtobufCMessage *message;
    if (text == NULL)
        return 0;
    int r = text[0] == '/' ? text_file_read(text, FILE_SIZE_MAX, &content, err) : 0;
    if (content != NULL) {
        repeated_keys_check("modules", text, content);
        text = content;
    }
    if (r == 0) {
        r = wire_json_decode(&mesos__v1__modules__descriptor, d->arena, text, strlen(text),
                             &message, err);
    }
    if (r == 0)
        r = walk((const void *)message, name, take, ctx, err);
    return r < 0 ? error_wrap(err, r, "Flag 'modules'") : 0;
}

static int check_shown(const char *text, struct error *err)
{
    static const char start[] = "modules {\n    name: \""; // in the text format of protobuf
    AUTO_BUF struct buf names = BUF_INIT;
    while ((text = strstr(text, start)) != NULL) {
        text += strlen(start);
        AUTO_FREE char *name = mem_strndup(text, strcspn(text, "\""));
        if (!is_built_in(name))
            buf_printf(&names, "%s'%s'", names.size > 0 ? ", " : "", name);
    }
    return names.size == 0
               ? 0
               : error_set(err, -ENOTSUP, "These modules cannot be loaded: %s", names.data);
}

int agent_modules_check(const struct agent_flags *flags, struct error *err)
{
    const struct {
        const char *flag, *given, *known;
    } users[] = {
        {"resource_estimator", flags->resource_estimator, AGENT_ESTIMATOR},
        {"qos_controller", flags->qos_controller, AGENT_CONTROLLER},
        {"container_logger", flags->container.container_logger, LOGGER_MODULE},
    };
    for (size_t i = 0; i < ARRAY_COUNT(users); i++) {
        if (users[i].given != NULL && strcmp(users[i].given, users[i].known) != 0) {
            return error_set(err, -ENOTSUP, "--%s may only be %s, since no module can be loaded",
                             users[i].flag, users[i].known);
        }
    }
    if (flags->modules != NULL &&
        (flags->modules[0] == '\0' || text_starts_with(flags->modules, "libraries {")))
        return check_shown(flags->modules, err);
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    return agent_modules_read(&(struct agent_daemon){.flags = flags, .arena = arena}, "", NULL,
                              NULL, err);
}
