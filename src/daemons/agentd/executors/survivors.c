// SPDX-License-Identifier: Apache-2.0
//
// Makes sure that a restarted agent locks out none of its running executors. Ours read their
// contact file, so they follow any change. All others keep the habits that they started with. The
// agent keeps their token and their socket working, and refuses to start with any other setting
// that would cost their tasks.
//
// It knows the habits from a note that it writes when such an executor subscribes. An executor of
// an earlier release has no note at first, and is judged by its environment.

#include <errno.h>
#include <string.h>

#include "agentd/executors/stream.h"
#include "agentd/locking.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/process.h"
#include "membership/membership.h"
#include "model/contact.h"
#include "net/http_origin.h"
#include "net/tls_identity.h"

enum { PROGRAM_SIZE_MAX = 256 << 20 };

// The members of `struct habits` that a note holds, under these names.
#define NOTED(ROW)                                                                                 \
    ROW(follows)     /* it reads its contact file */                                               \
    ROW(token)       /* that it shows */                                                           \
    ROW(socket)      /* the Unix socket that it uses */                                            \
    ROW(authority)   /* if it speaks TLS: that of the agent's certificate; "": unknown */          \
    ROW(certificate) /* its own, as PEM */

// NULL means no, or none.
struct habits {
#define MEMBER(name) const char *name;
    NOTED(MEMBER)
    bool is_noted;
    const struct agent_executor *executor;
    pid_t pid;
    char **environment;
};

static const char *judge_for_lock(const struct agent_daemon *d, const struct habits *h);

// ---- the note ----

static bool has_note(const struct agent_daemon *d, const struct agent_executor *e)
{
    if (!map_has(&d->contacts, e->container_id))
        return false;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    return agent_contacts_read_note(d, e->container_id, arena) != NULL;
}

// Those that agent and framework have given it. Reading the process's own might hold the loop up.
static char **list_given_variables(const struct agent_daemon *d, const struct agent_executor *e,
                                   struct arena *arena)
{
    const Mesos__V1__CommandInfo *command = e->info->command;
    const Mesos__V1__Environment *given = command != NULL ? command->environment : NULL;
    size_t count = given != NULL ? given->n_variables : 0;
    char **list = arena_calloc(arena, count + 1, sizeof(*list));
    for (size_t i = 0; i < count; i++) {
        const Mesos__V1__Environment__Variable *one = given->variables[i];
        list[i] = arena_printf(arena, "%s=%s", one->name, one->value != NULL ? one->value : "");
    }
    return variables_merge(arena, d->agent->options.environment, list);
}

