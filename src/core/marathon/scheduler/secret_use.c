// SPDX-License-Identifier: Apache-2.0

#include "marathon/scheduler/secret_use.h"

#include "marathon/definition/secret.h"
#include "model/stack_label.h"
#include "model/stored_secret.h"

enum { COMMANDS_MAX = 50 }; // in one refusal

struct missing {
    struct rest_call *call;
    struct map keys;     // It has "OWNER/NAME" for each secret in `commands`.
    struct buf commands; // They set the secrets.
    const char *owner;   // It is "" if the secrets have several owners.
};

static void note_use(void *ctx, const char *name, const char *user, const struct place *)
{
    struct missing *missing = ctx;
    struct rest_call *c = missing->call;
    const char *owner = user != NULL ? user : c->marathon->options.user;
    const char *key = arena_printf(c->arena, "%s/%s", owner, name);
    if (c->request->secrets != NULL && map_has(c->request->secrets, key))
        return;
    if (rest_is_preview(c) && text_starts_with(name, STACK_UPLOAD_PREFIX))
        return; // the real deploy uploads it
    missing->owner = missing->owner == NULL || text_is_equal(missing->owner, owner) ? owner : "";
    if (missing->keys.count == COMMANDS_MAX || map_put(&missing->keys, key, missing) != NULL)
        return;
    bool is_own = text_is_equal(owner, c->request->user);
    buf_printf(&missing->commands, "%s%s", missing->keys.count > 1 ? "; " : "",
               stored_secret_command(c->arena, is_own ? NULL : owner, name));
}

bool secrets_check_use(struct rest_call *c, const Marathon__App *const *definitions, size_t count)
{
    struct missing missing = {.call = c};
    for (size_t i = 0; i < count; i++)
        secret_visit_stored(definitions[i], NULL, note_use, &missing);
    AUTO_BUF struct buf commands = missing.commands;
    const char *what = missing.keys.count == 1 ? "A secret is" : "Secrets are";
    map_free(&missing.keys);
    if (missing.owner == NULL)
        return true;
    if (c->request->secrets == NULL) {
        marathon_answer_error(c->answer, 503, "The master has not listed the secrets yet");
        c->answer->secrets_owner = mem_strdup(missing.owner);
        return false;
    }
    if (rest_is_preview(c))
        rest_warn(c, "%s not set. Run: %s", what, commands.data);
    else
        marathon_answer_error(c->answer, 422, "%s not set. Run: %s", what, commands.data);
    return rest_is_preview(c);
}

bool secrets_check_run(struct rest_call *c, const Marathon__Run *run)
{
    Marathon__Container container = MARATHON__CONTAINER__INIT;
    Marathon__App app = MARATHON__APP__INIT;
    app.user = run->user;
    app.container = &container;
    WIRE_SHARE(&app, env, run, env);
    WIRE_SHARE(&app, secrets, run, secrets);
    WIRE_SHARE(&container, volumes, run, volumes);
    return secrets_check_use(c, (const Marathon__App *[]){&app}, 1);
}
