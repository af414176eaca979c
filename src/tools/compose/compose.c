// SPDX-License-Identifier: Apache-2.0
//
// Finds the files of a stack, its variables and its name, and runs the passes in their order.

#include "base/variables.h"
#include "compose/keys.h"

enum { MEMORY_MAX = 64 * MIB };

static bool has_top_line(const char *text, const char *line)
{
    return text_starts_with(text, line + 1) || strstr(text, line) != NULL;
}

bool compose_recognizes(const char *path, const char *text)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *root;
    bool has_name = text_ends_with(path, "compose.yaml") || text_ends_with(path, "compose.yml");
    if (!has_name && strstr(text, "services") == NULL && !has_top_line(text, "\ninclude:"))
        return false;
    if (document_read_compose(arena, text, &root, NULL) < 0)
        return has_top_line(text, "\nservices:");
    JSON_TREE_FOREACH (root, one)
        if (one->key == NULL || words_have("id app apps groups pods", one->key))
            return false;
    return has_name || json_tree_has(root, "services") || json_tree_has(root, "include");
}

// ---- one file ----

static const char *given_path(struct compose *c, const char *path)
{
    return compose_clean_path(c->arena, c->input->directory, path);
}

// Also turns YAML's words for null into null.
static void note_file(struct json_tree *value, const char *path)
{
    struct document_node *node = document_node_of(value);
    node->file = path;
    if (node->is_bare && (value->text[0] == '\0' || words_have("~ null Null NULL", value->text))) {
        value->type = JSON_TREE_NULL;
        value->text = NULL;
    }
    JSON_TREE_FOREACH (value, one)
        note_file(one, path);
}

// Reads the file unless `text` is given. Returns NULL after a mistake.
static struct json_tree *parse_file(struct compose *c, const char *path, const char *text)
{
    struct json_tree *root, *at = compose_place(c, path, 0);
    struct error err;
    if (compose_is_exhausted(c, at))
        return NULL;
    if ((text == NULL &&
         c->input->disk->read(c->arena, path, DOCUMENT_YAML_SIZE_MAX, &text, NULL, &err) < 0) ||
        document_read_compose(c->arena, text, &root, &err) < 0) {
        MISTAKE(c, at, "%s", err.text);
        return NULL;
    }
    if (root->type != JSON_TREE_OBJECT || document_node_of(root)->tag != DOCUMENT_UNTAGGED) {
        MISTAKE(c, at, "a Compose file has the line 'services:', with the services below it");
        return NULL;
    }
    note_file(root, path);
    return root;
}

static struct json_tree *normalize_file(struct compose *c, struct json_tree *root, const char *base)
{
    if (root == NULL)
        return NULL;
    c->base = base;
    compose_interpolate(c, root);
    root = compose_normalize(c, &compose_file_key, root);
    c->base = c->directory;
    return root;
}

// Merges a service of the file `root` over the service that it extends.
static void extend(struct compose *c, const struct json_tree *root, struct json_tree *service,
                   unsigned depth)
{
    const struct json_tree *extends = json_tree_get(service, "extends");
    const char *name = json_tree_text(extends, "service"), *path = json_tree_text(extends, "file");
    if (extends->type != JSON_TREE_OBJECT || compose_is_exhausted(c, service))
        return;
    if (path[0] != '\0')
        root =
            normalize_file(c, parse_file(c, path, NULL), compose_clean_path(c->arena, path, ".."));
    if (root == NULL)
        return;
    const struct json_tree *found = json_tree_get(json_tree_get(root, "services"), name);
    if (found->type != JSON_TREE_OBJECT || depth > NESTING_MAX) {
        MISTAKE(c, extends, "the service '%s' %s", name,
                depth > NESTING_MAX ? "extends itself" : "does not exist");
        return;
    }
    struct json_tree *base = compose_copy(c, found);
    extend(c, root, base, depth + 1);
    compose_merge(&compose_service_key, base, service);
    json_tree_remove(base, "extends");
    compose_merge(&compose_service_key, service, base); // which is empty now
}

// ---- the files of a stack ----

static enum compose_file_type type_of(struct compose *c, const char *path)
{
    struct compose_file file;
    // Reading the file will report the error.
    return c->input->disk->stat(c->arena, path, &file, NULL) == 0 ? file.type : COMPOSE_FILE;
}

// Looks for a file with one of Docker's four names. `infix` is "" or ".override".
static const char *find_default_file(struct compose *c, const char *infix)
{
    for (int i = 0; i < 4; i++) {
        const char *path =
            compose_local_path(c, arena_printf(c->arena, "%scompose%s.%s", i < 2 ? "" : "docker-",
                                               infix, i == 0 || i == 3 ? "yaml" : "yml"));
        if (type_of(c, path) == COMPOSE_FILE)
            return path;
    }
    return NULL;
}

