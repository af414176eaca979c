// SPDX-License-Identifier: Apache-2.0
//
// Connects a command outside a job to the job's first node. The node always makes the call, so a
// job with one node needs no port. The two ends authenticate each other by the job's key.

#include <errno.h>
#include <inttypes.h>
#include <netdb.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/host.h"
#include "base/mem.h"
#include "base/text.h"
#include "env/own_address.h"
#include "membership/membership_client.h"
#include "model/sentences.h"
#include "net/launch_ports.h"
#include "remote/cli_definition.h"
#include "remote/cli_service.h"
#include "replica/follow/master_list.h"
#include "slurm/submit.h"

enum {
    LOOK_MS = 2000,
    GREETING_S = 20,
    OFFER_S = 2,        // even a job that fits at once waits for the master's next offer
    ASK_FIRST_MS = 200, // until a request for a call is repeated; the pause then grows
    JOIN_NOTICE_S = 10,
    JOIN_S = 30,
    AWAY_S = 60, // for the service and its master
    RETRY_US = 500000,
    END_S = 10,
};

struct words slurm_task_spec(const struct slurm *s, const char *const *args)
{
    struct words spec = {.arena = s->arena};
    AUTO_FREE char *here = getcwd(NULL, 0);
    mode_t mask = umask(0);
    umask(mask);
    words_addf(&spec, "umask=%u", (unsigned)mask);
    words_addf(&spec, "cwd=%s", here != NULL ? here : "/");
    slurm_put_limits(&spec, slurm_option(&s->options, "propagate"));
    for (; *args != NULL; args++)
        words_addf(&spec, "arg=%s", *args);
    return spec;
}

int slurm_await_frame(struct slurm_link *link, int timeout_ms, struct slurm_frame *ret_frame)
{
    bool was_trusted = link->is_trusted;
    int r;
    while ((r = slurm_link_next(link, ret_frame)) == 0 && link->is_trusted == was_trusted) {
        if (poll(&(struct pollfd){.fd = link->fd, .events = slurm_link_events(link)}, 1,
                 timeout_ms) == 0)
            return 0;
        if (!slurm_link_pump(link))
            return -ECONNRESET;
    }
    return r;
}

static int listen_on(void *ip, uint16_t port, struct error *err)
{
    AUTO_FREE char *address = mem_printf("%s %u", (const char *)ip, port);
    return slurm_listen(address, err);
}

const char *slurm_launch_ports(const struct slurm *s)
{
    const char *range = words_get(&s->environment, LAUNCH_PORTS_VARIABLE);
    return range != NULL ? range : "";
}

int slurm_find_launch_ports(struct slurm *s, struct error *err)
{
    struct json_tree *info;
    if (slurm_launch_ports(s)[0] != '\0')
        return 0;
    int r = slurm_ask(s, "/v2/info", NULL, &info, err);
    if (r != 0) // a proxy may pass only the API of runs
        return r == CLI_ERROR_UNREACHABLE ? r : 0;
    JSON_TREE_FOREACH (json_tree_get(json_tree_get(info, "marathon_config"), "features"), one)
        if (one->type == JSON_TREE_TEXT && text_starts_with(one->text, LAUNCH_PORTS_FEATURE))
            words_putf(&s->environment, LAUNCH_PORTS_VARIABLE "=%s",
                       one->text + strlen(LAUNCH_PORTS_FEATURE));
    return 0;
}

