// SPDX-License-Identifier: Apache-2.0
//
// A package's options in its group; and every system of the catalogue, with its defaults.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "cli/package/package.h"

static const char *catalogue;

static const char text[] =
    "{\"name\":\"p\",\"title\":\"P\",\"description\":\"A p.\",\"notes\":\"Say ${word} at "
    "${address:a:b}\",\"options\":{\"count\":{\"default\":2,\"help\":\"N.\"},\"word\":{\"default\":"
    "\"hi\",\"help\":\"W.\"},\"is_on\":{\"default\":false,\"help\":\"B.\"},\"names\":{\"default\":["
    "],"
    "\"help\":\"L.\"},\"none\":{\"type\":\"text\",\"help\":\"Nothing.\"}}}";

static const char *written(struct arena *arena, const struct json_tree *json)
{
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &out);
    json_tree_put(&w, json);
    return arena_strdup(arena, out.data);
}

// The first app that comes of `app`, without its labels.
static const char *made(struct arena *arena, const char *const *settings, const char *app)
{
    struct package package;
    struct json_tree *given = json_tree_new(arena, JSON_TREE_OBJECT, NULL), *group;
    struct error err = {0};
    assert_int_equal(package_parse(arena, "p", NULL, text, &package, &err), 0);
    for (; *settings != NULL; settings++)
        assert_int_equal(package_set(arena, &package, *settings, given, &err), 0);
    const char *json = arena_printf(arena, "{\"apps\":[%s]}", app);
    if (package_make_group(arena, &package, given, json, &group, &err) < 0)
        return arena_strdup(arena, err.text);
    struct json_tree *first = json_tree_find(group, "apps")->first;
    if (first == NULL)
        return "";
    assert_string_equal(json_tree_text(json_tree_get(first, "labels"), PACKAGE_LABEL), "p");
    json_tree_remove(first, "labels");
    return written(arena, first);
}

