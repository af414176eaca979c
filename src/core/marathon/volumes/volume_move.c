// SPDX-License-Identifier: Apache-2.0
//
// Moves a volume to another node:
//
//   the target's agent confirms its empty copy ──> the tasks end ──> the source is sealed ──> the
//   target's agent copies and verifies ──> the target becomes the current copy
//
// Only the two copies are stored. Each request to an agent can be repeated, so a move goes on after
// a restart of the service or of either node. The source stays until a person removes it.

#include "base/log.h"
#include "marathon/agents/nodes.h"
#include "marathon/instances/owner.h"
#include "marathon/instances/queue.h"
#include "marathon/volumes/reservation_parts.h"
#include "marathon/volumes/volume_parts.h"

#define POLL_NS (200 * NS_PER_MS)
#define RETRY_NS (2 * NS_PER_S)
#define LOOK_NS (5 * NS_PER_S)     // at the master's list, while there are volumes
#define UNKNOWN_NS (60 * NS_PER_S) // then a target that its agent does not know ends the move

// The first letter of a request's id. The id of a copy follows.
enum request { REQUEST_SETTLE = 's', REQUEST_TICKET = 't', REQUEST_COPY = 'c' };

// ---- apps' own volumes ----

static struct reservation *reservation_of(const struct marathon *m, const struct volume *v)
{
    const char *id = v->current->reservation;
    struct reservation *r = id != NULL ? map_get(reservations_all(m), id) : NULL;
    return r != NULL && r->app != NULL ? r : NULL;
}

struct volume *volume_borrow(struct marathon *m, const struct volume_row *row)
{
    const struct reservation *r = row->reservation;
    const struct kept_volume *kept = &r->volumes[row->at];
    const struct node *node = nodes_find(m, r->agent_id);
    struct volume *v = volume_new(m, kept->id, volume_row_user(m, row), volume_row_size(m, row));
    v->current = copy_add(m, &(struct volume_copy){
                                 .id = kept->id,
                                 .name = kept->id,
                                 .user = v->user,
                                 .role = r->role,
                                 .agent_id = r->agent_id,
                                 .node = TEXT(node != NULL ? node->name : r->agent_id),
                                 .reservation = r->id,
                                 .path = kept->path,
                                 .size = v->size,
                                 .state = COPY_MADE,
                             });
    copy_keep(m, v->current);
    volume_keep(m, v);
    return v;
}

static void give_back(struct marathon *m, struct volume *v)
{
    const struct reservation *r = reservation_of(m, v);
    if (r != NULL && v->message != NULL)
        log_warning("The volume %s of '%s' stays as it is. %s", v->name, r->app->id, v->message);
    mem_free(map_remove(&m->volumes->messages, v->name));
    if (r != NULL && v->message != NULL)
        map_put(&m->volumes->messages, v->name, TAKE_PTR(v->message));
    copy_free(m, v->current);
    volume_free(m, v);
    queue_want_offers(m);
}

static struct volume *find_sibling(const struct marathon *m, const struct reservation *r, size_t at)
{
    return map_get(&m->volumes->by_name, r->volumes[at].id);
}

static void replace_text(char **text, const char *by)
{
    mem_free(*text);
    *text = mem_strdup(by);
}

// An instance's volumes move together. Its reservation then gets the id, the agent and the volumes
// of the targets, and reserves the rest of its resources before the next launch.
static void finish_reservation(struct marathon *m, struct reservation *r)
{
    for (size_t at = 0; at < r->volume_count; at++) {
        const struct volume *v = find_sibling(m, r, at);
        if (v == NULL || v->target == NULL || !v->transfer.is_done)
            return;
    }
    map_remove(&m->reservations->by_id, r->id);
    marathon_keep(m, &stored_reservation, r->id);
    for (size_t at = 0; at < r->volume_count; at++) {
        struct volume *v = find_sibling(m, r, at);
        const char *mark = strrchr(v->target->id, '#');
        replace_text(&r->id, v->target->reservation);
        replace_text(&r->agent_id, v->target->agent_id);
        replace_text(&r->volumes[at].id, v->target->id);
        replace_text(&r->volumes[at].uuid, mark != NULL ? mark + 1 : v->target->id);
        copy_free(m, v->target);
        volume_free(m, v);
    }
    doc_free_texts(TAKE_PTR(r->values), r->value_count); // they were the former agent's
    r->value_count = 0;
    map_put(&m->reservations->by_id, r->id, r);
    marathon_keep(m, &stored_reservation, r->id);
    reservation_use(r);
    queue_want_offers(m);
}

