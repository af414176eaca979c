// SPDX-License-Identifier: Apache-2.0
//
// Runs mesos-fetcher for each container that has URIs, and answers its questions about the cache.
//
// If another fetch is downloading one of its URIs, a fetch waits without claiming any cache entry,
// and then tries again. So two fetches can never wait for each other.

#include "container/fetcher.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/list.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/fetch_cache.h"
#include "container/fetch_talk.h"
#include "container/order_write.h"
#include "container/process.h"
#include "container/uri.h"
#include "env/program.h"
#include "model/node_access.h"

#define FETCH_MAGIC UINT32_C(0x46455443)

struct fetcher {
    struct env *env;
    struct fetch_cache cache;
    char *program;
    const struct containerizer_options *options;
    struct list fetches;
    uint64_t succeeded, failed;
    struct lookups *lookups;
    struct lookup emptying; // of the cache, when the agent starts
};

// One URI of a fetch.
struct fetch_item {
    struct fetch_entry *entry; // holds a reference; NULL: not cached
    bool is_owner;             // this fetch downloads the entry
    bool waited;               // it has waited for another fetch's download
    bool bypass;               // that download failed or did not fit: skip the cache
};

struct fetch {
    uint32_t magic;
    struct fetcher *fetcher;
    struct list link;
    const struct container_spec *spec;
    const struct user *user;
    const char *user_name; // names the cache's directory; NULL: the agent's own
    int output_fds[2];
    struct fetch_item *items;
    struct lookup lookup; // checks that the cache's disk responds
    bool has_cache;       // that check has passed
    bool is_waiting;      // for another fetch's download
    struct program *program;
    struct buf failure; // the reason that the program gave
    int socket;
    uv_poll_t *poll;
    struct timer timer; // starts the fetch, or retries it
    void (*on_done)(void *ctx, const char *failure);
    void *ctx;
};

// ---- on a thread ----

enum { CACHE_MAKE, CACHE_EMPTY };

// If the directory cannot be made, fetch_cache_add reports that later.
static void *prepare_cache(const char *directory, uint64_t how, struct error *)
{
    if (how == CACHE_EMPTY) {
        fetch_cache_empty(directory);
        fetch_cache_empty(lookup_detail(directory, 0)); // the former one, or ""
    } else {
        (void)path_make_directories(directory, 0755, NULL);
    }
    return mem_zalloc(1);
}

// One at a time, so no fetch uses the cache before it has been emptied.
static const struct lookup_kind cache_lookup = {
    .pool = ENV_POOL_PLACES,
    .find = prepare_cache,
    .free = mem_free,
    .is_one_by_one = true,
    .what = "The fetcher's cache",
    .complaint = "does not answer. Tasks with URIs that are to be cached wait",
};

// ---- the fetcher ----

static void on_emptied(struct lookup *, const void *found, const struct error *)
{
    (void)found;
}

struct fetcher *fetcher_new(struct env *env, const struct containerizer_options *options,
                            struct lookups *lookups)
{
    struct fetcher *fetcher = mem_zalloc(sizeof(*fetcher));
    fetcher->env = env;
    fetcher->lookups = lookups;
    list_init(&fetcher->emptying.link);
    fetcher->emptying.on_found = on_emptied;
    const char *former = options->fetcher_former_cache_dir;
    const char *const details[] = {former != NULL ? former : "", NULL};
    lookup_begin_with(lookups, &cache_lookup, options->fetcher_cache_dir, details, CACHE_EMPTY,
                      &fetcher->emptying);
    fetch_cache_init(&fetcher->cache, lookups, options->fetcher_cache_dir,
                     options->fetcher_cache_size);
    fetcher->program = mem_printf("%s/mesos-fetcher", options->launcher_dir);
    fetcher->options = options;
    list_init(&fetcher->fetches);
    return fetcher;
}

