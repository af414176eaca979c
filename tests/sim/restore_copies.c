// SPDX-License-Identifier: Apache-2.0
//
// The agents' side of a volume's move, as src/daemons/agentd/volumes/routes.c has it: seal, unseal
// and copy. A request takes its time, may outlast the process that has sent it, and its response
// may get lost. No task starts on a sealed or unfilled copy.

#include <string.h>

#include "base/text.h"
#include "sim/process.h"
#include "sim/restores.h"

struct agent_request {
    struct list link;
    struct timer timer;
    struct restores *all;
    uint64_t process;
    char *id, *node, *path, *body;
};

static void free_request(struct agent_request *request)
{
    timer_cancel(&request->all->sim->timers, &request->timer);
    list_remove(&request->link);
    mem_free(request->id);
    mem_free(request->node);
    mem_free(request->path);
    mem_free(request->body);
    mem_free(request);
}

void restore_copies_free(struct restores *r)
{
    LIST_FOREACH (&r->requests, struct agent_request, link, request)
        free_request(request);
}

// Returns NULL if it does not respond. An agent that is cut off from a master is cut off from all.
static struct agent_host *reach(struct restores *r, const char *node)
{
    struct sim *sim = r->sim;
    for (size_t i = 0; i < sim->config.agent_count; i++) {
        if (strcmp(operator_machine(sim, i), node) != 0)
            continue;
        bool is_cut_off = sim->net.blocked[host_of_agent(sim, i)][host_of_master(0)] > 0;
        return sim->agents[i].core != NULL && !is_cut_off ? &sim->agents[i] : NULL;
    }
    return NULL;
}

static struct book_volume *find_on(struct restores *r, const struct agent_host *agent,
                                   const char *id)
{
    return agent != NULL && agent_disk_has_volume(agent, id) ? map_get(&r->volumes, id) : NULL;
}

static bool is_mounted(const struct restores *r, const struct book_volume *volume)
{
    for (struct launch **live = restore_list_live(r); *live != NULL; live++)
        for (size_t i = 0; i < (*live)->volume_count; i++)
            if ((*live)->volumes[i] == volume)
                return true;
    return false;
}

static int seal(struct restores *r, struct book_volume *volume)
{
    if (volume->state == VOLUME_IS_UNFILLED || is_mounted(r, volume))
        return 409;
    if (volume->state == VOLUME_IS_OPEN)
        volume->ticket = restore_tick(r);
    volume->state = VOLUME_IS_SEALED;
    return 200;
}

static int unseal(struct book_volume *volume)
{
    if (volume->state == VOLUME_IS_UNFILLED)
        return 409;
    volume->state = VOLUME_IS_OPEN;
    volume->ticket = 0;
    return 200;
}

static int fill(struct restores *r, struct book_volume *volume, const struct json_tree *from)
{
    if (volume->state != VOLUME_IS_UNFILLED)
        return 200;
    const struct agent_host *agent = reach(r, json_tree_text(from, "node"));
    struct book_volume *source = find_on(r, agent, json_tree_text(from, "id"));
    uint64_t ticket = 0;
    CHECK(text_parse_u64(json_tree_text(from, "ticket"), &ticket, NULL) == 0);
    if (source == NULL || source->ticket != ticket)
        return 502;
    if (service_chance(r->all, 0.9))
        return 202;
    volume->state = VOLUME_IS_OPEN;
    volume->source = source;
    volume->writer = source->writer;
    volume->lineage = source->lineage;
    mark(r->sim, MARK_COPY_FILLED);
    return 200;
}

static void on_arrival(struct timer *timer, struct instant now)
{
    (void)now;
    struct agent_request *request = CONTAINER_OF(timer, struct agent_request, timer);
    struct restores *r = request->all;
    struct service_host *host = &r->all->hosts[0];
    struct json_tree *body;
    CHECK(json_tree_read(r->sim->scratch, request->body, strlen(request->body), &body, NULL) == 0);
    const struct agent_host *agent = reach(r, request->node);
    struct book_volume *volume = find_on(r, agent, json_tree_text(body, "id"));
    int status = agent == NULL ? 0 : 404;
    if (agent != NULL && text_starts_with(request->path, "/volumes?id="))
        status = 200;
    else if (volume != NULL && strcmp(request->path, "/volumes/seal") == 0)
        status = seal(r, volume);
    else if (volume != NULL && strcmp(request->path, "/volumes/unseal") == 0)
        status = unseal(volume);
    else if (volume != NULL)
        status = fill(r, volume, json_tree_get(body, "from"));
    if (status != 202)
        TRACE(r->sim, "%s takes %s for %s: %d", request->node, request->path,
              json_tree_text(body, "id"), status);
    if (!r->sim->calm && service_chance(r->all, 0.1))
        status = 0;
    if (host->core != NULL && !host->failed && host->env->number == request->process) {
        const char *text =
            arena_printf(r->sim->scratch, "{\"ticket\":\"%llu\",\"used\":9,\"bytes\":4}",
                         (unsigned long long)(volume != NULL ? volume->ticket : 0));
        marathon_take_agent_answer(host->core, request->id, status, text, service_now(r->all));
        service_host_touch(host);
    }
    free_request(request);
}

void restore_copies_ask(void *ctx, const struct marathon_agent_request *given)
{
    struct service_host *host = ctx;
    struct restores *r = host->all->restores;
    struct agent_request *request = mem_alloc(sizeof(*request));
    *request = (struct agent_request){
        .timer.run = on_arrival,
        .all = r,
        .process = host->env->number,
        .id = mem_strdup(given->id),
        .node = mem_strdup(given->node),
        .path = mem_strdup(given->path),
        .body = mem_strdup(given->body ?: "{}"),
    };
    list_append(&r->requests, &request->link);
    after(r->sim, &request->timer, service_spread(r->all, NS_PER_MS, 2 * NS_PER_S));
}
