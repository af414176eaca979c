// SPDX-License-Identifier: Apache-2.0
//
// `mesos package`: lists and describes packages, and finds their installations.

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/cli_commands.h"
#include "cli/frame/cli_spelling.h"
#include "cli/frame/shared/cli_parts.h"
#include "cli/package/cli_packages.h"
#include "env/machine.h"

#define CATALOGUE_INSTALLED "/usr/share/mesos/catalogue"

// ---- the catalogue ----

// Uses --catalogue, else the source tree's catalogue if we run from a build, else that of this
// program's installation, else the package's.
static const char *find_catalogue(struct cli *cli)
{
    const char *given = cli_flag_value(cli, "catalogue");
    if (given != NULL)
        return given;
    AUTO_FREE char *build = path_own_directory(); // its "bin" is cut off next
    if (strrchr(build, '/') != NULL)
        *strrchr(build, '/') = '\0';
    bool is_build = access(arena_printf(cli->arena, "%s/build.ninja", build), F_OK) == 0;
    AUTO_FREE char *folder =
        is_build ? mem_printf("%s/..", build) : machine_find_folder("share/mesos", "catalogue");
    const char *catalogue = arena_printf(cli->arena, "%s/catalogue", folder);
    return access(catalogue, F_OK) == 0 ? catalogue : CATALOGUE_INSTALLED;
}

// Maps an error code of package.h to one of this program.
static int error_of(int code)
{
    return code >= 0 ? code : code == -ENOENT ? CLI_ERROR_NOT_FOUND : CLI_ERROR_USAGE;
}

int cli_package_read(struct cli *cli, const char *name, struct package *ret_package,
                     struct error *err)
{
    const char *catalogue = find_catalogue(cli);
    int r = package_read(cli->arena, catalogue, name, ret_package, err);
    if (r != -ENOENT)
        return error_of(r);
    struct json_tree *names = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    struct error error;
    if (package_list(cli->arena, catalogue, &names, &error) < 0)
        return cli_wrap(err, CLI_ERROR_NOT_FOUND, "%s", error.text);
    const char *like = cli_spelling_find_like(names, name);
    return like == NULL
               ? CLI_ERROR_NOT_FOUND
               : error_set(err, CLI_ERROR_NOT_FOUND,
                           "There is no package '%s' in %s; is '%s' meant?", name, catalogue, like);
}

// ---- what is installed ----

const char *cli_package_label(const struct json_tree *app, const char *name)
{
    return json_tree_text(json_tree_get(app, "labels"), name);
}

struct json_tree *cli_text_tree(struct cli *cli, const char *text)
{
    return json_tree_new(cli->arena, JSON_TREE_TEXT, arena_strdup(cli->arena, text));
}

// The worst state comes first.
static const char *const states[] = {"unhealthy", "starting", "changing", "running", "stopped"};

static size_t rank_of(const char *state)
{
    size_t i = 0;
    while (i + 1 < ARRAY_COUNT(states) && strcmp(states[i], state) != 0)
        i++;
    return i;
}

