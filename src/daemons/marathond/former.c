// SPDX-License-Identifier: Apache-2.0
//
// --from_marathon: reads the two files of a Marathon that was stopped, and gives them to the core
// (marathon/adopt.h). They are read before the loop runs. They count only for an empty state, so
// the flag may stay when they are gone.

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/text_file.h"
#include "marathon/adopt.h"
#include "marathond/internal.h"

#define FILE_SIZE_MAX ((size_t)1 << 30)

struct former_marathon {
    struct arena *arena;
    struct json_tree *groups, *state;
    struct error failure; // of reading them
};

static int read_file(struct former_marathon *f, const char *folder, const char *name,
                     struct json_tree **ret_json)
{
    const char *path = arena_printf(f->arena, "%s/%s", folder, name);
    AUTO_FREE char *text = NULL;
    int r = text_file_read(path, FILE_SIZE_MAX, &text, &f->failure);
    if (r == 0 && (r = json_tree_read(f->arena, arena_strdup(f->arena, text), strlen(text),
                                      ret_json, &f->failure)) < 0)
        return error_wrap(&f->failure, r, "%s", path);
    return r;
}

void former_read(struct marathon_server *server)
{
    const char *folder = server->flags->from_marathon;
    if (folder == NULL)
        return;
    struct former_marathon *f = server->former = mem_zalloc(sizeof(*f));
    f->arena = arena_new(0, 0);
    if (read_file(f, folder, "groups.json", &f->groups) == 0)
        (void)read_file(f, folder, "state.json", &f->state);
}

static bool names_framework(const struct former_marathon *f, const char *id)
{
    JSON_TREE_FOREACH (json_tree_get(f->state, "frameworks"), one)
        if (strcmp(json_tree_text(one, "id"), id) == 0 && !json_tree_is_true(one, "connected"))
            return true;
    return false;
}

static int adopt(struct marathon_server *server, const struct former_marathon *f, struct error *err)
{
    const struct marathon_flags *flags = server->flags;
    if (marathon_has_content(server->core)) {
        if (f->failure.code != 0)
            log_warning("--from_marathon has no effect, since this service has apps already: %s",
                        f->failure.text);
        if (f->failure.code != 0 || names_framework(f, marathon_framework_id(server->core)))
            return 0; // it was done at an earlier start
        return error_set(err, -EEXIST,
                         "--from_marathon needs an empty state, and this service has "
                         "apps of its own. Give it another --work_dir or --zk");
    }
    if (f->failure.code != 0)
        return error_set(err, f->failure.code, "--from_marathon: %s", f->failure.text);
    struct adoption adoption = {.groups = f->groups,
                                .state = f->state,
                                .name = flags->framework_name,
                                .framework_id = flags->take_over_framework,
                                .has_checkpoint = flags->checkpoint && !flags->disable_checkpoint};
    bool is_done = marathon_adopt(server->core, &adoption, env_now(server->env));
    for (char *rest = adoption.problems.data, *line; (line = strsep(&rest, "\n")) != NULL;)
        if (line[0] != '\0')
            log_error("--from_marathon: %s", line);
    buf_free(&adoption.problems);
    return is_done ? 0
                   : error_set(err, -EINVAL,
                               "Marathon was not taken over, for the reasons above. "
                               "Nothing was changed, and its tasks keep running");
}

int former_adopt(struct marathon_server *server, struct error *err)
{
    int r = server->former != NULL ? adopt(server, server->former, err) : 0;
    former_free(server);
    return r;
}

void former_free(struct marathon_server *server)
{
    struct former_marathon *f = TAKE_PTR(server->former);
    if (f != NULL)
        arena_free(f->arena);
    mem_free(f);
}
