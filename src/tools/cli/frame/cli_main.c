// SPDX-License-Identifier: Apache-2.0
//
// Parses the command line, runs the command, and returns its exit status. Flags may appear anywhere
// after "mesos"; "--" ends them.

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "api/api.h"
#include "base/check.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/words.h"
#include "cli/frame/cli_spelling.h"
#include "cli/frame/cli_story.h"
#include "remote/cli_login_token.h"
#include "remote/cli_progress.h"

enum { WIDTH_MIN = 20 };

enum cli_exit cli_exit_status(int code)
{
    switch (code) {
    case CLI_ERROR_USAGE:
        return CLI_USAGE;
    case CLI_ERROR_UNREACHABLE:
        return CLI_UNREACHABLE;
    case CLI_ERROR_NOT_FOUND:
        return CLI_NOT_FOUND;
    case CLI_ERROR_AMBIGUOUS:
        return CLI_AMBIGUOUS;
    case CLI_ERROR_DENIED:
        return CLI_DENIED;
    default:
        return CLI_FAILED;
    }
}

// ---- flags ----

// Returns CLI_FLAGS_MAX if the command has no such flag.
static size_t flag_index(const struct cli_command *command, const char *name)
{
    for (size_t i = 0; i < CLI_FLAGS_MAX && command->flags[i].name != NULL; i++)
        if (strcmp(command->flags[i].name, name) == 0)
            return i;
    return CLI_FLAGS_MAX;
}

const char *cli_flag_if_taken(const struct cli *cli, const char *name)
{
    size_t i = flag_index(cli->command, name);
    return i < CLI_FLAGS_MAX ? cli->flags[i] : NULL;
}

const char *cli_flag_value(const struct cli *cli, const char *name)
{
    // cli_confirm may ask for a flag that the command lacks.
    CHECK(flag_index(cli->command, name) < CLI_FLAGS_MAX || strcmp(name, "yes") == 0);
    return cli_flag_if_taken(cli, name);
}

bool cli_has_flag(const struct cli *cli, const char *name)
{
    return cli_flag_value(cli, name) != NULL;
}

void cli_imply_flag(struct cli *cli, const char *name)
{
    if (!cli_has_flag(cli, name))
        cli->flags[flag_index(cli->command, name)] = "";
}

// The parser's state.
struct parse {
    struct cli *cli;
    char **at; // the next word
    bool flags_ended;
    bool wants_help;
    const char *output;            // as given
    const struct cli_group *group; // the nameless one, until a word names another
    struct error *err;
};

static const struct cli_flag *find_flag(const struct parse *p, const char *name, size_t size,
                                        char letter)
{
    const struct cli_flag *flag;
    for (size_t i = 0; (flag = cli_flag_at(p->cli->command, i)) != NULL; i++)
        if (letter != 0 ? flag->letter == letter
                        : strlen(flag->name) == size && strncmp(flag->name, name, size) == 0)
            break;
    return flag;
}

static int check_choice(const struct parse *p, const char *what, const char *choices,
                        const char *value)
{
    AUTO_FREE char *copy = mem_strdup(choices);
    char *rest = copy;
    for (char *choice; (choice = strsep(&rest, " ")) != NULL;)
        if (strcmp(choice, value) == 0)
            return 0;
    return error_set(p->err, CLI_ERROR_USAGE, "%s: '%s' is none of: %s", what, value, choices);
}

static int set_flag(struct parse *p, const struct cli_flag *flag, const char *value)
{
    struct cli *cli = p->cli;
    const char *name = arena_printf(cli->arena, "--%s", flag->name);
    if (value != NULL && flag->choices != NULL) {
        int r = check_choice(p, name, flag->choices, value);
        if (r != 0)
            return r;
    }
    if (value != NULL && value[0] == '\0')
        return error_set(p->err, CLI_ERROR_USAGE, "%s: its value is empty", name);
    bool was_given = false;
    if (strcmp(flag->name, "help") == 0) {
        p->wants_help = true;
    } else if (flag == &cli_global_flags[0]) {
        was_given = cli->master != NULL;
        cli->master = value;
    } else if (flag == &cli_global_flags[1]) {
        was_given = p->output != NULL;
        p->output = value;
    } else if (flag == &cli_global_flags[2]) {
        cli->ids_only = true;
    } else {
        size_t i = flag_index(cli->command, flag->name);
        was_given = cli->flags[i] != NULL && flag->value != NULL && flag->kind != CLI_TEXTS;
        if (flag->kind == CLI_TEXTS) {
            cli->many_flags[cli->many_count] = flag->name;
            cli->many[cli->many_count++] = value;
        }
        cli->flags[i] = value != NULL ? value : "";
    }
    return was_given ? error_set(p->err, CLI_ERROR_USAGE, "%s is given twice", name) : 0;
}

