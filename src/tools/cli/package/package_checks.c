// SPDX-License-Identifier: Apache-2.0
//
// A package's checks.json: address ranges, versions, and options that exclude each other. Its list
// of programs is only read here; cli_package_probe.c looks for them.

#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "base/words.h"
#include "cli/package/package_parts.h"

#define DIGITS "0123456789"

// ---- versions ----

enum { VERSION_PARTS = 3 };

// Reads up to three numbers between dots. Returns their count, or 0 if `text` is no version. A
// suffix such as "-rc.1" is ignored.
static size_t read_version(const char *text, unsigned long ret_parts[VERSION_PARTS])
{
    for (size_t count = 0; count < VERSION_PARTS; text++) {
        size_t size = strspn(text, DIGITS);
        if (size == 0)
            return 0;
        ret_parts[count++] = strtoul(text, NULL, 10);
        text += size;
        if (*text != '.')
            return *text == '\0' || *text == '-' || *text == '+' ? count : 0;
    }
    return 0;
}

// Compares only as many parts as the bound has, so 1.35.2 is equal to the bound 1.35.
static int compare_version(const char *version, const char *bound)
{
    unsigned long own[VERSION_PARTS] = {0}, other[VERSION_PARTS] = {0};
    size_t count = read_version(bound, other);
    read_version(version, own);
    for (size_t i = 0; i < count; i++)
        if (own[i] != other[i])
            return own[i] < other[i] ? -1 : 1;
    return 0;
}

bool package_supports(const struct json_tree *check, const char *version)
{
    return compare_version(version, json_tree_text(check, "from")) >= 0 &&
           compare_version(version, json_tree_text(check, "to")) <= 0;
}

// ---- the file ----

static const struct kind {
    const char *name;
    const char *members; // all that a check of this kind may have
    const char *needed[3];
} kinds[] = {
    {"ranges", "option minPrefix maxPrefix", {"option", "minPrefix", "maxPrefix"}},
    {"versions", "option from to", {"option", "from", "to"}},
    {"conflicts", "options advice", {"options", "advice"}},
    {"programs", "apps names folders from to advice", {"apps", "names"}},
};

static bool is_list_of_texts(const struct json_tree *list)
{
    JSON_TREE_FOREACH (list, one)
        if (one->type != JSON_TREE_TEXT)
            return false;
    return list->type == JSON_TREE_ARRAY;
}

static int check_member(const struct package *package, const struct json_tree *member,
                        struct error *err)
{
    unsigned long parts[VERSION_PARTS];
    const char *key = member->key;
    if (words_have("minPrefix maxPrefix", key))
        return member->type == JSON_TREE_NUMBER
                   ? 0
                   : error_set(err, -EINVAL, "'%s' has to be a number", key);
    if (words_have("options apps names folders", key) && !is_list_of_texts(member))
        return error_set(err, -EINVAL, "'%s' has to be a list of texts", key);
    if (words_have("option from to advice", key) && member->type != JSON_TREE_TEXT)
        return error_set(err, -EINVAL, "'%s' has to be a text", key);
    if (words_have("from to", key) && read_version(member->text, parts) == 0)
        return error_set(err, -EINVAL, "'%s' has to be a version, such as 1.34", key);
    if (strcmp(key, "option") == 0) {
        const struct json_tree *option = package_option(package, member->text);
        if (option == NULL || strcmp(package_option_type(option), "text") != 0)
            return error_set(err, -EINVAL, "'%s' is not the option of a text", member->text);
    }
    JSON_TREE_FOREACH (member, name)
        if (strcmp(key, "options") == 0 && package_option(package, name->text) == NULL)
            return error_set(err, -EINVAL, "there is no option '%s'", name->text);
    return 0;
}

static int check_one(const struct package *package, const struct kind *kind,
                     const struct json_tree *check, struct error *err)
{
    for (size_t i = 0; i < ARRAY_COUNT(kind->needed) && kind->needed[i] != NULL; i++)
        if (!json_tree_has(check, kind->needed[i]))
            return error_set(err, -EINVAL, "'%s' is missing", kind->needed[i]);
    if (json_tree_has(check, "from") != json_tree_has(check, "to"))
        return error_set(err, -EINVAL, "'from' and 'to' belong together");
    JSON_TREE_FOREACH (check, member) {
        if (!words_have(kind->members, member->key))
            return error_set(err, -EINVAL, "there is no member '%s'", member->key);
        if (check_member(package, member, err) < 0)
            return -EINVAL;
    }
    return 0;
}

