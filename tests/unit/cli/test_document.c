// SPDX-License-Identifier: Apache-2.0
//
// Files of definitions: the types of YAML's words, lines, and what is refused.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "base/mem.h"
#include "document/document.h"

// `json` has ' for ".
static void expect(enum document_kind kind, const char *yaml, const char *json)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct document document = {0};
    struct error err = {0};
    char *wanted = arena_strdup(arena, json);
    for (char *at = wanted; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    if (document_read(arena, "-", yaml, kind, &document, &err) < 0)
        fail_msg("%s", err.text);
    assert_string_equal(document.json, wanted);
}

static void refuse(const char *name, const char *text, const char *words)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct document document;
    struct error err = {0};
    assert_true(document_read(arena, name, text, DOCUMENT_APPS, &document, &err) < 0);
    if (strstr(err.text, words) == NULL)
        fail_msg("'%s' lacks '%s'", err.text, words);
    assert_true(arena_size(arena) < 64 * 1024 * 1024);
}

static void texts_stay_as_typed(void **state)
{
    (void)state;
    expect(DOCUMENT_APPS, "id: 2026\ncmd: true\nuser: 0755\nlabels: {on: off, v: 1.10}",
           "{'id':'2026','cmd':'true','user':'0755','labels':{'on':'off','v':'1.10'}}");
    expect(
        DOCUMENT_APPS, "env: {A: no, B: 1.10, C: 0755, D: null, E: , F: 1e3, G: {secret: 7}}",
        "{'env':{'A':'no','B':'1.10','C':'0755','D':'null','E':'','F':'1e3','G':{'secret':'7'}}}");
    expect(DOCUMENT_APPS, "args: [ls, ~, 10]\nconstraints: [[rack, GROUP_BY, 3]]\nuris: [1]",
           "{'args':['ls','~','10'],'constraints':[['rack','GROUP_BY','3']],'uris':['1']}");
    expect(DOCUMENT_APPS, "id: p\ncontainers: [{name: 1, environment: {A: no}, tty: no}]",
           "{'id':'p','containers':[{'name':'1','environment':{'A':'no'},'tty':false}]}");
    expect(DOCUMENT_JOB, "id: 1\nrun: {cpus: 1, env: {A: 1}}\nschedules: [{enabled: no}]",
           "{'id':'1','run':{'cpus':1,'env':{'A':'1'}},'schedules':[{'enabled':false}]}");
    expect(DOCUMENT_JOB, "name: 1.10\ncommand: true\nretries: 2\nshell: no",
           "{'name':'1.10','command':'true','retries':2,'shell':false}");
}

static void other_fields_get_their_types(void **state)
{
    (void)state;
    expect(DOCUMENT_APPS, "cpus: .5\nmem: 1e3\ntty: Yes\ncmd:\nuser: ~\nports: [0, 80]",
           "{'cpus':0.5,'mem':1e3,'tty':true,'cmd':null,'user':null,'ports':[0,80]}");
    // The service refuses these.
    expect(DOCUMENT_APPS, "cpus: \"1\"\nmem: 1GB\ninstances: 010\ngpus: !!str 1\ndisk: .inf",
           "{'cpus':'1','mem':'1GB','instances':'010','gpus':'1','disk':'.inf'}");
    expect(DOCUMENT_APPS, "container: {docker: {portMappings: [{hostPort: 0, name: 80}]}}\nodd: 1",
           "{'container':{'docker':{'portMappings':[{'hostPort':0,'name':'80'}]}},'odd':1}");
    expect(
        DOCUMENT_APPS,
        "id: 1\nenforceRole: yes\ngroups: [{id: 2, dependencies: [3], apps: [{id: 4, mem: 5}]}]\n"
        "pods: [{spec: {id: 6, scaling: {instances: 7}}}]",
        "{'id':'1','enforceRole':true,'groups':[{'id':'2','dependencies':['3'],'apps':[{'id':'4',"
        "'mem':5}]}],'pods':[{'spec':{'id':'6','scaling':{'instances':7}}}]}");
    expect(
        DOCUMENT_APPS,
        "ipAddress: {discovery: {ports: [{number: 80, name: 80, labels: {v: 1.10}}]}}",
        "{'ipAddress':{'discovery':{'ports':[{'number':80,'name':'80','labels':{'v':'1.10'}}]}}}");
    expect(DOCUMENT_APPS, "app: {id: 1, mem: 2}", "{'id':'1','mem':2}");
    expect(DOCUMENT_APPS, "---\n- {id: 1, mem: 2}\n---\n", "[{'id':'1','mem':2}]");
}

