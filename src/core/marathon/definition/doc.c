// SPDX-License-Identifier: Apache-2.0

#include "marathon/definition/doc.h"

#include "base/mem.h"
#include "marathon/definition/times.h"

// ---- writing ----

void doc_begin(struct json_writer *w, struct buf *out)
{
    json_begin(w, out);
    json_object_open(w);
}

void doc_put_time(struct json_writer *w, int64_t ms)
{
    char time[TIME_TEXT_SIZE];
    json_string(w, marathon_time(ms, time));
}

void show_time(struct json_writer *w, const char *key, int64_t ms)
{
    if (ms == 0)
        return;
    json_key(w, key);
    doc_put_time(w, ms);
}

void doc_put_texts(struct json_writer *w, const char *key, char *const *texts, size_t count)
{
    json_key(w, key);
    json_array_open(w);
    for (size_t i = 0; i < count; i++)
        if (texts[i] != NULL)
            json_string(w, texts[i]);
        else
            json_null(w);
    json_array_close(w);
}

char *doc_print(const struct json_tree *tree)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    if (tree->type == JSON_TREE_NULL)
        return NULL;
    json_begin(&w, &text);
    json_tree_put(&w, tree);
    return buf_take(&text);
}

char *doc_print_message(struct arena *arena, const struct shape *shape, const void *message)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &text);
    shape_put(&w, shape, message, SHAPE_SHOWN);
    return arena_strdup(arena, text.data);
}

char *doc_format(struct arena *arena, double value)
{
    AUTO_BUF struct buf text = BUF_INIT;
    text_put_double(&text, value);
    return arena_strdup(arena, text.data);
}

// ---- reading ----

struct json_tree *doc_parse(struct arena *arena, const char *text)
{
    struct json_tree *tree;
    return json_tree_read(arena, text, strlen(text), &tree, NULL) == 0 ? tree : NULL;
}

bool doc_has_text(const struct json_tree *list, const char *text)
{
    JSON_TREE_FOREACH (list, one)
        if (text_is_equal(one->text, text))
            return true;
    return false;
}

bool doc_is(const struct json_tree *object, const char *key, const char *text)
{
    return strcmp(json_tree_text(object, key), text) == 0;
}

char *doc_filled(const char *text)
{
    return text != NULL && text[0] != '\0' ? TEXT(text) : NULL;
}

char **doc_copy_texts(const struct json_tree *list, size_t *ret_count)
{
    char **texts = mem_calloc(list->count + 1, sizeof(*texts));
    *ret_count = 0;
    JSON_TREE_FOREACH (list, one)
        texts[(*ret_count)++] = one->type == JSON_TREE_TEXT ? mem_strdup(one->text) : NULL;
    return texts;
}

void doc_free_texts(char **texts, size_t count)
{
    for (size_t i = 0; i < count; i++)
        mem_free(texts[i]);
    mem_free(texts);
}

// ---- building ----

struct json_tree *doc_object(struct arena *arena)
{
    return json_tree_new(arena, JSON_TREE_OBJECT, NULL);
}

struct json_tree *doc_list(struct arena *arena)
{
    return json_tree_new(arena, JSON_TREE_ARRAY, NULL);
}

struct json_tree *doc_text(struct arena *arena, const char *text)
{
    return json_tree_new(arena, JSON_TREE_TEXT, text);
}

void doc_set_text(struct arena *arena, struct json_tree *object, const char *key, const char *text)
{
    json_tree_set(object, key, doc_text(arena, text));
}

// Of two members with one key, readers take the first.
const struct json_tree *doc_with_text(struct arena *arena, const struct json_tree *object,
                                      const char *key, const char *text)
{
    if (text == NULL || object->type != JSON_TREE_OBJECT)
        return object;
    struct json_tree *view = doc_object(arena);
    doc_set_text(arena, view, key, text);
    view->first->next = object->first;
    view->count += object->count;
    return view;
}

struct json_tree *doc_add_object(struct arena *arena, struct json_tree *list)
{
    json_tree_add(list, doc_object(arena));
    return list->last;
}
