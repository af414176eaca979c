// SPDX-License-Identifier: Apache-2.0
//
// `mesos job submit` and `update`: turn a command line into a body for /v1/runs.

#include <errno.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/base64.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/shared/cli_owner.h"
#include "cli/job/cli_run_files.h"
#include "cli/job/cli_runs.h"
#include "model/gpu_share.h"
#include "model/gpu_variables.h"
#include "model/stored_secret.h"
#include "remote/cli_membership.h"

enum { FILES_SIZE_MAX = 512 * 1024 }; // in base64 they still fit into a definition

struct order {
    struct cli *cli;
    struct json_tree *body, *run, *env, *files, *after;
    size_t files_size;
    const char *directory; // of --copy; NULL: none
    bool is_in_sandbox;
};

static struct json_tree *text_of(const struct order *o, const char *text)
{
    return json_tree_new(o->cli->arena, JSON_TREE_TEXT, text);
}

static struct json_tree *add_member(const struct order *o, struct json_tree *to, const char *key,
                                    enum json_tree_type type)
{
    struct json_tree *member = json_tree_new(o->cli->arena, type, NULL);
    if (key != NULL)
        json_tree_set(to, key, member);
    else
        json_tree_add(to, member);
    return member;
}

static void set_true(const struct order *o, struct json_tree *object, const char *key)
{
    json_tree_set(object, key, json_tree_new_bool(o->cli->arena, true));
}

static const char *base_name(const char *path)
{
    return strrchr(path, '/') != NULL ? strrchr(path, '/') + 1 : path;
}

// ---- amounts ----

// The service checks the ranges.
static int set_number(const struct order *o, const char *flag, struct json_tree *object,
                      const char *key, struct error *err)
{
    const char *text = cli_flag_value(o->cli, flag);
    double value;
    if (text == NULL)
        return 0;
    bool is_size = strcmp(flag, "mem") == 0 && cli_parse_size(text, &value);
    if (!is_size && (text_parse_double(text, &value, NULL) < 0 || value < 0 || value > 1e15))
        return error_set(err, CLI_ERROR_USAGE, "--%s: '%s' is no %s", flag, text,
                         strcmp(flag, "mem") == 0 ? "size like 512 or 2GB" : "number from 0 up");
    json_tree_set(object, key,
                  value == (double)(int64_t)value
                      ? json_tree_new_integer(o->cli->arena, (int64_t)value)
                      : json_tree_new_double(o->cli->arena, value));
    return 0;
}

// Rounds up to seconds.
static int set_time_limit(const struct order *o, struct json_tree *object, const char *key,
                          struct error *err)
{
    const char *text = cli_flag_value(o->cli, "time");
    int64_t ns;
    if (text == NULL)
        return 0;
    int r = cli_read_duration("time", text, &ns, err);
    if (r == 0)
        json_tree_set(object, key, json_tree_new_integer(o->cli->arena, (ns - 1) / NS_PER_S + 1));
    return r;
}

// Rounds up to seconds. Zero stays zero.
static int set_grace_period(const struct order *o, struct error *err)
{
    const char *text = cli_flag_value(o->cli, "grace");
    int64_t ns;
    if (text == NULL)
        return 0;
    int r = cli_read_duration("grace", text, &ns, err);
    if (r == 0)
        json_tree_set(o->run, "taskKillGracePeriodSeconds",
                      json_tree_new_integer(o->cli->arena, ns / NS_PER_S + (ns % NS_PER_S > 0)));
    return r;
}