static void an_alias_takes_the_type_of_each_place(void **state)
{
    (void)state;
    expect(DOCUMENT_APPS, "mem: &m 64\nenv: {HEAP: *m}", "{'mem':64,'env':{'HEAP':'64'}}");
    expect(
        DOCUMENT_APPS,
        "x-a: &a {cpus: 1, mem: 2}\nx-b: &b {cpus: 3, disk: 4}\napps:\n- {<<: [*a, *b], mem: 9}\n"
        "- *a",
        "[{'mem':9,'cpus':1,'disk':4},{'cpus':1,'mem':2}]");
}

static void paths_have_lines(void **state)
{
    (void)state;
    static const char *const texts[] = {
        "id: shop\napps:\n- id: a\n  labels:\n    x: 1\n    x/y: 2\n- id: b\n  odd:\n    1",
        "{\"id\": \"shop\",\n\"apps\": [\n{\"id\": \"a\",\n\"labels\": {\n\"x\": [ ],\n\"x/y\": "
        "{}}},\n"
        "{\"id\": \"b\",\n\"odd\":\n1}]}"};
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        struct document d;
        assert_int_equal(document_read(arena, "-", texts[i], DOCUMENT_APPS, &d, NULL), 0);
        assert_int_equal(document_find_line(&d, "/"), 0);
        assert_int_equal(document_find_line(&d, "/id"), 1);
        assert_int_equal(document_find_line(&d, "/apps(0)/labels/x"), 5);
        assert_int_equal(document_find_line(&d, "/apps(0)/labels/x/y"), 6);
        assert_int_equal(document_find_line(&d, "/apps(1)/cmd"), 7);
        assert_int_equal(document_find_line(&d, "/apps(2)"), 2);
        assert_int_equal(document_find_field(&d, "/shop/b", "/odd"), 8);
        assert_int_equal(document_find_field(&d, "/shop/a", "/odd"), 0);
    }
}

static void mistakes_name_their_lines(void **state)
{
    (void)state;
    refuse("-", "id: a\ncmd: echo a: b", "line 2, column 12: mapping values");
    refuse("-", "id: a\nenv:\n\tA: b", "not tabs");
    refuse("-", "id: a\ncmd: \"open\n\nmem: 1", "from line 2");
    refuse("-", "id: a\nmem: 1\nid: b", "line 3: 'id' is given in line 1 already");
    refuse("-", "id: a\n---\nid: b", "line 2: a second document");
    refuse("-", "id: a\nenv: &e {A: *e}", "line 2: no complete value");
    refuse("-", "id: a\ncmd: !include x", "line 2: the tag '!include'");
    refuse("-", "id: a\ncmd: \"a\\0b\"", "line 2: a text has a NUL");
    refuse("-", "id: a\ncmd: \001", "line 2: control characters");
    refuse("-", "id: a\ncmd: {{x}}", "line 2: a key must be a text");
    refuse("-", "id: a\n<<: b", "line 2: << takes");
    refuse("-", "id: a\ncron: */5 * * * *", "Quote a text that begins with * or &");
    refuse("-", "id:a", "a space behind");
    refuse("-", "id: a\nenv: {A:b}", "line 2");
    refuse("-", "```yaml\nid: a\n```", "Markdown");
    refuse("-", "id: a\ncmd:\u00a0x\nmem: 1", "Line 2 has a no-break space");
    refuse("-", "id:\u00a0x", "Line 1 has a no-break space");
    refuse("a.yml", "# nothing\n", "it is empty");
    refuse("a.json", "id: a", "must end with .yaml");
    refuse("-", "{id: a}", "at line 1, column 2");
}

