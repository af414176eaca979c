// SPDX-License-Identifier: Apache-2.0
//
// The `mesos image` commands. With --agent they use that agent's endpoints. Otherwise they run
// mesos-image on a local store.

#include <errno.h>
#include <spawn.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/cli_commands.h"
#include "container/image_use.h"
#include "env/machine.h"
#include "remote/cli_progress.h"
#include "wire/json_tree.h"

#define PRUNED "Removed the images that no container has"

// ---- a store on this machine ----

// Returns its exit status. It has told of a failure itself.
static int await_helper(const char *path, char *const *arguments, struct error *err)
{
    pid_t child;
    int status;
    int code = posix_spawn(&child, path, NULL, NULL, arguments, environ);
    if (code != 0)
        return error_set(err, CLI_ERROR_FAILED, "Failed to start mesos-image: %s", strerror(code));
    if (waitpid(child, &status, 0) < 0 || !WIFEXITED(status))
        return error_set(err, CLI_ERROR_FAILED, "mesos-image was interrupted");
    return WEXITSTATUS(status);
}

// Becomes mesos-image, unless there is JSON to print after it.
static int run_helper(struct cli *cli, const char *command, struct error *err)
{
    const char *store = cli_flag_value(cli, "store");
    const char **arguments = arena_calloc(cli->arena, cli->word_count + 5, sizeof(*arguments));
    bool is_list = strcmp(command, "list") == 0;
    size_t count = 0;
    arguments[count++] = "mesos-image";
    arguments[count++] = command;
    arguments[count++] = arena_printf(cli->arena, "--docker_store_dir=%s",
                                      store != NULL ? store : IMAGE_STORE_DEFAULT);
    if (cli->output == CLI_JSON && is_list)
        arguments[count++] = "--show";
    for (size_t i = 0; i < cli->word_count; i++)
        arguments[count++] = cli->words[i];
    AUTO_FREE char *folder = machine_find_folder("libexec/mesos", "mesos-image");
    const char *path = arena_printf(cli->arena, "%s/mesos-image", folder);
    if (cli->output == CLI_JSON && !is_list)
        return await_helper(path, (char *const *)(uintptr_t)arguments, err);
    execv(path, (char *const *)(uintptr_t)arguments);
    return error_set(err, CLI_ERROR_FAILED, "Failed to start mesos-image: %s", strerror(errno));
}

// ---- an agent ----

static int ask(struct cli *cli, const struct address *agent, const char *method, const char *target,
               struct cli_answer *ret_answer, struct error *err)
{
    struct cli_request request = {.method = method, .address = agent, .target = target};
    return cli_agent_ask(cli, &request, ret_answer, err);
}

static int get_images(struct cli *cli, const struct address *agent, struct cli_answer *ret_answer,
                      struct json_tree **ret_json, struct error *err)
{
    int r = ask(cli, agent, "GET", "/images", ret_answer, err);
    if (r == 0 && json_tree_read(cli->arena, ret_answer->body, ret_answer->size, ret_json, err) < 0)
        r = cli_wrap(err, CLI_ERROR_FAILED, "The agent's answer cannot be read");
    return r;
}

static int run_image_list(struct cli *cli, struct error *err)
{
    static const struct cli_column columns[] = {{"IMAGE", CLI_COLUMN_TEXT},
                                                {"LAYERS", CLI_COLUMN_NUMBER},
                                                {"SIZE", CLI_COLUMN_NUMBER},
                                                {"CONTAINERS", CLI_COLUMN_NUMBER}};
    struct address agent;
    struct cli_answer answer;
    struct json_tree *json;
    if (!cli_has_flag(cli, "agent"))
        return run_helper(cli, "list", err);
    int r = cli_find_agent_address(cli, cli_flag_value(cli, "agent"), &agent, err);
    if (r == 0)
        r = get_images(cli, &agent, &answer, &json, err);
    if (r != 0)
        return r;
    if (cli->output == CLI_JSON) {
        cli_print("%s\n", answer.body);
        return 0;
    }
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    JSON_TREE_FOREACH (json_tree_get(json, "images"), one) {
        cli_table_add(table, json_tree_text(one, "name"));
        cli_table_addf(table, "%.0f", json_tree_number(one, "layers"));
        cli_table_add(table, cli_text_bytes(cli->arena, (uint64_t)json_tree_number(one, "size")));
        cli_table_addf(table, "%.0f", json_tree_number(one, "containers"));
    }
    cli_table_print_or(table, "There are no images");
    JSON_TREE_FOREACH (json_tree_get(json, "pulls"), one)
        cli_say(cli, "%s is being pulled: %s", json_tree_text(one, "name"),
                json_tree_text(one, "progress"));
    return 0;
}

// Returns how far its pull is, or NULL if there is none.
static const char *find_progress(const struct json_tree *json, const char *name)
{
    JSON_TREE_FOREACH (json_tree_get(json, "pulls"), one)
        if (strcmp(json_tree_text(one, "name"), name) == 0)
            return json_tree_text(one, "progress");
    return NULL;
}

