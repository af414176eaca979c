// SPDX-License-Identifier: Apache-2.0
//
// Chooses the command by the program's name, and reports errors in Slurm's words.

#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "remote/cli_membership.h"
#include "slurm/container.h"
#include "slurm/slurm.h"

#define WARNING "warning: "

void slurm_say_held(const struct slurm *s, const char *start)
{
    if (s->held == NULL)
        return;
    WORDS_FOREACH (s->held, text)
        fprintf(stderr, "%s: " WARNING "%s%s\n", s->options.command, start, text);
    *s->held = (struct words){.arena = s->held->arena};
}

void slurm_say(const struct slurm *s, const char *format, ...)
{
    AUTO_BUF struct buf text = BUF_INIT;
    va_list args;
    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    const char *clean = cli_clean(s->cli.arena, text.data);
    if (s->held != NULL && text_starts_with(clean, WARNING)) {
        words_addf(s->held, "%s", clean + strlen(WARNING));
        return;
    }
    fflush(stdout);
    slurm_say_held(s, "");
    fprintf(stderr, "%s: %s\n", s->options.command, clean);
}

int slurm_check_options(const struct slurm *s, struct error *err)
{
    for (const struct slurm_option *one = s->options.table; one->name != NULL; one++)
        if (one->help == NULL && slurm_has(&s->options, one->name))
            slurm_say(s, "warning: --%s has no effect in Meseta", one->name);
    struct words clusters = slurm_option_list(&s->options, "clusters");
    WORDS_FOREACH (&clusters, name)
        if (strcmp(name, "all") != 0 && strcmp(name, SLURM_CLUSTER) != 0)
            return error_set(err, -EINVAL, "No cluster '%s' known; this one is " SLURM_CLUSTER,
                             name);
    return 0;
}

void slurm_print_line(const struct slurm_columns *columns, slurm_value_fn *value, const void *ctx)
{
    AUTO_BUF struct buf line = BUF_INIT;
    slurm_columns_put(columns, value, ctx, &line);
    cli_write(line.data, line.size);
}

struct words slurm_option_users(const struct slurm *s, const char *name)
{
    struct words users = slurm_option_list(&s->options, name);
    for (size_t i = 0; i < users.count; i++) {
        int64_t uid;
        const struct passwd *entry =
            slurm_parse_number(users.items[i], &uid) ? getpwuid((uid_t)uid) : NULL;
        if (entry != NULL)
            users.items[i] = arena_strdup(s->arena, entry->pw_name);
    }
    return users;
}

const char *slurm_uid_of(struct arena *arena, const char *user)
{
    const struct passwd *entry = getpwnam(user);
    return entry != NULL ? arena_printf(arena, "%u", (unsigned)entry->pw_uid) : "";
}

// ---- the run ----

static int open_cli(struct slurm *s, struct error *err)
{
    s->cli.service = getenv("MESOS_SLURM_SERVICE");
    int r = cli_config_read(s->arena, &s->cli.config, err);
    cli_apply_config(&s->cli);
    if (getenv(SLURM_MASTER) != NULL && strcmp(s->cli.master_source, CLI_FROM_DEFAULT) == 0) {
        s->cli.master = getenv(SLURM_MASTER);
        s->cli.master_source = "$" SLURM_MASTER;
    }
    // In an image, the job's user may appear as root.
    const char *of_job = getenv(CONTAINER_OUTSIDE) != NULL ? getenv("SLURM_JOB_USER") : NULL;
    s->user = of_job != NULL ? of_job : cli_membership_user(&s->cli);
    return r;
}

static int run(struct slurm *s, const struct slurm_command *command)
{
    struct error err = {0};
    s->options = slurm_options_make(s->arena, command->name, command->options);
    s->options.stops_at_word = command->starts_jobs;
    s->options.rank = 2; // above the script's lines and the variables
    if (slurm_options_parse(&s->options, s->args, &err) < 0) {
        slurm_say(s, "%s", err.text);
        fprintf(stderr, "Try \"%s --help\" for more information\n", command->name);
        return command->starts_jobs ? SLURM_BAD_OPTION : 1;
    }
    if (slurm_has(&s->options, "version")) {
        cli_print("slurm " SLURM_VERSION "\n");
        return 0;
    }
    if (slurm_has(&s->options, "help")) {
        AUTO_BUF struct buf help = BUF_INIT;
        slurm_options_put_help(&s->options, &help);
        cli_print(
            "Usage: %s [OPTIONS] %s\n\nMeseta's %s. docs/jobs/slurm.md says how it differs from "
            "Slurm's.\n\n%s",
            command->name, command->usage, command->name, help.data);
        return 0;
    }
    int r = open_cli(s, &err);
    if (r == 0 && !command->starts_jobs)
        r = slurm_read_filters(s, command == &slurm_scancel, &err);
    if (r > 0)
        return 0;
    if (r == 0 && !command->starts_jobs)
        r = slurm_check_options(s, &err);
    if (r == 0)
        r = command->run(s, &err);
    if (r == CLI_ERROR_UNREACHABLE && command->if_away != NULL)
        fprintf(stderr, "%s: Unable to contact slurm controller (connect failure)\n",
                command->if_away);
    if (r < 0)
        slurm_say(s, "error: %s", err.text);
    return r < 0 ? 1 : r;
}

int slurm_main(int argc, char **argv)
{
    static const struct slurm_command *const commands[] = {
        &slurm_sacct, &slurm_sacctmgr, &slurm_sbatch, &slurm_scancel, &slurm_scontrol,
        &slurm_sinfo, &slurm_squeue,   &slurm_srun,   &slurm_sshare,  &slurm_seff,
        &slurm_sprio, &slurm_sstat,    &slurm_salloc};
    const struct slurm_command *command = NULL;
    for (size_t i = 0; i < ARRAY_COUNT(commands) && argc > 0; i++)
        if (strcmp(basename(argv[0]), commands[i]->name) == 0)
            command = commands[i];
    if (command == NULL) {
        fputs("mesos-slurm is sbatch, squeue and Slurm's other commands. Call it by their links, "
              "in the directory slurm beside it.\n",
              stderr);
        return 2;
    }
    fd_fill_standard(O_RDONLY);
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct slurm s = {.arena = arena,
                      .cli = {.arena = arena, .http = cli_http_new()},
                      .args = (const char *const *)argv + 1,
                      .environment = {.arena = arena},
                      .now = time(NULL)};
    for (char **at = environ; *at != NULL; at++)
        words_add(&s.environment, *at);
    int status = run(&s, command);
    cli_flush();
    cli_http_free(s.cli.http);
    return status;
}
