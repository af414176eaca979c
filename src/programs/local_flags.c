// SPDX-License-Identifier: Apache-2.0
//
// Decides which flags go to the master, the agents and mesos-marathon. It reads their --help, so no
// list of their flags is kept here.

#include "local_flags.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/flags.h"
#include "base/mem.h"
#include "base/text.h"
#include "env/program.h"

enum { HELP_SIZE_MAX = 1024 * 1024, AGENTS_MAX = 1000, FLAG_NAME_SIZE = 128 };

static const struct flag rows[] = {
    FLAG_ROW(struct local_options, num_slaves, "num_slaves", "num_agents", FLAG_INT, "1", 0,
             "How many agents to start."),
    FLAG_ROW(struct local_options, ip, "ip", NULL, FLAG_TEXT, "127.0.0.1", 0,
             "The address that all listen on."),
    FLAG_ROW(struct local_options, port, "port", NULL, FLAG_INT, "5050", 0,
             "The master's port; the agents take those behind it. 0: free ones."),
    FLAG_ROW(
        struct local_options, work_dir, "work_dir", NULL, FLAG_TEXT, NULL, 0,
        "Where logs, state and sandboxes go. Without it: a temporary directory that is removed "
        "at the end."),
    FLAG_ROW(struct local_options, marathon, "marathon", NULL, FLAG_BOOL, "false", 0,
             "Whether to start mesos-marathon, too, which keeps services running."),
    FLAG_ROW(struct local_options, marathon_port, "marathon_port", NULL, FLAG_INT, "8080", 0,
             "Its port. 0: a free one."),
};

static const struct flag_table table = {rows, ARRAY_COUNT(rows)};

// Turns "--no-some-name=value" into the table's name, "some_name". False: the word is not a flag.
static bool flag_name(const char *word, bool strip_no, char ret_name[FLAG_NAME_SIZE])
{
    if (!text_starts_with(word, "--") || word[2] == '\0')
        return false;
    word += 2;
    if (strip_no && (text_starts_with(word, "no-") || text_starts_with(word, "no_")))
        word += 3;
    size_t size = strcspn(word, "=");
    if (size >= FLAG_NAME_SIZE)
        return false;
    for (size_t i = 0; i < size; i++)
        ret_name[i] = word[i] == '-' ? '_' : (char)tolower((unsigned char)word[i]);
    ret_name[size] = '\0';
    return true;
}

bool local_flag_is(const char *word, const char *name)
{
    char found[FLAG_NAME_SIZE];
    return flag_name(word, false, found) && strcmp(found, name) == 0;
}

static bool is_ours(const char *word)
{
    char name[FLAG_NAME_SIZE];
    if (!flag_name(word, false, name))
        return true; // not a flag; every program skips these
    if (strcmp(name, "help") == 0 || strcmp(name, "version") == 0)
        return true;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        if (strcmp(name, rows[i].name) == 0 || text_is_equal(name, rows[i].alias))
            return true;
    return false;
}

int local_options_parse(struct local_options *o, int argc, char **argv, struct error *err)
{
    char **own = mem_calloc((size_t)argc + 1, sizeof(*own));
    char **passed = mem_calloc((size_t)argc + 1, sizeof(*passed));
    int own_count = 0;
    size_t passed_count = 0;
    for (int i = 0; i < argc; i++)
        if (i == 0 || is_ours(argv[i]))
            own[own_count++] = argv[i];
        else
            passed[passed_count++] = argv[i];
    int r = flags_parse(&table, 1, o, own_count, own, NULL, "MESOS_", NULL, err);
    mem_free(own);
    if (r == 0 &&
        (o->num_slaves < 0 || o->num_slaves > AGENTS_MAX || o->port < 0 ||
         o->port + o->num_slaves > 65535 || o->marathon_port < 0 || o->marathon_port > 65535)) {
        flags_free(&table, 1, o);
        r = error_set(err, -EINVAL,
                      "--num_slaves is 0 to %d, --port 0 to 65535 less the agents, --marathon_port "
                      "0 to 65535",
                      AGENTS_MAX);
    }
    if (r != 0) {
        mem_free(passed);
        return r;
    }
    o->passed = passed;
    o->passed_count = passed_count;
    return 0;
}

