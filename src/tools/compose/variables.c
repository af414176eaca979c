// SPDX-License-Identifier: Apache-2.0
//
// Variables such as ${TAG:-latest}, and env files. No finding quotes a value, which may be a
// password.

#include "base/utf8.h"
#include "compose/reader.h"

struct scope {
    struct compose *c;
    const struct json_tree *at;
    const struct json_tree *own;     // the service's `environment`; may be NULL
    const struct json_tree *earlier; // the variables of the env files so far; may be NULL
};

static const char *look_up(const struct scope *s, const char *name)
{
    const char *value = map_get(&s->c->variables, name);
    if (value == NULL && s->own != NULL)
        value = json_tree_get(s->own, name)->text;
    return value != NULL || s->earlier == NULL ? value : json_tree_get(s->earlier, name)->text;
}

static size_t measure_name(const char *text)
{
    return strspn(text, DIGITS) > 0 ? 0 : strspn(text, LETTERS DIGITS "_");
}

// `text` begins with "{". If the braces are not balanced, the last closes it. NULL: there is none.
static const char *find_closing_brace(const char *text)
{
    const char *last = NULL;
    for (size_t open = 0; *text != '\0'; text++) {
        open += *text == '{';
        if (*text != '}')
            continue;
        last = text;
        if (--open == 0)
            break;
    }
    return last;
}

static const char *substitute(const struct scope *s, const char *text, unsigned depth);

// Takes "NAME", or "NAME:-word" and the like. Returns NULL for anything else.
static const char *evaluate(const struct scope *s, const char *expression, unsigned depth)
{
    size_t size = measure_name(expression);
    if (size == 0 || depth > NESTING_MAX)
        return NULL;
    const char *name = arena_strndup(s->c->arena, expression, size), *sign = expression + size;
    const char *value = look_up(s, name);
    if (*sign == '\0' && value == NULL)
        WARN(s->c, s->at,
             "the variable %s is not set, so it is empty. Set it in .env, or write $$ for a $",
             name);
    if (*sign == '\0')
        return value != NULL ? value : "";
    bool is_set = value != NULL && (*sign != ':' || value[0] != '\0');
    sign += *sign == ':';
    if (*sign == '-')
        return is_set ? value : substitute(s, sign + 1, depth + 1);
    if (*sign == '+')
        return is_set ? substitute(s, sign + 1, depth + 1) : "";
    if (*sign != '?')
        return NULL;
    if (!is_set)
        MISTAKE(s->c, s->at, "set the variable %s, in .env or in your shell%s%s", name,
                sign[1] != '\0' ? ": " : "", sign + 1);
    return is_set ? value : "";
}

// Returns the value of what follows a "$", and advances `*text`. Returns NULL if it is malformed.
static const char *take_reference(const struct scope *s, const char **text, unsigned depth)
{
    const char *start = *text;
    if (*start == '{') {
        const char *end = find_closing_brace(start);
        if (end == NULL)
            return NULL;
        *text = end + 1;
        return evaluate(s, arena_strndup(s->c->arena, start + 1, (size_t)(end - start) - 1), depth);
    }
    size_t size = measure_name(start);
    *text += *start == '$' ? 1 : size;
    return size > 0 ? evaluate(s, arena_strndup(s->c->arena, start, size), depth) : "$";
}

static const char *substitute(const struct scope *s, const char *text, unsigned depth)
{
    AUTO_BUF struct buf out = {.limit = MIB};
    if (strchr(text, '$') == NULL)
        return text;
    while (*text != '\0' && !out.overflow && !compose_is_exhausted(s->c, s->at)) {
        if (*text++ != '$') {
            buf_putc(&out, text[-1]);
            continue;
        }
        const char *value = take_reference(s, &text, depth);
        if (value == NULL) {
            MISTAKE(s->c, s->at,
                    "a variable is written ${NAME} or ${NAME:-default}. Write $$ for a $ that the "
                    "container should see");
            break;
        }
        buf_puts(&out, value);
    }
    if (out.overflow)
        MISTAKE(s->c, s->at, "the value has more than 1 MiB, with its variables");
    return out.size > 0 && !out.overflow ? arena_strdup(s->c->arena, out.data) : "";
}

void compose_interpolate(struct compose *c, struct json_tree *value)
{
    if (value->text != NULL && strchr(value->text, '$') != NULL) {
        value->text = substitute(&(struct scope){.c = c, .at = value}, value->text, 0);
        document_node_of(value)->is_bare = false;
    }
    JSON_TREE_FOREACH (value, one)
        compose_interpolate(c, one);
}

static void inherit_values(struct compose *c, const struct json_tree *variables)
{
    JSON_TREE_FOREACH (variables, one) {
        if (one->text == NULL)
            one->text = arena_strdup(
                c->arena, compose_is_exhausted(c, one) ? NULL : map_get(&c->variables, one->key));
        if (one->text != NULL)
            one->type = JSON_TREE_TEXT;
    }
}