void fetcher_get_metrics(const struct fetcher *fetcher, struct containerizer_metrics *metrics)
{
    metrics->fetches_succeeded = fetcher->succeeded;
    metrics->fetches_failed = fetcher->failed;
    metrics->cache_size_total = fetcher->cache.size_max;
    metrics->cache_size_used = fetcher->cache.size_used;
}

static void wake_waiting(struct fetcher *fetcher)
{
    LIST_FOREACH (&fetcher->fetches, struct fetch, link, fetch) {
        if (fetch->is_waiting)
            env_timer_set(fetcher->env, &fetch->timer, 0);
    }
}

// Releases an item's entry, and drops the entry if this fetch left it unfinished.
static void release_item(struct fetch *fetch, size_t index)
{
    struct fetch_item *item = &fetch->items[index];
    struct fetch_entry *entry = item->entry;
    if (entry == NULL)
        return;
    item->entry = NULL;
    entry->references--;
    if (item->is_owner && entry->is_pending) {
        // Other items of this fetch may point to it too.
        for (size_t i = 0; i < fetch->spec->command->n_uris; i++)
            if (fetch->items[i].entry == entry)
                fetch->items[i].entry = NULL;
        fetch_cache_drop(&fetch->fetcher->cache, entry);
        wake_waiting(fetch->fetcher);
    }
    item->is_owner = false;
}

static void on_poll_closed(uv_handle_t *handle)
{
    mem_free(handle);
}

static void close_socket(struct fetch *fetch)
{
    if (fetch->poll != NULL) {
        uv_poll_stop(fetch->poll);
        uv_close((uv_handle_t *)fetch->poll, on_poll_closed);
        fetch->poll = NULL;
    }
    fd_close_at(&fetch->socket);
    fetch->socket = -1;
}

static void fetch_free(struct fetch *fetch)
{
    env_timer_cancel(fetch->fetcher->env, &fetch->timer);
    lookup_cancel(&fetch->lookup);
    for (size_t i = 0; i < fetch->spec->command->n_uris; i++)
        release_item(fetch, i);
    close_socket(fetch);
    list_remove(&fetch->link);
    mem_free(fetch->items);
    buf_free(&fetch->failure);
    fetch->magic = 0;
    mem_free(fetch);
}

static void finish(struct fetch *fetch, const char *why)
{
    AUTO_FREE char *failure = NULL;
    if (why == NULL) {
        fetch->fetcher->succeeded++;
    } else {
        fetch->fetcher->failed++;
        failure =
            mem_printf("Failed to fetch all URIs for container '%s': %s", fetch->spec->id, why);
        log_warning("%s", failure);
    }
    void (*on_done)(void *, const char *) = fetch->on_done;
    void *ctx = fetch->ctx;
    fetch_free(fetch);
    on_done(ctx, failure);
}

// ---- messages from mesos-fetcher ----

static void answer(struct fetch *fetch, const struct fetch_packet *packet)
{
    if (packet->item >= fetch->spec->command->n_uris)
        return;
    struct fetch_item *item = &fetch->items[packet->item];
    if (item->entry == NULL || !item->is_owner || !item->entry->is_pending)
        return;
    struct fetch_cache *cache = &fetch->fetcher->cache;
    if (packet->word == FETCH_WANTS_SPACE) {
        bool yes = fetch_cache_reserve(cache, item->entry, packet->size);
        struct fetch_packet reply = {.word = yes ? FETCH_YES : FETCH_NO, .item = packet->item};
        (void)send(fetch->socket, &reply, sizeof(reply), MSG_NOSIGNAL | MSG_DONTWAIT);
        return;
    }
    if (packet->word == FETCH_CACHED) {
        struct fetch_entry *entry = item->entry;
        if (fetch_cache_settle(cache, entry) < 0)
            item->entry = NULL;
        wake_waiting(fetch->fetcher);
    } else if (packet->word == FETCH_NOT_CACHED) {
        release_item(fetch, packet->item);
    }
}