static void add_file(struct compose *c, struct json_tree *files, const char *path, const char *text)
{
    struct json_tree *root = parse_file(c, path, text);
    if (root != NULL)
        json_tree_add(files, root);
}

static void add_default_files(struct compose *c, struct json_tree *files)
{
    char *listed = arena_strdup(c->arena, map_get(&c->variables, "COMPOSE_FILE"));
    if (listed != NULL && listed[0] != '\0') {
        while (listed != NULL)
            add_file(c, files, compose_local_path(c, strsep(&listed, ":")), NULL);
        if (files->first != NULL)
            c->directory = compose_clean_path(c->arena, document_node_of(files->first)->file, "..");
        return;
    }
    const char *first = find_default_file(c, ""), *second = find_default_file(c, ".override");
    if (first == NULL)
        MISTAKE(c, files, "the directory has no compose.yaml or docker-compose.yml");
    else
        add_file(c, files, first, NULL);
    if (second != NULL && c->input->overrides == NULL)
        add_file(c, files, second, NULL);
}

// Sets the unset variables from the env files, or else from the directory's .env. Returns a list of
// their names.
static struct json_tree *add_variables(struct compose *c, const struct json_tree *paths,
                                       const char *directory)
{
    struct json_tree *found = compose_place(c, directory, 0);
    struct json_tree *names = compose_new(c, found, JSON_TREE_ARRAY, NULL);
    if (paths->count == 0)
        compose_read_env_file(c, compose_clean_path(c->arena, directory, ".env"), false, NULL,
                              found);
    JSON_TREE_FOREACH (paths, path)
        if (!compose_read_env_file(c, path->text, false, NULL, found))
            MISTAKE(c, compose_place(c, path->text, 0), "there is no such env file");
    JSON_TREE_FOREACH (found, one)
        if (!map_has(&c->variables, one->key)) {
            map_put(&c->variables, one->key, arena_strdup(c->arena, one->text));
            compose_add_text(c, names, one->key);
        }
    return names;
}

static void read_variables(struct compose *c)
{
    struct json_tree *paths = compose_place(c, c->directory, 0);
    for (size_t i = variables_count(c->input->environment); i-- > 0;) {
        char *value = arena_strdup(c->arena, c->input->environment[i]);
        const char *name = strsep(&value, "=");
        map_put(&c->variables, name, value);
    }
    for (const char *const *path = c->input->env_files; path != NULL && *path != NULL; path++)
        compose_add_text(c, paths, given_path(c, *path));
    add_variables(c, paths, c->directory);
}

static struct json_tree *parse_files(struct compose *c)
{
    const char *path = given_path(c, c->input->path);
    struct json_tree *files = compose_place(c, path, 0);
    bool is_directory = c->input->text == NULL && type_of(c, path) == COMPOSE_DIRECTORY;
    c->base = c->directory = is_directory ? path : compose_clean_path(c->arena, path, "..");
    read_variables(c);
    if (is_directory)
        add_default_files(c, files);
    else
        add_file(c, files, path, c->input->text);
    const char *unread =
        is_directory || c->input->overrides != NULL ? NULL : find_default_file(c, ".override");
    if (unread != NULL && text_is_equal(path, find_default_file(c, "")))
        WARN(c, compose_place(c, unread, 0),
             "this file is not read. To merge it, give the directory in place of a file");
    for (const char *const *more = c->input->overrides; more != NULL && *more != NULL; more++)
        add_file(c, files, given_path(c, *more), NULL);
    return files;
}

// ---- merging ----
// Both functions return NULL if a file cannot be read at all.

static struct json_tree *merge_files(struct compose *c, const struct json_tree *files,
                                     const char *base, unsigned depth);

// An included file has its own directory, and its own defaults for variables.
static struct json_tree *read_included(struct compose *c, const struct json_tree *entry,
                                       unsigned depth)
{
    const struct json_tree *paths = json_tree_get(entry, "path");
    if (paths->first == NULL || depth > NESTING_MAX) {
        MISTAKE(c, entry, "%s",
                paths->first == NULL ? "'include' needs 'path'" : "the file includes itself");
        return NULL;
    }
    struct json_tree *files = compose_new(c, entry, JSON_TREE_ARRAY, NULL);
    JSON_TREE_FOREACH (paths, path)
        add_file(c, files, path->text, NULL);
    if (files->count < paths->count)
        return NULL;
    const char *base = json_tree_get(entry, "project_directory")->text;
    if (base == NULL)
        base = compose_clean_path(c->arena, paths->first->text, "..");
    const struct json_tree *names = add_variables(c, json_tree_get(entry, "env_file"), base);
    struct json_tree *model = merge_files(c, files, base, depth + 1);
    if (model != NULL)
        JSON_TREE_FOREACH (json_tree_get(model, "services"), service)
            compose_inherit_values(c, service);
    JSON_TREE_FOREACH (names, name)
        map_remove(&c->variables, name->text);
    return model;
}

