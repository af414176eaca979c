// SPDX-License-Identifier: Apache-2.0
//
// The flag parser. It first collects all values: from the command line, then from the environment
// for flags not yet given. Then it converts them in table order.

#include "base/flags.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/text_file.h"

enum { FILE_SIZE_MAX = 16 << 20, NAME_SIZE_MAX = 128 };

// What the user gave for one row.
struct given {
    char *text;               // NULL while not given
    char name[NAME_SIZE_MAX]; // the name that was used
    bool from_environment;
};

struct parse {
    const struct flag_table *tables;
    size_t table_count;
    struct given *given; // per row, tables in order
    size_t row_count;
};

static void parse_free(struct parse *parse)
{
    for (size_t i = 0; parse->given != NULL && i < parse->row_count; i++)
        mem_free(parse->given[i].text);
    mem_free(parse->given);
}

static const struct flag *find_row(const struct parse *parse, const char *name, size_t *ret_index)
{
    size_t index = 0;

    for (size_t t = 0; t < parse->table_count; t++) {
        for (size_t i = 0; i < parse->tables[t].count; i++, index++) {
            const struct flag *flag = &parse->tables[t].rows[i];

            if (text_is_equal(flag->name, name) || text_is_equal(flag->alias, name)) {
                *ret_index = index;
                return flag;
            }
        }
    }
    return NULL;
}

// Converts a name to lower case, turns "-" into "_" and strips a leading "no-". Returns false if it
// is too long to be a flag.
static bool normalize(const char *s, size_t size, char name[NAME_SIZE_MAX], bool *ret_negated)
{
    *ret_negated = size > 3 && strncasecmp(s, "no-", 3) == 0;
    if (*ret_negated) {
        s += 3;
        size -= 3;
    }
    if (size >= NAME_SIZE_MAX)
        return false;
    for (size_t i = 0; i < size; i++)
        name[i] = (char)(s[i] == '-' ? '_' : s[i] >= 'A' && s[i] <= 'Z' ? s[i] - 'A' + 'a' : s[i]);
    name[size] = '\0';
    return true;
}

// The text to parse for a flag, with "true" or "false" filled in for booleans. `value` is NULL if
// there was no "=". The caller frees the result.
static int resolve_value(const struct flag *flag, const char *name, bool negated, const char *value,
                         char **ret_text, struct error *err)
{
    if (flag->type != FLAG_BOOL) {
        if (negated)
            return error_set(err, -EINVAL, "Failed to load non-boolean flag '%s' via 'no-%s'", name,
                             name);
        if (value == NULL)
            return error_set(err, -EINVAL, "Failed to load non-boolean flag '%s': Missing value",
                             name);
        *ret_text = mem_strdup(value);
        return 0;
    }
    if (negated && value != NULL && value[0] != '\0')
        return error_set(err, -EINVAL,
                         "Failed to load boolean flag '%s' via 'no-%s' with value '%.60s'", name,
                         name, value);
    if (value == NULL || value[0] == '\0')
        value = negated ? "false" : "true";
    *ret_text = mem_strdup(value);
    return 0;
}

static int parse_bool(const char *text, bool *ret_value, struct error *err)
{
    if (strcmp(text, "true") == 0 || strcmp(text, "1") == 0)
        *ret_value = true;
    else if (strcmp(text, "false") == 0 || strcmp(text, "0") == 0)
        *ret_value = false;
    else
        return error_set(err, -EINVAL, "Expecting a boolean (e.g., true or false)");
    return 0;
}

static const struct flag help_rows[] = {
    {.name = "help", .type = FLAG_BOOL, .help = "Prints this help message."},
    {.name = "version", .type = FLAG_BOOL, .help = "Shows the version and exits."},
};

// Takes --help or --version, which are booleans like any other: Mesos logs "--help=false" among its
// flags. Returns 1 if it is true.
static int take_special(const struct flag *flag, bool negated, const char *value, struct error *err)
{
    AUTO_FREE char *text = NULL;
    bool is_on = false;
    int r = resolve_value(flag, flag->name, negated, value, &text, err);
    if (r == 0 && (r = parse_bool(text, &is_on, err)) < 0)
        return error_wrap(err, r, "Failed to load flag '%s'", flag->name);
    return r < 0 ? r : is_on;
}