void compose_inherit_values(struct compose *c, const struct json_tree *service)
{
    inherit_values(c, json_tree_get(service, "environment"));
    inherit_values(c, json_tree_get(json_tree_get(service, "build"), "args"));
}

// ---- env files ----

static const char *skip_blanks(const char *text)
{
    for (;;) {
        text += strspn(text, " \t");
        if (!text_starts_with(text, "\u00a0"))
            return text;
        text += strlen("\u00a0");
    }
}

static void put_escaped(struct buf *out, char quote, char letter)
{
    static const char letters[] = "abfnrtv\\", meanings[] = "\a\b\f\n\r\t\v\\";
    const char *known = strchr(letters, letter);
    if (letter == quote)
        buf_putc(out, quote);
    else if (quote == '"' && letter == '$')
        buf_puts(out, "$$");
    else if (quote == '"' && known != NULL)
        buf_putc(out, meanings[known - letters]);
    else
        buf_printf(out, "\\%c", letter);
}

static const char *take_quoted(const struct scope *s, const char **text)
{
    AUTO_BUF struct buf out = BUF_INIT;
    const char quote = **text, *at = *text + 1;
    for (; *at != quote && *at != '\0'; at++)
        if (*at == '\\' && at[1] != '\0')
            put_escaped(&out, quote, *++at);
        else
            buf_putc(&out, *at);
    if (*at == '\0')
        MISTAKE(s->c, s->at, "the value lacks its closing %c", quote);
    *text = at + (*at == quote);
    const char *value = out.size > 0 ? arena_strdup(s->c->arena, out.data) : "";
    return quote == '"' ? substitute(s, value, 0) : value;
}

static const char *take_value(const struct scope *s, const char **text, bool is_raw)
{
    if (!is_raw)
        *text = skip_blanks(*text);
    if (!is_raw && (**text == '"' || **text == '\''))
        return take_quoted(s, text);
    size_t size = strcspn(*text, "\n");
    char *value = arena_strndup(s->c->arena, *text, size), *comment = strstr(value, " #");
    *text += size;
    if (is_raw)
        return value;
    if (comment != NULL)
        *comment = '\0';
    utf8_trim_end(value);
    return substitute(s, text_trim(value), 0);
}

// Warns if the value replaces another value of the same file, unless it is built from that value.
static void warn_of_repeat(const struct scope *s, const char *name, const char *value)
{
    const struct json_tree *former = json_tree_get(s->earlier, name);
    if (former->text != NULL && document_node_of(former)->file == document_node_of(s->at)->file &&
        strstr(value, former->text) == NULL)
        WARN(s->c, s->at, "'%.100s' is given in line %u already. The last value counts", name,
             document_node_of(former)->line);
}

// Returns the text behind the assignment. A name alone takes its value from the environment.
static const char *read_assignment(const struct scope *s, const char *text, bool is_raw,
                                   struct json_tree *into)
{
    if (text_starts_with(text, "export ") || text_starts_with(text, "export\t"))
        text = skip_blanks(text + strlen("export"));
    size_t size = strspn(text, LETTERS DIGITS "_.-[]");
    const char *name = arena_strndup(s->c->arena, text, size);
    text = skip_blanks(text + size);
    if (size == 0 || strchr("=:\n", *text) == NULL) {
        MISTAKE(s->c, s->at, "a line must be NAME=value, or begin with #");
        return text + strcspn(text, "\n");
    }
    bool has_value = *text == '=' || *text == ':';
    text += has_value;
    const char *value = has_value ? take_value(s, &text, is_raw) : look_up(s, name);
    if (value == NULL)
        return text;
    warn_of_repeat(s, name, value);
    compose_set(into, name, compose_new(s->c, s->at, JSON_TREE_TEXT, value));
    return text;
}

bool compose_read_env_file(struct compose *c, const char *path, bool is_raw,
                           const struct json_tree *own, struct json_tree *into)
{
    const struct scope s = {.c = c, .at = compose_place(c, path, 0), .own = own, .earlier = into};
    struct compose_file file;
    struct error err;
    const char *text = "";
    int r = c->input->disk->stat(c->arena, path, &file, &err);
    // A directory .env is a virtual environment of Python.
    if (r == 0 && (file.type == COMPOSE_MISSING || file.type == COMPOSE_DIRECTORY))
        return false;
    if (r == 0 && !compose_is_exhausted(c, s.at))
        r = c->input->disk->read(c->arena, path, MIB, &text, NULL, &err);
    if (r < 0)
        MISTAKE(c, s.at, "%s", err.text);
    unsigned *line = &document_node_of(s.at)->line;
    for (*line = 1; *text != '\0' && into->count <= ENTRIES_MAX;) {
        const char *next = skip_blanks(text);
        next = strchr("#\n", *next) != NULL ? next + strcspn(next, "\n")
                                            : read_assignment(&s, next, is_raw, into);
        for (next += *next == '\n'; text < next; text++)
            *line += *text == '\n';
    }
    if (into->count > ENTRIES_MAX)
        MISTAKE(c, s.at, "there are more than %d variables", ENTRIES_MAX);
    return true;
}
