// SPDX-License-Identifier: Apache-2.0
//
// Compose files in a real directory: their model, their apps, and the findings.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>
#include <unistd.h>

#include "base/fd.h"
#include "compose/reader.h"
#include "model/file_bundle.h"
#include "model/image_report.h"

#define WEB "services:\n web:\n  image: nginx\n"
#define LIST(...) ((const char *const[]){__VA_ARGS__, NULL})

static struct arena *arena;
static char *top;
static struct compose_input input;
static struct compose_stack *stack;

static int set_up(void **state)
{
    (void)state;
    const char *temporary = getenv("TMPDIR");
    arena = arena_new(0, 0);
    top = arena_printf(arena, "%s/compose-XXXXXX", temporary != NULL ? temporary : "/tmp");
    assert_non_null(mkdtemp(top));
    input = (struct compose_input){.disk = &compose_local_disk,
                                   .directory = compose_clean_path(arena, top, "Shop"),
                                   .path = "."};
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    int r = path_remove_tree(top, NULL);
    arena = arena_free(arena);
    return r;
}

static const char *put(const char *name, const char *text)
{
    const char *path = compose_clean_path(arena, input.directory, name);
    assert_int_equal(path_make_directories(compose_clean_path(arena, path, ".."), 0700, NULL), 0);
    assert_int_equal(file_write(path, text, strlen(text), NULL), 0);
    return path;
}

static void load(const char *text)
{
    put("compose.yaml", text);
    stack = compose_read(arena, &input);
}

static const char *findings(void)
{
    const char *all = "";
    for (const struct compose_finding *one = stack->findings; one != NULL; one = one->next)
        all = arena_printf(arena, "%s%c %s:%u %s\n", all, "WRM"[one->level], one->file, one->line,
                           one->text);
    return all;
}

static void expect_finding(const char *words)
{
    if (strstr(findings(), words) == NULL)
        fail_msg("'%s' is not among:\n%s", words, findings());
}

