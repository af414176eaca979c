// SPDX-License-Identifier: Apache-2.0

#include "container/features/resolver.h"

#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <regex.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/container.h"
#include "container/network/networks.h"
#include "container/network/resolv_conf.h"
#include "container/order_write.h"
#include "container/scope.h"
#include "env/program.h"
#include "model/overlay.h"
#include "model/task_wishes.h"

#define LOOPBACK_ADDRESS "127.0.53.1"
#define LOOPBACK_OPTION ("--listen-address=" LOOPBACK_ADDRESS)
#define RESOLV_CONF "/etc/resolv.conf"
#define NSSWITCH_CONF "/etc/nsswitch.conf"
#define REMOUNT_TIMEOUT_NS (30 * NS_PER_S)
#define WATCH_NS NS_PER_S
#define SWITCH_NS (5 * NS_PER_MS) // how often to look whether a replaced dnsmasq has ended

enum { DNS_PORT = 53, FILE_SIZE_MAX = 64 * 1024, ARGUMENTS_MAX = 64, END_WAIT_MS = 1000 };
enum { REMOUNT_ROUNDS = 3 }; // after a change; the later ones are for containers that were starting

struct resolver {
    struct containerizer *owner;
    char *pid_path, *conf_path, *nsswitch_path;
    const char *program; // dnsmasq; NULL: the feature is off or missing
    struct buf wanted;   // the arguments that dnsmasq should have, each with its NUL
    struct buf running;  // the arguments that it has
    int pidfd;           // of dnsmasq; -1: none runs
    pid_t pid;
    bool is_in_charge; // this agent has recovered, so it may end dnsmasq
    bool is_failing;   // a failure was logged, and no dnsmasq has lasted since
    struct timer watch;
    bool needs_nsswitch; // the node's file asks systemd-resolved
    char *node_stamp;    // tells whether the node's files have changed; NULL: not looked at yet
    int rounds_left;     // of `mesos-network remount`, one each second
    struct program *remounter; // NULL: none runs
};

int resolver_check(const struct containerizer_options *options, struct error *err)
{
    static const char letters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._";
    if (options->dns_port < 0 || options->dns_port > UINT16_MAX)
        return error_set(err, -EINVAL, "Flag 'dns_port' must be between 0 and 65535");
    if (options->dns_domain[strspn(options->dns_domain, letters)] != '\0')
        return error_set(err, -EINVAL, "Flag 'dns_domain' is no domain name: '%s'",
                         options->dns_domain);
    return 0;
}

// ---- the copies of the node's files ----

// Overwrites the file in place. Running containers have it mounted, and would miss a new file.
static int write_copy(const char *path, const struct buf *text, struct error *err)
{
    AUTO_FREE char *former = NULL;
    if (file_read(path, 2 * FILE_SIZE_MAX, &former, NULL, NULL) < 0)
        return file_replace(path, text->data, text->size, 0644, err);
    return strcmp(former, text->data) == 0 ? 0 : file_write(path, text->data, text->size, err);
}

// Returns where the line for hosts names the module `resolve`, or NULL.
static const char *find_resolve(const char *nsswitch)
{
    regex_t pattern;
    regmatch_t parts[3];
    CHECK(regcomp(&pattern, "^[ \t]*hosts[ \t]*:([^#]*[] \t])?(resolve)([[ \t#]|$)",
                  REG_EXTENDED | REG_NEWLINE) == 0);
    bool is_found = regexec(&pattern, nsswitch, ARRAY_COUNT(parts), parts, 0) == 0;
    regfree(&pattern);
    return is_found ? nsswitch + parts[2].rm_so : NULL;
}

// Puts `dns` before `resolve`, and `files` before both, since systemd-resolved reads /etc/hosts
// too. All else stays, such as the sources of users.
static int write_nsswitch(struct resolver *r, struct error *err)
{
    AUTO_FREE char *host = NULL;
    AUTO_BUF struct buf text = BUF_INIT;
    r->needs_nsswitch = false;
    if (file_read(NSSWITCH_CONF, FILE_SIZE_MAX, &host, NULL, NULL) < 0 || host[0] == '\0')
        return 0;
    const char *resolve = find_resolve(host);
    if (resolve != NULL)
        buf_printf(&text, "%.*sfiles dns ", (int)(resolve - host), host);
    buf_puts(&text, resolve != NULL ? resolve : host);
    int code = write_copy(r->nsswitch_path, &text, err);
    r->needs_nsswitch = code == 0 && resolve != NULL;
    return code;
}

