// SPDX-License-Identifier: Apache-2.0
//
// What srun's tasks execute: the user's command, within small shell scripts for --multi-prog,
// --task-prolog and --task-epilog. So these also work for MPI programs, and on any node.

#include <errno.h>
#include <inttypes.h>
#include <spawn.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "slurm/container.h"
#include "slurm/submit.h"

enum { PROGRAMS_SIZE_MAX = 60000, SCRIPT_SIZE_MAX = 120000 }; // Linux limits each argument

// ---- --multi-prog ----

struct programs {
    struct buf script;
    bool *is_named; // for each task
    int64_t tasks;
};

// Writes the words of `command` for the shell. A task's offset is its number plus `shift`.
static bool put_command(struct buf *out, const char *command, int64_t shift)
{
    bool is_quoted = false, is_in_word = false;
    for (const char *at = command; *at != '\0'; at++) {
        if (!is_quoted && strchr(" \t\r", *at) != NULL) {
            buf_puts(out, is_in_word ? "'" : "");
            is_in_word = false;
            continue;
        }
        buf_puts(out, is_in_word ? "" : " '");
        is_in_word = true;
        if (*at == '\'') {
            is_quoted = !is_quoted;
        } else if (!is_quoted && at[0] == '%' && (at[1] == 't' || at[1] == 'o')) {
            buf_printf(out, "'$((SLURM_PROCID + %" PRId64 "))'", *++at == 'o' ? shift : 0);
        } else {
            at += !is_quoted && at[0] == '\\' && at[1] != '\0';
            buf_puts(out, *at == '\'' ? "'\\''" : (char[]){*at, '\0'});
        }
    }
    buf_puts(out, is_in_word ? "' \"$@\"\n" : " \"$@\"\n");
    return !is_quoted;
}

// "1,3-5" or "*".
static bool take_ranks(struct programs *p, const char *ranks, const char *command)
{
    for (int64_t offset = 0; p->script.size <= SCRIPT_SIZE_MAX; ranks++) {
        int64_t first = 0, last = p->tasks - 1;
        if (*ranks == '*') {
            ranks++;
        } else {
            if (!slurm_take_number(&ranks, &first))
                return false;
            last = first;
            if (*ranks == '-' && (ranks++, !slurm_take_number(&ranks, &last) || last < first))
                return false;
        }
        for (int64_t i = first; i <= last && i < p->tasks; i++)
            p->is_named[i] = true;
        buf_printf(&p->script,
                   "[ $SLURM_PROCID -lt %" PRId64 " -o $SLURM_PROCID -gt %" PRId64 " ] || exec",
                   first, last);
        if (!put_command(&p->script, command, offset - first))
            return false;
        offset += last - first + 1;
        if (*ranks != ',')
            return *ranks == '\0';
    }
    return true;
}

int slurm_parse_programs(struct arena *arena, const char *text, int64_t tasks,
                         const char **ret_script, const char **ret_program, struct error *err)
{
    struct programs p = {.is_named = arena_calloc(arena, (size_t)tasks, sizeof(bool)),
                         .tasks = tasks};
    const char *program = NULL, *bad = NULL;
    for (const char *at = text, *end; *at != '\0' && bad == NULL; at = end + (*end != '\0')) {
        end = strchrnul(at, '\n');
        const char *line = arena_strndup(arena, at, (size_t)(end - at));
        line += strspn(line, " \t\r");
        if (line[0] == '#' || line[0] == '\0')
            continue;
        size_t size = strcspn(line, " \t");
        const char *command = line + size + strspn(line + size, " \t\r");
        if (command[0] == '\0' || !take_ranks(&p, arena_strndup(arena, line, size), command))
            bad = line;
        if (program == NULL)
            program = arena_strndup(arena, command, strcspn(command, " \t\r"));
    }
    AUTO_BUF struct buf script = p.script;
    if (bad != NULL)
        return error_set(err, -EINVAL, "This line is not RANKS PROGRAM [ARGUMENT ...]: %s", bad);
    if (script.size > SCRIPT_SIZE_MAX)
        return error_set(err, -E2BIG, "It names too many programs; join tasks to ranges");
    for (int64_t i = 0; i < tasks; i++)
        if (!p.is_named[i])
            return error_set(err, -EINVAL, "No executable program specified for task %" PRId64, i);
    *ret_script = arena_strdup(arena, script.data);
    *ret_program = program;
    return 0;
}

// ---- the command ----

// Makes the command the arguments of a script, whose $0 is `name`.
static void wrap(struct words *command, const char *script, const char *name)
{
    struct words whole = {.arena = command->arena};
    words_add(&whole, "/bin/sh");
    words_add(&whole, "-c");
    words_add(&whole, script);
    words_add(&whole, name);
    WORDS_FOREACH (command, word)
        words_add(&whole, word);
    *command = whole;
}