// Sets what both commands take in the same way.
static int set_queue_flags(const struct order *o, struct error *err)
{
    static const char *const texts[] = {"name", "account", "reservation", "partition"};
    const char *priority = cli_flag_value(o->cli, "priority");
    const char *begin = cli_flag_value(o->cli, "begin");
    int64_t number;
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++)
        if (cli_has_flag(o->cli, texts[i]))
            json_tree_set(o->body, texts[i], text_of(o, cli_flag_value(o->cli, texts[i])));
    if (cli_has_flag(o->cli, "requeue") && cli_has_flag(o->cli, "no-requeue"))
        return error_set(err, CLI_ERROR_USAGE, "--requeue and --no-requeue exclude each other");
    if (cli_has_flag(o->cli, "no-requeue"))
        json_tree_set(o->body, "requeue", json_tree_new_bool(o->cli->arena, false));
    if (cli_has_flag(o->cli, "requeue"))
        set_true(o, o->body, "requeue");
    if (priority != NULL && text_parse_i64(priority, &number, NULL) < 0)
        return error_set(err, CLI_ERROR_USAGE, "--priority: '%s' is no whole number", priority);
    if (priority != NULL)
        json_tree_set(o->body, "priority", json_tree_new_integer(o->cli->arena, number));
    if (begin != NULL) {
        int r = cli_read_time("begin", begin, &number, err);
        if (r != 0)
            return r;
        number = strcmp(begin, "now") == 0 ? 0 : number / NS_PER_MS; // clocks may differ
        json_tree_set(o->body, "begin", json_tree_new_integer(o->cli->arena, number));
    }
    return set_number(o, "max-running", o->body, "maxRunning", err);
}

// The API takes a share as a part of one GPU.
static int set_gpu_share(const struct order *o, struct error *err)
{
    double gpus = json_tree_number(o->run, "gpus");
    if (gpus <= 0 || gpus > INT32_MAX || gpus == (double)(int64_t)gpus)
        return 0;
    if (gpu_share_from_double(gpus) == 0)
        return error_set(err, CLI_ERROR_USAGE,
                         "--gpus: no GPU has a share of %g: " GPU_SHARE_LIMITS, gpus);
    json_tree_set(o->body, "gpuShare",
                  json_tree_copy(o->cli->arena, json_tree_get(o->run, "gpus")));
    json_tree_set(o->run, "gpus", json_tree_new_integer(o->cli->arena, 1));
    return 0;
}

static int set_amounts(const struct order *o, struct error *err)
{
    struct json_tree *restart = add_member(o, o->run, "restart", JSON_TREE_OBJECT);
    const struct {
        const char *flag;
        struct json_tree *object;
        const char *key;
    } numbers[] = {{"cpus", o->run, "cpus"},
                   {"mem", o->run, "mem"},
                   {"gpus", o->run, "gpus"},
                   {"retries", restart, "retries"},
                   {"nodes", o->body, "nodes"}};
    int r = 0;
    for (size_t i = 0; r == 0 && i < ARRAY_COUNT(numbers); i++)
        r = set_number(o, numbers[i].flag, numbers[i].object, numbers[i].key, err);
    if (cli_has_flag(o->cli, "retries"))
        json_tree_set(restart, "policy", text_of(o, "ON_FAILURE"));
    if (r == 0)
        r = set_gpu_share(o, err);
    if (r == 0)
        r = set_grace_period(o, err);
    return r != 0 ? r : set_time_limit(o, o->run, "maxCompletionTime", err);
}

static int set_array(const struct order *o, struct error *err)
{
    const char *count = cli_flag_value(o->cli, "count"), *array = cli_flag_value(o->cli, "array");
    uint64_t number;
    if (count != NULL && array != NULL)
        return error_set(err, CLI_ERROR_USAGE, "--count and --array exclude each other");
    if (count != NULL && (text_parse_u64(count, &number, NULL) < 0 || number == 0))
        return error_set(err, CLI_ERROR_USAGE, "--count: '%s' is no number from 1 up", count);
    if (count != NULL)
        array = arena_printf(o->cli->arena, "0-%llu", (unsigned long long)number - 1);
    if (array != NULL)
        json_tree_set(o->body, "array", text_of(o, array));
    return 0;
}

// ---- flags that may be repeated ----

// "17", "17_3", "failure:17", "each:17", "each:end:17"
static int add_condition(const struct order *o, const char *text, struct error *err)
{
    struct json_tree *condition = add_member(o, o->after, NULL, JSON_TREE_OBJECT);
    char *rest = arena_strdup(o->cli->arena, text);
    if (text_starts_with(rest, "each:") && strsep(&rest, ":") != NULL)
        set_true(o, condition, "each");
    if (strchr(rest, ':') != NULL)
        json_tree_set(condition, "on", text_of(o, strsep(&rest, ":")));
    if (!cli_is_run_id(rest))
        return error_set(err, CLI_ERROR_USAGE,
                         "--after: '%s' is nothing like 17, 17_3, failure:17 or each:17", text);
    json_tree_set(condition, "run",
                  json_tree_new_integer(o->cli->arena, strtoll(strsep(&rest, "_"), NULL, 10)));
    if (rest != NULL)
        json_tree_set(condition, "index",
                      json_tree_new_integer(o->cli->arena, strtoll(rest, NULL, 10)));
    return 0;
}