// Adds an app, or a pod, to the installation that its labels name.
static void add_installed(struct cli *cli, struct json_tree *all, const struct json_tree *app,
                          const char *id, const char *state)
{
    const char *package = cli_package_label(app, PACKAGE_LABEL);
    const char *text = cli_package_label(app, PACKAGE_OPTIONS_LABEL);
    const char *group = cli_package_label(app, PACKAGE_GROUP_LABEL);
    struct json_tree *options = NULL, *found = NULL;
    if (package[0] == '\0' || group[0] == '\0')
        return;
    if (json_tree_read(cli->arena, text, strlen(text), &options, NULL) < 0 ||
        options->type != JSON_TREE_OBJECT)
        options = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    JSON_TREE_FOREACH (all, one)
        if (strcmp(json_tree_text(one, "id"), group) == 0 &&
            strcmp(json_tree_text(one, "package"), package) == 0)
            found = one;
    if (found == NULL) {
        found = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
        json_tree_set(found, "package", cli_text_tree(cli, package));
        json_tree_set(found, "id", cli_text_tree(cli, group));
        json_tree_set(found, "state", cli_text_tree(cli, state));
        json_tree_set(found, "options", options);
        json_tree_set(found, "apps", json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL));
        json_tree_add(all, found);
    }
    uint64_t revision;
    if (text_parse_u64(cli_package_label(app, PACKAGE_REVISION_LABEL), &revision, NULL) < 0 ||
        revision > INT32_MAX)
        revision = 0;
    if (text[0] != '\0' && (int64_t)revision >= json_tree_integer(found, "revision")) {
        json_tree_set(found, "options", json_tree_copy(cli->arena, options));
        json_tree_set(found, "revision", json_tree_new_integer(cli->arena, (int64_t)revision));
    }
    if (rank_of(state) < rank_of(json_tree_text(found, "state")))
        json_tree_set(found, "state", cli_text_tree(cli, state));
    json_tree_add(json_tree_find(found, "apps"), cli_text_tree(cli, id));
}

int cli_package_list_installed(struct cli *cli, struct json_tree **ret_all, struct error *err)
{
    struct json_tree *json, *pods;
    struct json_tree *all = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    int r = cli_app_ask(cli, "GET", "/v2/apps", NULL, &json, err);
    if (r == 0)
        r = cli_pod_list(cli, &pods, err);
    if (r != 0)
        return r;
    JSON_TREE_FOREACH (json_tree_get(json, "apps"), app)
        add_installed(cli, all, app, json_tree_text(app, "id"), cli_app_state(app));
    JSON_TREE_FOREACH (pods, pod)
        add_installed(cli, all, json_tree_get(pod, "spec"), json_tree_text(pod, "id"),
                      cli_pod_state(pod));
    *ret_all = all;
    return 0;
}

int cli_package_find_installed(struct cli *cli, const char *name, const struct json_tree **ret_one,
                               struct error *err)
{
    struct json_tree *all;
    const struct json_tree *found = NULL;
    int r = cli_package_list_installed(cli, &all, err);
    if (r != 0)
        return r;
    struct json_tree *names = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    JSON_TREE_FOREACH (all, one) {
        const char *id = json_tree_text(one, "id");
        json_tree_set(names, json_tree_text(one, "package"), cli_text_tree(cli, id));
        if (strcmp(id, name) != 0 && strcmp(json_tree_text(one, "package"), name) != 0)
            continue;
        if (found != NULL)
            return error_set(err, CLI_ERROR_AMBIGUOUS,
                             "%s is installed as %s and as %s: name the group", name,
                             json_tree_text(found, "id"), id);
        found = one;
    }
    *ret_one = found;
    const char *like = found == NULL ? cli_spelling_find_like(names, name) : NULL;
    if (like != NULL)
        return error_set(err, CLI_ERROR_NOT_FOUND, "%s is not installed; is '%s' meant?", name,
                         like);
    return found != NULL
               ? 0
               : error_set(err, CLI_ERROR_NOT_FOUND,
                           "%s is not installed; `mesos package list` shows what is", name);
}

// ---- looking ----

static void add_row(struct cli *cli, struct cli_table *table, const char *name,
                    const struct json_tree *one, const char *title)
{
    cli_table_add(table, cli_clean(cli->arena, name));
    cli_table_add(table, one != NULL ? cli_clean(cli->arena, json_tree_text(one, "id")) : "");
    cli_table_add(table, one != NULL ? json_tree_text(one, "state") : "");
    cli_table_add(table, title);
}

static void add_rows(struct cli *cli, struct cli_table *table, const struct json_tree *installed,
                     const char *name, const char *title)
{
    bool is_there = false;
    JSON_TREE_FOREACH (installed, one) {
        if (strcmp(json_tree_text(one, "package"), name) == 0) {
            add_row(cli, table, name, one, title);
            is_there = true;
        }
    }
    if (!is_there)
        add_row(cli, table, name, NULL, title);
}