// ---- ending a move ----

static void end_move(struct marathon *m, struct volume *v)
{
    mem_free(v->transfer.ticket);
    v->transfer = (struct transfer){0};
    v->target = NULL;
    volume_keep(m, v);
    nodes_note_change(m);
    queue_want_offers(m);
}

static void unsettle(struct marathon *m, struct volume_copy *copy)
{
    copy->is_unsettled = true;
    copy->has_tried = false;
    copy->ask_at = 0;
    copy_keep(m, copy);
}

// Whether the target may hold the only data: after a restore, or if the source is lost meanwhile.
static bool may_be_only_data(const struct marathon *m, const struct volume *v)
{
    if (v->target->state != COPY_MADE)
        return false;
    if (v->transfer.is_loaded || v->transfer.is_done)
        return true;
    return v->transfer.has_begun && (v->current->is_missing || !copy_is_reachable(m, v->current));
}

static void cancel_one(struct marathon *m, struct volume *v)
{
    if (may_be_only_data(m, v))
        unsettle(m, v->target); // a person removes it
    else if (v->transfer.is_loaded)
        copy_free(m, v->target); // if a later state has made it, it is found again
    else
        copy_remove(m, v->target);
    unsettle(m, v->current);
    end_move(m, v);
}

void volume_cancel_move(struct marathon *m, struct volume *v)
{
    const struct reservation *r = reservation_of(m, v);
    cancel_one(m, v);
    for (size_t at = 0; r != NULL && at < r->volume_count; at++) {
        struct volume *other = find_sibling(m, r, at);
        if (other != NULL && other->target != NULL)
            cancel_one(m, other);
    }
}

void volume_choose(struct marathon *m, struct volume *v, struct volume_copy *copy)
{
    MAP_FOREACH (&m->volumes->copies, entry)
        if (copy_find_volume(m, entry->value) == v)
            unsettle(m, entry->value);
    v->current = copy;
    v->size = copy->size;
    v->is_undecided = false;
    mem_free(TAKE_PTR(v->message));
    end_move(m, v);
}

void volumes_unseal(struct marathon *m, struct reservation *r)
{
    if (m->effects.ask_agent == NULL)
        return;
    if (!copy_is_reachable(m, &(struct volume_copy){.agent_id = r->agent_id}))
        return; // the instance would wait for an agent that may return under another id
    for (size_t at = 0; at < r->volume_count; at++) {
        if (find_sibling(m, r, at) != NULL)
            continue; // the end of its move decides
        const struct volume *v = volume_borrow(m, &(struct volume_row){.reservation = r, .at = at});
        unsettle(m, v->current);
    }
}

void volumes_restore(struct marathon *m)
{
    MAP_FOREACH (&m->volumes->copies, entry) {
        struct volume_copy *copy = entry->value;
        if (!copy->has_old_order || copy->state != COPY_REMOVING)
            continue;
        log_warning("The volume %s on %s is not destroyed, because the order stands in an older "
                    "state, and may have been taken back",
                    copy->id, copy->node);
        copy_free(m, copy); // if it exists, it is found again
    }
    MAP_FOREACH (&m->volumes->by_name, entry) {
        struct volume *v = entry->value;
        if (v->current->is_unsettled) { // a later state may have sealed it for good
            v->current->is_unsettled = false;
            v->is_undecided = v->current->reservation == NULL;
            copy_keep(m, v->current);
            volume_keep(m, v);
        }
        if (v->target == NULL || !v->transfer.is_loaded)
            continue;
        // The agents know how far it has come. The target is found again like any unknown copy.
        copy_free(m, v->target);
        v->is_undecided = v->current->reservation == NULL;
        end_move(m, v);
    }
    MAP_FOREACH (&m->volumes->copies, entry) {
        struct volume *v = copy_find_volume(m, entry->value);
        if (v == NULL || v->current->reservation != NULL || copy_is_in_use(m, entry->value))
            continue;
        v->is_undecided = true; // a person may have chosen this spare since
        volume_keep(m, v);
    }
}