static const char *command_name(const struct parse *p)
{
    const char *name = p->cli->command != NULL ? p->cli->command->name : p->group->name;
    return name != NULL ? arena_printf(p->cli->arena, "mesos %s", name) : "mesos";
}

// Returns a hint like "; is 'list' meant?" with the most similar name, or "".
static const char *guess(const struct parse *p, const struct json_tree *names, const char *word)
{
    const char *like = cli_spelling_find_like(names, word);
    return like != NULL ? arena_printf(p->cli->arena, "; is '%s' meant?", like) : "";
}

static void add_name(const struct parse *p, struct json_tree *names, const char *name)
{
    json_tree_set(names, name, json_tree_new(p->cli->arena, JSON_TREE_NULL, NULL));
}

// Returns what to do in place of a flag of `docker compose`, or NULL.
static const char *find_flag_hint(const char *command, const char *flag)
{
    static const struct {
        const char *command, *flags, *hint;
    } hints[] = {
        {"mesos app logs", "-p --previous", "--all includes the instances that have ended"},
        {"mesos app stats", "--no-stream", "it measures once, and `watch` repeats it"},
        {"mesos app stop", "-t --timeout", "the grace period is part of the definition"},
        {"mesos app exec", "--index", "--instance chooses an instance"},
        {"mesos app run", "-d --detach -v --volume", "use `mesos job submit --image`"},
        {"mesos app deploy", "-d --detach", "without --wait, it returns at once"},
        {"mesos app deploy", "--build", "run `docker compose build --push` first"},
        {"mesos app deploy", "--force-recreate", "use `mesos app restart APP`"},
        {"mesos app deploy", "--remove-orphans", "--yes deletes the services that the file lacks"},
        {"mesos app deploy", "--project-name", "--stack names the stack"},
        {"mesos app delete", "-v --volumes", "`mesos volume remove` destroys a volume"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(hints); i++)
        if (strcmp(command, hints[i].command) == 0 && words_have(hints[i].flags, flag))
            return hints[i].hint;
    return NULL;
}

static int unknown_flag(const struct parse *p, const char *word)
{
    const char *hint = find_flag_hint(command_name(p), word);
    if (hint != NULL)
        return error_set(p->err, CLI_ERROR_USAGE, "`%s` has no flag '%s'; %s", command_name(p),
                         word, hint);
    const struct cli_flag *flag;
    struct json_tree *names = json_tree_new(p->cli->arena, JSON_TREE_OBJECT, NULL);
    for (size_t i = 0; (flag = cli_flag_at(p->cli->command, i)) != NULL; i++)
        add_name(p, names, arena_printf(p->cli->arena, "--%s", flag->name));
    return error_set(p->err, CLI_ERROR_USAGE, "`%s` has no flag '%s'%s", command_name(p), word,
                     text_starts_with(word, "--") ? guess(p, names, word) : "");
}

// Docker's --pull has a policy as its value, and the flag here is its "always".
static int take_pull(struct parse *p, const struct cli_flag *flag, const char *policy)
{
    if (policy == NULL && *p->at != NULL && words_have("always missing never", *p->at))
        policy = *p->at++;
    if (policy == NULL || strcmp(policy, "always") == 0)
        return set_flag(p, flag, NULL);
    return error_set(p->err, CLI_ERROR_USAGE,
                     "--pull takes only 'always'. To keep the images, leave it out");
}

// --name, --name=value, --name value
static int take_long(struct parse *p, char *word)
{
    const char *equals = strchr(word, '=');
    size_t size = equals != NULL ? (size_t)(equals - word - 2) : strlen(word) - 2;
    const struct cli_flag *flag = find_flag(p, word + 2, size, 0);
    if (flag == NULL)
        return unknown_flag(p, arena_strndup(p->cli->arena, word, size + 2));
    if (strcmp(flag->name, "pull") == 0 && strcmp(p->cli->command->name, "app deploy") == 0)
        return take_pull(p, flag, equals != NULL ? equals + 1 : NULL);
    if (flag->value == NULL) {
        return equals == NULL
                   ? set_flag(p, flag, NULL)
                   : error_set(p->err, CLI_ERROR_USAGE, "--%s takes no value", flag->name);
    }
    if (equals != NULL)
        return set_flag(p, flag, equals + 1);
    if (*p->at == NULL) {
        return error_set(p->err, CLI_ERROR_USAGE, "--%s wants a value: %s", flag->name,
                         flag->value);
    }
    return set_flag(p, flag, *p->at++);
}

// -f, -fi, -n5, -n 5
static int take_short(struct parse *p, char *word)
{
    struct cli *cli = p->cli;
    bool has_file = *p->at != NULL && ((*p->at)[0] != '-' || (*p->at)[1] == '\0');
    if (cli->command != NULL && cli->command->takes_files && strcmp(word, "-f") == 0 && has_file) {
        cli->many_flags[cli->many_count] = "file";
        cli->many[cli->many_count++] = *p->at++;
        return 0;
    }
    for (char *at = word + 1; *at != '\0'; at++) {
        const struct cli_flag *flag = find_flag(p, NULL, 0, *at);
        if (flag == NULL)
            return unknown_flag(p, (char[]){'-', *at, '\0'});
        if (flag->value == NULL) {
            int r = set_flag(p, flag, NULL);
            if (r != 0)
                return r;
            continue;
        }
        if (at[1] != '\0')
            return set_flag(p, flag, at[1] == '=' ? at + 2 : at + 1);
        if (*p->at == NULL)
            return error_set(p->err, CLI_ERROR_USAGE, "-%c wants a value: %s", *at, flag->value);
        return set_flag(p, flag, *p->at++);
    }
    return 0;
}

// ---- words ----

// What people know from other tools.
static const char *find_synonym(const char *line)
{
    static const char *const synonyms[][2] = {
        {"mesos app diff", "app deploy --dry-run"},
        {"mesos app plan", "app deploy --dry-run"},
        {"mesos app shell", "app exec"},
        {"mesos app history", "app versions"},
        {"mesos app status", "app info"},
        {"mesos app undo", "app rollback"},
        {"mesos app revert", "app rollback"},
        {"mesos job retry", "job requeue --failed"},
        {"mesos job status", "job info"},
        {"mesos job why", "job info"},
        {"mesos machine info", "agent info"},
        {"mesos node", "agent"},
        {"mesos cluster status", "status"},
        {"mesos cluster info", "status"},
        {"mesos health", "status"},
        {"mesos certificates", "machine list"},
        {"mesos app remove", "app delete"},
        {"mesos app forward", "app port-forward APP PORT"},
        {"mesos app tunnel", "app port-forward APP PORT"},
        {"mesos app up", "app deploy"},
        {"mesos app down", "app delete STACK"},
        {"mesos ps", "app list` or `mesos job list"},
        {"mesos ls", "app list` or `mesos job list"},
        {"mesos up", "app deploy --wait"},
        {"mesos down", "app delete STACK"},
        {"mesos version", "--version"},
        {"mesos app config", "app check compose.yaml"},
        {"mesos app cp",
         "app exec APP cat FILE >COPY` or `mesos app exec APP sh -c 'cat >FILE' <COPY"},
        {"mesos app top", "app stats APP` or `mesos app exec APP ps"},
        {"mesos app pull", "app deploy --pull"},
        {"mesos app port", "app info APP"},
        {"mesos job delete", "job remove"},
        {"mesos job rerun", "job requeue"},
        {"mesos volume delete", "volume remove"},
        {"mesos volume backup", "volume export"},
        {"mesos volume restore", "volume import"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(synonyms); i++)
        if (strcmp(line, synonyms[i][0]) == 0)
            return synonyms[i][1];
    return NULL;
}

// Returns the commands whose group the user may have left out, or NULL.
static const char *find_in_groups(struct arena *arena, const char *word)
{
    const char *earlier = NULL, *last = NULL;
    for (const struct cli_group *group = cli_groups; group->name != NULL; group++) {
        const struct cli_command *one = cli_command_find(group, word);
        if (one == NULL || strcmp(cli_command_word(one), word) != 0)
            continue;
        earlier = earlier != NULL ? arena_printf(arena, "%s, %s", earlier, last) : last;
        last = arena_printf(arena, "`mesos %s`", one->name);
    }
    return earlier != NULL ? arena_printf(arena, "%s or %s", earlier, last) : last;
}

static const char *guess_command(const struct parse *p, const char *line, const char *word)
{
    struct arena *arena = p->cli->arena;
    const char *synonym = find_synonym(line);
    const char *others = p->group->name == NULL ? find_in_groups(arena, word) : NULL;
    if (p->group->name == NULL && words_have("compose docker-compose stack", word))
        return "; `mesos app` takes Compose files. For up: `mesos app deploy --wait`. "
               "For ps, logs and down: `mesos app info`, `logs` and `delete`, with the stack's "
               "name";
    if (text_is_equal(p->group->name, "secret") && words_have("get show cat", word))
        return "; only its owner's tasks can read a secret. `mesos secret list` shows the names";
    if (synonym != NULL)
        return arena_printf(arena, "; is `mesos %s` meant?", synonym);
    if (others != NULL)
        return arena_printf(arena, "; is %s meant?", others);
    struct json_tree *names = json_tree_new(arena, JSON_TREE_OBJECT, NULL);
    for (size_t i = 0; p->group->name == NULL && cli_groups[i].name != NULL; i++)
        add_name(p, names, cli_groups[i].name);
    for (const struct cli_command *one = p->group->commands; one->name != NULL; one++)
        add_name(p, names, cli_command_word(one));
    const char *like = guess(p, names, word);
    if (like[0] != '\0' || p->group->name == NULL)
        return like;
    return arena_printf(arena, "; `%s` lists its commands", command_name(p));
}

static int unknown_command(const struct parse *p, const char *word)
{
    const char *line = arena_printf(p->cli->arena, "%s %s", command_name(p), word);
    return error_set(p->err, CLI_ERROR_USAGE, "There is no command `%s`%s", line,
                     guess_command(p, line, word));
}

// Takes a word of the command's name. Global flags may come before and between such words.
static int take_name(struct parse *p, const char *word)
{
    if (p->group->name == NULL && cli_group_find(word) != NULL) {
        p->group = cli_group_find(word);
        return 0;
    }
    p->cli->command = cli_command_find(p->group, word);
    return p->cli->command != NULL ? 0 : unknown_command(p, word);
}

static int take_word(struct parse *p, char *word)
{
    struct cli *cli = p->cli;
    if (cli->command == NULL)
        return take_name(p, word);
    if (word[0] == '\0' && !cli->command->passes_rest)
        return error_set(p->err, CLI_ERROR_USAGE, "`%s`: a word is empty", command_name(p));
    cli->words[cli->word_count++] = word;
    if (cli->command->passes_rest) {
        // That was TASK, or the program. All remaining words belong to the program to run.
        if (cli->command->words[0].kind == CLI_TASK && *p->at != NULL && strcmp(*p->at, "--") == 0)
            p->at++;
        while (*p->at != NULL)
            cli->words[cli->word_count++] = *p->at++;
    }
    return 0;
}

// Docker names a service apart from its stack: `logs web`, `scale web=2`. Returns a hint, or NULL.
static const char *find_service_hint(const struct cli *cli)
{
    const struct cli_word *words = cli->command->words;
    if (cli->word_count == 0 || cli->word_count > 2 || !text_is_equal(words[0].name, "APP"))
        return NULL;
    const char *last = cli->words[cli->word_count - 1], *equals = strchr(last, '=');
    if (strcmp(cli->command->name, "app scale") == 0 && equals != NULL)
        return arena_printf(cli->arena, "mesos app scale %s/%.*s %s",
                            cli->word_count > 1 ? cli->words[0] : "STACK", (int)(equals - last),
                            last, equals + 1);
    return words[1].name == NULL && cli->word_count > 1 && strchr(cli->words[0], '/') == NULL
               ? arena_printf(cli->arena, "mesos %s %s/%s", cli->command->name, cli->words[0], last)
               : NULL;
}

static int check_words(const struct parse *p)
{
    const struct cli *cli = p->cli;
    const struct cli_word *words = cli->command->words;
    const char *hint = find_service_hint(cli);
    size_t i = 0;
    if (hint != NULL)
        return error_set(p->err, CLI_ERROR_USAGE,
                         "`%s` does not take '%s'; for a stack's service, write `%s`",
                         command_name(p), cli->words[cli->word_count - 1], hint);
    for (; i < CLI_WORDS_MAX && words[i].name != NULL; i++) {
        if (i >= cli->word_count) {
            return words[i].is_optional ? 0
                                        : error_set(p->err, CLI_ERROR_USAGE, "`%s` wants %s",
                                                    command_name(p), words[i].name);
        }
        if (words[i].choices != NULL) {
            int r = check_choice(p, words[i].name, words[i].choices, cli->words[i]);
            if (r != 0)
                return r;
        }
        if (words[i].is_many)
            return 0;
    }
    return i >= cli->word_count ? 0
                                : error_set(p->err, CLI_ERROR_USAGE, "`%s` does not take '%s'",
                                            command_name(p), cli->words[i]);
}

int cli_parse(struct cli *cli, int argc, char **argv, bool *ret_help, struct error *err)
{
    struct parse p = {.cli = cli, .at = argv + 1, .group = cli_group_find(NULL), .err = err};
    int r = 0;
    cli->words = arena_calloc(cli->arena, (size_t)argc + 1, sizeof(cli->words[0]));
    cli->flags = arena_calloc(cli->arena, CLI_FLAGS_MAX, sizeof(cli->flags[0]));
    cli->many = arena_calloc(cli->arena, (size_t)argc + 1, sizeof(cli->many[0]));
    cli->many_flags = arena_calloc(cli->arena, (size_t)argc + 1, sizeof(cli->many_flags[0]));
    while (r == 0 && *p.at != NULL && !p.wants_help) {
        char *word = *p.at++;
        if (p.flags_ended || word[0] != '-' || word[1] == '\0')
            r = take_word(&p, word);
        else if (strcmp(word, "--") == 0)
            p.flags_ended = true;
        else
            r = word[1] == '-' ? take_long(&p, word) : take_short(&p, word);
    }
    *ret_help = p.wants_help || (r == 0 && cli->command == NULL);
    if (cli->command == NULL)
        cli->words[0] = (char *)(uintptr_t)p.group->name;
    if (r != 0 || *ret_help)
        return r;
    cli->name = cli->command->name;
    cli->service = cli_flag_if_taken(cli, "service");
    cli->takes_force = flag_index(cli->command, "force") < CLI_FLAGS_MAX;
    if (p.output != NULL)
        cli->output = strcmp(p.output, "json") == 0 ? CLI_JSON : CLI_TABLE;
    else if (cli->config.is_json && cli_command_follows_setting(cli->command))
        cli->output = CLI_JSON;
    return check_words(&p);
}

// ---- the run ----

static void look_at_terminal(struct cli *cli)
{
    const char *no_color = getenv("NO_COLOR");
    const char *term = getenv("TERM");
    struct winsize size;
    if (!isatty(STDOUT_FILENO))
        return;
    cli->has_colours =
        (no_color == NULL || no_color[0] == '\0') && !(term != NULL && strcmp(term, "dumb") == 0);
    if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0)
        cli->width = size.ws_col > WIDTH_MIN ? size.ws_col : WIDTH_MIN;
}

static int complain(struct cli *cli, int code, const struct error *err)
{
    fflush(stdout);
    fprintf(stderr, "mesos: %s\n", cli_clean(cli->arena, err->text));
    if (cli->command != NULL && cli->command->runs_program)
        return CLI_NOT_RUN;
    return (int)cli_exit_status(code);
}

static int run(struct cli *cli, int argc, char **argv)
{
    struct error err = {0};
    struct error config_err = {0};
    bool wants_help = false;
    int config_code = cli_config_read(cli->arena, &cli->config, &config_err);
    int r = cli_parse(cli, argc, argv, &wants_help, &err);
    if (r < 0) {
        int status = complain(cli, CLI_ERROR_USAGE, &err);
        fprintf(stderr, "See `mesos%s%s --help`\n", cli->command != NULL ? " " : "",
                cli->command != NULL ? cli->command->name : "");
        return status;
    }
    if (wants_help) {
        AUTO_BUF struct buf out = BUF_INIT;
        if (cli->command != NULL)
            cli_put_help(cli->command, cli->width, &out);
        else
            cli_put_overview(cli->words[0], cli->width, &out);
        cli_write(out.data, out.size);
        cli_flush();
        return argc == 1 ? CLI_USAGE : CLI_DONE; // a bare `mesos` is a usage error
    }
    if (config_code < 0 && !cli->command->needs_no_master)
        return complain(cli, config_code, &config_err);
    if (config_code < 0 && cli->command->edits_config)
        fprintf(stderr, "mesos: %s\n", cli_clean(cli->arena, config_err.text));
    if (!cli->command->needs_no_master && (r = cli_login_token_apply(cli, &err)) < 0)
        return complain(cli, r, &err);
    cli_apply_config(cli);
    cli_progress_begin(cli);
    r = cli_story_run(cli, &err);
    cli_progress_end();
    cli_flush();
    return r < 0 ? complain(cli, r, &err) : r;
}

int cli_main(const struct cli_group *groups, int argc, char **argv)
{
    cli_groups = groups;
    fd_fill_standard(O_RDONLY);
    if (argc == 2 && strcmp(argv[1], "--version") == 0) {
        fputs(VERSION_LINE, stdout);
        return CLI_DONE;
    }
    struct cli cli = {.arena = arena_new(0, 0)};
    look_at_terminal(&cli);
    cli.http = cli_http_new();
    int status = run(&cli, argc, argv);
    cli.http = cli_http_free(cli.http);
    cli.arena = arena_free(cli.arena);
    return status;
}