// Returns a value of enum flags_result, or an error.
static int take_argument(struct parse *parse, const char *argument, struct error *err)
{
    const char *equals = strchr(argument, '=');
    size_t size = equals != NULL ? (size_t)(equals - argument) : strlen(argument);
    char name[NAME_SIZE_MAX];
    const struct flag *flag;
    struct given *given;
    bool negated;
    size_t index;

    bool has_name = normalize(argument, size, name, &negated);
    for (size_t i = 0; has_name && i < ARRAY_COUNT(help_rows); i++) {
        if (strcmp(name, help_rows[i].name) != 0)
            continue;
        int r = take_special(&help_rows[i], negated, equals != NULL ? equals + 1 : NULL, err);
        return r <= 0 ? r : i == 0 ? FLAGS_HELP : FLAGS_VERSION;
    }
    flag = has_name ? find_row(parse, name, &index) : NULL;
    if (flag == NULL)
        return error_set(err, -EINVAL, "Failed to load unknown flag '%.*s'",
                         (int)(size < 100 ? size : 100), argument);
    given = &parse->given[index];
    if (given->text != NULL)
        return error_set(err, -EINVAL, "Flag '%s' is already loaded via name '%s'", name,
                         given->name);
    memcpy(given->name, name, sizeof(name));
    return resolve_value(flag, name, negated, equals != NULL ? equals + 1 : NULL, &given->text,
                         err);
}

static int take_arguments(struct parse *parse, int argc, char *const argv[], struct error *err)
{
    for (int i = 1; i < argc; i++) {
        AUTO_FREE char *copy = mem_strdup(argv[i]);
        const char *argument = text_trim(copy);
        int result;

        if (strcmp(argument, "--") == 0)
            break;
        if (!text_starts_with(argument, "--"))
            continue;
        result = take_argument(parse, argument + 2, err);
        if (result != FLAGS_DONE)
            return result;
    }
    return 0;
}

static int take_environment(struct parse *parse, char *const environment[], const char *prefix,
                            struct error *err)
{
    for (; environment != NULL && *environment != NULL; environment++) {
        const char *start = *environment + strlen(prefix), *equals;
        char name[NAME_SIZE_MAX];
        const struct flag *flag;
        struct given *given;
        bool negated;
        size_t index;
        int result;

        if (!text_starts_with(*environment, prefix) || (equals = strchr(start, '=')) == NULL ||
            !normalize(start, (size_t)(equals - start), name, &negated) ||
            (flag = find_row(parse, name, &index)) == NULL)
            continue;
        given = &parse->given[index];
        if (given->text != NULL && given->from_environment && strcmp(given->name, name) != 0)
            return error_set(err, -EINVAL, "Flag '%s' is already loaded via name '%s'", name,
                             given->name);
        if (given->text != NULL)
            continue;
        memcpy(given->name, name, sizeof(name));
        given->from_environment = true;
        result = resolve_value(flag, name, negated, equals + 1, &given->text, err);
        if (result < 0)
            return result;
    }
    return 0;
}

static void *value_at(const struct flag *flag, const void *values)
{
    return (char *)(uintptr_t)values + flag->offset;
}

static int load(const struct flag *flag, const char *text, void *values, struct error *err)
{
    void *at = value_at(flag, values);
    AUTO_FREE char *content = NULL;

    if (!(flag->options & FLAG_OWN_FILE) && text_starts_with(text, "file://")) {
        int r = text_file_read(text + strlen("file://"), FILE_SIZE_MAX, &content, err);
        if (r < 0)
            return r;
        text = content;
    }
    if (text[0] == '\0' && (flag->options & FLAG_NOT_EMPTY))
        return 0;
    switch (flag->type) {
    case FLAG_BOOL:
        return parse_bool(text, at, err);
    case FLAG_INT:
        return text_parse_i64(text, at, err);
    case FLAG_SIZE:
        return text_parse_u64(text, at, err);
    case FLAG_DOUBLE:
        return text_parse_double(text, at, err);
    case FLAG_TEXT:
        *(char **)at = mem_strdup(text);
        return 0;
    case FLAG_DURATION:
        return text_parse_duration(text, at, err);
    case FLAG_BYTES:
        return text_parse_bytes(text, at, err);
    }
    return error_set(err, -EINVAL, "Unknown type of flag");
}