// ---- requests to the agents ----

static bool may_ask(struct marathon *m, const struct volume_copy *copy)
{
    const struct node *node = nodes_find(m, copy->agent_id);
    if (copy->is_asking || m->effects.ask_agent == NULL)
        return false;
    if (m->now.mono < copy->ask_at) {
        volumes_wake_at(m, copy->ask_at);
        return false;
    }
    return node != NULL && copy_is_reachable(m, copy);
}

static const char *host_of(const struct node *node)
{
    return node->address != NULL ? node->address : node->host;
}

// `from` is NULL, or the volume whose current copy is to be copied.
static void ask(struct marathon *m, struct volume_copy *copy, enum request request,
                const char *path, const struct volume *from)
{
    const struct node *node = nodes_find(m, copy->agent_id);
    AUTO_BUF struct buf body = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &body);
    JSON_KEY_STRING(&w, "id", copy->id);
    if (from != NULL) {
        const struct node *source = nodes_find(m, from->current->agent_id);
        JSON_KEY_I64(&w, "used", from->transfer.total);
        DOC_OPEN_OBJECT(&w, "from");
        JSON_KEY_STRING(&w, "host", host_of(source));
        JSON_KEY_I64(&w, "port", source->port);
        JSON_KEY_STRING(&w, "node", source->name);
        JSON_KEY_STRING(&w, "id", from->current->id);
        JSON_KEY_STRING(&w, "ticket", from->transfer.ticket);
        json_object_close(&w);
    }
    json_object_close(&w);
    AUTO_FREE char *id = mem_printf("%c%s", request, copy->id);
    copy->is_asking = true;
    m->effects.ask_agent(m->ctx, &(struct marathon_agent_request){.id = id,
                                                                  .agent_id = node->id,
                                                                  .node = node->name,
                                                                  .host = host_of(node),
                                                                  .port = node->port,
                                                                  .path = path,
                                                                  .body = body.data});
}

static bool may_pass(int status)
{
    return status == 0 || status == 409 || status == 429 || (status >= 500 && status != 507);
}

static void take_settled(struct marathon *m, struct volume_copy *copy, int status, const char *text)
{
    struct volume *v = copy_find_volume(m, copy);
    bool is_current = v != NULL && v->current == copy;
    copy->has_tried = true;
    if (is_current && status == 409) {
        volume_note(m, v, "The copy %s on %s cannot be used: %.500s", copy->id, copy->node, text);
        v->is_undecided = copy->reservation == NULL;
    } else if (may_pass(status)) {
        copy->ask_at = m->now.mono + RETRY_NS;
        return;
    }
    copy->is_unsettled = false;
    copy_keep(m, copy);
    queue_want_offers(m);
}

static void take_failure(struct marathon *m, struct volume *v, struct volume_copy *copy, int status,
                         const char *text)
{
    bool is_early = copy == v->target && m->now.mono - v->transfer.progress_at < UNKNOWN_NS;
    mem_free(TAKE_PTR(v->transfer.ticket));
    if (may_pass(status) || (status == 404 && is_early)) {
        if (status == 409 && copy == v->current) // an ended task's container may still have it
            volume_note(m, v, "The move waits until no task or import on %s has the volume",
                        copy->node);
        else
            volume_note(m, v, "The move waits for %s: %.500s", copy->node, text);
        copy->ask_at = m->now.mono + (status == 409 || status == 404 ? POLL_NS : RETRY_NS);
        return;
    }
    volume_note(m, v,
                "The move to %s has failed, and was cancelled. The agent on %s says: %.500s%s",
                v->target->node, copy->node, text,
                status == 404 ? " (an agent of Apache Mesos cannot move volumes)" : "");
    log_warning("Volume '%s': %s", v->name, v->message);
    volume_cancel_move(m, v);
}