// These are valid YAML, and would deploy something else than what was meant.
static void silent_slips_are_refused(void **state)
{
    (void)state;
    refuse("-", "id: a\nenv:\n  MODE: x\n  instances: 5", "line 4: 'instances' is inside 'env'");
    refuse("-", "id: g\napps:\n- id: a\n  labels:\n    user: ann", "line 5: 'user' is inside");
    refuse("-", "x-a: &a\n  env:\n    tty: yes\n<<: *a", "line 3: 'tty' is inside 'env'");
    expect(DOCUMENT_APPS,
           "mem: 1\nlabels:\n  mem: 2\n  'cpus': 3\n  env: prod\n  disk: ssd\n  id: 4",
           "{'mem':1,'labels':{'mem':'2','cpus':'3','env':'prod','disk':'ssd','id':'4'}}");
    expect(DOCUMENT_APPS, "labels: {role: web}", "{'labels':{'role':'web'}}");
    refuse("-", "id: a\nenv:\n  PASSWORD: &x7Kq\n", "line 3: the value is missing");
    refuse("-", "cmd: \xc3\xa9\xe2\x82\xac\r\nenv:\r\n  A:\r\n  COLOR:  #ff0000",
           "line 4: the value is missing");
    refuse("-", "args:\n- #x\n", "line 2: the value is missing");
    expect(DOCUMENT_APPS, "---\n#a\nenv: #b\n  A: # none\n  B:\n#c\n  C: '#d'\n---\n#e",
           "{'env':{'A':'','B':'','C':'#d'}}");
    refuse("-",
           "id: a\nenv:\n\xc2\xa0\xc2\xa0"
           "DB: x",
           "line 3 is indented with");
    refuse("-",
           "id: a\nenv:\n  \xe3\x80\x80"
           "DB: x",
           "line 3 is indented with");
}

static void repeat(struct buf *out, const char *text, size_t count)
{
    for (size_t i = 0; i < count; i++)
        buf_puts(out, text);
}

static void monsters_are_refused(void **state)
{
    (void)state;
    AUTO_BUF struct buf text = BUF_INIT;
    repeat(&text, "[", 1000000);
    refuse("a.yaml", text.data, "more than 64 levels");
    buf_clear(&text);
    repeat(&text, "- ", 1000000);
    refuse("a.yaml", text.data, "more than 64 levels");
    buf_clear(&text);
    buf_puts(&text, "a0: &a0 x\n");
    for (int i = 1; i < 100; i++)
        buf_printf(&text, "a%d: &a%d [*a%d]\n", i, i, i - 1);
    refuse("a.yaml", text.data, "line 65: it is nested");
    buf_clear(&text);
    buf_puts(&text, "a0: &a0 []\n");
    for (int i = 1; i < 60; i++)
        buf_printf(&text, "a%d: &a%d [*a%d, *a%d]\n", i, i, i - 1, i - 1);
    refuse("a.yaml", text.data, "more than 500000 keys and values");
    buf_clear(&text);
    buf_puts(&text, "a: &a ");
    repeat(&text, "x", 100000);
    buf_puts(&text, "\nb:\n");
    repeat(&text, "- *a\n", 1000);
    refuse("a.yaml", text.data, "more than 16 MiB of text");
    buf_clear(&text);
    repeat(&text, "%TAG !a! b\n", 101);
    refuse("a.yaml", text.data, "%TAG directives");
    repeat(&text, "# comment\n", DOCUMENT_YAML_SIZE_MAX / 10);
    refuse("a.yaml", text.data, "at most 4 MiB");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(texts_stay_as_typed),
        cmocka_unit_test(other_fields_get_their_types),
        cmocka_unit_test(an_alias_takes_the_type_of_each_place),
        cmocka_unit_test(paths_have_lines),
        cmocka_unit_test(mistakes_name_their_lines),
        cmocka_unit_test(silent_slips_are_refused),
        cmocka_unit_test(monsters_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
