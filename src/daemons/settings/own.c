// SPDX-License-Identifier: Apache-2.0

#include "settings/own.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/settings.h"
#include "base/text.h"
#include "base/utf8.h"
#include "base/variables.h"
#include "membership/membership.h"
#include "rollout/retired.h"
#include "wire/wire.h"

#define CRASH_TEXT "It has crashed or was killed during its start. See its log"

static const Meseta__Settings__Values no_values = MESETA__SETTINGS__VALUES__INIT;
// Both are kept until the end.
static struct settings_own own = {.values = &no_values};
// The local flags that the cluster could set. It is no map, since maps get their seed only later.
static Meseta__Settings__Values local_flags = MESETA__SETTINGS__VALUES__INIT;

struct settings_own *settings_own(void)
{
    return &own;
}

const char *settings_own_folder(void)
{
    return own.folder;
}

const char *settings_own_find_local(const char *name)
{
    return settings_find_value(&local_flags, name);
}

bool settings_own_has(const char *name)
{
    return settings_find_value(own.values, name) != NULL;
}

bool settings_own_uses(const char *name)
{
    return settings_own_has(name) && settings_own_heeds(name);
}

bool settings_own_heeds(const char *name)
{
    return settings_own_find_local(name) == NULL &&
           settings_find_retired(own.program.daemon, name) == NULL;
}

bool settings_own_is_trying(void)
{
    return own.phase != SETTINGS_SETTLED;
}

// ---- values ----

int settings_check_values(const struct settings_program *program,
                          const Meseta__Settings__Values *values, struct error *err)
{
    for (size_t i = 0; i < values->n_values; i++) {
        const char *name = values->values[i]->name, *value = values->values[i]->value;
        const struct flag *row = flags_find(program->tables, program->table_count, name);
        if (settings_find_retired(program->daemon, name) != NULL)
            continue;
        if (row == NULL || (row->options & FLAG_LOCAL) || strcmp(row->name, name) != 0)
            return error_set(err, -EINVAL, "This release has no setting '%.80s'. Upgrade this node",
                             name);
        if (text_starts_with(value, "file://") ||
            ((row->options & FLAG_DOCUMENT) && !settings_is_json(value)))
            return error_set(err, -EINVAL,
                             "The cluster stores a file's content, not its path. Give it as "
                             "%s=@FILE%s",
                             name, (row->options & FLAG_DOCUMENT) ? ", with JSON in the file" : "");
        if (value[0] == '\0' && (row->type != FLAG_TEXT || (row->options & FLAG_NOT_EMPTY)))
            return error_set(err, -EINVAL,
                             "'%s' needs a value. `mesos cluster unset` brings its default back",
                             name);
    }
    return 0;
}

char **settings_add_variables(struct arena *arena, const char *prefix, char *const *variables,
                              const Meseta__Settings__Values *values)
{
    char **added = arena_calloc(arena, values->n_values + 1, sizeof(*added));
    for (size_t i = 0; i < values->n_values; i++) {
        added[i] = arena_printf(arena, "%s%s=%s", prefix, values->values[i]->name,
                                values->values[i]->value);
        for (char *at = added[i]; *at != '='; at++)
            *at = (char)toupper((unsigned char)*at);
    }
    return variables_merge(arena, variables, added);
}

// ---- the start ----

static bool is_weak(const struct flag *row, const char *text)
{
    const char *list = getenv(SETTINGS_WEAK_VARIABLE);
    AUTO_FREE char *all = mem_printf(",%s,", list != NULL ? list : "");
    AUTO_FREE char *one = mem_printf(",%s,", row->name);
    return strstr(all, one) != NULL || (text[0] == '\0' && (row->options & FLAG_NOT_EMPTY));
}

static void find_local_flags(int argc, char *const argv[])
{
    const struct settings_program *program = &own.program;
    size_t count = 0;
    for (size_t t = 0; t < program->table_count; t++)
        count += program->tables[t].count;
    local_flags.values = arena_calloc(own.arena, count + 1, sizeof(*local_flags.values));
    for (size_t t = 0; t < program->table_count; t++) {
        for (size_t i = 0; i < program->tables[t].count; i++) {
            const struct flag *row = &program->tables[t].rows[i];
            if (row->options & FLAG_LOCAL)
                continue;
            AUTO_FREE char *text =
                flags_find_given(row, argc, argv, environ, program->prefix, NULL);
            if (text == NULL || is_weak(row, text))
                continue;
            Meseta__Settings__Values__Value *one = WIRE_NEW(
                own.arena, Meseta__Settings__Values__Value, meseta__settings__values__value);
            one->name = arena_strdup(own.arena, row->name);
            one->value = arena_strdup(own.arena, text);
            local_flags.values[local_flags.n_values++] = one;
        }
    }
}

// Refuses a flag or variable of a retired setting, since its user may count on turning that off.
static int refuse_retired(int argc, char *const argv[], struct error *err)
{
    for (size_t i = 0; i < retired_setting_count; i++) {
        const struct retired_setting *one = &retired_settings[i];
        const struct flag row = {.name = one->name, .type = FLAG_BOOL};
        AUTO_FREE char *text =
            flags_find_given(&row, argc, argv, environ, own.program.prefix, NULL);
        if (text != NULL && one->daemon == own.program.daemon)
            return error_set(err, -EINVAL,
                             "'%s' " RETIRED_TEXT ". Remove that flag, variable or file", one->name,
                             one->holds);
    }
    return 0;
}

static int read_file(enum settings_file file, Meseta__Settings__Values **ret_values,
                     struct error *err)
{
    return settings_folder_read(own.folder, own.program.daemon, file, own.arena, ret_values, err);
}