static int put_list(struct cli *cli, const struct json_tree *names,
                    const struct json_tree *installed)
{
    static const struct cli_column columns[] = {{"PACKAGE", CLI_COLUMN_TEXT},
                                                {"INSTALLED", CLI_COLUMN_TEXT},
                                                {"STATE", CLI_COLUMN_STATE},
                                                {"WHAT", CLI_COLUMN_TEXT}};
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (names, name)
        add_rows(cli, table, installed, name->key, cli_clean(cli->arena, name->text));
    JSON_TREE_FOREACH (installed, one)
        if (json_tree_get(names, json_tree_text(one, "package"))->type == JSON_TREE_NULL)
            add_row(cli, table, json_tree_text(one, "package"), one, "(not in this catalogue)");
    cli_table_print_or(table, "The catalogue is empty");
    return 0;
}

static int run_package_list(struct cli *cli, struct error *err)
{
    struct json_tree *names, *installed;
    struct error trouble;
    int r = package_list(cli->arena, find_catalogue(cli), &names, err);
    if (r < 0)
        return error_of(r);
    if (cli->ids_only) {
        JSON_TREE_FOREACH (names, name)
            cli_print("%s\n", name->key);
        return 0;
    }
    if (cli_package_list_installed(cli, &installed, &trouble) != 0) {
        fprintf(stderr, "What is installed is not known. %s\n",
                cli_clean(cli->arena, trouble.text));
        installed = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    }
    if (cli->output != CLI_JSON)
        return put_list(cli, names, installed);
    struct json_tree *both = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    json_tree_set(both, "packages", names);
    json_tree_set(both, "installed", installed);
    cli_app_put_json(cli, both);
    return 0;
}

const char *cli_package_value_text(struct cli *cli, const struct json_tree *value)
{
    if (value->type == JSON_TREE_NULL)
        return "";
    return value->text != NULL ? cli_clean(cli->arena, value->text) : cli_json_text(cli, value);
}

// An option's help, followed by its allowed values.
static const char *meaning_of(struct cli *cli, const struct json_tree *option)
{
    AUTO_BUF struct buf text = BUF_INIT;
    const char *between = " One of: ";
    buf_puts(&text, json_tree_text(option, "help"));
    JSON_TREE_FOREACH (json_tree_get(option, "choices"), choice) {
        buf_printf(&text, "%s%s", between, choice->text);
        between = ", ";
    }
    if (between[0] == ',')
        buf_putc(&text, '.');
    if (json_tree_is_true(option, "fixed"))
        buf_puts(&text, " Cannot be changed later.");
    return cli_clean(cli->arena, text.data);
}

static int run_package_describe(struct cli *cli, struct error *err)
{
    static const struct cli_column columns[] = {
        {"OPTION", CLI_COLUMN_TEXT}, {"DEFAULT", CLI_COLUMN_TEXT}, {"MEANING", CLI_COLUMN_TEXT}};
    struct package package;
    int r = cli_package_read(cli, cli->words[0], &package, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON) {
        cli_app_put_json(cli, package.json);
        return 0;
    }
    cli_field(cli, "Package", package.name);
    cli_field(cli, "What", cli_clean(cli->arena, json_tree_text(package.json, "title")));
    cli_print("\n%s\n\n", json_tree_text(package.json, "description"));
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (json_tree_get(package.json, "options"), option) {
        cli_table_add(table, option->key);
        const char *key = json_tree_has(option, "newDefault") ? "newDefault" : "default";
        cli_table_add(table, cli_package_value_text(cli, json_tree_get(option, key)));
        cli_table_add(table, meaning_of(cli, option));
    }
    cli_table_print(table);
    return 0;
}

// ---- notes ----