static void take_progress(struct marathon *m, struct volume *v, int status,
                          const struct json_tree *json)
{
    int64_t bytes = status == 200 ? v->transfer.total : json_tree_integer(json, "bytes");
    if (bytes > v->transfer.most_bytes || status == 200) {
        v->transfer.most_bytes = bytes;
        v->transfer.progress_at = m->now.mono;
        if (v->message != NULL)
            volume_keep(m, v);
        mem_free(TAKE_PTR(v->message));
    }
    v->transfer.bytes = bytes;
    v->transfer.is_done = status == 200;
    v->target->ask_at = m->now.mono + POLL_NS;
}

void volumes_take_answer(struct marathon *m, const char *id, int status, const char *body,
                         struct instant now)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct volume_copy *copy = map_get(&m->volumes->copies, id + 1);
    m->now = now;
    if (copy == NULL)
        return;
    copy->is_asking = false;
    volumes_wake_at(m, now.mono);
    const char *text = arena_strndup(arena, body, strcspn(body, "\n"));
    const struct json_tree *json = doc_parse(arena, body);
    struct volume *v = copy_find_volume(m, copy);
    if (json == NULL)
        json = doc_object(arena);
    if (id[0] == REQUEST_SETTLE) {
        if (copy->is_unsettled && copy->was_current == (v != NULL && v->current == copy))
            take_settled(m, copy, status, text);
    } else if (v == NULL || v->target == NULL) {
        return; // the move has been cancelled
    } else if (id[0] == REQUEST_TICKET && v->current == copy && status == 200) {
        mem_free(v->transfer.ticket);
        v->transfer.ticket = mem_strdup(json_tree_text(json, "ticket"));
        v->transfer.total = json_tree_integer(json, "used");
    } else if (id[0] == REQUEST_COPY && v->target == copy && (status == 200 || status == 202)) {
        take_progress(m, v, status, json);
    } else if (copy == (id[0] == REQUEST_COPY ? v->target : v->current)) {
        take_failure(m, v, copy, status, text);
    }
}

// ---- a step ----

// Ends the tasks of the apps that have the volume. Returns whether some task still has it.
static bool end_tasks(struct marathon *m, const struct volume *v)
{
    const struct reservation *r = reservation_of(m, v);
    bool has_task = false;
    MAP_FOREACH (instances_all(m), entry) {
        struct instance *i = entry->value;
        if (i->state == INSTANCE_SCHEDULED || i->state == INSTANCE_INACTIVE)
            continue;
        if (r != NULL ? r->holder != i : !volume_is_mounted_by(v, i))
            continue;
        has_task = true;
        if (i->app->owner->has_replicas)
            instance_kill(m, i, false);
    }
    if (has_task)
        volumes_wake_at(m, m->now.mono + POLL_NS / 4);
    return has_task;
}

static void finish_move(struct marathon *m, struct volume *v)
{
    log_info("The volume '%s' has moved from %s to %s", v->name, v->current->node, v->target->node);
    v->current = v->target;
    end_move(m, v);
}

static bool has_confirmed_target(const struct volume *v)
{
    return v != NULL && v->target != NULL && v->target->state == COPY_MADE &&
           !v->target->is_unconfirmed;
}

// Whether the agent has confirmed the targets of all the instance's volumes, which move together.
static bool are_targets_ready(const struct marathon *m, const struct volume *v)
{
    const struct reservation *r = reservation_of(m, v);
    for (size_t at = 0; r != NULL && at < r->volume_count; at++)
        if (!has_confirmed_target(find_sibling(m, r, at)))
            return false;
    return has_confirmed_target(v);
}

