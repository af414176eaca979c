// SPDX-License-Identifier: Apache-2.0
//
// Generates completion scripts for bash, zsh and fish from the tables of commands. The scripts get
// ids from the master when they need them, as in `mesos agent list -q`.

#include <string.h>

#include "cli/frame/cli_commands.h"

// The values to offer: the choices themselves, or a kind like "=agent" that the shell asks for.
// "=file" stands for the names of local files.
static const char *source_of(enum cli_kind kind, const char *choices)
{
    static const char *const sources[] = {
        [CLI_TEXT] = "",        [CLI_TEXTS] = "",
        [CLI_AGENT] = "=agent", [CLI_FRAMEWORK] = "=framework",
        [CLI_TASK] = "=task",   [CLI_ROLE] = "=role",
        [CLI_FILE] = "=file",   [CLI_CHOICE] = "",
    };
    return choices != NULL ? choices : sources[kind];
}

static void put_words(const struct cli_group *group, struct buf *out)
{
    for (const struct cli_command *one = group->commands; one->name != NULL; one++)
        buf_printf(out, "%s%s", one != group->commands ? " " : "", cli_command_word(one));
}

// ---- bash, and zsh through its bash emulation ----

// Writes a `case` branch for each flag ("command:flag") and word ("command:0") with known values.
static void put_bash_values(const struct cli_command *command, struct buf *out)
{
    const struct cli_flag *flag;
    for (size_t i = 0; (flag = cli_flag_at(command, i)) != NULL; i++) {
        const char *source = source_of(flag->kind, flag->choices);
        if (flag->value == NULL || source[0] == '\0')
            continue;
        buf_printf(out, "    \"%s:--%s\"", command->name, flag->name);
        if (flag->letter != 0)
            buf_printf(out, " | \"%s:-%c\"", command->name, flag->letter);
        buf_printf(out, ") echo \"%s\" ;;\n", source);
    }
    for (size_t i = 0; i < CLI_WORDS_MAX && command->words[i].name != NULL; i++) {
        const struct cli_word *word = &command->words[i];
        const char *source = source_of(word->kind, word->choices);
        if (source[0] != '\0')
            buf_printf(out, "    \"%s:%zu\"%s) echo \"%s\" ;;\n", command->name, i,
                       word->is_many ? "*" : "", source);
    }
}

