// SPDX-License-Identifier: Apache-2.0
//
// Any text as a Compose file, with its .env and an override file behind form feeds. A stack is
// either accepted or has an error, and its model and apps are valid JSON.

#include <errno.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "compose/compose.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *const names[] = {"compose.yaml", ".env", "compose.override.yaml"};
static const char *texts[ARRAY_COUNT(names)];

static const char *find_text(const char *path)
{
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        if (text_starts_with(path, "/shop/") && strcmp(path + strlen("/shop/"), names[i]) == 0)
            return texts[i];
    return NULL;
}

static int stat_file(struct arena *arena, const char *path, struct compose_file *ret_file,
                     struct error *err)
{
    (void)arena, (void)err;
    *ret_file =
        (struct compose_file){.type = find_text(path) != NULL ? COMPOSE_FILE : COMPOSE_MISSING};
    if (strcmp(path, "/shop") == 0)
        *ret_file =
            (struct compose_file){.type = COMPOSE_DIRECTORY, .names = names, .name_count = 2};
    return 0;
}

static int read_file(struct arena *arena, const char *path, size_t size_max, const char **ret_data,
                     size_t *ret_size, struct error *err)
{
    const char *text = find_text(path);
    if (text == NULL || strlen(text) > size_max)
        return error_set(err, -ENOENT, "cannot be read");
    *ret_data = arena_strdup(arena, text);
    if (ret_size != NULL)
        *ret_size = strlen(text);
    return 0;
}

static void check_json(struct arena *arena, const struct json_tree *tree)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    struct json_tree *again;
    if (tree == NULL)
        return;
    json_begin(&w, &text);
    json_tree_put(&w, tree);
    CHECK(json_tree_read(arena, text.data, text.size, &again, NULL) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct compose_disk disk = {stat_file, read_file};
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    char *rest = arena_zalloc(arena, size + 1);
    if (size > 0)
        memcpy(rest, data, size);
    compose_recognizes("-", rest);
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++)
        texts[i] = strsep(&rest, "\f");
    const struct compose_stack *stack = compose_read(
        arena, &(struct compose_input){.disk = &disk, .directory = "/shop", .path = "."});
    bool has_error = false;
    for (const struct compose_finding *one = stack->findings; one != NULL; one = one->next) {
        CHECK(one->file[0] != '\0' && one->text[0] != '\0' && one->line <= size + 1);
        has_error |= one->level != COMPOSE_WARNING;
    }
    CHECK(has_error == (stack->group == NULL));
    check_json(arena, stack->model);
    check_json(arena, stack->group);
    return 0;
}