static int move_file(enum settings_file from, enum settings_file to)
{
    return settings_folder_move(own.folder, own.program.daemon, from, to, NULL);
}

// Marks a trial that has ended without a word, as by a power cut. Returns whether it may be
// repeated.
static bool begin_second_trial(const Meseta__Settings__Values *trial)
{
    Meseta__Settings__Values marked = *trial;
    marked.failure = (char *)CRASH_TEXT;
    return trial->failure == NULL && settings_folder_write(own.folder, own.program.daemon,
                                                           SETTINGS_TRIAL, &marked, NULL) == 0;
}

// Chooses the values to start with. An unreadable file counts as absent: the leader sends it again.
static void choose_values(void)
{
    Meseta__Settings__Values *next = NULL, *trial = NULL, *failed = NULL;
    (void)read_file(SETTINGS_NEXT, &next, NULL);
    (void)read_file(SETTINGS_TRIAL, &trial, NULL);
    (void)read_file(SETTINGS_FAILED, &failed, NULL);
    if (next != NULL && move_file(SETTINGS_NEXT, SETTINGS_TRIAL) == 0) {
        next->failure = NULL; // of a second trial that was stopped in good order
        own.values = next;
        own.phase = SETTINGS_ON_TRIAL;
        return;
    }
    if (trial != NULL && begin_second_trial(trial)) {
        own.values = trial;
        own.phase = SETTINGS_ON_TRIAL;
        return;
    }
    if (trial != NULL) {
        failed = trial;
        own.phase = SETTINGS_AFTER_FAILURE;
    }
    if (failed != NULL && failed->failure == NULL)
        failed->failure = arena_strdup(own.arena, CRASH_TEXT);
    own.failed = failed;
}

int settings_own_load(const struct settings_program *program, int argc, char *const argv[],
                      bool is_passive, struct error *err)
{
    const struct flag *row = flags_find(program->tables, program->table_count, "membership");
    AUTO_FREE char *folder = flags_find_given(row, argc, argv, environ, program->prefix, NULL);
    if (folder == NULL)
        folder = mem_strdup(getenv(MEMBERSHIP_VARIABLE));
    own.program = *program;
    own.arena = arena_new(0, 0);
    if (refuse_retired(argc, argv, err) < 0)
        return -EINVAL;
    // A process that cannot read its key fails later, with a better text, or only prints its help.
    const char *kind = program->daemon == SETTINGS_AGENT ? TLS_KIND_AGENT : TLS_KIND_MASTER;
    if (folder == NULL || folder[0] == '\0' || !membership_has_key(folder, kind))
        return 0;
    own.folder = TAKE_PTR(folder);
    find_local_flags(argc, argv);
    Meseta__Settings__Values *good = NULL;
    int r = read_file(SETTINGS_GOOD, &good, err);
    if (r < 0)
        return r;
    own.values = good != NULL ? good : &no_values;
    if (!is_passive)
        choose_values();
    r = settings_check_values(program, own.values, err);
    return r < 0 ? error_wrap(err, r, "The cluster's settings in %s/settings", own.folder) : 0;
}

struct settings_command settings_own_apply(int argc, char *const argv[])
{
    const struct settings_program *program = &own.program;
    Meseta__Settings__Values used = MESETA__SETTINGS__VALUES__INIT;
    struct settings_command command = {
        .argc = argc, .argv = arena_dup(own.arena, argv, ((size_t)argc + 1) * sizeof(*argv))};
    used.values = arena_calloc(own.arena, own.values->n_values + 1, sizeof(*used.values));
    for (size_t i = 0; i < own.values->n_values; i++) {
        const char *name = own.values->values[i]->name;
        const struct flag *row = flags_find(program->tables, program->table_count, name);
        int at;
        if (row == NULL || !settings_own_uses(name))
            continue;
        used.values[used.n_values++] = own.values->values[i];
        mem_free(flags_find_given(row, command.argc, command.argv, NULL, program->prefix, &at));
        if (at > 0) // it is a weak flag
            memmove(&command.argv[at], &command.argv[at + 1],
                    (size_t)(command.argc-- - at) * sizeof(*argv));
    }
    command.environment = settings_add_variables(own.arena, program->prefix, environ, &used);
    return command;
}

void settings_own_log(void)
{
    AUTO_BUF struct buf names = BUF_INIT;
    for (size_t i = 0; i < own.values->n_values; i++)
        if (settings_own_uses(own.values->values[i]->name))
            buf_printf(&names, "%s--%s", names.size > 0 ? ", " : "", own.values->values[i]->name);
    if (names.size > 0)
        log_info("The cluster's settings give %s", names.data);
    if (own.phase == SETTINGS_AFTER_FAILURE)
        log_warning("Starting with the former settings, since the cluster's new ones have failed");
}

// ---- the end ----

bool settings_own_end(const char *failure)
{
    // If the former values fail too, the new values were not at fault, and get another try.
    bool gets_another_try = own.phase == SETTINGS_ON_TRIAL ? failure == NULL : failure != NULL;
    if (own.phase != SETTINGS_SETTLED && gets_another_try)
        (void)move_file(SETTINGS_TRIAL, SETTINGS_NEXT);
    if (own.phase != SETTINGS_ON_TRIAL || failure == NULL)
        return false;
    Meseta__Settings__Values failed = *own.values;
    failed.failure = arena_strdup(own.arena, failure);
    utf8_repair(failed.failure, strlen(failed.failure));
    // Without this write, the next start still knows that the trial has failed.
    (void)settings_folder_write(own.folder, own.program.daemon, SETTINGS_TRIAL, &failed, NULL);
    return true;
}