static int write_copies(struct resolver *r, struct error *err)
{
    AUTO_FREE char *host = NULL;
    AUTO_BUF struct buf text = BUF_INIT;
    if (file_read(RESOLV_CONF, FILE_SIZE_MAX, &host, NULL, NULL) < 0)
        return error_set(err, -ENOENT, "Create " RESOLV_CONF ", and restart the agent");
    network_put_resolvers(host, LOOPBACK_ADDRESS, &text);
    int code = write_copy(r->conf_path, &text, err);
    return code < 0 ? code : write_nsswitch(r, err);
}

static void on_remounted(void *ctx, struct program_result *result)
{
    struct resolver *r = ctx;
    r->remounter = NULL;
    networks_take_lines(result->errors, NULL);
}

static void start_remounter(struct resolver *r)
{
    struct containerizer *c = r->owner;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char **words = arena_calloc(arena, 6 * c->containers.count + 3, sizeof(*words));
    size_t count = 0;
    words[count++] = arena_printf(arena, "%s/mesos-network", c->options.launcher_dir);
    words[count++] = "remount";
    MAP_FOREACH (&c->containers, entry) {
        const struct container *container = entry->value;
        if (!container->has_resolver || container->state != CONTAINER_RUNNING)
            continue;
        const struct container_network *network = container_find_network(container);
        const char *pid = arena_printf(arena, "%d", (int)container_inner_pid(container));
        words[count++] = pid;
        words[count++] =
            network != NULL ? arena_printf(arena, "%s/resolv.conf", network->folder) : r->conf_path;
        words[count++] = RESOLV_CONF;
        if (r->needs_nsswitch) {
            words[count++] = pid;
            words[count++] = r->nsswitch_path;
            words[count++] = NSSWITCH_CONF;
        }
    }
    const struct program_order order = {.arguments = words, .timeout_ns = REMOUNT_TIMEOUT_NS};
    struct error err;
    if (count > 2 && program_start(c->env, &order, on_remounted, r, &r->remounter, &err) < 0)
        log_warning("Tasks without an image may miss the cluster's names: %s", err.text);
}

static void put_stamp(const char *path, struct buf *out)
{
    struct stat info = {0};
    (void)stat(path, &info);
    buf_printf(out, "%ju %jd.%ld ", (uintmax_t)info.st_ino, (intmax_t)info.st_ctim.tv_sec,
               info.st_ctim.tv_nsec);
}

// The first look counts as a change, since the files may have changed while no agent ran.
static void follow_node(struct resolver *r)
{
    AUTO_BUF struct buf stamp = BUF_INIT;
    struct error err;
    put_stamp(RESOLV_CONF, &stamp);
    put_stamp(NSSWITCH_CONF, &stamp);
    if (!text_is_equal(stamp.data, r->node_stamp)) {
        mem_free(r->node_stamp);
        r->node_stamp = buf_take(&stamp);
        r->rounds_left = REMOUNT_ROUNDS;
        if (write_copies(r, &err) < 0 && err.code != -ENOENT)
            log_warning("Tasks keep the node's former settings for names: %s", err.text);
    }
    if (r->rounds_left > 0 && r->remounter == NULL && r->is_in_charge) {
        r->rounds_left--;
        start_remounter(r);
    }
}

// ---- the process ----

static bool has_ended(const struct resolver *r, int patience_ms)
{
    return poll(&(struct pollfd){.fd = r->pidfd, .events = POLLIN}, 1, patience_ms) > 0;
}

static void kill_process(const struct resolver *r)
{
    (void)syscall(SYS_pidfd_send_signal, r->pidfd, SIGKILL, NULL, 0);
}

// Moves dnsmasq into the containers' scope, so that a restart of the agent's unit spares it.
static void move_to_scope(const struct resolver *r)
{
    const char *files[SCOPE_FILES_MAX];
    AUTO_FREE char *pid = mem_printf("%d", (int)r->pid);
    for (size_t i = scope_list_files(r->owner->scope, true, files); i > 0; i--)
        (void)file_write(files[i - 1], pid, strlen(pid), NULL);
}

// Finds an earlier agent's dnsmasq. It checks the arguments, since the pid may have been reused.
static void find_former(struct resolver *r)
{
    AUTO_FREE char *text = NULL;
    AUTO_FREE char *arguments = NULL;
    size_t size;
    if (file_read(r->pid_path, 32, &text, NULL, NULL) < 0)
        return;
    pid_t pid = (pid_t)strtol(text, NULL, 10);
    AUTO_CLOSE int pidfd = (int)syscall(SYS_pidfd_open, pid, 0);
    AUTO_FREE char *path = mem_printf("/proc/%d/cmdline", (int)pid);
    if (pidfd < 0 || file_read(path, FILE_SIZE_MAX, &arguments, &size, NULL) < 0 ||
        memmem(arguments, size, LOOPBACK_OPTION, sizeof(LOOPBACK_OPTION)) == NULL)
        return;
    buf_append(&r->running, arguments, size);
    r->pid = pid;
    r->pidfd = TAKE_FD(pidfd);
}