// Writes "host:port,host:port" for the tasks of "APP" or "APP:PORT_NAME". Returns false if there
// are none.
static bool put_addresses(struct cli *cli, const char *group, const char *what, struct buf *out)
{
    const char *colon = strchr(what, ':');
    size_t size = colon != NULL ? (size_t)(colon - what) : strlen(what), begin = out->size;
    const char *id =
        arena_printf(cli->arena, "%s/%s", group, arena_strndup(cli->arena, what, size));
    struct json_tree *json;
    if (cli_app_ask(cli, "GET", cli_app_path(cli, "/v2/apps", id, ""), NULL, &json, NULL) != 0)
        return false;
    const struct json_tree *app = json_tree_get(json, "app");
    size_t index = 0, at = 0;
    JSON_TREE_FOREACH (json_tree_get(app, "portDefinitions"), port) {
        if (colon != NULL && strcmp(json_tree_text(port, "name"), colon + 1) == 0)
            index = at;
        at++;
    }
    JSON_TREE_FOREACH (json_tree_get(app, "tasks"), task) {
        const struct json_tree *port = json_tree_get(task, "ports")->first;
        for (size_t i = 0; i < index && port != NULL; i++)
            port = port->next;
        if (port != NULL)
            buf_printf(out, "%s%s:%s", out->size > begin ? "," : "", json_tree_text(task, "host"),
                       port->text);
    }
    return out->size > begin;
}

int cli_package_put_notes(struct cli *cli, const struct package *package,
                          const struct json_tree *given, const char *group, struct error *err)
{
    const char *notes;
    AUTO_BUF struct buf out = BUF_INIT;
    int r = package_make_notes(cli->arena, package, given, &notes, err);
    if (r < 0)
        return error_of(r);
    for (const char *at = notes, *begin; *at != '\0'; at = begin) {
        begin = strstr(at, "${address:");
        const char *end = begin != NULL ? strchr(begin, '}') : NULL;
        if (end == NULL) {
            buf_puts(&out, at);
            break;
        }
        buf_append(&out, at, (size_t)(begin - at));
        const char *what = arena_strndup(cli->arena, begin + 10, (size_t)(end - begin - 10));
        if (!put_addresses(cli, group, what, &out))
            buf_printf(&out, "<address of %s/%.*s>", group, (int)strcspn(what, ":"), what);
        begin = end + 1;
    }
    if (out.size > 0 && !cli->ids_only && cli->output != CLI_JSON)
        cli_print("\n%s\n", out.data);
    return 0;
}

// ---- the commands ----

#define CATALOGUE                                                                                  \
    {0,                                                                                            \
     "catalogue",                                                                                  \
     "DIR",                                                                                        \
     "Read packages from this directory. Default: the catalogue that came with this program.",     \
     NULL,                                                                                         \
     CLI_FILE}
#define SET {0, "set", "OPTION=VALUE", "Set an option. You can repeat this flag.", NULL, CLI_TEXTS}
#define DRY_RUN {0, "dry-run", NULL, "Show the group and the steps, and change nothing.", NULL, 0}
#define IGNORE_CHECKS                                                                              \
    {0,    "ignore-checks",                                                                        \
     NULL, "Only warn if the package's checks fail, and do not look for programs on the agents.",  \
     NULL, 0}
#define NO_WAIT {0, "no-wait", NULL, "Do not wait until the apps are running.", NULL, 0}

