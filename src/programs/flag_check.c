// SPDX-License-Identifier: Apache-2.0

#include "flag_check.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "wire/json_tree.h"

enum { INPUT_SIZE_MAX = 256 << 20, PIECES_MAX = 1024, REQUIRED_MAX = 4 };

// An argument or a variable, or one isolator of --isolation.
struct piece {
    const char *start; // "--name=" or "MESOS_NAME="; the isolators of one flag share it
    const char *value;
    bool is_taken;
    struct error why; // it was refused
};

struct trial {
    flag_check_fn *check;
    const char *const *required;
    struct piece pieces[PIECES_MAX];
    size_t count;
};

static void add_piece(struct trial *t, const char *start, const char *value)
{
    if (t->count < PIECES_MAX)
        t->pieces[t->count++] = (struct piece){.start = start, .value = value, .is_taken = true};
}

static void add_word(struct trial *t, struct arena *arena, const char *word)
{
    size_t size = strcspn(word, "=") + (strchr(word, '=') != NULL);
    const char *start = arena_strndup(arena, word, size);
    if (strcmp(start, "--isolation=") != 0 && strcmp(start, "MESOS_ISOLATION=") != 0) {
        add_piece(t, start, word + size);
        return;
    }
    for (char *rest = arena_strdup(arena, word + size), *one; (one = strsep(&rest, ",")) != NULL;)
        add_piece(t, start, one);
}

static void add_flag(struct trial *t, struct arena *arena, const struct json_tree *flag)
{
    // A file is on the other machine.
    if (flag->type == JSON_TREE_TEXT && !text_starts_with(flag->text, "file://") &&
        strcmp(flag->key, "help") != 0 && strcmp(flag->key, "version") != 0)
        add_word(t, arena, arena_printf(arena, "--%s=%s", flag->key, flag->text));
}

// Checks the command line and the environment of all pieces that are taken.
static bool is_acceptable(const struct trial *t, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    char *argv[1 + PIECES_MAX + 1] = {arena_strdup(arena, "mesos")};
    char *variables[PIECES_MAX + REQUIRED_MAX + 1] = {NULL};
    int argc = 1, count = 0;
    const char *last = NULL;
    char **word = NULL;
    for (const struct piece *p = t->pieces; p < t->pieces + t->count; p++) {
        if (!p->is_taken)
            continue;
        if (word != NULL && p->start == last) {
            *word = arena_printf(arena, "%s,%s", *word, p->value);
            continue;
        }
        word = p->start[0] == '-' ? &argv[argc++] : &variables[count++];
        *word = arena_printf(arena, "%s%s", p->start, p->value);
        last = p->start;
    }
    for (size_t i = 0; i < REQUIRED_MAX && t->required[i] != NULL; i++)
        variables[count++] = arena_strdup(arena, t->required[i]); // the first of a name counts
    return t->check(argc, argv, variables, err) >= 0;
}

// A parser stops at its first error. So the pieces are added one by one. Some need others, which
// takes several rounds.
static void find_refused(struct trial *t)
{
    struct error err;
    if (is_acceptable(t, &err))
        return;
    for (size_t i = 0; i < t->count; i++)
        t->pieces[i].is_taken = false;
    for (bool has_grown = true; has_grown;) {
        has_grown = false;
        for (struct piece *p = t->pieces; p < t->pieces + t->count; p++) {
            if (p->is_taken)
                continue;
            p->is_taken = true;
            p->is_taken = is_acceptable(t, &p->why);
            has_grown |= p->is_taken;
        }
    }
}

int flag_check_main(flag_check_fn *check, const char *const *required)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_FREE char *text = NULL;
    AUTO_FREE struct trial *t = mem_zalloc(sizeof(*t));
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_tree *sets;
    struct json_writer w;
    struct error err;
    size_t size;
    if (file_read("/dev/stdin", INPUT_SIZE_MAX, &text, &size, &err) < 0 ||
        json_tree_read(arena, text, size, &sets, &err) < 0) {
        fprintf(stderr, "%s: %s\n", FLAG_CHECK_ARGUMENT, err.text);
        return EXIT_FAILURE;
    }
    t->check = check;
    t->required = required;
    json_begin(&w, &out);
    json_array_open(&w);
    JSON_TREE_FOREACH (sets, set) {
        t->count = 0;
        JSON_TREE_FOREACH (set, flag)
            if (set->type == JSON_TREE_OBJECT)
                add_flag(t, arena, flag);
        find_refused(t);
        json_array_open(&w);
        for (size_t i = 0; i < t->count; i++)
            if (!t->pieces[i].is_taken)
                json_string(&w, t->pieces[i].why.text);
        json_array_close(&w);
    }
    json_array_close(&w);
    return puts(out.data) >= 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

void flag_check_tell_all(flag_check_fn *check, const char *const *required, int argc,
                         char *const argv[], char *const environment[])
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_FREE struct trial *t = mem_zalloc(sizeof(*t));
    AUTO_BUF struct buf lines = BUF_INIT;
    t->check = check;
    t->required = required;
    for (int i = 1; i < argc && strcmp(argv[i], "--") != 0; i++)
        if (text_starts_with(argv[i], "--") && !text_starts_with(argv[i], "--help") &&
            !text_starts_with(argv[i], "--version"))
            add_word(t, arena, argv[i]);
    for (char *const *at = environment; *at != NULL; at++)
        if (text_starts_with(*at, "MESOS_") || text_starts_with(*at, "MARATHON_") ||
            text_starts_with(*at, "LIBPROCESS_"))
            add_word(t, arena, *at);
    find_refused(t);
    size_t count = 0;
    for (const struct piece *p = t->pieces; p < t->pieces + t->count; p++) {
        if (!p->is_taken) {
            buf_printf(&lines, "  %.*s: %s\n", (int)strcspn(p->start, "="), p->start, p->why.text);
            count++;
        }
    }
    if (count > 1)
        fprintf(stderr, "%zu settings are refused:\n%s\n", count, lines.data);
}