static int load_all(const struct parse *parse, void *values, struct error *err)
{
    size_t index = 0;

    for (size_t t = 0; t < parse->table_count; t++) {
        for (size_t i = 0; i < parse->tables[t].count; i++, index++) {
            const struct flag *flag = &parse->tables[t].rows[i];
            struct given *given = &parse->given[index];
            if (text_is_equal(given->text, "") && (flag->options & FLAG_NOT_EMPTY))
                mem_free(TAKE_PTR(given->text));
            const char *text = given->text != NULL ? given->text : flag->default_value;
            int result;

            if (given->text == NULL && (flag->options & FLAG_REQUIRED))
                return error_set(err, -EINVAL, "Flag '%s' is required, but it was not provided",
                                 flag->name);
            if (text == NULL)
                continue;
            result = load(flag, text, values, err);
            if (result < 0 && (flag->options & (FLAG_SECRET | FLAG_URL)))
                return error_wrap(err, result, "Failed to load flag '%s'", flag->name);
            if (result < 0)
                return error_wrap(err, result,
                                  "Failed to load flag '%s': Failed to load value '%.60s'",
                                  given->text != NULL ? given->name : flag->name, text);
        }
    }
    return 0;
}

int flags_parse(const struct flag_table *tables, size_t table_count, void *values, int argc,
                char *const argv[], char *const environment[], const char *environment_prefix,
                bool **ret_given, struct error *err)
{
    __attribute__((cleanup(parse_free))) struct parse parse = {tables, table_count, NULL, 0};
    int result;

    for (size_t t = 0; t < table_count; t++)
        parse.row_count += tables[t].count;
    parse.given = mem_calloc(parse.row_count, sizeof(*parse.given));

    result = take_arguments(&parse, argc, argv, err);
    if (result != FLAGS_DONE)
        return result;
    result = take_environment(&parse, environment, environment_prefix, err);
    if (result < 0)
        return result;
    result = load_all(&parse, values, err);
    if (result < 0) {
        flags_free(tables, table_count, values);
        return result;
    }
    if (ret_given != NULL) {
        *ret_given = mem_calloc(parse.row_count, sizeof(**ret_given));
        for (size_t i = 0; i < parse.row_count; i++)
            (*ret_given)[i] = parse.given[i].text != NULL;
    }
    return FLAGS_DONE;
}

const struct flag *flags_find(const struct flag_table *tables, size_t table_count, const char *name)
{
    const struct parse parse = {tables, table_count, NULL, 0};
    size_t index;

    return find_row(&parse, name, &index);
}

char *flags_find_given(const struct flag *flag, int argc, char *const argv[],
                       char *const environment[], const char *environment_prefix, int *ret_argument)
{
    const struct flag_table table = {flag, 1};
    struct given given = {0};
    struct parse parse = {&table, 1, &given, 1};
    int argument = 0;

    // The arguments of all other flags are errors here, so each argument is taken by itself.
    for (int i = 1; i < argc && argument == 0 && strcmp(argv[i], "--") != 0; i++) {
        (void)take_arguments(&parse, 2, argv + i - 1, NULL);
        argument = given.text != NULL ? i : 0;
    }
    (void)take_environment(&parse, environment, environment_prefix, NULL);
    if (ret_argument != NULL)
        *ret_argument = argument;
    return given.text;
}