void agent_survivors_note(struct agent_daemon *d, struct http_request *r,
                          const struct agent_executor *e, const char *token)
{
    bool follows = http_get_header(r, CONTACT_HEADER) != NULL;
    if (!e->framework->info->checkpoint)
        return;
    if (follows && agent_executor_is_built_in(e) && !has_note(d, e))
        return; // the usual case, which costs no file
    AUTO_BUF struct buf authority = BUF_INIT;
    AUTO_BUF struct buf certificate = BUF_INIT;
    AUTO_BUF struct buf note = BUF_INIT;
    const struct tls_session *session = http_origin_tls(r);
    if (session != NULL) {
        tls_put_authority(session, &authority);
        tls_put_peer(session, &certificate);
    }
    const struct habits h = {
        .follows = follows ? "1" : NULL,
        .token = token,
        .socket = agent_sockets_find(d, r),
        .authority = authority.data,
        .certificate = certificate.data,
        .executor = e,
        .environment = list_given_variables(d, e, http_arena(r)),
    };
    agent_locking_note(e, judge_for_lock(d, &h));
#define PUT(name)                                                                                  \
    if (h.name != NULL)                                                                            \
        buf_printf(&note, #name "=%s%c", h.name, '\0');
    NOTED(PUT)
    struct error err;
    if (agent_contacts_write_note(d, e->container_id, &note, &err) < 0)
        log_warning("The next agent will not know how executor '%s' connects: %s", e->id, err.text);
}

// ---- the agent's address ----

static char *ip_path(const struct agent_daemon *d)
{
    return mem_printf("%s/" CONTACT_FOLDERS "/agent.ip", d->runtime_dir);
}

void agent_survivors_note_ip(const struct agent_daemon *d)
{
    AUTO_FREE char *path = ip_path(d);
    struct error err;
    if (d->is_address_known && file_write(path, d->agent->ip, strlen(d->agent->ip), &err) < 0)
        log_warning("The next agent will not know this one's address: %s", err.text);
}

char *agent_survivors_read_ip(const struct agent_daemon *d)
{
    AUTO_FREE char *path = ip_path(d);
    AUTO_FREE char *ip = NULL;
    size_t size;
    bool is_read = file_read(path, TRANSPORT_NAME_SIZE, &ip, &size, NULL) == 0 && size > 0;
    return is_read ? TAKE_PTR(ip) : NULL;
}

// An open cluster takes an agent with another address for a copy, and has it end all its tasks.
static bool has_moved(const struct agent_daemon *d)
{
    AUTO_FREE char *former = agent_survivors_read_ip(d);
    if (!d->is_address_known || former == NULL || strcmp(former, d->agent->ip) == 0)
        return false;
    log_error("No executor could go on: the agent's address was %s, and is %s", former,
              d->agent->ip);
    return true;
}

// ---- the environment ----

// A TLS setting of the executor, such as "ENABLED". Its own variables take precedence over the
// agent's, as in tls_start_client.
static const char *find_setting(const struct habits *h, const char *name)
{
    bool is_own = variables_get(h->environment, "LIBPROCESS_SSL_ENABLED") != NULL;
    AUTO_FREE char *variable =
        mem_printf("%sSSL_%s", is_own ? "LIBPROCESS_" : TLS_EXECUTOR_PREFIX, name);
    return variables_get(h->environment, variable);
}

static bool is_on(const struct habits *h, const char *name)
{
    const char *value = find_setting(h, name);
    return text_is_equal(value, "true") || text_is_equal(value, "1");
}

// False: nothing is known, because the process has overwritten its environment.
static bool guess_habits(const struct agent_daemon *d, struct habits *h)
{
    const struct agent_executor *e = h->executor;
    if (variables_get(h->environment, "MESOS_EXECUTOR_ID") == NULL)
        return false;
    if (agent_executor_is_built_in(e) && variables_get(h->environment, CONTACT_VARIABLE) != NULL)
        h->follows = "1";
    bool is_driver = agent_drivers_has(d, e->container_id);
    if (!is_driver) {
        h->token = variables_get(h->environment, CONTACT_TOKEN_VARIABLE);
        h->socket = variables_get(h->environment, "MESOS_DOMAIN_SOCKET");
    }
    if (is_on(h, "ENABLED") &&
        (!is_driver || variables_get(h->environment, "LIBPROCESS_SSL_ENABLED") != NULL))
        h->authority = "";
    return true;
}

// False: the executor has ended, or nothing is known of it.
static bool find_habits(const struct agent_daemon *d, const struct agent_executor *e,
                        struct arena *arena, struct habits *h)
{
    *h = (struct habits){.executor = e};
    h->pid = containerizer_find_survivor(d->containerizer, e->container_id);
    if (h->pid == 0)
        return false;
    h->environment = process_read_variables(h->pid, arena);
    char *const *note = agent_contacts_read_note(d, e->container_id, arena);
    h->is_noted = note != NULL;
#define GET(name) h->name = variables_get(note, #name);
    NOTED(GET)
    return h->is_noted || guess_habits(d, h);
}

// ---- the judgement ----

// Built-in executors turn to TLS when the agent demands it, except those of the first release.
// Only their program tells them apart.
static bool turns_to_tls(const struct habits *h)
{
    static const char mark[] = "LIBPROCESS_SSL_ENABLED";
    AUTO_FREE char *path = mem_printf("/proc/%d/exe", (int)h->pid);
    AUTO_FREE char *program = NULL;
    size_t size;
    return agent_executor_is_built_in(h->executor) &&
           file_read(path, PROGRAM_SIZE_MAX, &program, &size, NULL) == 0 &&
           memmem(program, size, mark, sizeof(mark) - 1) != NULL;
}

static bool has_own_network(const struct agent_executor *e)
{
    const Mesos__V1__ContainerInfo *info = e->info->container;
    for (size_t i = 0; info != NULL && i < info->n_network_infos; i++)
        if (info->network_infos[i]->name != NULL)
            return true;
    return info != NULL && !e->is_generated && info->docker != NULL &&
           info->docker->network != MESOS__V1__CONTAINER_INFO__DOCKER_INFO__NETWORK__HOST;
}

// These three decide both in `judge` and in its foresight.
static bool verifies_agent(const struct habits *h)
{
    return is_on(h, "VERIFY_SERVER_CERT") || is_on(h, "VERIFY_CERT") ||
           is_on(h, "REQUIRE_CLIENT_CERT") || is_on(h, "REQUIRE_CERT");
}

static bool is_stranger_to_member(const struct habits *h)
{
    return (h->authority == NULL || h->token == NULL) && has_own_network(h->executor);
}

static bool calls_without_token(const struct habits *h)
{
    return h->token == NULL && h->executor->info->type == MESOS__V1__EXECUTOR_INFO__TYPE__DEFAULT;
}

// This and the functions like it return why the executor could not come back, or NULL.
static const char *judge_tls(const struct agent_daemon *d, const struct habits *h,
                             struct arena *arena)
{
    const struct tls_settings *tls = &d->flags->daemon.tls;
    bool speaks_tls = h->authority != NULL;
    if (!tls->enabled) {
        bool falls_back = is_on(h, "SUPPORT_DOWNGRADE") ||
                          (agent_executor_is_built_in(h->executor) && !is_on(h, "ENABLED"));
        return speaks_tls && !falls_back ? "it speaks only TLS, which is turned off" : NULL;
    }
    if (!speaks_tls && tls->support_downgrade)
        return NULL;
    if (tls->is_plain_locally && is_stranger_to_member(h))
        return "it has a network of its own, from which --membership takes only TLS with a token";
    if (!speaks_tls && tls->is_plain_locally)
        return NULL;
    if (!speaks_tls && !turns_to_tls(h))
        return "it speaks no TLS, and LIBPROCESS_SSL_SUPPORT_DOWNGRADE is not set";
    struct error err;
    if (tls->require_client_cert && h->certificate != NULL &&
        tls_check_client(h->certificate, &err) < 0)
        return arena_printf(arena, "the certificate that it holds is refused: %s", err.text);
    // A custom executor that was never seen may have a certificate from anywhere.
    if (tls->require_client_cert && h->certificate == NULL &&
        find_setting(h, "CERT_FILE") == NULL &&
        (h->is_noted || agent_executor_is_built_in(h->executor)))
        return "it has no certificate, and LIBPROCESS_SSL_REQUIRE_CLIENT_CERT is set";
    AUTO_BUF struct buf authority = BUF_INIT;
    tls_put_authority(NULL, &authority);
    if (verifies_agent(h) && speaks_tls && h->authority[0] != '\0' &&
        !text_is_equal(h->authority, authority.data))
        return arena_printf(arena, "it trusts the CA %s, and the agent has another", h->authority);
    return NULL;
}

static const char *judge(struct agent_daemon *d, const struct habits *h, struct arena *arena)
{
    const struct agent_flags *f = d->flags;
    if (h->follows != NULL)
        return NULL;
    if (h->token == NULL && f->authenticate_http_executors &&
        !agent_drivers_is_foreign(d, h->executor->container_id))
        return "it shows no token, and --authenticate_http_executors is set";
    if (f->daemon.authenticate_http_readwrite && calls_without_token(h))
        return "it has no token to start and kill tasks with, and --authenticate_http_readwrite "
               "is set";
    struct error err;
    // A path in an environment is the executor's claim, so the agent makes no new socket for it.
    if (h->socket != NULL && agent_sockets_open_former(d, h->socket, h->is_noted, &err) == 0)
        return NULL;
    if (h->socket != NULL && (h->is_noted || agent_executor_is_built_in(h->executor)))
        return arena_printf(arena, "it knows only a former domain socket: %s", err.text);
    return judge_tls(d, h, arena);
}

// Foresees what `judge` will say once `mesos cluster lock` has made this agent a member.
static const char *judge_for_lock(const struct agent_daemon *d, const struct habits *h)
{
    const struct tls_settings *tls = &d->flags->daemon.tls;
    bool speaks_tls = h->authority != NULL;
    if (h->follows != NULL)
        return NULL;
    if (calls_without_token(h))
        return "it has no token to start and kill tasks with";
    if (h->socket != NULL)
        return NULL;
    if (is_stranger_to_member(h))
        return "it has a network of its own, and lacks TLS or a token";
    if (speaks_tls && (verifies_agent(h) || tls->verify_server_cert || tls->require_client_cert))
        return "it may trust only the present CA";
    return NULL;
}

static void admit(struct agent_daemon *d, struct agent_executor *e, const struct habits *h)
{
    struct error err;
    bool is_told = agent_contacts_renew(d, e, &err) == 0;
    if (!is_told)
        log_error("Executor '%s' cannot be told of new settings: %s", e->id, err.text);
    e->caller.uses_token = h->token != NULL && (h->is_noted || agent_executor_is_built_in(e));
    if (h->follows != NULL && is_told)
        return;
    bool is_former = h->socket != NULL && map_has(&d->sockets, h->socket) &&
                     !text_is_equal(h->socket, d->domain_socket) &&
                     !text_is_equal(h->socket, d->token_socket);
    agent_contacts_keep(d, e, h->token, is_former ? h->socket : NULL);
}

static int refuse(size_t count, struct error *err)
{
    log_error("The tasks of this agent still run. They go on when it is started with its former "
              "settings. Make the change once the executors above have ended, or drain the agent "
              "first. With --no-strict the agent starts all the same, and their tasks may be lost");
    return error_set(err, -EBUSY,
                     "These settings would lock out %zu running executor%s. No task was harmed",
                     count, count == 1 ? "" : "s");
}

int agent_survivors_admit(struct agent_daemon *d, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct habits *all = arena_calloc(arena, d->agent->containers.count + 1, sizeof(*all));
    size_t count = 0, running = 0, locked_out = 0;
    MAP_FOREACH (&d->agent->containers, entry) {
        AUTO_ARENA struct arena *scratch = arena_new(0, 0);
        struct habits *h = &all[count++];
        const char *why = find_habits(d, entry->value, scratch, h) ? judge(d, h, scratch) : NULL;
        if (why != NULL) {
            log_error("Executor '%s' of framework %s (process %d) could not come back: %s",
                      h->executor->id, h->executor->framework->id, (int)h->pid, why);
            locked_out++;
        }
        if (h->pid != 0)
            agent_locking_note(h->executor, judge_for_lock(d, h));
        running += h->pid != 0;
        // An environment may be large, so keep only what admit() needs.
        *h = (struct habits){.follows = arena_strdup(arena, h->follows),
                             .token = arena_strdup(arena, h->token),
                             .socket = arena_strdup(arena, h->socket),
                             .is_noted = h->is_noted,
                             .executor = h->executor,
                             .pid = h->pid};
    }
    d->has_survivors = running > 0;
    if (running > 0 && membership_roster() == NULL && has_moved(d))
        locked_out = running;
    if (locked_out > 0 && d->flags->strict && !d->agent->is_cleanup)
        return refuse(locked_out, err);
    for (size_t i = 0; i < count; i++)
        if (all[i].pid != 0)
            admit(d, map_get(&d->agent->containers, all[i].executor->container_id), &all[i]);
    agent_contacts_sweep(d);
    agent_survivors_note_ip(d);
    return 0;
}