static int start_process(struct resolver *r, struct error *err)
{
    char *arguments[ARGUMENTS_MAX + 1] = {NULL};
    size_t count = 0;
    for (size_t at = 0; at < r->wanted.size && count < ARGUMENTS_MAX;) {
        arguments[count++] = r->wanted.data + at;
        at += strlen(r->wanted.data + at) + 1;
    }
    const struct env_spawn spawn = {
        .file = r->program,
        .arguments = arguments,
        .environment = (char *[]){NULL},
        .directory = "/",
        .fds = (const int[]){-1, -1, -1},
        .fd_count = 3,
        .new_session = true,
    };
    struct env_child *child;
    int code = env_spawn(r->owner->env, &spawn, NULL, NULL, &r->pid, &child, err);
    if (code < 0)
        return code;
    r->pidfd = (int)syscall(SYS_pidfd_open, r->pid, 0);
    code = r->pidfd < 0 ? error_errno(err, -errno, "Failed to watch its process") : 0;
    if (code < 0)
        (void)kill(r->pid, SIGKILL);
    env_child_detach(child);
    if (code < 0)
        return code;
    move_to_scope(r);
    buf_clear(&r->running);
    buf_append(&r->running, r->wanted.data, r->wanted.size);
    AUTO_FREE char *pid = mem_printf("%d\n", (int)r->pid);
    return file_replace(r->pid_path, pid, strlen(pid), 0644, err);
}

static void note_failure(struct resolver *r, const char *why)
{
    if (!r->is_failing)
        log_error("Tasks resolve no names until dnsmasq runs, which is tried each second: %s", why);
    r->is_failing = true;
}

static void on_watch_due(struct timer *timer, struct instant)
{
    struct resolver *r = CONTAINER_OF(timer, struct resolver, watch);
    bool is_outdated = r->running.size != r->wanted.size ||
                       memcmp(r->running.data, r->wanted.data, r->wanted.size) != 0;
    struct error err;
    if (r->pidfd >= 0 && has_ended(r, 0)) {
        fd_close_at(&r->pidfd);
        if (!is_outdated)
            note_failure(r, "It has ended. The system's log has its own words");
    } else if (r->pidfd >= 0 && is_outdated) {
        kill_process(r);
        env_timer_set(r->owner->env, timer, SWITCH_NS);
        return;
    } else if (r->pidfd >= 0) {
        r->is_failing = false;
    }
    if (r->pidfd < 0 && start_process(r, &err) < 0)
        note_failure(r, err.text);
    follow_node(r);
    env_timer_set(r->owner->env, timer, WATCH_NS);
}

static void add_argument(struct buf *arguments, const char *text)
{
    buf_append(arguments, text, strlen(text) + 1);
}

void resolver_set_servers(struct containerizer *c, const char *addresses)
{
    // With --all-servers, a master that is down delays no answer.
    static const char *const fixed[] = {
        "--keep-in-foreground", "--conf-file=/dev/null", "--pid-file",   "--no-hosts",
        "--bind-dynamic",       "--all-servers",         LOOPBACK_OPTION};
    struct resolver *r = c->features.resolver;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    buf_clear(&r->wanted);
    add_argument(&r->wanted, r->program);
    for (size_t i = 0; i < ARRAY_COUNT(fixed); i++)
        add_argument(&r->wanted, fixed[i]);
    if (c->features.bridge_address != NULL)
        add_argument(&r->wanted,
                     arena_printf(arena, "--listen-address=%s", c->features.bridge_address));
    for (char *rest = arena_strdup(arena, addresses), *one; (one = strsep(&rest, ",")) != NULL;)
        if (one[0] != '\0')
            add_argument(&r->wanted,
                         arena_printf(arena, "--server=/%s/%s#%d", c->options.dns_domain, one,
                                      (int)c->options.dns_port));
    env_timer_set(c->env, &r->watch, 0);
}

// ---- life cycle ----

struct resolver *resolver_new(struct containerizer *c)
{
    struct resolver *r = mem_alloc(sizeof(*r));
    *r = (struct resolver){
        .owner = c,
        .pid_path = mem_printf("%s/dnsmasq.pid", c->options.runtime_dir),
        .conf_path = mem_printf("%s/resolv.conf", c->options.runtime_dir),
        .nsswitch_path = mem_printf("%s/nsswitch.conf", c->options.runtime_dir),
        .wanted = BUF_INIT,
        .running = BUF_INIT,
        .pidfd = -1,
        .watch.run = on_watch_due,
    };
    find_former(r);
    return r;
}

