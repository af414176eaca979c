// SPDX-License-Identifier: Apache-2.0
//
// Starts and watches the programs of a local cluster.

#include "local_process.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/default_limits.h"
#include "env/machine.h"

enum { LOG_TAIL_SIZE = 2000, LOG_SIZE_MAX = 64 * 1024 * 1024, ARGUMENTS_MAX_OWN = 16 };

char *local_program_directory(void)
{
    return machine_find_folder("sbin", "mesos-master");
}

// Checks that *port is free, or picks a free one for 0. Otherwise another cluster on that port
// would be taken for ours. The port could still be taken before the program binds it.
static int find_port(const char *ip, const char *flag, uint16_t *port, struct error *err)
{
    AUTO_CLOSE int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(*port)};
    int yes = 1;
    socklen_t size = sizeof(address);
    if (inet_pton(AF_INET, ip, &address.sin_addr) != 1)
        return error_set(err, -EINVAL, "--ip=%s is no IPv4 address", ip);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes)) < 0 ||
        bind(fd, (struct sockaddr *)&address, size) < 0 ||
        getsockname(fd, (struct sockaddr *)&address, &size) < 0) {
        return error_errno(err, -errno, "Cannot listen on %s:%u (%s chooses another port)", ip,
                           *port, flag);
    }
    *port = ntohs(address.sin_port);
    return 0;
}

// Whether the user gave the agents this flag. Passing it a second time would be an error.
static bool is_passed(const struct local_process_order *order, const char *name)
{
    for (char *const *passed = order->flags->of[LOCAL_AGENT]; *passed != NULL; passed++)
        if (local_flag_is(*passed, name))
            return true;
    return false;
}

// Whether the user has set the agents' flag, on the command line or by its variable.
static bool is_chosen(const struct local_process_order *order, const char *flag,
                      const char *variable)
{
    return is_passed(order, flag) || getenv(variable) != NULL;
}

// An ordinary user's agents have images, and limits where the machine allows.
static size_t put_user_defaults(const struct local_process_order *o, struct arena *arena,
                                char **arguments)
{
    size_t n = 0;
    if (!is_chosen(o, "image_providers", "MESOS_IMAGE_PROVIDERS"))
        arguments[n++] = arena_strdup(arena, "--image_providers=docker");
    if (!is_chosen(o, "container_limits", "MESOS_CONTAINER_LIMITS") &&
        !is_chosen(o, "isolation", "MESOS_ISOLATION") &&
        !is_chosen(o, "launcher", "MESOS_LAUNCHER"))
        arguments[n++] = arena_strdup(arena, "--container_limits=cpus,mem,pids");
    return n;
}

static char **make_arguments(const struct local_process *p, const struct local_process_order *o,
                             struct arena *arena)
{
    bool is_agent = o->kind == LOCAL_AGENT;
    char *const *passed = o->flags->of[o->kind];
    char **arguments =
        arena_calloc(arena, o->options->passed_count + ARGUMENTS_MAX_OWN, sizeof(*arguments));
    size_t n = 0;
    arguments[n++] =
        arena_printf(arena, "%s/mesos-%s", o->directory, is_agent ? "agent" : "master");
    arguments[n++] = arena_printf(arena, "--ip=%s", o->options->ip);
    arguments[n++] = arena_printf(arena, "--port=%u", p->port);
    arguments[n++] = arena_printf(arena, "--work_dir=%s/%s", o->work_dir, p->name);
    if (is_agent) {
        arguments[n++] = arena_printf(arena, "--master=%s:%u", o->options->ip, o->master_port);
        // Agents on one machine must not share these, and their files are removed with work_dir.
        if (!is_passed(o, "runtime_dir"))
            arguments[n++] = arena_printf(arena, "--runtime_dir=%s/%s/run", o->work_dir, p->name);
        if (!is_passed(o, "fetcher_cache_dir")) {
            arguments[n++] =
                arena_printf(arena, "--fetcher_cache_dir=%s/%s/fetch", o->work_dir, p->name);
        }
        if (!is_passed(o, "cgroups_root")) {
            arguments[n++] =
                arena_printf(arena, "--cgroups_root=mesos-local-%d-%zu", (int)getpid(), o->index);
        }
        if (geteuid() != 0)
            n += put_user_defaults(o, arena, arguments + n);
    }
    for (size_t i = 0; passed[i] != NULL; i++) {
        // Each agent gets its own subdirectory of the user's --runtime_dir.
        bool is_shared = is_agent && text_starts_with(passed[i], "--runtime_dir=");
        arguments[n++] = is_shared ? arena_printf(arena, "%s/%s", passed[i], p->name) : passed[i];
    }
    return arguments;
}