// The password in "scheme://user:password@host"; NULL when there is none.
static const char *find_password(const char *url, size_t *ret_size)
{
    const char *authority = strstr(url, "://");
    if (authority == NULL)
        return NULL;
    authority += 3;
    const char *at = memrchr(authority, '@', strcspn(authority, "/"));
    const char *colon = at != NULL ? memchr(authority, ':', (size_t)(at - authority)) : NULL;
    if (colon == NULL)
        return NULL;
    *ret_size = (size_t)(at - colon) - 1;
    return colon + 1;
}

void flags_hide_password(char *url)
{
    size_t size;
    const char *password = find_password(url, &size);

    if (password != NULL)
        memset(url + (password - url), '*', size);
}

void flags_hide_secrets(const struct flag_table *tables, size_t table_count, int argc,
                        char *const argv[])
{
    const struct parse parse = {tables, table_count, NULL, 0};

    for (int i = 1; i < argc && strcmp(argv[i], "--") != 0; i++) {
        const char *equals = strchr(argv[i], '=');
        char name[NAME_SIZE_MAX];
        const struct flag *flag;
        bool negated;
        size_t index;

        if (equals == NULL || !text_starts_with(argv[i], "--") ||
            !normalize(argv[i] + 2, (size_t)(equals - argv[i]) - 2, name, &negated) ||
            (flag = find_row(&parse, name, &index)) == NULL)
            continue;
        char *value = argv[i] + (equals - argv[i]) + 1;
        if (flag->options & FLAG_URL)
            flags_hide_password(value);
        else if ((flag->options & FLAG_SECRET) && !text_starts_with(value, "file://"))
            memset(value, '*', strlen(value));
    }
}

void flags_free(const struct flag_table *tables, size_t table_count, void *values)
{
    for (size_t t = 0; t < table_count; t++) {
        for (size_t i = 0; i < tables[t].count; i++) {
            const struct flag *flag = &tables[t].rows[i];
            char **text = value_at(flag, values);

            if (flag->type == FLAG_TEXT)
                mem_free(TAKE_PTR(*text));
        }
    }
}

static void put_text(const struct flag *flag, const char *text, struct buf *out)
{
    size_t size;
    const char *password = (flag->options & FLAG_URL) ? find_password(text, &size) : NULL;

    if (password == NULL)
        buf_puts(out, text);
    else
        buf_printf(out, "%.*s***%s", (int)(password - text), text, password + size);
}

bool flag_put_value(const struct flag *flag, const void *values, struct buf *out)
{
    static const char zeros[8] = {0};
    const void *at = value_at(flag, values);
    size_t size = flag->type == FLAG_BOOL ? sizeof(bool) : 8;

    if ((flag->default_value == NULL || flag->type == FLAG_TEXT) && memcmp(at, zeros, size) == 0)
        return false;
    if (flag->options & FLAG_SECRET) {
        buf_puts(out, "***");
        return true;
    }
    switch (flag->type) {
    case FLAG_BOOL:
        buf_puts(out, *(const bool *)at ? "true" : "false");
        break;
    case FLAG_INT:
        buf_put_i64(out, *(const int64_t *)at);
        break;
    case FLAG_SIZE:
        buf_put_u64(out, *(const uint64_t *)at);
        break;
    case FLAG_DOUBLE:
        buf_printf(out, "%.15g", *(const double *)at);
        break;
    case FLAG_TEXT:
        put_text(flag, *(char *const *)at, out);
        break;
    case FLAG_DURATION:
        text_put_duration(out, *(const int64_t *)at);
        break;
    case FLAG_BYTES:
        text_put_bytes(out, *(const uint64_t *)at);
        break;
    }
    return true;
}

// ---- flags that aren't implemented ----

static bool shows(const struct flag *flag, const void *values, const char *text)
{
    AUTO_BUF struct buf value = BUF_INIT;
    bool is_set = flag_put_value(flag, values, &value);

    return is_set ? text_is_equal(value.data != NULL ? value.data : "", text) : text == NULL;
}

static bool is_default(const struct flag *flag, const void *values, const void *defaults)
{
    AUTO_BUF struct buf expected = BUF_INIT;

    if (!flag_put_value(flag, defaults, &expected))
        return shows(flag, values, NULL);
    return shows(flag, values, expected.data != NULL ? expected.data : "");
}