static int check_list(const struct package *package, const struct json_tree *list,
                      struct error *err)
{
    const struct kind *kind = NULL;
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++)
        if (strcmp(kinds[i].name, list->key) == 0)
            kind = &kinds[i];
    if (kind == NULL)
        return error_set(err, -EINVAL, "there is no such kind of check");
    if (list->type != JSON_TREE_ARRAY)
        return error_set(err, -EINVAL, "it has to be a list");
    JSON_TREE_FOREACH (list, check)
        if (check_one(package, kind, check, err) < 0)
            return -EINVAL;
    return 0;
}

int package_make_checks(struct arena *arena, const struct package *package,
                        const struct json_tree *given, struct json_tree **ret_checks,
                        struct error *err)
{
    struct json_tree *json, *checks = NULL;
    const char *text = "{}";
    int r = package_read_file(arena, package->name, package->folder, "checks.json", &text, err);
    if (r < 0 && r != -ENOENT)
        return r;
    if (json_tree_read(arena, text, strlen(text), &json, err) < 0)
        return error_wrap(err, -EINVAL, "%s/checks.json", package->name);
    r = package_fill(arena, package, given, "checks.json", json, &checks, err);
    if (r < 0)
        return r;
    if (checks == NULL || checks->type != JSON_TREE_OBJECT)
        return error_set(err, -EINVAL, "%s/checks.json: it has to be an object", package->name);
    JSON_TREE_FOREACH (checks, list)
        if (check_list(package, list, err) < 0)
            return error_wrap(err, -EINVAL, "%s/checks.json: '%s'", package->name, list->key);
    *ret_checks = checks;
    return 0;
}

// ---- faults ----

struct search {
    struct arena *arena;
    const struct package *package;
    const struct json_tree *given;
    struct json_tree *faults; // found so far
};

// `other` may be NULL.
static struct json_tree *add_fault(const struct search *s, const char *option, const char *other,
                                   const char *text)
{
    struct json_tree *fault = json_tree_new(s->arena, JSON_TREE_OBJECT, NULL);
    struct json_tree *options = json_tree_new(s->arena, JSON_TREE_ARRAY, NULL);
    json_tree_add(options, json_tree_new(s->arena, JSON_TREE_TEXT, option));
    if (other != NULL)
        json_tree_add(options, json_tree_new(s->arena, JSON_TREE_TEXT, other));
    json_tree_set(fault, "text", json_tree_new(s->arena, JSON_TREE_TEXT, text));
    json_tree_set(fault, "options", options);
    json_tree_add(s->faults, fault);
    return fault;
}

static const struct json_tree *value_of(const struct search *s, const char *name)
{
    return package_value(s->given, package_option(s->package, name));
}

struct range {
    uint32_t address; // in host order
    uint32_t mask;
    unsigned prefix; // bits
};

static bool read_address(const char *text, uint32_t *ret_address)
{
    struct in_addr address;
    if (inet_pton(AF_INET, text, &address) != 1)
        return false;
    *ret_address = ntohl(address.s_addr);
    return true;
}

static bool read_range(struct arena *arena, const char *text, struct range *ret_range)
{
    const char *slash = text != NULL ? strchr(text, '/') : NULL;
    uint64_t prefix;
    if (slash == NULL || text_parse_u64(slash + 1, &prefix, NULL) < 0 || prefix > 32)
        return false;
    ret_range->prefix = (unsigned)prefix;
    ret_range->mask = prefix == 0 ? 0 : UINT32_MAX << (32 - prefix);
    return read_address(arena_strndup(arena, text, (size_t)(slash - text)), &ret_range->address);
}

