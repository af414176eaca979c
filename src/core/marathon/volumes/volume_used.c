// SPDX-License-Identifier: Apache-2.0
//
// Asks an agent what a volume holds, for a request that needs to know it. That request gets a
// provisional answer, and finds the measurement here when the shell repeats it.

#include "marathon/agents/nodes.h"
#include "marathon/volumes/volume_parts.h"

#define FRESH_NS (200 * NS_PER_MS) // a measurement counts for requests that began this soon after
#define KEPT_NS (60 * NS_PER_S)

struct measurement {
    int64_t bytes; // or an `enum volume_unmeasured`
    int64_t at;    // monotonic: when the agent answered; 0: it has not
    bool is_asking;
};

static void forget_old(struct marathon *m)
{
    MAP_FOREACH (&m->volumes->measurements, entry) {
        const struct measurement *one = entry->value;
        if (!one->is_asking && m->now.mono - one->at > KEPT_NS)
            mem_free(map_remove(&m->volumes->measurements, entry->key));
    }
}

static void ask(struct rest_call *c, const struct node *node, const char *id)
{
    AUTO_BUF struct buf path = BUF_INIT;
    buf_puts(&path, "/volumes?id=");
    text_percent_encode(&path, id);
    struct marathon_agent_request request = {
        .id = arena_printf(c->arena, "%c%s", MEASURE_REQUEST, id),
        .agent_id = node->id,
        .node = node->name,
        .host = node->address ?: node->host,
        .port = node->port,
        .path = path.data,
    };
    c->marathon->effects.ask_agent(c->marathon->ctx, &request);
}

int64_t volume_measure(struct rest_call *c, const char *agent_id, const char *id)
{
    struct marathon *m = c->marathon;
    const struct node *node = nodes_find(m, agent_id);
    if (m->effects.ask_agent == NULL)
        return VOLUME_UNTOLD;
    if (node == NULL || !copy_is_reachable(m, &(struct volume_copy){.agent_id = TEXT(agent_id)}))
        return VOLUME_UNANSWERED;
    forget_old(m);
    struct measurement *one = map_get(&m->volumes->measurements, id);
    if (one == NULL)
        map_put(&m->volumes->measurements, id, one = mem_zalloc(sizeof(*one)));
    if (one->at != 0 && one->at >= m->now.mono - c->request->waited_ns - FRESH_NS)
        return one->bytes;
    if (!one->is_asking)
        ask(c, node, id);
    one->is_asking = true;
    c->answer->is_provisional = true;
    return VOLUME_UNANSWERED;
}

void volumes_take_measurement(struct marathon *m, const char *id, int status, const char *body)
{
    struct measurement *one = map_get(&m->volumes->measurements, id);
    if (one == NULL)
        return;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const struct json_tree *json = status == 200 ? doc_parse(arena, body) : NULL;
    *one = (struct measurement){
        .bytes = status == 0 || status >= 500 ? VOLUME_UNANSWERED : VOLUME_UNTOLD,
        .at = m->now.mono,
    };
    if (json == NULL)
        return;
    JSON_TREE_FOREACH (json_tree_get(json, "volumes"), entry)
        if (json_tree_has(entry, "used") && json_tree_integer(entry, "used") >= 0)
            one->bytes = json_tree_integer(entry, "used");
}