static int add_conditions(const struct order *o, const char *list, struct error *err)
{
    int r = 0;
    for (char *rest = arena_strdup(o->cli->arena, list); r == 0 && rest != NULL;)
        r = add_condition(o, strsep(&rest, ","), err);
    return r;
}

static int add_file(struct order *o, const char *path, struct error *err)
{
    AUTO_FREE char *data = NULL;
    AUTO_BUF struct buf text = BUF_INIT;
    size_t size = 0;
    int r = file_read(path, FILES_SIZE_MAX, &data, &size, err);
    o->files_size += size;
    if (r == -EFBIG || o->files_size > FILES_SIZE_MAX)
        return error_set(err, CLI_ERROR_USAGE,
                         "With %s the files have more than 512 kB. Put them into a directory and "
                         "use --copy=DIR, which takes 1 GB, or use --fetch",
                         path);
    if (r < 0)
        return cli_wrap(err, CLI_ERROR_USAGE, "Cannot copy a file");
    struct json_tree *file = add_member(o, o->files, NULL, JSON_TREE_OBJECT);
    base64_encode(data, size, &text);
    json_tree_set(file, "name", text_of(o, base_name(path)));
    json_tree_set(file, "base64",
                  text_of(o, size > 0 ? arena_strdup(o->cli->arena, text.data) : ""));
    if (access(path, X_OK) == 0)
        set_true(o, file, "executable");
    return 0;
}

static int add_copy(struct order *o, const char *path, struct error *err)
{
    struct stat there;
    if (stat(path, &there) < 0 || !S_ISDIR(there.st_mode))
        return add_file(o, path, err);
    if (o->directory != NULL)
        return error_set(err, CLI_ERROR_USAGE,
                         "--copy takes only one directory, in which the job starts. Name a "
                         "directory that holds both");
    o->directory = path;
    return 0;
}

// "VARIABLE=NAME", "NAME" for a variable of that name, or "NAME:PATH".
static int add_secret(struct order *o, const char *text, struct error *err)
{
    const char *sign = text + strcspn(text, "=:");
    const char *first = arena_strndup(o->cli->arena, text, (size_t)(sign - text));
    const char *name = *sign == '=' ? sign + 1 : first;
    if (first[0] == '\0' || !stored_secret_is_name(name) || strcmp(sign, ":") == 0)
        return error_set(
            err, CLI_ERROR_USAGE,
            "--secret takes VARIABLE=NAME or NAME:PATH, with a NAME of `mesos secret list`");
    struct json_tree *use = json_tree_new(o->cli->arena, JSON_TREE_OBJECT, NULL);
    json_tree_set(use, "secret", text_of(o, name));
    if (*sign != ':') {
        json_tree_set(o->env, first, use);
        return 0;
    }
    json_tree_set(use, "containerPath", text_of(o, sign + 1));
    if (!json_tree_has(o->run, "volumes"))
        add_member(o, o->run, "volumes", JSON_TREE_ARRAY);
    json_tree_add(json_tree_find(o->run, "volumes"), use);
    return 0;
}

// Whether a mount has a relative path. That is in the sandbox, and not in the current directory.
static bool mounts_in_sandbox(const struct cli *cli)
{
    for (size_t i = 0; i < cli->many_count; i++) {
        const char *colon = strchr(cli->many[i], ':');
        bool is_mount =
            strcmp(cli->many_flags[i], "volume") == 0 || strcmp(cli->many_flags[i], "secret") == 0;
        if (is_mount && colon != NULL && colon[1] != '/')
            return true;
    }
    return false;
}

static int add_label(const struct order *o, const char *text, struct error *err)
{
    struct json_tree *labels = json_tree_find(o->body, "labels");
    size_t size = strcspn(text, "=");
    if (size == 0 || text[size] == '\0')
        return error_set(err, CLI_ERROR_USAGE, "--label: '%s' is no NAME=VALUE", text);
    labels = labels != NULL ? labels : add_member(o, o->body, "labels", JSON_TREE_OBJECT);
    json_tree_set(labels, arena_strndup(o->cli->arena, text, size), text_of(o, text + size + 1));
    return 0;
}