// Returns what is wrong with the range itself, or NULL.
static const char *judge_range(struct arena *arena, const struct json_tree *check,
                               const struct range *range)
{
    double least = json_tree_number(check, "minPrefix"),
           most = json_tree_number(check, "maxPrefix");
    uint32_t first = range->address & range->mask;
    if (range->prefix < least || range->prefix > most)
        return arena_printf(arena, "is too %s: it has to end in /%.0f to /%.0f",
                            range->prefix < least ? "large" : "small", least, most);
    if (first != range->address)
        return arena_printf(arena, "does not start its range: write %u.%u.%u.%u/%u", first >> 24,
                            (first >> 16) & 255, (first >> 8) & 255, first & 255, range->prefix);
    return NULL;
}

// Looks at one range, and compares it with those after it.
static void look_at_range(const struct search *s, const struct json_tree *check,
                          const struct json_tree *agents)
{
    const char *name = json_tree_text(check, "option"), *text = value_of(s, name)->text;
    struct range range, other;
    if (text == NULL)
        return;
    bool is_range = read_range(s->arena, text, &range);
    const char *why = is_range ? judge_range(s->arena, check, &range)
                               : "is no range of IPv4 addresses, such as 10.32.0.0/16";
    if (why != NULL)
        add_fault(s, name, NULL, arena_printf(s->arena, "Option '%s': '%s' %s", name, text, why));
    if (!is_range)
        return;
    for (const struct json_tree *next = check->next; next != NULL; next = next->next) {
        const char *other_name = json_tree_text(next, "option");
        const char *other_text = value_of(s, other_name)->text;
        if (read_range(s->arena, other_text, &other) &&
            ((range.address ^ other.address) & range.mask & other.mask) == 0)
            add_fault(s, name, other_name,
                      arena_printf(s->arena, "The options '%s' (%s) and '%s' (%s) overlap", name,
                                   text, other_name, other_text));
    }
    JSON_TREE_FOREACH (agents, agent) {
        uint32_t address;
        if (!read_address(agent->text, &address) || ((range.address ^ address) & range.mask) != 0)
            continue;
        add_fault(s, name, NULL,
                  arena_printf(s->arena,
                               "Option '%s': %s holds %s, the address of the agent %s. Choose a "
                               "range that your network does not use",
                               name, text, agent->text, agent->key));
        break; // one example is enough
    }
}

static void look_at_version(const struct search *s, const struct json_tree *check)
{
    const char *name = json_tree_text(check, "option"), *text = value_of(s, name)->text;
    const char *from = json_tree_text(check, "from"), *to = json_tree_text(check, "to");
    unsigned long parts[VERSION_PARTS];
    if (text == NULL)
        return;
    if (read_version(text, parts) != VERSION_PARTS) {
        add_fault(
            s, name, NULL,
            arena_printf(s->arena,
                         "Option '%s': '%s' is no version. Write three numbers, such as 1.2.3",
                         name, text));
    } else if (!package_supports(check, text)) {
        const char *why =
            arena_printf(s->arena, "Option '%s': the package supports %s to %s, and not %s", name,
                         from, to, text);
        json_tree_set(add_fault(s, name, NULL, why), "mayWork",
                      json_tree_new(s->arena, JSON_TREE_BOOL, "true"));
    }
}

static void look_at_conflict(const struct search *s, const struct json_tree *check)
{
    const char *first = NULL;
    JSON_TREE_FOREACH (json_tree_get(check, "options"), name) {
        if (!package_is_on(value_of(s, name->text)))
            continue;
        if (first == NULL)
            first = name->text;
        else
            add_fault(s, first, name->text,
                      arena_printf(s->arena, "The options '%s' and '%s' exclude each other. %s",
                                   first, name->text, json_tree_text(check, "advice")));
    }
}

struct json_tree *package_find_faults(struct arena *arena, const struct package *package,
                                      const struct json_tree *checks, const struct json_tree *given,
                                      const struct json_tree *agents)
{
    struct search s = {.arena = arena,
                       .package = package,
                       .given = given,
                       .faults = json_tree_new(arena, JSON_TREE_ARRAY, NULL)};
    JSON_TREE_FOREACH (json_tree_get(checks, "ranges"), check)
        look_at_range(&s, check, agents);
    JSON_TREE_FOREACH (json_tree_get(checks, "versions"), check)
        look_at_version(&s, check);
    JSON_TREE_FOREACH (json_tree_get(checks, "conflicts"), check)
        look_at_conflict(&s, check);
    return s.faults;
}
