// SPDX-License-Identifier: Apache-2.0

#include "settings/compare.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/settings.h"
#include "base/text.h"
#include "net/pki.h"
#include "settings/own.h"

#define CONTENT "#content"

// ---- among running daemons ----

void settings_describe_content(struct arena *arena, struct json_tree *description, const char *name,
                               const char *content)
{
    char *digest = arena_alloc(arena, PKI_FINGERPRINT_SIZE);
    pki_hash_secret(content, digest);
    json_tree_set(description, arena_printf(arena, "%s" CONTENT, name),
                  json_tree_new(arena, JSON_TREE_TEXT, digest));
}

// Notes the digest of a JSON flag, without its white space.
static void describe_json(struct arena *arena, struct json_tree *description, const char *name,
                          const struct buf *text)
{
    AUTO_BUF struct buf compact = BUF_INIT;
    struct json_tree *json;
    struct json_writer w;
    if (json_tree_read(arena, text->data, text->size, &json, NULL) < 0)
        return;
    json_begin(&w, &compact);
    json_tree_put(&w, json);
    settings_describe_content(arena, description, name, compact.data);
}

struct json_tree *settings_describe(struct arena *arena, const struct flag_table *tables,
                                    size_t table_count, const void *values)
{
    struct json_tree *description = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
    for (size_t t = 0; t < table_count; t++) {
        for (const struct flag *row = tables[t].rows; row < tables[t].rows + tables[t].count;
             row++) {
            AUTO_BUF struct buf value = BUF_INIT;
            if (!(row->options & FLAG_CLUSTER))
                continue;
            const char *text = "";
            if (flag_put_value(row, values, &value) && value.size > 0) {
                bool is_json = settings_is_json(value.data);
                bool is_file = row->options & (FLAG_OWN_FILE | FLAG_URL);
                text = is_json || is_file ? "set" : arena_strdup(arena, value.data);
                if (is_json)
                    describe_json(arena, description, row->name, &value);
            }
            json_tree_set(description, row->name, json_tree_new(arena, JSON_TREE_TEXT, text));
        }
    }
    return description;
}

static bool differs(const struct json_tree *own, const struct json_tree *theirs, const char *key)
{
    return json_tree_has(own, key) && json_tree_has(theirs, key) &&
           strcmp(json_tree_text(own, key), json_tree_text(theirs, key)) != 0;
}

void settings_put_differences(const struct json_tree *own, const struct json_tree *theirs,
                              struct buf *out)
{
    JSON_TREE_FOREACH (own, one) {
        AUTO_FREE char *content = mem_printf("%s" CONTENT, one->key);
        if (!text_ends_with(one->key, CONTENT) &&
            (differs(own, theirs, one->key) || differs(own, theirs, content)))
            buf_printf(out, "%s--%s", out->size > 0 ? ", " : "", one->key);
    }
}

// ---- for a new master ----

static void put_rule(const char *program, const struct flag *row, const char *value,
                     struct buf *out)
{
    if (row->type == FLAG_BOOL)
        value = text_is_equal(value, "false") || text_is_equal(value, "0") ? "false" : "true";
    if (!(row->options & (FLAG_RULE | FLAG_RULE_VALUE)) || text_is_equal(value, row->default_value))
        return;
    // A switch that is on needs no value.
    bool has_value = row->type == FLAG_BOOL ? value[0] == 'f' : row->options & FLAG_RULE_VALUE;
    buf_printf(out, "%s --%s%s%s\n", program, row->name, has_value ? "=" : "",
               has_value ? value : "");
}

void settings_put_rules(const char *program, const struct flag_table *tables, size_t table_count,
                        const void *values, struct buf *out)
{
    for (size_t t = 0; t < table_count; t++) {
        for (const struct flag *row = tables[t].rows; row < tables[t].rows + tables[t].count;
             row++) {
            AUTO_BUF struct buf value = BUF_INIT;
            if (flag_put_value(row, values, &value) && !settings_own_has(row->name))
                put_rule(program, row, value.size > 0 ? value.data : "", out);
        }
    }
}

int settings_rules_main(const char *program, const struct flag_table *tables, size_t table_count)
{
    AUTO_BUF struct buf out = BUF_INIT;
    char *line = NULL;
    for (size_t room = 0; getline(&line, &room, stdin) > 0;) {
        char *value = text_trim(line);
        const struct flag *row = flags_find(tables, table_count, strsep(&value, "="));
        if (row != NULL && value != NULL && (value[0] != '\0' || !(row->options & FLAG_NOT_EMPTY)))
            put_rule(program, row, value, &out);
    }
    free(line);
    bool is_written = out.size == 0 || (fputs(out.data, stdout) >= 0 && fflush(stdout) == 0);
    return is_written ? EXIT_SUCCESS : EXIT_FAILURE;
}