// `json` has ' for ".
static void expect(const struct json_tree *tree, const char *path, const char *json)
{
    struct json_tree *wanted;
    char *text = arena_strdup(arena, json);
    for (char *at = text; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    assert_int_equal(json_tree_read(arena, text, strlen(text), &wanted, NULL), 0);
    const struct json_tree *found = tree != NULL ? compose_find(tree, path) : NULL;
    if (found != NULL ? json_tree_is_equal(found, wanted)
                      : tree != NULL && wanted->type == JSON_TREE_NULL)
        return;
    AUTO_BUF struct buf shown = BUF_INIT;
    if (found != NULL)
        json_tree_put(&(struct json_writer){.out = &shown}, found);
    fail_msg("%s is %s\n%s", path, shown.size > 0 ? shown.data : "missing", findings());
}

static const struct json_tree *app(const char *id)
{
    if (stack->group != NULL)
        JSON_TREE_FOREACH (json_tree_get(stack->group, "apps"), one)
            if (strcmp(json_tree_text(one, "id"), id) == 0)
                return one;
    return NULL;
}

// ---- the model ----

static void test_recognizing(void **state)
{
    (void)state;
    assert_true(compose_recognizes("prod.yml", WEB));
    assert_true(compose_recognizes("-", "services:\n\tbroken"));
    assert_false(compose_recognizes("compose.yaml", "id: web\nservices: 1"));
    assert_false(compose_recognizes("compose.yaml", "- id: services"));
}

static void test_variables(void **state)
{
    (void)state;
    input.environment = (char *[]){arena_strdup(arena, "A=shell"), NULL};
    put(".env",
        "\xef\xbb\xbf# note\r\nA=file\r\nexport B = \"$A\\t\\$A\" # note\r\nC='$A\r\n2'\r\nE=\r\n");
    put("web.env", "F=a#b # note\nG=$F\nA=lost\n");
    load(WEB "  command: [$B, $C, '${E:-${A}}', '${E-x}', '${A:+y}', $$A, $NONE, $1]\n"
             "  env_file: [web.env, {path: none, required: false}]\n"
             "  environment: #note\n   A:\n   UNSET:\n   V: 1.10\n   W: '010'\n   X: no\n");
    expect(app("web"), "args", "['shell\\t$A','$A\\n2','shell','','y','$A','','$1']");
    expect(app("web"), "env", "{'A':'shell','F':'a#b','G':'a#b','V':'1.1','W':'010','X':'no'}");
    expect(app("web"), "container.unsetEnv", "['UNSET']");
    expect_finding("W compose.yaml:4 the variable NONE");
    expect_finding("W compose.yaml:9 the value is read as a number");
    // With a colon, an empty variable counts as unset.
    load(WEB "  command: ['${E:+y}', '${E+y}', '${NONE:+y}', '${NONE+y}', '${NONE-x}']\n");
    expect(app("web"), "args", "['','y','','','x']");
    put(".env", "A=1\nmy password\nB='open\n");
    load(WEB);
    assert_string_equal(findings(), "M .env:2 a line must be NAME=value, or begin with #\nM .env:3 "
                                    "the value lacks its closing '\n");
}

static void test_odd_spaces_and_repeats_in_env_files(void **state)
{
    (void)state;
    put("web.env", "A=a\u00a0\nB=b\u00a0b \u3000\u2003 # note\nC='c\u00a0'\nD=\u00e0\n"
                   "E=1\nE=2\nF=x\nF=$F:y\n");
    put("more.env", "A=a\nD=\u00e0\nF=z\u00a0\n");
    load(WEB "  env_file: [web.env, more.env]\n");
    expect(app("web"), "env.F", "'z'");
    assert_string_equal(findings(),
                        "W web.env:6 'E' is given in line 5 already. The last value counts\n");
    load(WEB "  env_file: web.env\n");
    expect(app("web"), "env",
           "{'A':'a','B':'b\\u00a0b','C':'c\\u00a0','D':'\\u00e0','E':'2','F':'x:y'}");
}

static void test_another_env_file_leaves_that_of_a_service(void **state)
{
    (void)state;
    input.env_files = LIST("staging.env");
    put(".env", "DB=production");
    put("staging.env", "DB=staging\nENV_FILE=staging.env");
    load(WEB "  env_file: .env\n");
    expect_finding("W compose.yaml:4 'web' still gets .env");
    load(WEB "  env_file: ${ENV_FILE:-.env}\n");
    assert_string_equal(findings(), "");
    expect(app("web"), "env.DB", "'staging'");
}

static void test_overrides(void **state)
{
    (void)state;
    put("compose.override.yaml",
        "services:\n web:\n  command: b 'c d'\n  environment: {B: 3, C: !reset null}\n"
        "  expose: [1, 2]\n  cap_drop: !override [KILL]\n  user: !reset null\n  volumes: "
        "[new:/data/]\n  privileged: true\n");
    load(WEB "  command: a\n  environment: [A=1, B=2, C=2]\n  expose: [1]\n  cap_drop: [ALL]\n"
             "  user: me\n  volumes: [old:/data]\n  privileged: false\nvolumes: {old: , new: }\n");
    expect(
        stack->model, "services.web",
        "{'image':'nginx','command':['b','c d'],'environment':{'A':'1','B':'3'},'expose':['1','2'],"
        "'cap_drop':['KILL'],'volumes':[{'type':'volume','source':'new','target':'/"
        "data'}],'privileged':true,'networks':{'default':{}}}");
    expect(stack->model, "volumes", "{'new':{'name':'shop_new'}}");
    expect_finding("R compose.override.yaml:9 'privileged'");
    input.path = "compose.yaml";
    load(WEB);
    expect(stack->group, "id", "'/shop'");
    expect_finding("W compose.override.yaml:0 this file is not read");
}

static void test_extends_and_profiles(void **state)
{
    (void)state;
    const char *text =
        WEB " tool: {profiles: [debug], extends: {file: lib/base.yml, service: base}, user: b}\n";
    put("lib/base.yml", "services: {base: {image: tool, user: a, env_file: env}}");
    put("lib/env", "A=1");
    load(text);
    expect(stack->model, "services.tool", "null");
    input.profiles = LIST("debug");
    load(text);
    expect(app("tool"), "env", "{'A':'1'}");
    expect(app("tool"), "container.user", "'b'");
}

static void test_the_empty_profile_is_on_without_others(void **state)
{
    (void)state;
    const char *text = WEB " tool: {image: tool, profiles: ['', debug]}\n";
    load(text);
    assert_non_null(app("tool"));
    input.profiles = LIST("other");
    load(text);
    assert_null(app("tool"));
}

static const char *join(const struct json_tree *list)
{
    const char *all = "";
    JSON_TREE_FOREACH (list, one)
        all = arena_printf(arena, "%s%s ", all, one->text);
    return all;
}

static void test_named_services_get_the_apps_of_a_whole_deploy(void **state)
{
    (void)state;
    const char *text = WEB "  depends_on: {step: {condition: service_completed_successfully}}\n"
                           "  links: ['db:sql']\n  secrets: [key]\n"
                           "  deploy: {update_config: {failure_action: rollback}}\n"
                           " step: {image: step, build: ., depends_on: [db]}\n db: {image: db}\n"
                           " tool: {image: tool, profiles: [debug]}\n"
                           "secrets: {key: {external: true}}\n";
    load(text);
    const struct json_tree *step = app("step"), *db = app("db");
    assert_true(stack->rolls_back);
    assert_string_equal(join(stack->built), "step ");
    input.services = LIST("step");
    load(text);
    assert_true(json_tree_is_equal(app("step"), step) && json_tree_is_equal(app("db"), db));
    assert_string_equal(join(stack->named), "step ");
    assert_string_equal(join(stack->inactive), "web tool ");
    assert_true(!stack->rolls_back && stack->secrets == NULL);
    input.services = LIST("tool");
    load(text);
    assert_string_equal(join(stack->inactive), "web step db ");
    input.services = LIST("wbe");
    load(text);
    assert_string_equal(findings(),
                        "M compose.yaml:1 there is no service 'wbe', which the command names\n");
}

static void test_a_repeated_request_adds_no_gpus(void **state)
{
    (void)state;
    put("compose.override.yaml", WEB "  gpus: [{count: 2}]\n");
    load(WEB "  gpus: [{count: 2}]\n");
    expect(app("web"), "gpus", "2");
}

static void test_a_name_ends_with_no_space(void **state)
{
    (void)state;
    load(WEB "  environment: ['A = 1']\n");
    expect_finding("M compose.yaml:4 the name 'A ' ends with a space");
}

static void test_include(void **state)
{
    (void)state;
    const char *text = "include: [db/a.yml, {path: [db/b.yml, db/c.yml], env_file: other}]\n" WEB
                       "  user: ${A:-none}\n db: {user: me}\n";
    put(".env", "B=top");
    put("other", "A=other");
    put("db/.env", "A=own\nB=own");
    put("db/env", "C=1");
    put("db/a.yml", "services: {db: {image: $A-$B, user: db, environment: [A], env_file: env}}");
    put("db/b.yml", "services: {tool: {image: tool}}");
    put("db/c.yml", "services: {tool: {user: $A}}");
    load(text);
    expect(app("db"), "container.docker.image", "'own-top'");
    expect(app("db"), "container.user", "'me'");
    expect(app("db"), "env", "{'A':'own','C':'1'}");
    expect(app("tool"), "container.user", "'other'");
    expect(app("web"), "container.user", "'none'");
    assert_true(compose_recognizes("all.yml", "include: [a.yml]"));
    load("include: [compose.yaml, compose.yaml]");
    assert_string_equal(findings(), "M compose.yaml:1 the file includes itself\n");
    load("include: [{env_file: other}]");
    expect_finding("'include' needs 'path'");
}

static void test_values_are_dockers(void **state)
{
    (void)state;
    put("env", "DB=test\nURL=pg/$DB\n");
    load(WEB "  env_file: env\n  environment: {DB: real}\n  !!merge <<: {stop_grace_period: 8.2s}");
    expect(app("web"), "env", "{'DB':'real','URL':'pg/real'}");
    expect(stack->model, "services.web.stop_grace_period", "'8.2s'");
}

static void test_ambiguous_files_are_mistakes(void **state)
{
    (void)state;
    load("name: $STAGE\n" WEB);
    expect_finding("the stack needs a name");
    load(WEB "  container_name: a\n"
             " db: {image: db, container_name: a, secrets: [key], volumes: [data:/d]}\n"
             "secrets: {key: {file: compose.yaml, environment: KEY}}\n"
             "volumes: {data: {name: a, external: {name: b}}}\n");
    expect_finding("M compose.yaml:5 'web' has the same 'container_name'");
    expect_finding("M compose.yaml:6 'key' may have only one of");
    expect_finding("M compose.yaml:7 'data' has two names");
}

// ---- the apps ----

static void test_resources(void **state)
{
    (void)state;
    load(WEB " My_DB: {image: db, mem_limit: 1.5g, cpus: 2, shm_size: 128mb, scale: 2, gpus: 1}\n");
    assert_string_equal(findings(), "");
    expect(app("web"), "autoMem", "true");
    expect(app("web"), "resourceLimits", "{'cpus':'unlimited'}");
    expect(app("my-db"), "autoMem", "null");
    expect(app("my-db"), "mem", "1536");
    expect(app("my-db"), "resourceLimits", "{'cpus':2.0}");
    expect(app("my-db"), "container.linuxInfo.ipcInfo.shmSize", "128");
    expect(app("my-db"), "instances", "2");
    expect(app("my-db"), "gpus", "1");
}

static void test_lifecycle(void **state)
{
    (void)state;
    load(
        WEB
        "  depends_on: {db_init: {condition: service_completed_successfully}}\n"
        "  healthcheck: {test: [CMD, check, a b], interval: 1500ms, start_period: 1h, retries: 5}\n"
        "  deploy: {placement: {constraints: [node.hostname != n.1], max_replicas_per_node: 1}}\n"
        " db_init: {image: db, restart: 'on-failure:2', stop_grace_period: 1m30s}\n");
    expect(app("web"), "dependencies", "['db-init']");
    expect(app("web"), "constraints",
           "[['hostname','UNLIKE','n\\\\.1'],['hostname','MAX_PER','1']]");
    expect(app("web"), "healthChecks",
           "[{'protocol':'COMMAND','command':{'value':'check','arguments':['a b'],'shell':false},"
           "'delaySeconds':2,'intervalSeconds':2,'timeoutSeconds':30,'gracePeriodSeconds':3600,'"
           "maxConsecutiveFailures':5}]");
    expect(app("db-init"), "runOnce", "{'retries':2}");
    expect(app("db-init"), "taskKillGracePeriodSeconds", "90");
    expect(app("db-init"), "env." IMAGE_CHECK_VARIABLE, "'" IMAGE_CHECK_NONE "'");
    load(WEB "  healthcheck: {test: check, disable: true}\n");
    expect(app("web"), "healthChecks", "null");
    expect(app("web"), "env." IMAGE_CHECK_VARIABLE, "'" IMAGE_CHECK_NONE "'");
}

static void test_updates(void **state)
{
    static const char *const cases[][2] = {
        {"gpus: 2", "{'minimumHealthCapacity':0.5,'maximumOverCapacity':0}"},
        {"x-ingress: a.example.com", "null"},
        {"scale: 2", "null"},
        {"gpus: 2\n  x-ingress: a.example.com", "{'reuseGpus':true}"},
        {"gpus: 2\n  deploy: {update_config: {order: start-first}}", "null"},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        load(arena_printf(arena, WEB "  %s\n", cases[i][0]));
        expect(app("web"), "upgradeStrategy", cases[i][1]);
    }
}

static void test_rules_that_cannot_be_obeyed_are_refused(void **state)
{
    (void)state;
    put("app.sqlite", "rows");
    load(WEB "  restart: 'no'\n  deploy: {mode: global}\n  volumes: [./app.sqlite:/db]\n");
    expect_finding("R compose.yaml:4 a global service always restarts");
    expect_finding("R compose.yaml:6 a single file is read-only");
}

static void test_network(void **state)
{
    (void)state;
    input.name = "staging";
    load(WEB "  ports: ['8080:81', '[::]:8080:81', '127.0.0.1:53-54:63-64/udp']\n"
             "  x-ingress: [a.example.com/api, 'b.example.com:82']\n  links: ['db:sql']\n"
             " db: {image: db, container_name: pg, networks: {back: {aliases: [main]}}}\n"
             "networks: {back: {external: true, internal: true}}\n");
    expect(app("web"), "container.portMappings",
           "[{'containerPort':81,'publishedPort':8080,'protocol':'tcp'},"
           "{'containerPort':63,'publishedPort':53,'protocol':'udp','hostIp':'127.0.0.1'},"
           "{'containerPort':64,'publishedPort':54,'protocol':'udp','hostIp':'127.0.0.1'}]");
    expect(app("web"), "ingress",
           "[{'host':'a.example.com','path':'/api','port':81},{'host':'b.example.com','port':82}]");
    expect(app("web"), "container.privateNetworks",
           "[{'name':'staging_default','aliases':['web']}]");
    expect(app("db"), "container.privateNetworks",
           "[{'name':'back','internal':true,'aliases':['db','pg','sql','main']}]");
    expect(app("db"), "container.portMappings", "[]");
}

static void test_the_ingress_replaces_ports_80_and_443(void **state)
{
    (void)state;
    load(WEB "  ports: ['80:8000', '443:8443']\n  x-ingress: a.example.com\n");
    expect(app("web"), "container.portMappings", "[]");
    expect(app("web"), "ingress", "[{'host':'a.example.com','port':8000}]");
    expect_finding("In a Caddyfile, write http://NAME");
}

static void test_the_settings_of_routes(void **state)
{
    (void)state;
    load(WEB "  ports: ['2222:22']\n  expose: [3000]\n  x-ingress:\n"
             "  - {host: a.test, port: 3000, sticky: true, timeout: 1m0.5s}\n"
             "  - {host: www.a.test, redirect: a.test}\n");
    expect(app("web"), "ingress",
           "[{'host':'a.test','port':3000,'sticky':true,'timeoutSeconds':61},"
           "{'host':'www.a.test','redirect':'a.test'}]");
    expect_finding("It opens only on that replica's node");
}

// The names must never change, nor depend on where the directory is.
static void test_volumes(void **state)
{
    (void)state;
    put("data/.gitkeep", "");
    load(WEB "  volumes: [db:/db, ./data/logs:/logs:ro, ./data/:/data, ../up:/up, /cache,\n"
             "   {type: bind, source: /usr, target: /u, bind: {create_host_path: false}}]\n"
             "  tmpfs: /tmp:size=2m\nvolumes: {db: {x-size: 2g}}\n");
    expect(
        app("web"), "container.volumes",
        "[{'containerPath':'/db','volume':'shop_db','size':2048},"
        "{'containerPath':'/logs','volume':'shop_data-94c30c','subPath':'logs','mode':'RO'},"
        "{'containerPath':'/data','volume':'shop_data-94c30c'},"
        "{'containerPath':'/up','volume':'shop_up-f1c812'},"
        "{'containerPath':'/cache','volume':'shop_cache-2522b1'},"
        "{'containerPath':'/u','hostPath':'/usr'},{'containerPath':'/tmp','tmpfs':true,'size':2}]");
    expect_finding("./data has no files here, so the volume OWNER.shop_data-94c30c");
}

static void test_no_volume_hides_a_missing_path(void **state)
{
    (void)state;
    assert_int_equal(symlink("unmounted", arena_printf(arena, "%s-link", put("a", ""))), 0);
    load(WEB "  volumes:\n   - ./site:/etc/nginx/nginx.conf\n   - ./a-link:/a\n"
             "   - {type: bind, source: ./b, target: /b, bind: {create_host_path: false}}\n");
    expect_finding("R compose.yaml:5 ./site does not exist");
    expect_finding("R compose.yaml:6 ./a-link does not exist");
    expect_finding("R compose.yaml:7 ./b does not exist");
}

static void test_a_copy_lacks_the_volumes_below_it(void **state)
{
    (void)state;
    put("data/README", "");
    load(WEB "  volumes: [./data:/data:ro, ./data/db:/data/db]\n"
             " backup: {image: tar, volumes: [./data:/data:ro]}\n");
    expect_finding("W compose.yaml:5 this mount will not show what is written to ./data/db");
    assert_null(strstr(findings(), ":4 this mount"));
}

static void test_two_directories_never_share_a_volume(void **state)
{
    (void)state;
    put("../lib/db.yml", "services: {db: {image: db, volumes: [./data:/data]}}");
    load(WEB "  volumes: [./data:/data]\n db: {extends: {file: ../lib/db.yml, service: db}}\n");
    expect_finding("../lib/data has no files here");
    assert_false(json_tree_is_equal(compose_find(app("web"), "container.volumes"),
                                    compose_find(app("db"), "container.volumes")));
}

static void test_the_home_directory_is_not_uploaded(void **state)
{
    (void)state;
    input.environment = (char *[]){arena_printf(arena, "HOME=%s", top), NULL};
    put("../.ssh/key", "private");
    put("site/page", "public");
    load(WEB "  volumes: ['~/.ssh:/root/.ssh:ro']\n");
    expect_finding("R compose.yaml:4 ~/.ssh");
    assert_null(stack->secrets);
    load(WEB "  volumes: ['~/Shop/site:/site:ro', '~/new:/data']\n");
    assert_non_null(app("web"));
}

static void test_backup_command(void **state)
{
    (void)state;
    load(WEB "  x-backup: pg_dumpall -f $$PGDATA/all.sql\n");
    expect(app("web"), "labels.BACKUP_COMMAND", "'pg_dumpall -f $PGDATA/all.sql'");
    const char *const foreign[] = {"{schedule: daily}", "[data]", "false"};
    for (size_t i = 0; i < ARRAY_COUNT(foreign); i++) {
        load(arena_printf(arena, WEB "  x-backup: %s\n", foreign[i]));
        expect_finding("W compose.yaml:4 'x-backup' has no effect");
        expect(app("web"), "labels.BACKUP_COMMAND", "null");
    }
}

static void test_schedules(void **state)
{
    (void)state;
    load(WEB "  x-cron: 0 3 * * *\n  restart: 'no'\n");
    expect(app("web"), "schedule", "{'cron':'0 3 * * *'}");
    expect(app("web"), "restartPolicy", "null");
    expect(app("web"), "autoVolume", "null");
    load(WEB "  x-cron: {cron: '0 3 * * *', timezone: Europe/Lisbon}\n  restart: always\n");
    expect(app("web"), "schedule.timezone", "'Europe/Lisbon'");
    expect_finding("W compose.yaml:5 'restart' has no effect");
    const char *const bad[][2] = {{"0 25 * * *", "compose.yaml:4"},
                                  {"{timezone: UTC}", "cron"},
                                  {"0 3 * * *\n  x-once: true", "one-time step cannot"},
                                  {"0 3 * * *\n  scale: 2", "must be 1"}};
    for (size_t i = 0; i < ARRAY_COUNT(bad); i++) {
        load(arena_printf(arena, WEB "  x-cron: %s\n", bad[i][0]));
        expect_finding(bad[i][1]);
    }
}

static void test_secrets(void **state)
{
    (void)state;
    const char *text = WEB "  secrets: [key, own]\n  x-secrets: {KEY: key}\nsecrets: {key: "
                           "{external: true}, own: {file: own.txt}}\n";
    put("own.txt", "hunter2\r\n");
    load(text);
    const struct compose_secret *first = stack->secrets;
    expect(app("web"), "env", "{'KEY':{'secret':'key'}}");
    expect(app("web"), "container.volumes",
           arena_printf(arena,
                        "[{'containerPath':'/run/secrets/key','secret':'key'},{'containerPath':'/"
                        "run/secrets/own','secret':'%s'}]",
                        first->name));
    assert_int_equal(first->size, 9);
    assert_memory_equal(first->data, "hunter2\r\n", 9);
    assert_null(first->next->data);
    put("own.txt", "hunter3\r\n");
    load(text);
    assert_string_equal(stack->secrets->name, first->name); // It tells nothing of the content.
}

static void test_uploaded_directory(void **state)
{
    (void)state;
    const char *text = WEB "  volumes: [./site:/srv:ro]\n",
               *page = put("site/a/index.html", "Hello");
    load(text);
    assert_string_equal(findings(), "");
    struct bundle_entry entry = {0};
    const char *at = stack->secrets->data, *end = at + stack->secrets->size;
    assert_true(bundle_next(&at, end, &entry) && entry.kind == BUNDLE_DIRECTORY);
    assert_true(bundle_next(&at, end, &entry) && at == end);
    assert_string_equal(entry.path, "a/index.html");
    assert_memory_equal(entry.data, "Hello", 5);
    assert_int_equal(symlink("../../compose.yaml", arena_printf(arena, "%s2", page)), 0);
    load(text);
    expect_finding("is a symbolic link");
    assert_int_equal(truncate(page, MIB), 0);
    load(text);
    expect_finding("has more than 512 KiB");
}

// ---- findings ----

static void test_all_findings_come_at_once(void **state)
{
    (void)state;
    static const struct {
        char level;
        const char *line, *words;
    } rows[] = {
        {'R', "build: .", "'build' is not supported"},
        {'R', "privileged: true", "'privileged' is not supported"},
        {'R', "network_mode: host", "'network_mode: host' is not"},
        {'R', "volumes: [/var/run/docker.sock:/s:ro,", "Docker's socket"},
        {'R', " /proc:/p:ro,", "a mount of the node's /proc"},
        {'R', " /usr:/u,", "/usr is on this machine"},
        {'R', " ./nginx.conf:/n,", "./nginx.conf does not exist"},
        {'M', " data:/d]", "'data' is not declared"},
        {'R', "cap_add: [NET_ADMIN]", "the app's field container/capAdd(0)"},
        {'R', "env_file: none", "the env file"},
        {'R', "ports: ['10.0.0.1:82:80', 81,", "'host_ip: 10.0.0.1' is not"},
        {'M', " '80:http']", "'80:http' is no port"},
        {'R', "x-ingress: a.example.com", "the service has several ports"},
        {'M', "enviroment: {}", "'enviroment' is unknown. Did you mean 'environment'?"},
        {'M', "mem_limit: lots", "'mem_limit' must be a size"},
        {'M', "user: ${WHO:?}", "set the variable WHO"},
        {'M', "depends_on: [web]", "the dependency of 'web' on 'web' closes a cycle"},
        {'M', "extends: web", "the service 'web' extends itself"},
        {'W', "x-ingres: a", "'x-ingres' is unknown"},
        {'W', "logging: {driver: local}", "'logging' has no effect"},
        {'W', "command: a && b", "'command' ends before its '&'"},
        {'R', "restart: never", "'restart' must be no"},
    };
    const char *text = "services:\n web:\n";
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        text = arena_printf(arena, "%s  %s\n", text, rows[i].line);
    load(text);
    assert_null(stack->group);
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        expect_finding(
            arena_printf(arena, "%c compose.yaml:%zu %s", rows[i].level, i + 3, rows[i].words));
}

static void test_limits(void **state)
{
    (void)state;
    load(WEB "  ports: [1-65535]\n");
    expect_finding("at most 2000 entries");
    const char *env = "A=12345678\n";
    for (int i = 0; i < 200; i++)
        env = arena_printf(arena, "%sA=$A%s\n", env, i < 16 ? "$A" : "");
    put(".env", env);
    load(WEB);
    expect_finding("the stack is too large");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_recognizing),
        TEST(test_variables),
        TEST(test_odd_spaces_and_repeats_in_env_files),
        TEST(test_another_env_file_leaves_that_of_a_service),
        TEST(test_overrides),
        TEST(test_extends_and_profiles),
        TEST(test_the_empty_profile_is_on_without_others),
        TEST(test_named_services_get_the_apps_of_a_whole_deploy),
        TEST(test_a_repeated_request_adds_no_gpus),
        TEST(test_a_name_ends_with_no_space),
        TEST(test_include),
        TEST(test_values_are_dockers),
        TEST(test_ambiguous_files_are_mistakes),
        TEST(test_resources),
        TEST(test_lifecycle),
        TEST(test_updates),
        TEST(test_rules_that_cannot_be_obeyed_are_refused),
        TEST(test_network),
        TEST(test_the_ingress_replaces_ports_80_and_443),
        TEST(test_the_settings_of_routes),
        TEST(test_volumes),
        TEST(test_no_volume_hides_a_missing_path),
        TEST(test_a_copy_lacks_the_volumes_below_it),
        TEST(test_two_directories_never_share_a_volume),
        TEST(test_the_home_directory_is_not_uploaded),
        TEST(test_backup_command),
        TEST(test_schedules),
        TEST(test_secrets),
        TEST(test_uploaded_directory),
        TEST(test_all_findings_come_at_once),
        TEST(test_limits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