// A pull may outlast the connection's idle timeout. Then the request is repeated: it joins the
// running pull, or returns its result at once.
static int pull_one(struct cli *cli, const struct address *agent, const char *name,
                    struct error *err)
{
    AUTO_BUF struct buf target = BUF_INIT;
    struct cli_answer answer;
    struct json_tree *json;
    buf_puts(&target, "/images/pull?name=");
    text_percent_encode(&target, name);
    bool is_last = false;
    cli_progress(cli, "Pulling %s", name);
    int r = ask(cli, agent, "POST", target.data, &answer, err);
    while (r == CLI_ERROR_UNREACHABLE && !is_last &&
           get_images(cli, agent, &answer, &json, NULL) == 0) {
        const char *progress = find_progress(json, name);
        is_last = progress == NULL;
        if (!is_last)
            cli_progress(cli, "Pulling %s: %s", name, progress);
        r = ask(cli, agent, "POST", target.data, &answer, err);
    }
    cli_progress_end();
    if (r == 0)
        cli_done(cli, "image", name, "pulled", "Pulled %s", name);
    return r;
}

static int run_image_pull(struct cli *cli, struct error *err)
{
    struct address agent;
    if (!cli_has_flag(cli, "agent")) {
        int r = run_helper(cli, "pull", err);
        for (size_t i = 0; r == 0 && i < cli->word_count; i++)
            cli_done(cli, "image", cli->words[i], "pulled", "Pulled %s", cli->words[i]);
        return r;
    }
    int r = cli_find_agent_address(cli, cli_flag_value(cli, "agent"), &agent, err);
    for (size_t i = 0; r == 0 && i < cli->word_count; i++)
        r = pull_one(cli, &agent, cli->words[i], err);
    return r;
}

static int run_image_prune(struct cli *cli, struct error *err)
{
    struct address agent;
    if (!cli_has_flag(cli, "agent")) {
        const char *store = cli_flag_value(cli, "store");
        int r = run_helper(cli, "prune", err);
        if (r == 0)
            cli_done(cli, "store", store != NULL ? store : IMAGE_STORE_DEFAULT, "pruned", PRUNED);
        return r;
    }
    int r = cli_find_agent_address(cli, cli_flag_value(cli, "agent"), &agent, err);
    if (r != 0)
        return r;
    Mesos__V1__Agent__Call__PruneImages body = MESOS__V1__AGENT__CALL__PRUNE_IMAGES__INIT;
    body.excluded_images =
        arena_calloc(cli->arena, cli->word_count + 1, sizeof(*body.excluded_images));
    for (size_t i = 0; i < cli->word_count; i++) {
        Mesos__V1__Image *image = WIRE_NEW(cli->arena, Mesos__V1__Image, mesos__v1__image);
        image->type = MESOS__V1__IMAGE__TYPE__DOCKER;
        image->docker = WIRE_NEW(cli->arena, Mesos__V1__Image__Docker, mesos__v1__image__docker);
        image->docker->name = cli->words[i];
        body.excluded_images[body.n_excluded_images++] = image;
    }
    r = cli_agent_call(cli, &agent, AGENT_CALL(PRUNE_IMAGES, .prune_images = &body), NULL, err);
    if (r == 0)
        cli_done(cli, "agent", cli_flag_value(cli, "agent"), "pruned", PRUNED);
    return r;
}

// ---- the commands ----

#define IMAGE_FLAGS                                                                                \
    {                                                                                              \
        {'a', "agent", "AGENT", "Use the images of this agent.", NULL, CLI_AGENT},                 \
        {                                                                                          \
            0, "store", "DIR",                                                                     \
                "Use this local image store if --agent is not given. Default: "                    \
                "/var/lib/mesos/images.",                                                          \
                NULL, CLI_FILE                                                                     \
        }                                                                                          \
    }

const struct cli_command cli_image_commands[] = {
    {.name = "image list",
     .summary = "List images, and how many containers use each.",
     .help = "SIZE is the download size of the image's layers. Images can share layers. With -o "
             "json, an agent's answer is one object. A local store gives one object per image and "
             "no array, so an empty store gives nothing.",
     .flags = IMAGE_FLAGS,
     .examples = {{"image list --agent=S3", "on one agent"},
                  {"image list --store=/var/lib/mesos/images", "in a local store"}},
     .has_output = true,
     .needs_no_master = true,
     .run = run_image_list},
    {.name = "image pull",
     .summary = "Pull images before tasks need them.",
     .help = "The command checks the registry even if the image is cached, because the name may "
             "point to a newer image. It downloads only the missing layers.",
     .words = {MANY("IMAGE", CLI_TEXT, false)},
     .flags = IMAGE_FLAGS,
     .examples = {{"image pull --agent=S3 nginx:1.27",
                   "let the first task start without a download"}},
     .needs_no_master = true,
     .has_output = true,
     .run = run_image_pull},
    {.name = "image prune",
     .summary = "Remove the images that no container uses.",
     .help = "The images that you name are kept.",
     .words = {MANY("IMAGE", CLI_TEXT, true)},
     .flags = IMAGE_FLAGS,
     .examples = {{"image prune --agent=S3 debian:12",
                   "remove all unused images except debian:12"}},
     .needs_no_master = true,
     .has_output = true,
     .run = run_image_prune},
    {0},
};