static const char bash_tail[] =
    "    esac\n"
    "}\n"
    "_mesos() {\n"
    "    local current=${COMP_WORDS[COMP_CWORD]} group= command= previous= place=0 i word values\n"
    "    local -a master=()\n"
    "    # \"--flag=value\" comes in three words.\n"
    "    for ((i = 1; i < COMP_CWORD; i++)); do\n"
    "        word=${COMP_WORDS[i]}\n"
    "        [ \"$word\" = = ] && continue\n"
    "        if [ -n \"$previous\" ]; then\n"
    "            case $previous in --master | -m) master=(--master \"$word\") ;; esac\n"
    "            previous=\n"
    "        elif [[ $word == -* ]]; then\n"
    "            case \" $(_mesos_flags \"${group:+$group }$command\") --master= --output= \" in\n"
    "            *\" $word= \"*) previous=$word ;;\n"
    "            *) [ -n \"$(_mesos_values \"${group:+$group }$command:$word\")\" ] && "
    "previous=$word\n"
    "               [ \"$word\" = -m ] && previous=$word ;;\n"
    "            esac\n"
    "        elif [ -z \"$command\" ] && [ -z \"$group\" ] && [ -n \"$(_mesos_names \"$word\")\" "
    "]; then\n"
    "            group=$word\n"
    "        elif [ -z \"$command\" ]; then\n"
    "            command=$word\n"
    "        else\n"
    "            place=$((place + 1))\n"
    "        fi\n"
    "    done\n"
    "    [ \"$current\" = = ] && current=\n"
    "    if [ -n \"$previous\" ]; then\n"
    "        values=$(_mesos_values \"${group:+$group }$command:$previous\")\n"
    "    elif [[ $current == -* ]]; then\n"
    "        values=$(_mesos_flags \"${group:+$group }$command\")\n"
    "        [ -n \"$command\" ] || values=\"--master= --help --version\"\n"
    "    elif [ -z \"$command\" ]; then\n"
    "        values=$(_mesos_names \"$group\")\n"
    "    else\n"
    "        values=$(_mesos_values \"${group:+$group }$command:$place\")\n"
    "    fi\n"
    "    COMPREPLY=()\n"
    "    case $values in\n"
    "    =file) [ -n \"${ZSH_VERSION-}\" ] && return # zsh lists files through -o default\n"
    "        compopt -o filenames 2>/dev/null\n"
    "        mapfile -t COMPREPLY < <(compgen -f -- \"$current\")\n"
    "        return ;;\n"
    "    =*) values=$(mesos \"${master[@]}\" \"${values#=}\" list -q 2>/dev/null) ;;\n"
    "    *) values=${values// /$'\\n'} ;;\n"
    "    esac\n"
    "    # Not by compgen -W: it would run what stands in an id like $(reboot).\n"
    "    while IFS= read -r word; do\n"
    "        [[ -n $word && $word == \"$current\"* ]] && "
    "COMPREPLY+=(\"$(printf %q \"$word\")\")\n"
    "    done <<<\"$values\"\n"
    "    if [[ ${#COMPREPLY[@]} == 1 && ${COMPREPLY[0]} == *= ]]; then\n"
    "        compopt -o nospace 2>/dev/null\n"
    "    fi\n"
    "}\n";

static void put_bash(const char *options, struct buf *out)
{
    const struct cli_command *command;
    const struct cli_flag *flag;
    const struct cli_group *group;
    buf_puts(out, "# Completion of mesos for bash. Made by `mesos completion bash`.\n"
                  "_mesos_values() {\n    case $1 in\n");
    for (size_t i = 0; (command = cli_command_at(i)) != NULL; i++)
        put_bash_values(command, out);
    buf_puts(out, "    esac\n}\n_mesos_flags() {\n    case $1 in\n");
    for (size_t i = 0; (command = cli_command_at(i)) != NULL; i++) {
        buf_printf(out, "    \"%s\") echo \"", command->name);
        for (size_t f = 0; (flag = cli_flag_at(command, f)) != NULL; f++)
            buf_printf(out, "%s--%s%s", f > 0 ? " " : "", flag->name,
                       flag->value != NULL ? "=" : "");
        buf_puts(out, "\" ;;\n");
    }
    buf_puts(out, "    esac\n}\n_mesos_names() {\n    case $1 in\n");
    for (group = cli_groups; group->name != NULL; group++) {
        buf_printf(out, "    %s) echo \"", group->name);
        put_words(group, out);
        buf_puts(out, "\" ;;\n");
    }
    buf_puts(out, "    \"\") echo \"");
    for (group = cli_groups; group->name != NULL; group++)
        buf_printf(out, "%s ", group->name);
    put_words(group, out);
    buf_printf(out, "\" ;;\n%scomplete %s-F _mesos mesos\n", bash_tail, options);
}

// ---- fish ----

static void put_fish_quoted(const char *text, struct buf *out)
{
    buf_putc(out, '\'');
    for (; *text != '\0'; text++) {
        if (*text == '\'' || *text == '\\')
            buf_putc(out, '\\');
        buf_putc(out, *text);
    }
    buf_putc(out, '\'');
}

// Ends a line with the values to offer.
static void put_fish_source(const char *source, struct buf *out)
{
    if (strcmp(source, "=file") == 0)
        buf_puts(out, " -F");
    else if (source[0] == '=')
        buf_printf(out, " -a '(mesos %s list -q 2>/dev/null)'", source + 1);
    else if (source[0] != '\0')
        buf_printf(out, " -a '%s'", source);
    buf_putc(out, '\n');
}