static void drain_socket(struct fetch *fetch)
{
    struct fetch_failure packet;
    ssize_t n;
    while ((n = recv(fetch->socket, &packet, sizeof(packet), MSG_DONTWAIT)) > 0) {
        if (n == (ssize_t)sizeof(packet.head)) {
            answer(fetch, &packet.head);
        } else if (n == (ssize_t)sizeof(packet) && packet.head.word == FETCH_FAILED) {
            packet.text[sizeof(packet.text) - 1] = '\0';
            buf_clear(&fetch->failure);
            text_put_visible(&fetch->failure, packet.text); // it may quote a server or an archive
        }
    }
    if (n == 0 || (errno != EAGAIN && errno != EINTR))
        close_socket(fetch);
}

static void on_socket(uv_poll_t *poll, int status, int events)
{
    struct fetch *fetch = CHECK_CAST(fetch, FETCH_MAGIC, poll->data);
    (void)status;
    (void)events;
    drain_socket(fetch);
}

static void on_fetcher_end(void *ctx, struct program_result *result)
{
    struct fetch *fetch = CHECK_CAST(fetch, FETCH_MAGIC, ctx);
    int status = result->status;
    if (fetch->socket >= 0)
        drain_socket(fetch);
    AUTO_FREE char *how =
        WIFEXITED(status) ? mem_printf("exited with status %d", WEXITSTATUS(status))
                          : mem_printf("terminated with signal %s", strsignal(WTERMSIG(status)));
    const char *why = fetch->failure.size > 0 ? fetch->failure.data : how;
    finish(fetch, result->end == PROGRAM_SUCCEEDED ? NULL : why);
}

// ---- starting mesos-fetcher ----

// Whether libcurl or libarchive needs this variable. Any other may be a secret, and the task's user
// could read it, because the fetcher runs as that user.
static bool is_for_fetching(const char *variable)
{
    static const char *const names[] = {
        "PATH=", "TMPDIR=", "TZ=", "LANG=", "SSL_CERT_DIR=", "SSL_CERT_FILE=", "CURL_CA_BUNDLE="};
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        if (text_starts_with(variable, names[i]))
            return true;
    AUTO_FREE char *name = mem_strndup(variable, strcspn(variable, "="));
    return text_starts_with(name, "LC_") || text_ends_with(name, "_proxy") ||
           text_ends_with(name, "_PROXY");
}

static void put_order(const struct fetch *fetch, struct buf *order)
{
    const struct fetcher *fetcher = fetch->fetcher;
    order_put_text(order, ORDER_DIRECTORY, fetch->spec->sandbox);
    order_put_user(order, fetch->user);
    if (fetcher->options->frameworks_home != NULL)
        order_put_text(order, ORDER_FRAMEWORKS_HOME, fetcher->options->frameworks_home);
    int64_t seconds = time_add(fetcher->options->fetcher_stall_timeout_ns, NS_PER_S - 1) / NS_PER_S;
    order_put_number(order, ORDER_STALL_TIMEOUT, seconds);
    for (size_t i = 0; i < fetch->spec->command->n_uris; i++) {
        const Mesos__V1__CommandInfo__URI *uri = fetch->spec->command->uris[i];
        const struct fetch_item *item = &fetch->items[i];
        bool cached = item->entry != NULL && !item->entry->is_pending;
        // The masters have judged a URI that asks for node access by its text.
        bool is_remote = fetch->spec->lacks_node_access && node_access_in_uri(uri->value) == NULL;
        order_put_text(order, ORDER_URI, uri->value);
        order_put_number(order, ORDER_URI_OPTIONS,
                         (uri->has_executable && uri->executable ? ORDER_URI_EXECUTABLE : 0) |
                             (uri->extract ? ORDER_URI_EXTRACT : 0) |
                             (cached ? ORDER_URI_CACHED : 0) | (is_remote ? ORDER_URI_REMOTE : 0));
        if (uri->output_file != NULL)
            order_put_text(order, ORDER_URI_OUTPUT, uri->output_file);
        if (item->entry != NULL)
            order_put_text(order, ORDER_URI_CACHE_FILE, item->entry->path);
    }
}