static char **make_marathon_arguments(const struct local_process *p,
                                      const struct local_process_order *o, struct arena *arena)
{
    char **arguments =
        arena_calloc(arena, o->options->passed_count + ARGUMENTS_MAX_OWN, sizeof(*arguments));
    size_t n = 0;
    arguments[n++] = arena_printf(arena, "%s/mesos-marathon", o->directory);
    arguments[n++] = arena_printf(arena, "--master=%s:%u", o->options->ip, o->master_port);
    arguments[n++] = arena_printf(arena, "--work_dir=%s/%s", o->work_dir, p->name);
    arguments[n++] = arena_printf(arena, "--http_address=%s", o->options->ip);
    arguments[n++] = arena_printf(arena, "--http_port=%u", p->port);
    arguments[n++] = arena_printf(arena, "--hostname=%s", o->options->ip);
    for (char *const *passed = o->flags->of[LOCAL_MARATHON]; *passed != NULL; passed++)
        arguments[n++] = *passed;
    return arguments;
}

// The child gets `death_signal` when mesos-local dies.
static _Noreturn void run_child(char *const *arguments, int log, pid_t parent, int death_signal)
{
    if (prctl(PR_SET_PDEATHSIG, death_signal) < 0 || getppid() != parent)
        _exit(EXIT_FAILURE);
    // Only mesos-local gets the terminal's Ctrl-C; it then ends the others in order.
    setpgid(0, 0);
    int null = open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (null < 0 || dup2(null, STDIN_FILENO) < 0 || dup2(log, STDOUT_FILENO) < 0 ||
        dup2(log, STDERR_FILENO) < 0) {
        _exit(EXIT_FAILURE);
    }
    signal(SIGPIPE, SIG_DFL);
    execv(arguments[0], arguments);
    dprintf(STDERR_FILENO, "Cannot run %s: %s\n", arguments[0], strerror(errno));
    _exit(EXIT_FAILURE);
}

int local_process_start(struct local_process *p, const struct local_process_order *o,
                        struct error *err)
{
    if (o->kind == LOCAL_AGENT)
        snprintf(p->name, sizeof(p->name), "agent-%zu", o->index);
    else
        snprintf(p->name, sizeof(p->name), o->kind == LOCAL_MASTER ? "master" : "marathon");
    int64_t port = o->kind == LOCAL_MARATHON ? o->options->marathon_port : o->options->port;
    p->port = port == 0 ? 0 : (uint16_t)(port + (int64_t)o->index);
    p->end_signal = o->kind == LOCAL_AGENT ? SIGUSR1 : SIGTERM;
    int r = find_port(o->options->ip, o->kind == LOCAL_MARATHON ? "--marathon_port" : "--port",
                      &p->port, err);
    AUTO_FREE char *directory = mem_printf("%s/%s", o->work_dir, p->name);
    if (r == 0)
        r = path_make_directories(directory, 0755, err);
    if (r < 0)
        return r;
    if (snprintf(p->log, sizeof(p->log), "%s/log", directory) >= (int)sizeof(p->log))
        return error_set(err, -ENAMETOOLONG, "--work_dir is too long: %s", o->work_dir);
    AUTO_CLOSE int log = open(p->log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
    if (log < 0)
        return error_errno(err, -errno, "Cannot open %s", p->log);
    p->log_start = lseek(log, 0, SEEK_END);
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    char **arguments = o->kind == LOCAL_MARATHON ? make_marathon_arguments(p, o, arena)
                                                 : make_arguments(p, o, arena);
    pid_t parent = getpid();
    p->pid = fork();
    if (p->pid == 0)
        run_child(arguments, log, parent, p->end_signal);
    return p->pid < 0 ? error_errno(err, -errno, "Cannot start the %s", p->name) : 0;
}

void local_process_end(const struct local_process *p)
{
    if (p->pid > 0)
        kill(p->pid, p->end_signal);
}

void local_process_print_lacks(const struct local_process *p, FILE *out)
{
    FILE *log = fopen(p->log, "re");
    if (log == NULL)
        return;
    char line[LOG_TAIL_SIZE];
    (void)fseeko(log, p->log_start, SEEK_SET);
    while (fgets(line, sizeof(line), log) != NULL) {
        const char *lack = strstr(line, DEFAULT_LIMITS_MARK);
        if (lack != NULL)
            fputs(lack + strlen(DEFAULT_LIMITS_MARK), out);
    }
    fclose(log);
}

void local_process_print_end(const struct local_process *p, FILE *out)
{
    if (WIFSIGNALED(p->status))
        fprintf(out, "The %s was ended by signal %s.", p->name, strsignal(WTERMSIG(p->status)));
    else
        fprintf(out, "The %s ended with status %d.", p->name, WEXITSTATUS(p->status));
    AUTO_FREE char *data = NULL;
    size_t size = 0;
    if (file_read(p->log, LOG_SIZE_MAX, &data, &size, NULL) == 0) {
        size_t tail = size > LOG_TAIL_SIZE ? size - LOG_TAIL_SIZE : 0;
        fprintf(out, " The end of its log:\n%s", data + tail);
    }
    fputc('\n', out);
}