void local_options_free(struct local_options *o)
{
    mem_free(o->passed);
    flags_free(&table, 1, o);
}

void local_options_put_help(struct buf *out)
{
    flags_put_help(&table, 1, "mesos-local", out);
    buf_puts(out,
             "\nEvery other flag goes to the master and to the agents, whoever has it.\n"
             "With --marathon, mesos-marathon gets those that only it has, such as --mesos_role.\n"
             "Without root the agents get --image_providers=docker. They also "
             "get\n--container_limits=cpus,mem,pids, unless you give that flag, --isolation or "
             "--launcher.\n");
}

static int read_help(const char *directory, const char *program, char **ret_help, struct error *err)
{
    AUTO_FREE char *path = mem_printf("%s/%s", directory, program);
    const struct program_order order = {
        .arguments = (const char *[]){path, "--help", NULL},
        PROGRAM_FDS(-1, PROGRAM_OUTPUT, STDERR_FILENO),
        .output_size_max = HELP_SIZE_MAX,
    };
    AUTO_PROGRAM_RESULT struct program_result result = {0};
    if (program_run(&order, &result, NULL) < 0 || result.end != PROGRAM_SUCCEEDED ||
        result.output_size == 0)
        return error_set(err, -ENOENT, "Cannot run %s", path);
    *ret_help = TAKE_PTR(result.output);
    return 0;
}

// Only the lines that begin with a flag count, since the others may mention another program's
// flags.
static bool has_flag(const char *help, const char *word)
{
    static const char *const prefixes[] = {"--", "--[no-]"};
    for (int strip_no = 0; strip_no <= 1; strip_no++) {
        char name[FLAG_NAME_SIZE];
        if (!flag_name(word, strip_no == 1, name))
            return false;
        for (size_t i = 0; i < ARRAY_COUNT(prefixes); i++) {
            AUTO_FREE char *needle = mem_printf("%s%s", prefixes[i], name);
            for (const char *at = help; (at = strstr(at, needle)) != NULL; at++) {
                unsigned char behind = (unsigned char)at[strlen(needle)];
                const char *line = memrchr(help, '\n', (size_t)(at - help));
                if (!isalnum(behind) && behind != '_' && line != NULL &&
                    text_starts_with(line, "\n  --"))
                    return true;
            }
        }
    }
    return false;
}

int local_flags_sort(const struct local_options *o, const char *directory,
                     struct local_flags *ret_flags, struct error *err)
{
    AUTO_FREE char *master_help = NULL;
    AUTO_FREE char *agent_help = NULL;
    AUTO_FREE char *marathon_help = NULL;
    int r = read_help(directory, "mesos-master", &master_help, err);
    if (r == 0)
        r = read_help(directory, "mesos-agent", &agent_help, err);
    if (r == 0 && o->marathon)
        r = read_help(directory, "mesos-marathon", &marathon_help, err);
    if (r < 0)
        return r;
    struct local_flags flags;
    size_t counts[LOCAL_KIND_COUNT] = {0};
    for (size_t kind = 0; kind < LOCAL_KIND_COUNT; kind++)
        flags.of[kind] = mem_calloc(o->passed_count + 1, sizeof(char *));
    for (size_t i = 0; r == 0 && i < o->passed_count; i++) {
        char *word = o->passed[i];
        bool is_masters = has_flag(master_help, word), is_agents = has_flag(agent_help, word);
        if (is_masters)
            flags.of[LOCAL_MASTER][counts[LOCAL_MASTER]++] = word;
        if (is_agents)
            flags.of[LOCAL_AGENT][counts[LOCAL_AGENT]++] = word;
        if (is_masters || is_agents)
            continue;
        if (marathon_help != NULL && has_flag(marathon_help, word))
            flags.of[LOCAL_MARATHON][counts[LOCAL_MARATHON]++] = word;
        else
            r = error_set(err, -EINVAL, "Neither master nor agent%s has the flag '%s'",
                          o->marathon ? " nor mesos-marathon" : "", word);
    }
    if (r < 0) {
        local_flags_free(&flags);
        return r;
    }
    *ret_flags = flags;
    return 0;
}

void local_flags_free(struct local_flags *flags)
{
    for (size_t kind = 0; kind < LOCAL_KIND_COUNT; kind++)
        mem_free(flags->of[kind]);
}