static struct json_tree *merge_files(struct compose *c, const struct json_tree *files,
                                     const char *base, unsigned depth)
{
    struct json_tree *model = compose_new(c, files, JSON_TREE_OBJECT, NULL);
    JSON_TREE_FOREACH (files, parsed) {
        struct json_tree *root = normalize_file(c, parsed, base);
        if (root == NULL)
            return NULL;
        const struct json_tree *entries = json_tree_get(root, "include");
        json_tree_remove(root, "include");
        JSON_TREE_FOREACH (entries, entry) {
            struct json_tree *included = read_included(c, entry, depth);
            if (included == NULL)
                return NULL;
            compose_merge(&compose_file_key, included, root);
            root = included;
        }
        JSON_TREE_FOREACH (json_tree_get(root, "services"), service)
            extend(c, root, service, 0);
        compose_merge(&compose_file_key, model, root);
    }
    return model;
}

// ---- the stack ----

static const char *find_name(struct compose *c, const struct json_tree *files)
{
    const char *name =
        c->input->name != NULL ? c->input->name : map_get(&c->variables, "COMPOSE_PROJECT_NAME");
    if (name != NULL && (name[0] != '\0' || c->input->name != NULL))
        return name;
    name = basename(c->directory);
    JSON_TREE_FOREACH (files, root) {
        if (json_tree_text(root, "name")[0] == '\0')
            continue;
        struct json_tree *given = compose_copy(c, json_tree_get(root, "name"));
        compose_interpolate(c, given);
        name = given->text;
    }
    return name;
}

// Docker leaves out the characters that a name cannot have.
static char *choose_name(struct compose *c, const struct json_tree *files)
{
    char *name = text_lower(arena_strdup(c->arena, find_name(c, files))), *end = name;
    for (const char *at = name; *at != '\0'; at++)
        if (strchr(end > name ? SMALL_LETTERS DIGITS "_-" : SMALL_LETTERS DIGITS, *at) != NULL)
            *end++ = *at;
    *end = '\0';
    if (end == name || end - name > 63)
        MISTAKE(
            c, files,
            "the stack needs a name of 1 to 63 letters, digits and hyphens. Give it by --stack");
    return name;
}

// Returns false if a file cannot be read at all. More findings would only mislead then.
static bool build_model(struct compose *c)
{
    struct json_tree *files = parse_files(c);
    char *name = choose_name(c, files);
    if (c->worst == COMPOSE_MISTAKE)
        return false;
    map_put(&c->variables, "COMPOSE_PROJECT_NAME", name);
    c->model = merge_files(c, files, c->directory, 0);
    if (c->model == NULL)
        return false;
    compose_set_text(c, c->model, "name", name);
    json_tree_remove(c->model, "version");
    compose_complete(c, &compose_file_key, c->model);
    compose_resolve(c);
    return !c->is_exhausted;
}

struct compose_stack *compose_read(struct arena *arena, const struct compose_input *input)
{
    struct compose_stack *stack = arena_zalloc(arena, sizeof(*stack));
    struct compose c = {.arena = arena,
                        .input = input,
                        .stack = stack,
                        .arena_size_max = arena_size(arena) + MEMORY_MAX};
    stack->external_volumes = json_tree_new(arena, JSON_TREE_ARRAY, NULL);
    stack->inactive = json_tree_new(arena, JSON_TREE_ARRAY, NULL);
    stack->named = json_tree_new(arena, JSON_TREE_ARRAY, NULL);
    stack->built = json_tree_new(arena, JSON_TREE_ARRAY, NULL);
    if (build_model(&c)) {
        compose_audit(&c, &compose_file_key, c.model);
        struct json_tree *group = compose_translate(&c);
        stack->model = c.worst < COMPOSE_MISTAKE ? c.model : NULL;
        stack->group = c.worst < COMPOSE_REFUSAL ? group : NULL;
    }
    map_free(&c.variables);
    map_free(&c.spellings);
    map_free(&c.binds);
    return stack;
}