int flags_check_missing(const struct flag_table *table, size_t values_size, const void *values,
                        const bool *given, struct error *err)
{
    AUTO_FREE void *defaults = mem_zalloc(values_size);
    char *no_arguments[] = {NULL};
    int r = flags_parse(table, 1, defaults, 0, no_arguments, NULL, "", NULL, err);

    CHECK(r == 0);
    for (size_t i = 0; i < table->count && r == 0; i++) {
        const struct flag *flag = &table->rows[i];
        if (!given[i] || !(flag->options & (FLAG_NOT_YET | FLAG_REFUSED)) ||
            is_default(flag, values, defaults) ||
            (flag->synonym != NULL && shows(flag, values, flag->synonym)))
            continue;
        if (flag->options & FLAG_REFUSED)
            r = error_set(err, -ENOTSUP, "--%s is not supported: %s", flag->name, flag->help);
        else if (flag->default_value == NULL)
            r = error_set(err, -ENOTSUP, "--%s is not supported yet", flag->name);
        else
            r = error_set(err, -ENOTSUP,
                          "--%s is not supported yet with another value than its default '%s'",
                          flag->name, flag->default_value);
    }
    flags_free(table, 1, defaults);
    return r;
}

// ---- help ----

static int compare_names(const void *a, const void *b)
{
    return strcmp((*(const struct flag *const *)a)->name, (*(const struct flag *const *)b)->name);
}

static void put_help_name(struct buf *out, const struct flag *flag)
{
    const char *names[] = {flag->name, flag->alias};

    for (size_t i = 0; i < ARRAY_COUNT(names) && names[i] != NULL; i++)
        buf_printf(out, flag->type == FLAG_BOOL ? "%s--[no-]%s" : "%s--%s=VALUE",
                   i == 0 ? "  " : ", ", names[i]);
}

// Writes a flag's help, indented and wrapped between words.
static void put_help_text(struct buf *out, const struct flag *flag)
{
    enum { WIDTH = 84 };
    const char *start = (flag->options & FLAG_NOT_YET)
                            ? "No effect yet; only its default is accepted."
                        : (flag->options & FLAG_REFUSED) ? "Refused: "
                        : (flag->options & FLAG_IDLE)    ? "Taken, without effect: "
                                                         : "";
    const char *help = flag->help != NULL ? flag->help : "";
    AUTO_FREE char *text = flag->default_value != NULL && flag->default_value[0] != '\0'
                               ? mem_printf("%s%s (default: %s)", start, help, flag->default_value)
                               : mem_printf("%s%s", start, help);
    const char *at = text;

    while (*at != '\0') {
        const char *newline = strchrnul(at, '\n');
        size_t size = (size_t)(newline - at);

        if (size > WIDTH) {
            size = WIDTH;
            while (size > 0 && at[size] != ' ')
                size--;
            if (size == 0)
                size = strcspn(at, " \n");
        }
        buf_printf(out, "      %.*s\n", (int)size, at);
        at += size;
        if (*at == ' ' || *at == '\n')
            at++;
    }
}

void flags_put_help(const struct flag_table *tables, size_t table_count, const char *program,
                    struct buf *out)
{
    AUTO_FREE const struct flag **rows = NULL;
    size_t count = 0, at = 0;

    for (size_t t = 0; t < table_count; t++)
        count += tables[t].count;
    rows = mem_calloc(count + ARRAY_COUNT(help_rows), sizeof(*rows));
    for (size_t t = 0; t < table_count; t++)
        for (size_t i = 0; i < tables[t].count; i++)
            rows[at++] = &tables[t].rows[i];
    for (size_t i = 0; i < ARRAY_COUNT(help_rows); i++)
        rows[at++] = &help_rows[i];
    qsort(rows, at, sizeof(const struct flag *), compare_names);

    buf_printf(out, "Usage: %s [options]\n\n", program);
    for (size_t i = 0; i < at; i++) {
        put_help_name(out, rows[i]);
        buf_putc(out, '\n');
        put_help_text(out, rows[i]);
    }
}