static int add_repeated(struct order *o, struct error *err)
{
    struct json_tree *artifacts = add_member(o, o->run, "artifacts", JSON_TREE_ARRAY);
    int r = 0;
    for (size_t i = 0; r == 0 && i < o->cli->many_count; i++) {
        const char *flag = o->cli->many_flags[i], *text = o->cli->many[i];
        if (strcmp(flag, "env") == 0) {
            r = cli_run_add_variable(o->cli->arena, o->env, text, err);
        } else if (strcmp(flag, "secret") == 0) {
            r = add_secret(o, text, err);
        } else if (strcmp(flag, "label") == 0) {
            r = add_label(o, text, err);
        } else if (strcmp(flag, "copy") == 0) {
            r = add_copy(o, text, err);
        } else if (strcmp(flag, "volume") == 0) {
            r = cli_run_add_volume(o->cli->arena, o->run, text, cli_has_flag(o->cli, "image"), err);
        } else if (strcmp(flag, "fetch") == 0) {
            struct json_tree *artifact = add_member(o, artifacts, NULL, JSON_TREE_OBJECT);
            json_tree_set(artifact, "uri", text_of(o, text));
            if (text_starts_with(o->cli->words[0], "./") &&
                strcmp(o->cli->words[0] + 2, base_name(text)) == 0)
                set_true(o, artifact, "executable");
        } else {
            r = add_conditions(o, text, err);
        }
    }
    return r;
}

// ---- the program, and where it runs ----

// Copies the shell's variables. Only a job without GPUs keeps its choice of uncounted GPUs.
static void take_variables(const struct order *o)
{
    bool drops_gpus = json_tree_number(o->run, "gpus") > 0 || getenv(GPUS_VARIABLE) != NULL;
    const char *choice = NULL;
    for (char **one = environ; *one != NULL; one++) {
        bool names_gpus = variable_names_gpus(*one);
        if ((names_gpus && drops_gpus) || cli_app_withholds(o->cli, *one))
            continue;
        cli_run_add_variable(o->cli->arena, o->env, *one, NULL);
        if (names_gpus && !text_ends_with(*one, "=") &&
            !text_starts_with(*one, "CUDA_DEVICE_ORDER="))
            choice = *one;
    }
    if (choice != NULL)
        fprintf(stderr,
                "Warning: the job has no GPUs of its own, but gets your shell's %s. That may be "
                "another job's GPU. Use --gpus where agents count them, or unset the variable\n",
                cli_clean(o->cli->arena, choice));
}

// The elements run as if they had been started from this shell.
static int take_surroundings(const struct order *o, struct error *err)
{
    char *here = get_current_dir_name();
    if (here == NULL)
        return error_errno(err, -errno, "Cannot find the current directory");
    json_tree_set(o->body, "workDir", text_of(o, arena_strdup(o->cli->arena, here)));
    free(here);
    json_tree_set(o->run, "user", text_of(o, cli_membership_user(o->cli)));
    take_variables(o);
    return 0;
}

// Returns whether a file of that name is copied or fetched already.
static bool is_brought(const struct order *o, const char *name)
{
    for (size_t i = 0; i < o->cli->many_count; i++)
        if ((strcmp(o->cli->many_flags[i], "copy") == 0 ||
             strcmp(o->cli->many_flags[i], "fetch") == 0) &&
            strcmp(base_name(o->cli->many[i]), name) == 0)
            return true;
    return false;
}

// Warns of the traces of an unquoted $MESOS_JOB_INDEX, which the user's shell has expanded.
static void warn_of_lost_index(const struct cli *cli)
{
    const char *suspect = NULL;
    for (size_t i = 0; i < cli->word_count; i++) {
        const char *word = cli->words[i];
        size_t size = strlen(word);
        if (strstr(word, "{index}") != NULL || strstr(word, "MESOS_JOB_INDEX") != NULL)
            return;
        if (size == 0 || (strchr("._-=", word[size - 1]) != NULL && strspn(word, ".-/") < size))
            suspect = word;
    }
    if (suspect != NULL)
        fprintf(
            stderr,
            "Warning: your shell may have removed $MESOS_JOB_INDEX from '%s'. Write {index}, or "
            "use single quotes\n",
            cli_clean(cli->arena, suspect));
}