static int spawn(struct fetch *fetch, struct error *err)
{
    struct fetcher *fetcher = fetch->fetcher;
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
        return error_errno(err, -errno, "Failed to create a socket pair");
    AUTO_BUF struct buf input = BUF_INIT;
    put_order(fetch, &input);
    AUTO_FREE char **environment = mem_calloc(variables_count(environ) + 1, sizeof(*environment));
    for (size_t i = 0, kept = 0; environ[i] != NULL; i++)
        if (is_for_fetching(environ[i]))
            environment[kept++] = environ[i];
    const struct program_order order = {
        .file = fetcher->program,
        .arguments = (const char *[]){"mesos-fetcher", NULL},
        .environment = environment,
        .input = input.data,
        .input_size = input.size,
        PROGRAM_FDS(-1, fetch->output_fds[0], fetch->output_fds[1], PROGRAM_INPUT, pair[1]),
    };
    int code = program_start(fetcher->env, &order, on_fetcher_end, fetch, &fetch->program, err);
    close(pair[1]);
    fetch->socket = pair[0];
    if (code < 0)
        return code;
    fetch->poll = mem_zalloc(sizeof(*fetch->poll));
    CHECK(uv_poll_init(env_loop(fetcher->env), fetch->poll, fetch->socket) == 0);
    fetch->poll->data = fetch;
    CHECK(uv_poll_start(fetch->poll, UV_READABLE, on_socket) == 0);
    return 0;
}

static bool is_owned_here(const struct fetch *fetch, const struct fetch_entry *entry)
{
    for (size_t i = 0; i < fetch->spec->command->n_uris; i++)
        if (fetch->items[i].entry == entry && fetch->items[i].is_owner)
            return true;
    return false;
}

static bool wants_cache(const struct fetch *fetch, size_t index)
{
    const Mesos__V1__CommandInfo__URI *uri = fetch->spec->command->uris[index];
    return uri->has_cache && uri->cache && !fetch->items[index].bypass;
}

// True when one of its URIs is being downloaded by another fetch.
static bool must_wait(struct fetch *fetch)
{
    bool wait = false;
    for (size_t i = 0; i < fetch->spec->command->n_uris; i++) {
        if (!wants_cache(fetch, i))
            continue;
        const struct fetch_entry *entry = fetch_cache_get(&fetch->fetcher->cache, fetch->user_name,
                                                          fetch->spec->command->uris[i]->value);
        struct fetch_item *item = &fetch->items[i];
        if (entry != NULL && entry->is_pending)
            item->waited = wait = true;
        else if (entry == NULL && item->waited)
            item->bypass = true;
    }
    return wait;
}

static void claim(struct fetch *fetch)
{
    struct fetch_cache *cache = &fetch->fetcher->cache;
    for (size_t i = 0; i < fetch->spec->command->n_uris; i++) {
        if (!wants_cache(fetch, i))
            continue;
        struct fetch_item *item = &fetch->items[i];
        const char *uri = fetch->spec->command->uris[i]->value;
        struct error err = {0};
        struct fetch_entry *entry = fetch_cache_get(cache, fetch->user_name, uri);
        if (entry != NULL && entry->is_pending && is_owned_here(fetch, entry)) {
            // The URI is listed twice; the child reuses its first download.
            continue;
        }
        if (entry == NULL) {
            int code = fetch_cache_add(cache, fetch->user_name, fetch->user, uri, &entry, &err);
            if (code < 0) {
                AUTO_FREE char *shown = uri_hide_secrets(uri);
                log_warning("Fetching '%s' past the cache: %s", shown, err.text);
                continue;
            }
            item->is_owner = true;
        }
        item->entry = entry;
        entry->references++;
    }
}