static void go_on_moving(struct marathon *m, struct volume *v)
{
    struct reservation *r = reservation_of(m, v);
    if (v->transfer.progress_at == 0)
        v->transfer.progress_at = m->now.mono;
    if (v->current->is_missing || v->target->is_missing) {
        volume_note(m, v, "The move was cancelled, because %s has lost its copy",
                    (v->current->is_missing ? v->current : v->target)->node);
        volume_cancel_move(m, v);
    } else if (v->transfer.is_done && r != NULL) {
        finish_reservation(m, r);
    } else if (v->transfer.is_done) {
        finish_move(m, v);
    } else if (!are_targets_ready(m, v) || end_tasks(m, v)) {
        return;
    } else if (v->transfer.ticket == NULL) {
        if (may_ask(m, v->current))
            ask(m, v->current, REQUEST_TICKET, "/volumes/seal", NULL);
    } else if (nodes_find(m, v->current->agent_id) != NULL && may_ask(m, v->target)) {
        v->transfer.has_begun = true;
        ask(m, v->target, REQUEST_COPY, "/volumes/copy", v);
    }
}

// May free the volume, and its siblings.
static void settle_volume(struct marathon *m, struct volume *v)
{
    bool is_borrowed = v->current->reservation != NULL;
    bool has_app = is_borrowed && reservation_of(m, v) != NULL;
    if (is_borrowed && !has_app && v->target != NULL)
        volume_cancel_move(m, v); // its app is being deleted
    if (v->target != NULL)
        go_on_moving(m, v);
    else if (has_app && v->size != v->current->size && !v->current->is_missing)
        end_tasks(m, v); // the master resizes only a volume that no task has as a resource
    else if (is_borrowed && (!has_app || !v->current->is_unsettled || v->current->is_missing))
        give_back(m, v);
}

static void settle_copy(struct marathon *m, struct volume_copy *copy)
{
    struct volumes *all = m->volumes;
    const struct volume *v = copy_find_volume(m, copy);
    bool is_current = v != NULL && v->current == copy;
    copy->is_refused &= copy_is_lagging(m, copy);
    bool is_due = copy->state != COPY_MADE || (is_current && v->size != copy->size);
    all->wants_offers |= is_due && copy_is_reachable(m, copy);
    all->new_count += copy->state == COPY_NEW;
    if (copy->is_unsettled && (v == NULL || (v->target == NULL && !v->is_undecided)) &&
        may_ask(m, copy)) {
        copy->was_current = is_current;
        ask(m, copy, REQUEST_SETTLE, is_current ? "/volumes/unseal" : "/volumes/seal", NULL);
    }
}

// Asks for offers once the volume can be mounted, since its waiting tasks have declined them.
static void wake_users(struct marathon *m, struct volume *v)
{
    bool is_mountable = volume_is_mountable(m, v);
    if (is_mountable && !v->was_mountable)
        queue_want_offers(m);
    v->was_mountable = is_mountable;
}

void volumes_settle(struct marathon *m)
{
    struct volumes *all = m->volumes;
    if (all->list_count != nodes_count_lists(m)) {
        all->list_count = nodes_count_lists(m);
        if (nodes_are_known(m))
            volumes_take_list(m);
        if (all->awaits_list)
            queue_want_offers(m);
        all->awaits_list = false;
    }
    if (!all->is_touched)
        return;
    all->is_touched = false;
    MAP_FOREACH (&all->by_name, entry)
        settle_volume(m, entry->value);
    all->wants_offers = all->has_leftover;
    all->new_count = 0;
    MAP_FOREACH (&all->copies, entry)
        settle_copy(m, entry->value);
    if (all->wants_offers)
        queue_want_offers(m);
    MAP_FOREACH (&all->by_name, entry)
        wake_users(m, entry->value);
    if (all->copies.count == 0 && !all->has_leftover)
        return;
    nodes_renew(m);
    volumes_wake_at(m, m->now.mono + LOOK_NS);
}