static int set_program(struct order *o, struct error *err)
{
    struct cli *cli = o->cli;
    struct json_tree *args = add_member(o, o->run, "args", JSON_TREE_ARRAY);
    const char *program = cli->words[0];
    bool is_relative = program[0] != '/' && strchr(program, '/') != NULL;
    int r = 0;
    const char *uploaded = o->directory != NULL && is_relative
                               ? cli_run_locate_program(cli, o->directory, program)
                               : NULL;
    // A program that is missing here may come out of an archive or an image.
    if (uploaded != NULL) {
        program = uploaded;
    } else if (o->is_in_sandbox && is_relative && access(program, F_OK) == 0) {
        if (!is_brought(o, base_name(program)))
            r = add_file(o, program, err);
        program = arena_printf(cli->arena, "./%s", base_name(program));
    } else if (program[0] == '\0' ||
               (!o->is_in_sandbox && is_relative && strpbrk(program, "{$") == NULL &&
                !cli_has_flag(cli, "after") && access(program, X_OK) < 0)) {
        return error_set(err, CLI_ERROR_USAGE, "'%s' is no program that can be executed", program);
    }
    json_tree_set(o->body, "name", text_of(o, base_name(program)));
    for (size_t i = 0; i < cli->word_count; i++)
        json_tree_add(args, text_of(o, i == 0 ? program : cli->words[i]));
    set_true(o, o->body, "expandArgs");
    if (json_tree_has(o->body, "array"))
        warn_of_lost_index(cli);
    return r;
}

// Turns {index} into the service's %a, and keeps a percent sign as it is.
static const char *make_pattern(const struct order *o, const char *path)
{
    static const char *const marks[][2] = {
        {"{index}", "%a"}, {"$MESOS_JOB_INDEX", "%a"}, {"${MESOS_JOB_INDEX}", "%a"},
        {"{id}", "%A"},    {"{rank}", "%t"},           {"%", "%%"}};
    AUTO_BUF struct buf out = BUF_INIT;
    while (*path != '\0') {
        size_t i = 0;
        while (i < ARRAY_COUNT(marks) && !text_starts_with(path, marks[i][0]))
            i++;
        if (i < ARRAY_COUNT(marks))
            buf_puts(&out, marks[i][1]);
        else
            buf_putc(&out, *path);
        path += i < ARRAY_COUNT(marks) ? strlen(marks[i][0]) : 1;
    }
    return arena_strdup(o->cli->arena, out.data);
}

static int set_network(const struct order *o, struct error *err)
{
    const char *name = cli_flag_value(o->cli, "network");
    if (name == NULL)
        return 0;
    if (!cli_has_flag(o->cli, "image"))
        return error_set(err, CLI_ERROR_USAGE,
                         "--network is for --image. Other jobs have the node's network");
    bool is_host = strcmp(name, "host") == 0;
    if (!is_host && strcmp(name, "bridge") != 0)
        return error_set(err, CLI_ERROR_USAGE, "--network must be host or bridge, not '%s'", name);
    struct json_tree *networks = add_member(o, o->run, "networks", JSON_TREE_ARRAY);
    json_tree_set(add_member(o, networks, NULL, JSON_TREE_OBJECT), "mode",
                  text_of(o, is_host ? "host" : "container/bridge"));
    return 0;
}