static void options_take_their_places(void **state)
{
    (void)state;
    static const struct {
        const char *settings[4], *app, *made;
    } cases[] = {
        {{NULL}, "{\"instances\":\"${count}\"}", "{\"instances\":2}"},
        {{"count=3"}, "{\"instances\":\"${count}\"}", "{\"instances\":3}"},
        {{NULL}, "{\"cmd\":\"say ${word} ${count}x\"}", "{\"cmd\":\"say hi 2x\"}"},
        {{NULL}, "{\"a\":\"${sum:count+180}\"}", "{\"a\":182}"},
        {{"count=0.1"}, "{\"a\":\"${sum:count+0.2+count} s\"}", "{\"a\":\"0.4 s\"}"},
        {{NULL}, "{\"when\":\"${sum:count+-2}\"}", ""},
        {{"count=1e308"},
         "{\"a\":\"${sum:count+count}\"}",
         "p/group.json: ${sum:count+count} is too large"},
        {{NULL},
         "{\"a\":\"${sum:word+1}\"}",
         "p/group.json: 'word' in ${sum:word+1} is neither a number nor the option of one"},
        {{NULL},
         "{\"a\":\"${sum:1+}\"}",
         "p/group.json: '' in ${sum:1+} is neither a number nor the option of one"},
        {{"word=${count}"}, "{\"cmd\":\"${word} ${word}\"}", "{\"cmd\":\"${count} ${count}\"}"},
        {{"names=a,b"}, "{\"args\":\"${names}\"}", "{\"args\":[\"a\",\"b\"]}"},
        {{"names=[1]"}, "{\"args\":\"${names}\"}", "{\"args\":[1]}"},
        {{NULL}, "{\"env\":{\"N\":\"${count}\",\"X\":\"${none}\"}}", "{\"env\":{\"N\":\"2\"}}"},
        {{NULL}, "{\"user\":\"${none}\"}", "{}"},
        {{NULL}, "{\"when\":\"${is_on}\"}", ""},
        {{"is_on=true"}, "{\"when\":\"${is_on}\",\"a\":1}", "{\"a\":1}"},
        {{NULL},
         "{\"fetch\":[{\"unless\":\"${word}\"},{\"unless\":\"${none}\"}]}",
         "{\"fetch\":[{}]}"},
        {{"role=eng"}, "{\"a\":1}", "{\"a\":1,\"role\":\"eng\"}"},
        {{"role=eng"}, "{\"role\":\"web\"}", "{\"role\":\"web\"}"},
        {{"id=p"},
         "{}",
         "Option 'id' has to be a group's name, such as /p, of small letters, digits and hyphens"},
        {{"id=/P"},
         "{}",
         "Option 'id' has to be a group's name, such as /p, of small letters, digits and hyphens"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        assert_string_equal(made(arena, cases[i].settings, cases[i].app), cases[i].made);
    }
}

// Bounds may depend on other options, and are looked at with all that was set.
static void values_have_bounds(void **state)
{
    (void)state;
    static const char json[] =
        "{\"name\":\"p\",\"title\":\"P\",\"description\":\"A p.\",\"notes\":\"\",\"options\":{"
        "\"count\":{\"default\":2,\"min\":0,\"max\":[\"most\"],\"help\":\"N.\"},"
        "\"most\":{\"default\":9,\"help\":\"M.\"},"
        "\"cpus\":{\"default\":1,\"min\":0.1,\"help\":\"C.\"},"
        "\"mem\":{\"default\":99,\"min\":[\"count\",64],\"help\":\"M.\"},"
        "\"key\":{\"default\":\"\",\"min\":4,\"help\":\"K.\"}}}";
    static const struct {
        const char *settings[2], *text;
    } cases[] = {
        {{"count=0"}, ""},
        {{"count=-1"}, "Option 'count': it is -1, and has to be at least 0"},
        {{"count=1.5"}, "Option 'count': it is 1.5, and has to be a whole number"},
        {{"count=10"}, "Option 'count': it is 10, and has to be at most 9 (most)"},
        {{"count=10", "most=0"}, ""},
        {{"cpus=0.5"}, ""},
        {{"count=40", "most=50"},
         "Option 'mem': it is 99, and has to be at least 104 (count + 64)"},
        {{"key=abc"}, "Option 'key': it is 3 letters, and has to be at least 4"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        struct json_tree *given = json_tree_new(arena, JSON_TREE_OBJECT, NULL), *group;
        struct package package;
        struct error err = {0};
        assert_int_equal(package_parse(arena, "p", NULL, json, &package, &err), 0);
        for (size_t n = 0; n < 2 && cases[i].settings[n] != NULL; n++)
            assert_int_equal(package_set(arena, &package, cases[i].settings[n], given, &err), 0);
        int r = package_make_group(arena, &package, given, "{}", &group, &err);
        assert_int_equal(r == 0, cases[i].text[0] == '\0');
        assert_string_equal(err.text, cases[i].text);
    }
}

static void notes_leave_addresses(void **state)
{
    (void)state;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *given = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
    struct package package;
    const char *notes;
    assert_int_equal(package_parse(arena, "p", NULL, text, &package, NULL), 0);
    assert_int_equal(package_make_notes(arena, &package, given, &notes, NULL), 0);
    assert_string_equal(notes, "Say hi at ${address:a:b}");
}

static void notes_depend_on_options(void **state)
{
    (void)state;
    static const char form[] = "{\"name\":\"p\",\"title\":\"P\",\"description\":\"A p.\",\"notes\":"
                               "%s,\"options\":{\"disk\":{\"default\":0,\"help\":\"D.\"}}}";
    static const char list[] = "[\"At ${address:a:b}\",{\"when\":\"${disk}\",\"text\":\"${disk}\"},"
                               "{\"unless\":\"${disk}\",\"text\":\"Set disk.\"}]";
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *given = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
    struct package package;
    struct error err;
    const char *notes;
    assert_int_equal(
        package_parse(arena, "p", NULL, arena_printf(arena, form, list), &package, NULL), 0);
    assert_int_equal(package_make_notes(arena, &package, given, &notes, NULL), 0);
    assert_string_equal(notes, "At ${address:a:b}\nSet disk.");
    assert_int_equal(package_set(arena, &package, "disk=5", given, NULL), 0);
    assert_int_equal(package_make_notes(arena, &package, given, &notes, NULL), 0);
    assert_string_equal(notes, "At ${address:a:b}\n5");
    const char *bad = arena_printf(arena, form, "[{\"if\":\"${disk}\",\"text\":\"x\"}]");
    assert_true(package_parse(arena, "p", NULL, bad, &package, &err) < 0);
    assert_non_null(strstr(err.text, "a line of 'notes'"));
}

static void random_values_stay(void **state)
{
    (void)state;
    static const char json[] =
        "{\"name\":\"p\",\"title\":\"P\",\"description\":\"A p.\",\"notes\":\"\","
        "\"options\":{\"key\":{\"type\":\"text\",\"random\":true,\"help\":\"K.\"}}}";
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *given[2];
    struct package package;
    const char *keys[2];
    assert_int_equal(package_parse(arena, "p", NULL, json, &package, NULL), 0);
    for (size_t i = 0; i < 2; i++) {
        given[i] = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
        assert_int_equal(package_add_random(arena, &package, given[i], NULL), 0);
        keys[i] = json_tree_text(given[i], "key");
        assert_int_equal(strlen(keys[i]), 64);
    }
    assert_string_not_equal(keys[0], keys[1]);
    assert_int_equal(package_add_random(arena, &package, given[0], NULL), 0);
    assert_string_equal(json_tree_text(given[0], "key"), keys[0]);
}

static void secure_values_need_secure_options(void **state)
{
    (void)state;
    static const struct {
        const char *members, *error;
    } cases[] = {
        {"\"secure\":\"S.\",\"secureDefault\":\"u\"", ""},
        {"\"secure\":\"S.\",\"loginFor\":\"user\"", ""},
        {"\"secureDefault\":\"u\"", "'secureDefault' is a text, for a text option with 'secure'"},
        {"\"secure\":\"S.\",\"secureDefault\":[]", "'secureDefault' is a text"},
        {"\"secure\":\"S.\",\"loginFor\":\"usr\"", "its 'loginFor' has to name an option"},
    };
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const char *json = arena_printf(
            arena,
            "{\"name\":\"p\",\"title\":\"P\",\"description\":\"A p.\",\"notes\":\"\",\"options\":{"
            "\"user\":{\"type\":\"text\",\"help\":\"U.\",\"secure\":\"S.\"},"
            "\"one\":{\"type\":\"text\",\"help\":\"O.\",%s}}}",
            cases[i].members);
        struct package package;
        struct error err = {0};
        int r = package_parse(arena, "p", NULL, json, &package, &err);
        assert_int_equal(r < 0, cases[i].error[0] != '\0');
        assert_non_null(strstr(err.text, cases[i].error));
    }
}

static void a_number_has_its_place(void **state)
{
    (void)state;
    static const struct {
        const char *scale, *why;
    } cases[] = {
        {"null", NULL},
        {"{\"app\":\"a\"}", NULL},
        {"{\"app\":\"a\",\"option\":\"n\"}", NULL},
        {"\"a\"", "p/package.json: 'scale': its 'app' has to be the name of an app in group.json"},
        {"{\"option\":\"n\"}",
         "p/package.json: 'scale': its 'app' has to be the name of an app in group.json"},
        {"{\"app\":\"a\",\"option\":\"t\"}",
         "p/package.json: 'scale': its 'option' has to be that of a number"},
        {"{\"app\":\"a\",\"option\":\"x\"}",
         "p/package.json: 'scale': its 'option' has to be that of a number"},
        {"{\"app\":\"a\",\"by\":1}", "p/package.json: 'scale': it has 'app' and 'option' only"},
        {"[1]", "p/package.json: 'scale': it has 'app' and 'option' only"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        struct package package;
        struct error err = {0};
        const char *json = arena_printf(
            arena,
            "{\"name\":\"p\",\"title\":\"P\",\"description\":\"A p.\",\"notes\":\"\",\"scale\":%s,"
            "\"options\":{\"n\":{\"default\":1,\"help\":\"N.\"},\"t\":{\"default\":\"x\",\"help\":"
            "\"T.\"}}}",
            cases[i].scale);
        int r = package_parse(arena, "p", NULL, json, &package, &err);
        assert_int_equal(r < 0, cases[i].why != NULL);
        if (r < 0)
            assert_string_equal(err.text, cases[i].why);
    }
}

static void the_catalogue_is_whole(void **state)
{
    (void)state;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *names, *group, *checks = NULL;
    struct error err;
    assert_int_equal(package_list(arena, catalogue, &names, &err), 0);
    assert_true(names->count > 0);
    JSON_TREE_FOREACH (names, name) {
        struct json_tree *given = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
        struct package package;
        const char *notes;
        int r = package_read(arena, catalogue, name->key, &package, &err);
        if (r == 0)
            r = package_make_group(arena, &package, given, NULL, &group, &err);
        if (r == 0)
            r = package_make_notes(arena, &package, given, &notes, &err);
        if (r == 0)
            r = package_make_checks(arena, &package, given, &checks, &err);
        if (r < 0)
            fail_msg("%s", err.text);
        assert_int_equal(package_find_faults(arena, &package, checks, given, given)->count, 0);
        const char *app = json_tree_text(json_tree_get(package.json, "scale"), "app");
        bool has_app = app[0] == '\0';
        JSON_TREE_FOREACH (json_tree_get(group, "apps"), one)
            has_app = has_app || strcmp(json_tree_text(one, "id"), app) == 0;
        assert_true(has_app);
    }
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(options_take_their_places),
        cmocka_unit_test(values_have_bounds),
        cmocka_unit_test(notes_leave_addresses),
        cmocka_unit_test(notes_depend_on_options),
        cmocka_unit_test(random_values_stay),
        cmocka_unit_test(a_number_has_its_place),
        cmocka_unit_test(the_catalogue_is_whole),
        cmocka_unit_test(secure_values_need_secure_options),
    };
    if (argc < 2) {
        fprintf(stderr, "usage: %s CATALOGUE\n", argv[0]);
        return 2;
    }
    catalogue = argv[1];
    return cmocka_run_group_tests(tests, NULL, NULL);
}