// Listens on the address by which this machine reaches the service.
static int listen_for_job(struct slurm *s, const char **ret_address, struct error *err)
{
    const struct address *service;
    struct launch_ports ports;
    int r = slurm_find_launch_ports(s, err);
    if (r == 0)
        r = launch_ports_parse(slurm_launch_ports(s), &ports, err);
    if (r == 0)
        r = slurm_ask(s, "/v1/runs?id=0", NULL, NULL, err);
    if (r != 0 || (r = cli_app_service(&s->cli, &service, err)) != 0)
        return r;
    struct master_list masters;
    if (address_is_socket(service) && master_list_parse(s->cli.master, &masters, NULL) == 0)
        service = &masters.items[0]; // the door is between this job and the service
    struct addrinfo *found, hints = {.ai_socktype = SOCK_DGRAM};
    if (getaddrinfo(service->host, "1", &hints, &found) != 0)
        return error_set(err, -ENOENT, "Cannot resolve %s", service->host);
    struct sockaddr_storage own;
    struct sockaddr *at = (struct sockaddr *)&own;
    socklen_t size = sizeof(own);
    char ip[NI_MAXHOST] = "", port[NI_MAXSERV] = "";
    AUTO_CLOSE int probe = socket(found->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (connect(probe, found->ai_addr, found->ai_addrlen) == 0 &&
        getsockname(probe, at, &size) == 0)
        getnameinfo(at, size, ip, sizeof(ip), NULL, 0, NI_NUMERICHOST);
    freeaddrinfo(found);
    // Beside the service, its name may lead to loopback. The job may run on another machine.
    char real[INET_ADDRSTRLEN];
    if (host_is_loopback(ip) && own_address_guess(real) &&
        own_address_is_served(real, service->port))
        text_format(ip, sizeof(ip), "%s", real);
    int fd = launch_ports_listen(ports, (unsigned)getpid(), listen_on, ip, err);
    if (fd >= 0 && getsockname(fd, at, &size) == 0)
        getnameinfo(at, size, NULL, 0, port, sizeof(port), NI_NUMERICSERV);
    *ret_address = arena_printf(s->arena, "%s %s", ip, port);
    return fd;
}

// Accepts a connection. Returns true if the peer knows the key.
static bool take_call(int listener, const char *key, const char *context, struct slurm_link *link)
{
    const struct slurm_terms terms = {.key = key, .context = context};
    int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
    if (fd < 0)
        return false;
    slurm_link_open(link, fd, &terms);
    slurm_await_frame(link, GREETING_S * 1000, &(struct slurm_frame){0});
    if (!link->is_trusted)
        slurm_link_close(link);
    return link->is_trusted;
}

// ---- a new job ----

struct waiting {
    struct slurm *s;
    int64_t number;
    int listener; // -1: the job does not call
    const char *key;
    struct slurm_link *link;
    int signals;
    double deadline; // of --immediate; 0: none
    bool has_waited;
};

static int withdraw(const struct waiting *w, const char *why, struct error *err)
{
    int r = slurm_act(w->s, &(struct slurm_id){.number = w->number}, "cancel", NULL, err);
    if (r < 0)
        return r;
    return error_set(err, -ECANCELED, "%sJob allocation %" PRId64 " has been revoked", why,
                     w->number);
}

// The job's first element, or NULL.
static const struct json_tree *find_element(struct slurm *s, const char *id)
{
    struct json_tree *answer;
    const char *target = arena_printf(s->arena, "/v1/runs?id=%s&embed=elements&limit=2", id);
    if (cli_app_ask(&s->cli, "GET", target, NULL, &answer, &(struct error){0}) != 0)
        return NULL;
    const struct json_tree *run = json_tree_get(answer, "runs")->first;
    return run != NULL ? json_tree_get(run, "elements")->first : NULL;
}

// Reports the job's message, which may say that the node could not connect to this command.
static void explain_failure(const struct waiting *w)
{
    const struct json_tree *element =
        find_element(w->s, arena_printf(w->s->arena, "%" PRId64, w->number));
    const char *message = element != NULL ? json_tree_text(element, "message") : "";
    // The executor first says how mesos-slurm-node has ended, which is no program of the user's.
    enum code code =
        element != NULL ? code_of_name(json_tree_text(element, "messageCode")) : CODE_NONE;
    bool has_exited = sentence_code_unless(code, SENTENCE_OF_ELEMENT, message) == CODE_EXITED;
    const char *reason = has_exited ? strstr(message, ": ") : NULL;
    if (message[0] != '\0')
        slurm_say(w->s, "error: %s", reason != NULL ? reason + 2 : message);
}

// Returns 1 if the job runs. A service that is away changes nothing.
static int look(struct waiting *w, struct error *err)
{
    struct slurm *s = w->s;
    AUTO_ARENA struct arena *page = arena_new(0, 0);
    struct json_tree *run;
    s->cli.arena = page;
    int r = slurm_get_run(s, w->number, &run, err);
    s->cli.arena = s->arena;
    if (r != 0)
        return 0;
    const char *state = json_tree_text(run, "state");
    if (strcmp(state, "FAILED") == 0)
        explain_failure(w);
    if (!slurm_is_active(state))
        return error_set(err, -ECANCELED, "Job %" PRId64 " is %s, and has not started its tasks",
                         w->number, state);
    if (strcmp(state, "PENDING") != 0)
        return 1;
    if (w->deadline > 0 && cli_now() >= w->deadline)
        return withdraw(w, "Unable to allocate resources: Requested nodes are busy. ", err);
    if (!w->has_waited && w->deadline == 0 && !slurm_has(&s->options, "quiet")) {
        if (strcmp(s->options.command, "salloc") == 0)
            slurm_say(s, "Pending job allocation %" PRId64, w->number);
        slurm_say(s, "job %" PRId64 " queued and waiting for resources", w->number);
        w->has_waited = true;
    }
    return 0;
}

static int await_job(struct waiting *w, const struct slurm_needs *needs, struct error *err)
{
    if (needs->patience > 0)
        w->deadline = cli_now() + (double)(needs->patience > OFFER_S ? needs->patience : OFFER_S);
    for (int pause_ms = w->listener >= 0 ? LOOK_MS : ASK_FIRST_MS;;) {
        struct pollfd polls[] = {{.fd = w->listener, .events = POLLIN},
                                 {.fd = w->signals, .events = POLLIN}};
        poll(polls, ARRAY_COUNT(polls), pause_ms);
        pause_ms = 2 * pause_ms < LOOK_MS ? 2 * pause_ms : LOOK_MS;
        if (polls[1].revents != 0)
            return withdraw(w, "", err);
        if (w->link != NULL && take_call(w->listener, w->key, "script", w->link))
            break;
        int r = look(w, err);
        if (r < 0)
            return r;
        if (r > 0 && w->listener < 0)
            break;
    }
    if (w->has_waited)
        slurm_say(w->s, "job %" PRId64 " has been allocated resources", w->number);
    return 0;
}

// Blocks the signals that end the command, for good, and returns a signalfd for them.
static int catch_ending_signals(void)
{
    sigset_t ending;
    sigemptyset(&ending);
    sigaddset(&ending, SIGINT);
    sigaddset(&ending, SIGTERM);
    slurm_add_hangup(&ending);
    sigprocmask(SIG_BLOCK, &ending, NULL);
    return signalfd(-1, &ending, SFD_CLOEXEC);
}

int slurm_allocate(struct slurm *s, const struct slurm_needs *needs, const char *name,
                   const char *command, struct slurm_link *ret_link, int64_t *ret_number,
                   struct error *err)
{
    const char *address = NULL;
    AUTO_CLOSE int listener = listen_for_job(s, &address, err);
    if (listener < 0)
        return listener;
    AUTO_CLOSE int signals = catch_ending_signals();
    struct waiting w = {.s = s,
                        .listener = listener,
                        .key = slurm_random_text(s->arena),
                        .link = ret_link,
                        .signals = signals};
    struct words spec = {.arena = s->arena};
    words_addf(&spec, "key=%s", w.key);
    words_addf(&spec, "srun=%s", address);
    const char *folder = slurm_option(&s->options, "chdir");
    if (folder != NULL && folder[0] == '/')
        words_addf(&spec, "cwd=%s", folder);
    words_add(&spec, "env=" SLURM_OWN_JOB "=1");
    int r = slurm_submit(s, needs, name, command, &spec, &w.number, err);
    if (r != 0)
        return r == CLI_ERROR_UNREACHABLE ? r : error_wrap(err, r, "Unable to allocate resources");
    *ret_number = w.number;
    return w.number > 0 ? await_job(&w, needs, err) : 0;
}

int slurm_await_start(struct slurm *s, const struct slurm_needs *needs, int64_t number,
                      struct error *err)
{
    AUTO_CLOSE int signals = catch_ending_signals();
    return await_job(
        &(struct waiting){.s = s, .number = number, .listener = -1, .signals = signals}, needs,
        err);
}

// ---- a job that runs ----

struct target {
    struct slurm_id id; // names just one element
    int64_t number;     // of that element
    const char *host;   // its first node
    struct words spec;
};

// Finds the job and its key, which the service shows only to those who may change the job.
static int find_target(struct slurm *s, const char *text, struct target *t, struct error *err)
{
    int64_t index;
    if (!slurm_parse_id(s->arena, text, &t->id) || t->id.step != NULL ||
        (t->id.indices != NULL && !slurm_parse_number(t->id.indices, &index)))
        return error_set(err, -EINVAL, "Invalid job id specified");
    struct json_tree *answer;
    int r = slurm_ask(s,
                      arena_printf(s->arena,
                                   "/v1/runs?id=%" PRId64
                                   "%s%s&embed=elements&embed=definition&limit=2",
                                   t->id.number, t->id.indices != NULL ? "_" : "",
                                   t->id.indices != NULL ? t->id.indices : ""),
                      NULL, &answer, err);
    if (r != 0)
        return r;
    const struct json_tree *run = json_tree_get(answer, "runs")->first;
    const struct json_tree *element = run != NULL ? json_tree_get(run, "elements")->first : NULL;
    if (element == NULL)
        return error_set(err, -ENOENT, "Invalid job id specified");
    if (strcmp(json_tree_text(run, "user"), s->user) != 0 ||
        json_tree_get(run, "definition")->count == 0)
        return error_set(err, -EACCES, "Access/permission denied: only %s can start its steps",
                         json_tree_text(run, "user"));
    if (strcmp(json_tree_text(element, "state"), "PENDING") == 0)
        return error_set(err, -EAGAIN, "Job is pending execution");
    if (strcmp(json_tree_text(element, "state"), "RUNNING") != 0)
        return error_set(err, -ESRCH, "Job/step already completing or completed");
    t->spec = slurm_read_spec(s->arena, run);
    if (words_get(&t->spec, "key") == NULL)
        return error_set(err, -EINVAL, "Only the jobs of sbatch, salloc and srun have steps");
    t->number = json_tree_integer(element, "number");
    const struct json_tree *first = cli_run_node_names(element)->first;
    t->host = first != NULL && first->text != NULL ? first->text : "its first node";
    t->id = (struct slurm_id){
        .number = json_tree_integer(run, "number"),
        .indices = arena_printf(s->arena, "%" PRId64, json_tree_integer(element, "index"))};
    return 0;
}

static int ask_for_call(struct slurm *s, const struct target *t, const int32_t values[2],
                        struct error *err)
{
    static const int signals[] = {SLURM_CALL_ADDRESS, SLURM_CALL_PORT};
    int r = 0;
    for (size_t i = 0; i < ARRAY_COUNT(signals) && r >= 0; i++) {
        struct json_tree *body = json_tree_new(s->arena, JSON_TREE_OBJECT, NULL);
        json_tree_set(body, "signal", json_tree_new_integer(s->arena, signals[i]));
        json_tree_set(body, "value", json_tree_new_integer(s->arena, values[i]));
        r = slurm_act(s, &t->id, "signal", body, err);
    }
    return r < 0 ? r : 0;
}

// Asks the job to call, repeatedly: a request is lost during its start, or if it meets another.
static int get_call(struct slurm *s, const char *id, struct target *t, struct slurm_link *link,
                    struct error *err)
{
    const char *address = NULL;
    int32_t values[2];
    AUTO_CLOSE int listener = listen_for_job(s, &address, err);
    if (listener < 0)
        return listener;
    if (!slurm_call_pack(address, values))
        return error_set(err, -EINVAL, "This machine needs an IPv4 address that the job can reach");
    const char *context = arena_printf(s->arena, "guest %" PRId64, t->number);
    double deadline = cli_now() + JOIN_S, notice = cli_now() + JOIN_NOTICE_S;
    for (int pause_ms = ASK_FIRST_MS + getpid() % ASK_FIRST_MS; cli_now() < deadline;) {
        int r = ask_for_call(s, t, values, err);
        if (r != 0)
            return r;
        poll(&(struct pollfd){.fd = listener, .events = POLLIN}, 1, pause_ms);
        if (take_call(listener, words_get(&t->spec, "key"), context, link)) {
            slurm_link_limit_silence(link);
            return 0;
        }
        if (cli_now() >= notice) {
            slurm_say(s, "%s has not connected to %s yet. A firewall may block that port", t->host,
                      slurm_text_address(s->arena, address));
            notice = deadline + JOIN_S;
        }
        r = pause_ms >= LOOK_MS ? find_target(s, id, t, err) : 0; // it may have ended
        if (r != 0)
            return r;
        pause_ms += pause_ms < LOOK_MS ? pause_ms / 2 : 0;
    }
    return error_set(err, -ETIMEDOUT,
                     "%s has not connected to %s. A firewall blocks that port, or an earlier "
                     "release has started the job",
                     t->host, slurm_text_address(s->arena, address));
}

// The service passes no request on while the masters fail over, and a second request does no harm.
int slurm_join(struct slurm *s, const char *id, struct slurm_link *ret_link,
               struct words *ret_variables, struct error *err)
{
    struct target t = {0};
    int r;
    for (double deadline = cli_now() + AWAY_S;; usleep(RETRY_US)) {
        r = find_target(s, id, &t, err);
        if (r == 0)
            r = get_call(s, id, &t, ret_link, err);
        if (r != CLI_ERROR_UNREACHABLE || cli_now() >= deadline)
            break;
        s->cli.has_leader = false;
    }
    if (r != 0)
        return r == CLI_ERROR_UNREACHABLE
                   ? r
                   : error_wrap(err, r, "Unable to confirm allocation for job %s", id);
    *ret_variables = words_select(&t.spec, "env");
    return 0;
}

// ---- a job that has ended ----

// Polls for a while, since the service hears of the end a moment after the link has closed.
void slurm_explain_loss(struct slurm *s, const char *id)
{
    struct slurm_id job;
    if (!slurm_parse_id(s->arena, id, &job))
        return;
    for (double deadline = cli_now() + END_S; cli_now() < deadline; usleep(ASK_FIRST_MS * 1000)) {
        const struct json_tree *element = find_element(s, id);
        const char *state = element != NULL ? json_tree_text(element, "state") : "";
        if (strcmp(state, "OUT_OF_MEMORY") == 0)
            slurm_say(s, "error: Job %s was killed: Out Of Memory. Ask for more with --mem", id);
        if (strcmp(state, "RUNNING") != 0)
            return;
    }
}