static int set_image(const struct order *o, struct error *err)
{
    const char *image = cli_flag_value(o->cli, "image");
    const char *runtime = cli_flag_value(o->cli, "runtime");
    const char *directory = cli_flag_value(o->cli, "workdir");
    if (directory != NULL && image == NULL)
        return error_set(err, CLI_ERROR_USAGE,
                         "--workdir is for --image. Other jobs start in your current directory");
    if (image != NULL && text_starts_with(image, "docker://"))
        image += strlen("docker://");
    if (image != NULL &&
        (image[0] == '.' || strchr(image, '#') != NULL || text_ends_with(image, ".sqsh")))
        return error_set(err, CLI_ERROR_USAGE,
                         "--image takes a name such as registry.example.org/app:1. For '%s', use "
                         "`sbatch --container-image`",
                         image);
    if (runtime != NULL || directory != NULL) {
        struct json_tree *container = add_member(o, o->run, "container", JSON_TREE_OBJECT);
        json_tree_set(container, "runtime", text_of(o, runtime != NULL ? runtime : "oci"));
        if (directory != NULL)
            json_tree_set(container, "workingDir", text_of(o, directory));
        if (image != NULL)
            json_tree_set(add_member(o, container, "docker", JSON_TREE_OBJECT), "image",
                          text_of(o, image));
    } else if (image != NULL) { // every release knows this form
        struct json_tree *ucr = add_member(o, o->run, "ucr", JSON_TREE_OBJECT);
        json_tree_set(add_member(o, ucr, "image", JSON_TREE_OBJECT), "id", text_of(o, image));
    }
    return set_network(o, err);
}

static void set_plain_flags(const struct order *o)
{
    static const char *const switches[] = {"singleton", "hold", "yields"};
    static const char *const texts[] = {"role", "qos", "stdout", "stderr"};
    const char *user = cli_flag_value(o->cli, "user");
    for (size_t i = 0; i < ARRAY_COUNT(switches); i++)
        if (cli_has_flag(o->cli, switches[i]))
            set_true(o, o->body, switches[i]);
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        const char *text = cli_flag_value(o->cli, texts[i]);
        if (text != NULL)
            json_tree_set(
                o->body, texts[i],
                text_of(o, text_starts_with(texts[i], "std") ? make_pattern(o, text) : text));
    }
    if (cli_has_flag(o->cli, "gpu-type"))
        json_tree_set(o->body, "gpuType", text_of(o, cli_flag_value(o->cli, "gpu-type")));
    if (user != NULL)
        json_tree_set(o->run, "user", text_of(o, user));
}

// With -o json and --wait, the one answer is the run as it has ended.
static int tell_submission(struct cli *cli, const struct json_tree *run, struct error *err)
{
    struct json_tree *ends = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    const char *id = cli_run_text(cli, run, "number");
    bool waits = cli_has_flag(cli, "wait");
    if (!cli_is_run_id(id))
        return error_set(err, CLI_ERROR_FAILED, "mesos-marathon's answer has no number");
    if (cli->output != CLI_JSON)
        cli_print("%s\n", id);
    else if (waits)
        cli_say(cli, "Submitted run %s", id);
    cli_flush();
    if (json_tree_has(run, "warning"))
        fprintf(stderr, "Warning: %s\n", cli_run_text(cli, run, "warning"));
    int r = waits ? cli_run_wait_for(cli, &id, 1, json_tree_has(run, "warning"), ends, err) : 0;
    if (cli->output == CLI_JSON)
        cli_app_put_json(cli, ends->count > 0 ? ends->first : run);
    return r;
}

// A uid without a name must still name a user, or the job would run as the service's, often root.
// Only members and submitters are refused for that, and the service knows their user by the login.
static int send_submission(const struct order *o, struct json_tree **ret_run, struct error *err)
{
    struct cli *cli = o->cli;
    int r = cli_app_ask(cli, "POST", "/v1/runs", cli_json_text(cli, o->body), ret_run, err);
    if (o->is_in_sandbox || cli_has_flag(cli, "user") || getpwuid(geteuid()) != NULL)
        return r;
    if (r == 0)
        fprintf(stderr,
                "Warning: your uid %u has no name here, so the job asks for the user '%s'. If "
                "the nodes know you by another name, give --user\n",
                (unsigned)geteuid(), cli_run_text(cli, *ret_run, "user"));
    if (r != CLI_ERROR_DENIED)
        return r;
    json_tree_remove(o->run, "user");
    return cli_app_ask(cli, "POST", "/v1/runs", cli_json_text(cli, o->body), ret_run, err);
}

