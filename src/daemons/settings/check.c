// SPDX-License-Identifier: Apache-2.0

#include "settings/check.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/utf8.h"
#include "rollout/retired.h"
#include "wire/wire.h"

enum { INPUT_SIZE_MAX = 16 << 20 };

// ---- names ----

// Returns the name without its daemon, or NULL if it names another daemon.
static char *find_flag_name(struct arena *arena, enum settings_daemon daemon, const char *given)
{
    char *name = text_lower(arena_strdup(arena, given)), *dot = strchr(name, '.');
    for (char *at = name; *at != '\0'; at++)
        *at = *at == '-' ? '_' : *at;
    if (dot == NULL)
        return name;
    *dot = '\0';
    return settings_find_daemon(name) == (int)daemon ? dot + 1 : NULL;
}

// Returns why the cluster cannot store this flag for that node, or for all nodes; or NULL.
static const char *find_hindrance(const struct flag *row, enum settings_daemon daemon,
                                  const char *node)
{
    if (row->options & (FLAG_NOT_YET | FLAG_REFUSED | FLAG_IDLE))
        return "is a flag of Apache Mesos or Marathon that has no effect here";
    if (strcmp(row->name, "audit_log") == 0)
        return "names a file that root writes, so only a local flag may give it. Set audit=true "
               "for an audit log in the log directory";
    if (row->options & FLAG_LOCAL)
        return "is not stored by the cluster. Give it as a local flag on each machine";
    if ((row->options & FLAG_MACHINE) && node == NULL)
        return "describes one machine. Name that machine with --node";
    if ((row->options & FLAG_CLUSTER) && node != NULL && daemon != SETTINGS_AGENT)
        return "must be the same on all masters, or an election would change it. Leave --node out";
    return NULL;
}

static bool is_stored(const Meseta__Settings__Question *question, const char *daemon,
                      const char *name)
{
    for (size_t i = 0; i < question->stored->n_settings; i++) {
        const Meseta__Settings__Setting *one = question->stored->settings[i];
        if (strcmp(one->daemon, daemon) == 0 && strcmp(one->name, name) == 0 &&
            text_is_equal(one->node, question->node))
            return true;
    }
    return false;
}

static void resolve(struct arena *arena, const struct settings_program *program,
                    const Meseta__Settings__Question *question, uint32_t index,
                    Meseta__Settings__Verdict *verdict)
{
    const Meseta__Settings__Change *change = question->changes[index];
    const char *daemon = settings_daemon_names[program->daemon];
    const char *name = find_flag_name(arena, program->daemon, change->name);
    if (name == NULL)
        return;
    const struct flag *row = flags_find(program->tables, program->table_count, name);
    const struct retired_setting *retired = settings_find_retired(program->daemon, name);
    // Another release may have stored what this one does not take.
    bool is_leftover = change->value == NULL && is_stored(question, daemon, name);
    if (row == NULL && retired == NULL && !is_leftover)
        return;
    const char *hindrance = NULL;
    if (!is_leftover)
        hindrance = row != NULL ? find_hindrance(row, program->daemon, question->node)
                                : arena_printf(arena, RETIRED_TEXT, retired->holds);
    if (hindrance != NULL) {
        Meseta__Settings__Change *passed =
            WIRE_NEW(arena, Meseta__Settings__Change, meseta__settings__change);
        passed->name = change->name;
        passed->value = arena_printf(arena, "'%s.%s' %s", daemon, name, hindrance);
        verdict->passed_over[verdict->n_passed_over++] = passed;
        return;
    }
    Meseta__Settings__Setting *one =
        WIRE_NEW(arena, Meseta__Settings__Setting, meseta__settings__setting);
    one->daemon = arena_strdup(arena, daemon);
    one->name = arena_strdup(arena, row != NULL ? row->name : name);
    one->value = change->value;
    one->node = question->node;
    one->has_is_secret = one->is_secret = row != NULL && (row->options & (FLAG_SECRET | FLAG_URL));
    verdict->settings[verdict->n_settings++] = one;
    verdict->known[verdict->n_known++] = index;
}

// ---- values ----

static int check_node(const struct settings_program *program, settings_parse_fn *parse,
                      const char *const *required, const Meseta__Settings__Stored *stored,
                      const char *node, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const Meseta__Settings__Values *values =
        settings_values(arena, stored, program->daemon, node, true);
    char *argv[] = {arena_strdup(arena, "mesos"), NULL};
    int r = settings_check_values(program, values, err);
    if (r == 0)
        r = parse(1, argv,
                  settings_add_variables(arena, program->prefix, (char *const *)required, values),
                  err);
    return r < 0 && node != NULL ? error_wrap(err, r, "With the settings of %s", node) : r;
}

Meseta__Settings__Verdict *settings_check(struct arena *arena,
                                          const struct settings_program *program,
                                          settings_parse_fn *parse, const char *const *required,
                                          const Meseta__Settings__Question *question)
{
    Meseta__Settings__Verdict *verdict =
        WIRE_NEW(arena, Meseta__Settings__Verdict, meseta__settings__verdict);
    size_t room = question->n_changes + 1;
    verdict->settings = arena_calloc(arena, room, sizeof(*verdict->settings));
    verdict->known = arena_calloc(arena, room, sizeof(*verdict->known));
    verdict->passed_over = arena_calloc(arena, room, sizeof(*verdict->passed_over));
    for (uint32_t i = 0; i < question->n_changes; i++)
        resolve(arena, program, question, i, verdict);
    if (verdict->n_settings == 0)
        return verdict;
    Meseta__Settings__Stored *stored = WIRE_COPY(arena, Meseta__Settings__Stored, question->stored);
    for (size_t i = 0; i < verdict->n_settings; i++)
        settings_change(arena, stored, verdict->settings[i]);
    // A setting for all nodes must also fit the settings of each single node.
    struct error err;
    struct map nodes = MAP_INIT;
    int r = check_node(program, parse, required, stored, question->node, &err);
    for (size_t i = 0; r == 0 && question->node == NULL && i < stored->n_settings; i++) {
        char *node = stored->settings[i]->node;
        if (node != NULL && map_put(&nodes, node, node) == NULL)
            r = check_node(program, parse, required, stored, node, &err);
    }
    map_free(&nodes);
    if (r < 0) {
        verdict->refusal = arena_strdup(arena, err.text);
        utf8_repair(verdict->refusal, strlen(verdict->refusal));
    }
    return verdict;
}

int settings_check_main(const struct settings_program *program, settings_parse_fn *parse,
                        const char *const *required)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf text = BUF_INIT;
    ProtobufCMessage *question;
    struct error err;
    char piece[4096];
    buf_init(&text, INPUT_SIZE_MAX);
    for (size_t size; !text.overflow && (size = fread(piece, 1, sizeof(piece), stdin)) > 0;)
        buf_append(&text, piece, size);
    if (wire_json_decode(&meseta__settings__question__descriptor, arena,
                         text.size > 0 ? text.data : "", text.size, &question, &err) < 0) {
        fprintf(stderr, SETTINGS_CHECK_ARGUMENT ": %s\n", err.text);
        return EXIT_FAILURE;
    }
    const Meseta__Settings__Verdict *verdict = settings_check(
        arena, program, parse, required, (Meseta__Settings__Question *)(void *)question);
    AUTO_BUF struct buf out = BUF_INIT;
    wire_json_encode(&verdict->base, &out);
    return puts(out.data) >= 0 && fflush(stdout) == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