static const char *find_hook(const struct slurm *s, const char *option)
{
    const char *program = slurm_option(&s->options, option);
    return program != NULL && program[0] != '\0' && strcmp(program, "none") != 0 ? program : NULL;
}

static void enter_container(struct slurm_step *step)
{
    AUTO_FREE char *directory = path_own_directory();
    struct words whole = {.arena = step->s->arena};
    words_addf(&whole, "%s/" SLURM_CONTAINER_PROGRAM, directory);
    words_addf(&whole, "step=%s", step->number);
    WORDS_FOREACH (&step->needs.container, pair)
        words_add(&whole, pair);
    words_add(&whole, "--");
    WORDS_FOREACH (&step->command, word)
        words_add(&whole, word);
    step->command = whole;
}

int slurm_step_make_command(struct slurm_step *step, const char **ret_program, struct error *err)
{
    static const char before[] = "srun_lines=$(\"$0\" </dev/null) || { echo \"srun: error: "
                                 "TaskProlog failed status=$?\" >&2; exit 1; }\n"
                                 "while IFS= read -r srun_line; do case $srun_line in\n"
                                 "'export '*) export \"${srun_line#* }\";;\n"
                                 "'unset '*) unset \"${srun_line#* }\";;\n"
                                 "'print '*) printf '%s\\n' \"${srun_line#* }\";;\n"
                                 "esac; done <<END\n$srun_lines\nEND\n"
                                 "exec \"$@\"";
    // Signals go to the task's process group, which this shell has to outlast.
    static const char after[] = "trap : HUP INT QUIT TERM USR1 USR2 ALRM\n"
                                "\"$@\"; set -- $?; \"$0\" </dev/null; exit $1";
    struct slurm *s = step->s;
    const struct words *given = &s->options.words;
    bool has_many = slurm_has(&s->options, "multi-prog");
    step->command = (struct words){.arena = s->arena};
    for (size_t i = has_many; i < given->count; i++)
        words_add(&step->command, given->items[i]);
    *ret_program = given->items[0];
    if (has_many) {
        AUTO_FREE char *text = NULL;
        const char *script = NULL;
        size_t size;
        int r = file_read(given->items[0], PROGRAMS_SIZE_MAX, &text, &size, err);
        if (r == 0)
            r = slurm_parse_programs(s->arena, text, step->tasks, &script, ret_program, err);
        if (r != 0)
            return error_wrap(err, r, "--multi-prog %s", given->items[0]);
        wrap(&step->command, script, "srun");
    }
    if (step->needs.container.count > 0)
        enter_container(step);
    if (find_hook(s, "task-epilog") != NULL)
        wrap(&step->command, after, find_hook(s, "task-epilog"));
    if (find_hook(s, "task-prolog") != NULL)
        wrap(&step->command, before, find_hook(s, "task-prolog"));
    return 0;
}

void slurm_run_hook(const struct slurm *s, const char *option, const char *job)
{
    const char *program = find_hook(s, option);
    if (program == NULL)
        return;
    struct words args = {.arena = s->arena};
    words_add(&args, program);
    WORDS_FOREACH (&s->options.words, word)
        words_add(&args, word);
    struct words environment = {.arena = s->arena};
    WORDS_FOREACH (&s->environment, pair)
        words_add(&environment, pair);
    words_putf(&environment, "SLURM_JOB_ID=%s", job);
    pid_t pid;
    int status = 0;
    int code = slurm_spawn(&args, &environment, &pid);
    if (code == 0)
        waitpid(pid, &status, 0);
    if (code != 0 || status != 0)
        slurm_say(s, "error: --%s %s: %s", option, program,
                  code != 0 ? strerror(-code) : "it has failed");
}

void slurm_add_hangup(sigset_t *set)
{
    struct sigaction action;
    if (sigaction(SIGHUP, NULL, &action) < 0 || action.sa_handler != SIG_IGN)
        sigaddset(set, SIGHUP);
}

int slurm_spawn(const struct words *args, const struct words *environment, pid_t *ret_pid)
{
    posix_spawnattr_t attributes;
    sigset_t none;
    sigemptyset(&none);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
    int code = posix_spawnp(ret_pid, args->items[0], NULL, &attributes, (char *const *)args->items,
                            (char *const *)environment->items);
    // A script without "#!" is for the shell, as with execvp.
    if (code == ENOEXEC) {
        struct words whole = *args;
        wrap(&whole, "exec \"$@\"", "sh");
        code = posix_spawn(ret_pid, whole.items[0], NULL, &attributes, (char *const *)whole.items,
                           (char *const *)environment->items);
    }
    posix_spawnattr_destroy(&attributes);
    return -code;
}