int cli_run_submit(struct cli *cli, struct error *err)
{
    struct json_tree *answer;
    struct order o = {.cli = cli, .body = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL)};
    o.run = add_member(&o, o.body, "run", JSON_TREE_OBJECT);
    o.env = add_member(&o, o.run, "env", JSON_TREE_OBJECT);
    o.files = add_member(&o, o.body, "files", JSON_TREE_ARRAY);
    o.after = add_member(&o, o.body, "after", JSON_TREE_ARRAY);
    const char *project = NULL;
    if (!cli_has_flag(cli, "user") && cli_project_owner(cli, &project, err) < 0)
        return CLI_ERROR_USAGE;
    o.is_in_sandbox = project != NULL || cli_has_flag(cli, "sandbox") ||
                      cli_has_flag(cli, "copy") || cli_has_flag(cli, "fetch") ||
                      cli_has_flag(cli, "image") || mounts_in_sandbox(cli);
    int r = set_amounts(&o, err);
    if (r == 0 && !o.is_in_sandbox)
        r = take_surroundings(&o, err);
    if (r == 0)
        r = set_array(&o, err);
    if (r == 0)
        r = add_repeated(&o, err);
    if (r == 0)
        r = set_program(&o, err);
    if (r == 0)
        r = set_queue_flags(&o, err);
    if (r == 0)
        r = set_image(&o, err);
    if (r != 0)
        return r;
    set_plain_flags(&o);
    if ((r = cli_project_assign(cli, o.run, "user", err)) != 0)
        return r;
    if (o.directory != NULL && (r = cli_run_upload(cli, o.directory, o.body, err)) != 0)
        return r;
    r = send_submission(&o, &answer, err);
    if (r != 0)
        cli_run_withdraw_upload(cli, o.body);
    return r != 0 ? r : tell_submission(cli, answer, err);
}

// ---- changing ----

// Sets the limit. "0" is refused, since it could mean no limit, or an end at once.
static int set_new_time_limit(const struct order *o, struct error *err)
{
    const char *text = cli_flag_value(o->cli, "time");
    int64_t ns;
    if (text == NULL)
        return 0;
    if (strcmp(text, "none") == 0) {
        json_tree_set(o->body, "timeLimit", json_tree_new_integer(o->cli->arena, 0));
        return 0;
    }
    if (strcmp(text, "0") == 0 || (text_parse_duration(text, &ns, NULL) == 0 && ns == 0))
        return error_set(err, CLI_ERROR_USAGE,
                         "--time must be greater than 0. Use --time=none to remove the limit");
    return set_time_limit(o, o->body, "timeLimit", err);
}

static int make_update(struct order *o, struct error *err)
{
    struct cli *cli = o->cli;
    if (cli_has_flag(cli, "after")) {
        o->after = add_member(o, o->body, "after", JSON_TREE_ARRAY);
        json_tree_set(o->body, "afterAny", json_tree_new_bool(cli->arena, false));
    }
    int r = set_queue_flags(o, err);
    if (text_is_equal(cli_flag_value(cli, "account"), "none"))
        json_tree_set(o->body, "account", text_of(o, ""));
    if (text_is_equal(cli_flag_value(cli, "reservation"), "none"))
        json_tree_set(o->body, "reservation", text_of(o, ""));
    if (r == 0)
        r = set_new_time_limit(o, err);
    for (size_t i = 0; r == 0 && i < cli->many_count; i++)
        if (strcmp(cli->many_flags[i], "label") == 0)
            r = add_label(o, cli->many[i], err);
        else if (strcmp(cli->many[i], "none") != 0)
            r = add_conditions(o, cli->many[i], err);
    if (r == 0 && o->body->count == 0)
        return error_set(err, CLI_ERROR_USAGE, "Name something to change, such as --time=8hrs");
    return r;
}

int cli_run_update(struct cli *cli, struct error *err)
{
    struct order o = {.cli = cli, .body = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL)};
    struct json_tree *changes = json_tree_new(cli->arena, JSON_TREE_ARRAY, NULL);
    int r = cli_run_check_ids(cli, 0, err);
    if (r == 0)
        r = make_update(&o, err);
    if (r == 0)
        r = cli_run_change_all(cli, 0, cli_json_text(cli, o.body), changes, err);
    if (cli->output != CLI_JSON)
        JSON_TREE_FOREACH (changes, change)
            cli_say(cli, "Changed job %s", json_tree_text(change, "run"));
    else if (changes->count > 0)
        cli_app_put_json(cli, changes);
    return r;
}
