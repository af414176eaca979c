// SPDX-License-Identifier: Apache-2.0

#include "copies.h"

#include <string.h>

#include "model/task_state.h"
#include "wire/wire.h"

#define AGENT "cpus:4;mem:4096;disk:1000;ports:[31000-31099]"

// ---- the master's list ----

static void on_list(void *ctx, bool is_whole)
{
    struct story *s = ctx;
    assert_false(s->is_asked);
    s->is_asked = true;
    s->is_whole = is_whole;
}

static void put_task(const struct story *s, size_t at, struct buf *out)
{
    const struct world_task *task = &s->w.tasks[at];
    const Mesos__V1__Ports *ports =
        task->info->discovery != NULL ? task->info->discovery->ports : NULL;
    buf_printf(out,
               "%s{\"id\":\"%s\",\"state\":\"%s\",\"slave_id\":\"%s\",\"statuses\":[{\"state\":"
               "\"TASK_RUNNING\",\"timestamp\":%.3f}",
               out->size > 1 ? "," : "", task->id, task_state_name(task->state),
               s->w.agents[task->agent].name, (double)s->started_at[at] / 1e9);
    if (task->is_over && s->length_s != 0)
        buf_printf(out, ",{\"state\":\"%s\",\"timestamp\":%.3f}", task_state_name(task->state),
                   (double)s->started_at[at] / 1e9 + s->length_s);
    buf_puts(out, "],\"discovery\":{\"ports\":{\"ports\":[");
    for (size_t i = 0; ports != NULL && i < ports->n_ports; i++)
        buf_printf(out,
                   "%s{\"number\":%u,\"labels\":{\"labels\":[{\"key\":\"network-scope\",\"value\":"
                   "\"host\"}]}}",
                   i > 0 ? "," : "", ports->ports[i]->number);
    buf_puts(out, "]}},\"volume_ids\":[");
    for (size_t i = 0; !s->is_mesos && i < task->info->n_resources; i++) {
        const Mesos__V1__Resource__DiskInfo *disk = task->info->resources[i]->disk;
        if (disk != NULL && disk->persistence != NULL)
            buf_printf(out, "%s\"%s\"", out->data[out->size - 1] != '[' ? "," : "",
                       disk->persistence->id);
    }
    buf_puts(out, "]");
    buf_puts(out, ",\"labels\":[");
    for (size_t i = 0; at >= s->unstamped && i < task->info->labels->n_labels; i++) {
        buf_puts(out, i > 0 ? "," : "");
        wire_json_encode(&task->info->labels->labels[i]->base, out);
    }
    buf_puts(out, "]");
    if (s->role != NULL)
        buf_printf(out, ",\"role\":\"%s\"", s->role);
    if (task->info->command != NULL && task->info->command->user != NULL)
        buf_printf(out, ",\"user\":\"%s\"", task->info->command->user);
    buf_puts(out, "}");
}

static void put_resources(struct buf *out, Mesos__V1__Resource **list, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (out->data[out->size - 1] != '[')
            buf_putc(out, ',');
        wire_json_encode(&list[i]->base, out);
    }
}

static void put_used(const struct world *w, size_t agent, struct buf *out)
{
    for (size_t at = 0; at < w->task_count; at++)
        if (w->tasks[at].agent == agent && !w->tasks[at].is_over)
            put_resources(out, w->tasks[at].info->resources, w->tasks[at].info->n_resources);
}

static const char *list_agents(struct world *w)
{
    AUTO_BUF struct buf out = BUF_INIT;
    buf_putc(&out, '[');
    for (size_t at = 0; at < w->agent_count; at++) {
        const struct world_agent *a = &w->agents[at];
        Mesos__V1__Resource **left;
        if (a->is_away)
            continue;
        size_t count = resources_to_proto(a->left, w->arena, RESOURCES_OLD_FORM, false, &left);
        buf_printf(&out, "%s{\"id\":\"%s\",\"hostname\":\"%s\",\"used_resources_full\":[",
                   out.size > 1 ? "," : "", a->name, a->name);
        put_used(w, at, &out);
        buf_puts(&out, "],\"reserved_resources_full\":{\"eng\":[");
        put_used(w, at, &out);
        put_resources(&out, left, count);
        buf_puts(&out, "]}}");
    }
    buf_putc(&out, ']');
    return arena_strdup(w->arena, out.data);
}

static void answer(struct story *s)
{
    struct world *w = &s->w;
    AUTO_BUF struct buf text = BUF_INIT;
    const char *all = list_agents(w);
    struct json_tree *tasks, *agents;
    s->is_asked = false;
    if (s->is_refused) {
        marathon_take_tasks(w->core, NULL, NULL, w->now);
        return;
    }
    buf_putc(&text, '[');
    for (size_t at = w->task_count; at-- > 0;)
        if (!w->agents[w->tasks[at].agent].is_away && (at >= s->forgotten || !w->tasks[at].is_over))
            put_task(s, at, &text);
    buf_putc(&text, ']');
    assert_int_equal(
        json_tree_read(w->arena, arena_strdup(w->arena, text.data), text.size, &tasks, NULL), 0);
    assert_int_equal(json_tree_read(w->arena, all, strlen(all), &agents, NULL), 0);
    marathon_take_tasks(w->core, tasks, s->is_whole ? agents : NULL, w->now);
}

// ---- steps of a story ----

void story_pass(struct story *s, unsigned seconds)
{
    for (unsigned turn = 0; turn < 10 * seconds; turn++) {
        world_turn(&s->w, 1);
        assert_true(s->w.task_count <= STORY_TASKS_MAX);
        for (size_t at = 0; at < s->w.task_count; at++)
            s->started_at[at] = s->started_at[at] != 0 ? s->started_at[at] : s->w.now.wall;
        if (s->is_asked && !(s->is_slow && s->is_whole))
            answer(s);
    }
}

void story_restart(struct story *s)
{
    s->is_asked = false;
    world_crash(&s->w);
}

struct world *story_begin(struct story *s, bool is_backup, size_t agents)
{
    *s = (struct story){.is_backup = is_backup};
    world_open_as(&s->w, agents, "eng", AGENT);
    s->w.on_list = on_list;
    world_turn(&s->w, 1);
    story_restart(s);
    story_pass(s, 1);
    return &s->w;
}

void story_end(struct story *s)
{
    map_free(&s->copy);
    world_close(&s->w);
}

void story_save(struct story *s)
{
    MAP_FOREACH (&s->w.stored, entry)
        map_put(&s->copy, entry->key, entry->value);
    if (s->is_backup)
        map_put(&s->copy, "backup",
                arena_printf(s->w.arena, "{\"at\":%lld}", (long long)(s->w.now.wall / NS_PER_MS)));
}

void story_restore(struct story *s)
{
    map_clear(&s->w.stored);
    MAP_FOREACH (&s->copy, entry)
        map_put(&s->w.stored, entry->key, entry->value);
    story_restart(s);
    story_pass(s, 5);
}

void story_lose_state(struct story *s)
{
    map_clear(&s->w.stored);
    story_restart(s);
    marathon_take_over(s->w.core, "F", s->w.now);
    world_store(&s->w);
    story_restart(s);
    story_pass(s, 3);
}