static void on_cache(struct lookup *lookup, const void *found, const struct error *)
{
    struct fetch *fetch = CONTAINER_OF(lookup, struct fetch, lookup);
    (void)found;
    fetch->has_cache = true;
    env_timer_set(fetch->fetcher->env, &fetch->timer, 0);
}

static bool waits_for_cache(struct fetch *fetch)
{
    bool wants = false;
    for (size_t i = 0; i < fetch->spec->command->n_uris; i++)
        wants = wants || wants_cache(fetch, i);
    if (!wants || fetch->has_cache)
        return false;
    lookup_begin(fetch->fetcher->lookups, &cache_lookup, fetch->fetcher->cache.directory,
                 CACHE_MAKE, &fetch->lookup);
    return true;
}

static void on_timer(struct timer *timer, struct instant)
{
    struct fetch *fetch = CONTAINER_OF(timer, struct fetch, timer);
    CHECK(fetch->magic == FETCH_MAGIC);
    fetch->is_waiting = false;
    if (waits_for_cache(fetch))
        return;
    fetch->is_waiting = must_wait(fetch);
    if (fetch->is_waiting) {
        fetch->has_cache = false; // the disk may hang by the time that the wait is over
        return;
    }
    claim(fetch);
    struct error err = {0};
    if (spawn(fetch, &err) < 0)
        finish(fetch, err.text);
}

static int check_uris(const Mesos__V1__CommandInfo *command, struct error *err)
{
    for (size_t i = 0; i < command->n_uris; i++) {
        const Mesos__V1__CommandInfo__URI *uri = command->uris[i];
        const char *name;
        int code = uri_basename(uri->value, &name, err);
        if (code == 0 && uri->output_file != NULL)
            code = uri_check_output(uri->output_file, err);
        if (code < 0)
            return error_wrap(err, code, "Could not fetch");
    }
    return 0;
}

int fetcher_fetch(struct fetcher *fetcher, const struct container_spec *spec,
                  const struct user *user, const int output_fds[2],
                  void (*on_done)(void *ctx, const char *failure), void *ctx,
                  struct fetch **ret_fetch, struct error *err)
{
    int code = check_uris(spec->command, err);
    if (code < 0) {
        fetcher->failed++;
        return code;
    }
    struct fetch *fetch = mem_zalloc(sizeof(*fetch));
    fetch->magic = FETCH_MAGIC;
    fetch->fetcher = fetcher;
    fetch->spec = spec;
    fetch->user = user;
    fetch->user_name = user != NULL ? spec->user : NULL;
    memcpy(fetch->output_fds, output_fds, sizeof(fetch->output_fds));
    fetch->items = mem_calloc(spec->command->n_uris, sizeof(fetch->items[0]));
    fetch->socket = -1;
    fetch->on_done = on_done;
    fetch->ctx = ctx;
    fetch->timer.run = on_timer;
    fetch->lookup.on_found = on_cache;
    list_init(&fetch->lookup.link);
    list_append(&fetcher->fetches, &fetch->link);
    env_timer_set(fetcher->env, &fetch->timer, 0);
    *ret_fetch = fetch;
    return 0;
}

void fetch_cancel(struct fetch *fetch)
{
    program_cancel(fetch->program);
    fetch_free(fetch);
}

struct fetcher *fetcher_free(struct fetcher *fetcher)
{
    if (fetcher == NULL)
        return NULL;
    LIST_FOREACH (&fetcher->fetches, struct fetch, link, fetch) {
        fetch_cancel(fetch);
    }
    lookup_cancel(&fetcher->emptying);
    fetch_cache_free(&fetcher->cache);
    mem_free(fetcher->program);
    mem_free(fetcher);
    return NULL;
}