const struct cli_command cli_package_commands[] = {
    {.name = "package list",
     .summary = "List the available packages, and where they are installed.",
     .help = "A package that is installed several times has one row for each installation's group.",
     .flags = {AT_SERVICE, CATALOGUE},
     .examples = {{"package list", "available and installed packages"}},
     .has_output = true,
     .has_ids = true,
     .run = run_package_list},
    {.name = "package describe",
     .summary = "Describe a package and its options.",
     .help = "An option without a default stays unset until you set it.",
     .words = {ONE("PACKAGE", CLI_TEXT)},
     .flags = {CATALOGUE},
     .examples = {{"package describe zookeeper", "read about it before you install it"}},
     .has_output = true,
     .needs_no_master = true,
     .run = run_package_describe},
    {.name = "package install",
     .summary = "Install a package and start its apps.",
     .help = "The command waits until the apps are running, then prints how to use them. Ctrl-C "
             "stops only the waiting. Run the same command again to resume waiting. If `uninstall` "
             "left apps and data in the same group, the installation reuses them.",
     .words = {ONE("PACKAGE", CLI_TEXT)},
     .flags = {AT_SERVICE, CATALOGUE, SET, DRY_RUN, NO_WAIT, IGNORE_CHECKS},
     .examples = {{"package install zookeeper", "with its defaults"},
                  {"package install zookeeper --set servers=3 --set id=/kafka/zookeeper",
                   "three servers, in a custom group"},
                  {"package install spark --dry-run", "show the plan without installing"}},
     .has_output = true,
     .run = cli_package_install},
    {.name = "package update",
     .summary = "Change an installed package's options, or update it from the catalogue.",
     .help = "Options that you set earlier keep their values. Apps that the change does not affect "
             "keep running. PACKAGE is the package's name or its group.",
     .words = {ONE("PACKAGE", CLI_TEXT)},
     .flags = {AT_SERVICE, CATALOGUE, SET, FORCE, DRY_RUN, NO_WAIT, IGNORE_CHECKS},
     .examples = {{"package update spark --set mem=2048", "change one option"},
                  {"package update /kafka/zookeeper",
                   "update to the catalogue's current definition"}},
     .has_output = true,
     .run = cli_package_update},
    {.name = "package scale",
     .summary = "Change an installed package's number of nodes.",
     .help = "For Hadoop, the nodes are the NodeManagers. For Kubernetes, they are the Kubernetes "
             "nodes. When you scale down, surplus nodes first finish their work, within the time "
             "that the package allows. PACKAGE is the package's name or its group.",
     .words = {ONE("PACKAGE", CLI_TEXT), ONE("NUMBER", CLI_TEXT)},
     .flags = {AT_SERVICE, CATALOGUE, FORCE, NO_WAIT},
     .examples = {{"package scale hadoop 5", "five nodes"},
                  {"package scale /test/kubernetes 1 --no-wait", "one of several installations"}},
     .has_output = true,
     .run = cli_package_scale},
    {.name = "package get",
     .summary = "Print a file that an app of an installed package has made.",
     .help = "FILE is a path in the sandbox of APP. The command writes it unchanged to standard "
             "output, also with -o json. It asks healthy instances first. If an agent does not "
             "answer or lacks the file, it asks the next instance. PACKAGE is the package's name "
             "or its group.",
     .words = {ONE("PACKAGE", CLI_TEXT), ONE("APP", CLI_TEXT), ONE("FILE", CLI_TEXT)},
     .flags = {AT_SERVICE},
     .examples = {{"package get kubernetes apiserver kubeconfig", "the settings for kubectl"},
                  {"package get /kafka/zookeeper server stderr", "one of several installations"}},
     .has_output = true,
     .run = cli_package_get},
    {.name = "package uninstall",
     .summary = "Stop a package and remove its apps.",
     .help =
         "Each app ends before those that it depends on. The command shows which tasks still "
         "run, and what they wait for. Apps with persistent volumes are scaled to 0 and kept, so "
         "no data is lost. "
         "--with-data removes them too. Frameworks that the apps registered are torn down, "
         "with their tasks. PACKAGE is the package's name or its group.",
     .words = {ONE("PACKAGE", CLI_TEXT)},
     .flags = {AT_SERVICE,
               {0, "with-data", NULL, "Also destroy the package's volumes.", NULL, 0},
               FORCE,
               YES},
     .examples = {{"package uninstall spark", "ask for confirmation first"},
                  {"package uninstall zookeeper --with-data --yes",
                   "delete the data too, without confirmation"}},
     .has_output = true,
     .done = "removed",
     .run = cli_package_uninstall},
    {0},
};