void resolver_take_charge(struct containerizer *c)
{
    struct resolver *r = c->features.resolver;
    if (r->pidfd >= 0)
        move_to_scope(r);
    r->is_in_charge = true;
}

struct resolver *resolver_free(struct resolver *r, bool leaves_containers)
{
    if (r == NULL)
        return NULL;
    if (r->is_in_charge && r->pidfd >= 0 && !leaves_containers) {
        kill_process(r);
        (void)has_ended(r, END_WAIT_MS); // so that the next agent finds the port free
        (void)unlink(r->pid_path);
    }
    env_timer_cancel(r->owner->env, &r->watch);
    program_cancel(r->remounter);
    fd_close_at(&r->pidfd);
    buf_free(&r->wanted);
    buf_free(&r->running);
    mem_free(r->pid_path);
    mem_free(r->conf_path);
    mem_free(r->nsswitch_path);
    mem_free(r->node_stamp);
    mem_free(r);
    return NULL;
}

// ---- the trial ----

static int try_port(void)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(DNS_PORT)};
    AUTO_CLOSE int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    inet_pton(AF_INET, LOOPBACK_ADDRESS, &address.sin_addr);
    return fd < 0 || bind(fd, (const struct sockaddr *)&address, sizeof(address)) < 0 ? -errno : 0;
}

int resolver_try(struct containerizer *c, struct error *what)
{
    struct resolver *r = c->features.resolver;
    const char *program = features_find_program(c, "dnsmasq");
    if (!c->options.is_member)
        return error_set(what, -ENOTSUP, "Only an agent with --membership knows the name servers");
    if (c->options.dns_port == 0)
        return error_set(what, -ENOTSUP, "DNS is off. Run: mesos cluster set dns_port=8053");
    if (program == NULL)
        return error_set(what, -ENOENT,
                         "Install dnsmasq-base (RPM: dnsmasq), and restart the agent");
    int code = r->pidfd >= 0 ? 0 : try_port();
    if (code < 0)
        return error_set(what, code,
                         "The agent cannot have port 53 of " LOOPBACK_ADDRESS " (%s). Let the "
                         "node's own name server forward the domain '%s', or bind it to single "
                         "addresses and restart the agent",
                         strerror(-code), c->options.dns_domain);
    if ((code = write_copies(r, what)) < 0)
        return code;
    r->program = program;
    return error_set(what, 0, "apps resolve names such as web.marathon.%s", c->options.dns_domain);
}

// ---- containers ----

static bool is_wanted(const struct container *container)
{
    const struct resolver *r = container->owner->features.resolver;
    if (r == NULL || r->program == NULL || container->spec->is_session)
        return false;
    const char *wish = variables_get(container->spec->environment, TASK_DNS_VARIABLE);
    if (wish != NULL)
        return strcmp(wish, "1") == 0;
    return container_image_of(container->spec->info) != NULL || container->network != NULL;
}

static bool gets_files(const struct container *container)
{
    const struct container_network *network = container_find_network(container);
    if (!is_wanted(container) ||
        (network != NULL && overlay_is_ingress(network->container->spec->info)))
        return false;
    for (size_t i = 0; i < container->mount_count; i++)
        if (text_is_equal(container->mounts[i].target, "/etc") ||
            text_is_equal(container->mounts[i].target, RESOLV_CONF))
            return false;
    return true;
}

void resolver_arrange(struct container *container)
{
    bool inherits = container_joins_mounts(container) && container->parent->has_resolver;
    container->has_mounts |= gets_files(container);
    container->has_resolver =
        inherits || (gets_files(container) && container_wants_image(container) == NULL);
}

void resolver_put_mounts(const struct container *container, struct buf *order)
{
    const struct resolver *r = container->owner->features.resolver;
    const char *sandbox = container->spec->sandbox;
    if (!gets_files(container))
        return;
    if (container_find_network(container) == NULL)
        order_put_mount(order, "", r->conf_path, sandbox, RESOLV_CONF, ORDER_MOUNT_READ_ONLY);
    if (container->has_resolver && r->needs_nsswitch)
        order_put_mount(order, "", r->nsswitch_path, sandbox, NSSWITCH_CONF, ORDER_MOUNT_READ_ONLY);
}

const char *resolver_address_for(const struct container *container)
{
    const Mesos__V1__ContainerInfo *info = container->spec->info;
    const char *address = LOOPBACK_ADDRESS;
    if (!is_wanted(container))
        return NULL;
    for (size_t i = 0; info != NULL && i < info->n_network_infos; i++) {
        const char *name = info->network_infos[i]->name;
        if (text_is_equal(name, "mesos-bridge"))
            return container->owner->features.bridge_address;
        address = name != NULL ? NULL : address;
    }
    return address;
}