static void put_fish_command(const struct cli_group *group, const struct cli_command *command,
                             struct buf *out)
{
    const struct cli_flag *flag;
    AUTO_BUF struct buf start = BUF_INIT; // of the lines that apply after the command was typed
    buf_puts(&start, "complete -c mesos -n '");
    if (group->name == NULL) {
        buf_puts(out, "complete -c mesos -n __fish_use_subcommand");
    } else {
        buf_printf(&start, "__fish_seen_subcommand_from %s; and ", group->name);
        buf_printf(out, "%snot __fish_seen_subcommand_from ", start.data);
        put_words(group, out);
        buf_putc(out, '\'');
    }
    buf_printf(&start, "__fish_seen_subcommand_from %s'", cli_command_word(command));
    buf_printf(out, " -a %s -d ", cli_command_word(command));
    put_fish_quoted(command->summary, out);
    buf_putc(out, '\n');
    for (size_t i = 0; (flag = cli_flag_at(command, i)) != NULL; i++) {
        buf_puts(out, start.data);
        if (flag->letter != 0)
            buf_printf(out, " -s %c", flag->letter);
        // Both require a value, but -x also rules out file names.
        const char *with_value = flag->kind == CLI_FILE ? " -r" : " -x";
        buf_printf(out, " -l %s%s -d ", flag->name, flag->value != NULL ? with_value : "");
        put_fish_quoted(flag->help, out);
        put_fish_source(source_of(flag->kind, flag->choices), out);
    }
    const struct cli_word *word = &command->words[0];
    if (word->name != NULL && (word->kind != CLI_TEXT || word->choices != NULL)) {
        buf_puts(out, start.data);
        put_fish_source(source_of(word->kind, word->choices), out);
    }
}

static void put_fish(struct buf *out)
{
    buf_puts(out, "# Completion of mesos for fish. Made by `mesos completion fish`.\n"
                  "complete -c mesos -f\n");
    for (const struct cli_group *group = cli_groups;; group++) {
        for (const struct cli_command *one = group->commands; one->name != NULL; one++)
            put_fish_command(group, one, out);
        if (group->name == NULL)
            return;
        buf_printf(out, "complete -c mesos -n __fish_use_subcommand -a %s -d ", group->name);
        put_fish_quoted(group->summary, out);
        buf_putc(out, '\n');
    }
}

int cli_put_completion(const char *shell, struct buf *out, struct error *err)
{
    if (strcmp(shell, "fish") == 0) {
        put_fish(out);
        return 0;
    }
    bool is_zsh = strcmp(shell, "zsh") == 0;
    if (is_zsh)
        buf_puts(out, "#compdef mesos\n# Made by `mesos completion zsh`; runs what bash has.\n"
                      "autoload -U +X bashcompinit && bashcompinit\n");
    else if (strcmp(shell, "bash") != 0)
        return error_set(err, CLI_ERROR_USAGE, "There is no completion for '%s'", shell);
    put_bash(is_zsh ? "-o default " : "", out);
    return 0;
}

int cli_completion(struct cli *cli, struct error *err)
{
    AUTO_BUF struct buf out = BUF_INIT;
    int r = cli_put_completion(cli->words[0], &out, err);
    if (r != 0)
        return r;
    if (cli->output != CLI_JSON) {
        cli_write(out.data, out.size);
        return 0;
    }
    struct json_tree *json = json_tree_new(cli->arena, JSON_TREE_OBJECT, NULL);
    json_tree_set(json, "shell", json_tree_new(cli->arena, JSON_TREE_TEXT, cli->words[0]));
    json_tree_set(json, "script", json_tree_new(cli->arena, JSON_TREE_TEXT, out.data));
    cli_app_put_json(cli, json);
    return 0;
}
