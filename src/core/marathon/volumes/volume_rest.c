// SPDX-License-Identifier: Apache-2.0
//
// The requests that change volumes. Each checks what it can before it changes anything, and can be
// repeated.

#include "auth/roster.h"
#include "base/log.h"
#include "marathon/agents/nodes.h"
#include "marathon/definition/volume.h"
#include "marathon/instances/fleet.h"
#include "marathon/instances/owner.h"
#include "marathon/state/asker.h"
#include "marathon/volumes/reservation_parts.h"
#include "marathon/volumes/volume_parts.h"
#include "model/broken_parts.h"
#include "model/value.h"
#include "proto/marathon_requests.shape.h"

#define REFUSE(c, status, ...) (marathon_answer_error((c)->answer, (status), __VA_ARGS__), false)

// ---- reading a request ----

static bool find_row(struct rest_call *c, struct volume_row *ret_row)
{
    if (!volume_find_row(c->marathon, c->id, ret_row))
        return REFUSE(c, 404, "Volume '%s' does not exist. `mesos volume list` shows the volumes",
                      c->id);
    const char *user = volume_row_user(c->marathon, ret_row);
    if (!asker_reads(c, user))
        return asker_refuse(c, "use the volume '%s', which is another user's", c->id);
    return rest_is_get(c) || asker_may_change(c, user, c->id);
}

// Returns NULL after it has answered.
static void *read_body(struct rest_call *c, const struct shape *shape)
{
    struct problems p = {.arena = c->arena};
    const struct json_tree *given = rest_body(c);
    void *body = given != NULL ? shape_read(&p, shape, given, NULL) : NULL;
    return given == NULL || rest_refuse(c, &p) ? NULL : body;
}

static bool check_nodes_known(struct rest_call *c)
{
    return nodes_are_known(c->marathon) ||
           REFUSE(c, 503, "The master has not listed its nodes yet. Try again in a moment");
}

// ---- nodes ----

// Whether the copy is promised on that node, but not in the master's list yet.
static bool is_promised(const struct marathon *m, struct volume_copy *copy, const struct node *node)
{
    return copy->state != COPY_REMOVING && strcmp(copy->agent_id, node->id) == 0 &&
           volume_row_listed(m, &(struct volume_row){.copy = copy}) == NULL && !copy->is_missing;
}

// Returns the node's free disk in MB, less what is promised to volumes that are not made yet.
static int64_t find_room(const struct marathon *m, const struct node *node)
{
    struct amounts room = amounts_rest(node_most(node, "*"), node_others(node, "*"));
    int64_t size = (int64_t)scalar_to_double(amounts_rest(room, node_by_runs(node)).of[ROOM_DISK]);
    MAP_FOREACH (&m->volumes->copies, entry) {
        struct volume_copy *copy = entry->value;
        if (is_promised(m, copy, node))
            size -= copy->size;
    }
    return size > 0 ? size : 0;
}

static bool takes_volumes(const struct marathon *m, const struct node *node)
{
    return node_state_of(m, node) == NODE_ACTIVE && (node->broken_parts & AGENT_PART_VOLUMES) == 0;
}

static bool check_room(struct rest_call *c, const char *user, const struct node *node, int64_t size)
{
    const struct marathon *m = c->marathon;
    if (!takes_volumes(m, node))
        return REFUSE(c, 409, "The node %s takes no volumes now: %s. Nothing was changed",
                      node->name, node->reason != NULL ? node->reason : "`mesos status` says why");
    if (find_room(m, node) < size)
        return REFUSE(c, 409,
                      "The node %s has %lld MB of disk left, and %lld MB are needed. Nothing was "
                      "changed",
                      node->name, (long long)find_room(m, node), (long long)size);
    return volumes_check_limit(c, user, node, size);
}

// Returns NULL after it has answered.
static const struct node *find_node(struct rest_call *c, const char *word)
{
    struct error err;
    const struct node_search search = nodes_search(c->marathon, word);
    if (node_search_end(&search, &err) == 0)
        return search.found;
    marathon_answer_error(c->answer, 422, "%s", err.text);
    return NULL;
}

static size_t count_volumes(const struct marathon *m, const struct node *node)
{
    size_t count = 0;
    for (size_t at = 0; at < node->volume_count; at++)
        count += node->volumes[at].id != NULL;
    MAP_FOREACH (&m->volumes->copies, entry)
        count += is_promised(m, entry->value, node);
    return count;
}

// What decides between the nodes for a new volume, in this order.
struct fitness {
    bool has_gpus;       // a task can only run where its volume is, so these nodes come last
    size_t volume_count; // a node's loss takes the apps of all its volumes down
    int64_t room;        // MB
};

static bool is_better(struct fitness a, struct fitness b)
{
    if (a.has_gpus != b.has_gpus)
        return b.has_gpus;
    return a.volume_count != b.volume_count ? a.volume_count < b.volume_count : a.room > b.room;
}

static const struct node *choose_node(struct rest_call *c, const char *user, int64_t size)
{
    const struct marathon *m = c->marathon;
    const struct node *best = NULL, *forbidden = NULL;
    struct fitness best_fitness = {0};
    int64_t most = 0;
    MAP_FOREACH (nodes_all(m), entry) {
        const struct node *node = entry->value;
        int64_t room = takes_volumes(m, node) ? find_room(m, node) : 0;
        most = room > most ? room : most;
        if (room < size)
            continue;
        if (asker_is_member(c) && volumes_find_allowance(m, user, node) < size) {
            forbidden = node;
            continue;
        }
        struct fitness fitness = {nodes_has_gpus(m, node->id), count_volumes(m, node), room};
        if (best == NULL || is_better(fitness, best_fitness)) {
            best = node;
            best_fitness = fitness;
        }
    }
    if (best == NULL && forbidden != NULL)
        (void)volumes_check_limit(c, user, forbidden, size);
    else if (best == NULL)
        marathon_answer_error(c->answer, 409,
                              "No node has %lld MB of disk left. The most is %lld MB",
                              (long long)size, (long long)most);
    return best;
}

// ---- who has a volume ----

// Returns an instance that mounts the volume, or will, and that `counts`.
static const struct instance *find_instance(const struct marathon *m, const struct volume *v,
                                            bool (*counts)(const struct instance *i))
{
    MAP_FOREACH (instances_all(m), entry)
        if (volume_is_mounted_by(v, entry->value) && (counts == NULL || counts(entry->value)))
            return entry->value;
    return NULL;
}

static bool has_task(const struct instance *i)
{
    return i->state != INSTANCE_SCHEDULED;
}

static bool has_task_of_job(const struct instance *i)
{
    return has_task(i) && !i->app->owner->has_replicas;
}

// Whether the volume is in a state in which it can be resized or moved.
static bool check_idle(struct rest_call *c, const struct volume_row *row)
{
    const char *state = volume_row_state(c->marathon, row);
    if (row->reservation == NULL && row->volume == NULL)
        return REFUSE(c, 409, "'%s' is not the current copy of '%s'", c->id, row->copy->name);
    if (strcmp(state, "ready") != 0 && strcmp(state, "spare") != 0)
        return REFUSE(c, 409, "The state of the volume '%s' is '%s'. It must be 'ready' for that",
                      c->id, state);
    const struct node_volume *listed = volume_row_listed(c->marathon, row);
    if (row->reservation != NULL && (listed == NULL || !listed->is_on_main_disk))
        return REFUSE(c, 409,
                      "The volume '%s' is not on its node's main disk. Export it, and import it "
                      "into a new volume",
                      c->id);
    return true;
}

// ---- the requests ----

static void rest_show_volume(struct rest_call *c)
{
    struct volume_row row;
    if (find_row(c, &row))
        volume_show_row(c, &row, 200);
}

static void answer_volume(struct rest_call *c, const char *name, int status)
{
    struct volume_row row;
    if (volume_find_row(c->marathon, name, &row))
        volume_show_row(c, &row, status);
}

// Returns NULL after it has answered.
static const char *choose_user(struct rest_call *c, const char *given)
{
    const struct marathon *m = c->marathon;
    const char *own = asker_member(c);
    if (!asker_check_project(c, given))
        return NULL;
    if (own != NULL && given != NULL && !asker_owns(c, given)) {
        asker_refuse(c, "create a volume for another user");
        return NULL;
    }
    if (own == NULL && m->options.roster != NULL)
        own = roster_find_standing(m->options.roster, c->request->login).user;
    return given != NULL ? given : own != NULL ? own : m->options.user;
}

static bool check_name(struct rest_call *c, const char *name)
{
    const struct volume *v = map_get(&c->marathon->volumes->by_name, name);
    if (!volume_name_is_valid(name))
        return REFUSE(c, 422, "'%.200s' is no name for a volume: it " VOLUME_NAME_RULE, name);
    if (v != NULL)
        return REFUSE(c, 409, "The volume '%s' exists already%s", name,
                      asker_reads(c, v->user) ? ""
                                              : ", and is another user's. Choose another name");
    return true;
}

static void rest_create_volume(struct rest_call *c)
{
    struct marathon *m = c->marathon;
    const Marathon__NewVolume *given = read_body(c, &shape_new_volume);
    const char *user = given != NULL ? choose_user(c, doc_filled(given->user)) : NULL;
    if (user == NULL || !asker_may_change(c, user, given->name) || !check_name(c, given->name) ||
        !asker_check_dotted_name(c, user, given->name) || !volumes_check_role(c) ||
        !volumes_check_count(c, user) || !check_nodes_known(c))
        return;
    const struct node *node = doc_filled(given->node) != NULL ? find_node(c, given->node)
                                                              : choose_node(c, user, given->size);
    if (node == NULL || !check_room(c, user, node, given->size))
        return;
    struct volume *v = volume_new(m, given->name, user, given->size);
    v->current = copy_plan(m, v, node->id, node->name, NULL);
    volume_keep(m, v);
    nodes_note_change(m);
    log_info("Creating the volume '%s' on %s", v->name, node->name);
    answer_volume(c, v->name, 201);
}

static bool check_shrinking(struct rest_call *c, const struct volume_row *row, int64_t size)
{
    enum { MB = 1024 * 1024 };
    int64_t used = volume_row_measure(c, row);
    if (used == VOLUME_UNANSWERED)
        return REFUSE(c, c->answer->is_provisional ? 503 : 409,
                      "The volume '%s' keeps its size, since its node does not say what it holds",
                      c->id);
    if (used == VOLUME_UNTOLD)
        rest_warn(c, "The node has not measured the volume. It may hold more than its new size");
    return used <= size * MB ||
           REFUSE(c, 409,
                  "The volume '%s' holds %.1f MB, which is more than %lld MB. Delete files first, "
                  "or choose a larger size",
                  c->id, (double)used / MB, (long long)size);
}

static void rest_resize_volume(struct rest_call *c)
{
    struct marathon *m = c->marathon;
    struct volume_row row;
    const Marathon__VolumeSize *given = find_row(c, &row) ? read_body(c, &shape_volume_size) : NULL;
    if (given == NULL || !check_nodes_known(c))
        return;
    bool is_resizing = strcmp(volume_row_state(m, &row), "resizing") == 0;
    if (!is_resizing && !check_idle(c, &row))
        return;
    int64_t more = given->size - volume_row_size(m, &row);
    const char *agent_id = row.copy != NULL ? row.copy->agent_id : row.reservation->agent_id;
    if (more > 0 && !check_room(c, volume_row_user(m, &row), nodes_find(m, agent_id), more))
        return;
    if (more < 0 && !rest_is_set(c, "force", false) && !check_shrinking(c, &row, given->size))
        return;
    if (more != 0 || is_resizing) {
        struct volume *v = row.volume != NULL ? row.volume : volume_borrow(m, &row);
        v->size = given->size;
        mem_free(TAKE_PTR(v->message));
        volume_keep(m, v);
    }
    answer_volume(c, c->id, 202);
}

static void begin_move(struct marathon *m, struct volume *v, const struct node *node,
                       const char *reservation)
{
    v->target = copy_plan(m, v, node->id, node->name, reservation);
    v->target->is_unconfirmed = true;
    mem_free(TAKE_PTR(v->message));
    volume_keep(m, v);
    log_info("Moving the volume '%s' from %s to %s", v->name, v->current->node, node->name);
}

static bool move_named(struct rest_call *c, struct volume *v, const struct node *node)
{
    const struct instance *job = find_instance(c->marathon, v, has_task_of_job);
    if (job != NULL)
        return REFUSE(c, 409,
                      "The job '%s' has the volume '%s' mounted. Wait for its end, or cancel it",
                      job->app->id, v->name);
    if (!check_room(c, v->user, node, v->size))
        return false;
    begin_move(c->marathon, v, node, NULL);
    return true;
}

static bool move_reservation(struct rest_call *c, struct reservation *r, const struct node *node)
{
    struct marathon *m = c->marathon;
    int64_t size = 0;
    if (volumes_hold_reservation(m, r->id))
        return REFUSE(c, 409, "Another volume of the same instance is being changed");
    for (size_t at = 0; at < r->volume_count; at++) {
        const struct volume_row row = {.reservation = r, .at = at};
        if (!check_idle(c, &row))
            return false;
        size += volume_row_size(m, &row);
    }
    if (!check_room(c, r->user, node, size))
        return false;
    const char *id = instance_draw_id(r->app, c->arena);
    for (size_t at = 0; at < r->volume_count; at++)
        begin_move(m, volume_borrow(m, &(struct volume_row){.reservation = r, .at = at}), node, id);
    return true;
}

static void rest_move_volume(struct rest_call *c)
{
    struct marathon *m = c->marathon;
    struct volume_row row;
    const Marathon__VolumeNode *given = find_row(c, &row) ? read_body(c, &shape_volume_node) : NULL;
    const struct node *node =
        given != NULL && check_nodes_known(c) ? find_node(c, given->node) : NULL;
    if (node == NULL)
        return;
    const struct volume_copy *target = row.volume != NULL ? row.volume->target : NULL;
    const char *agent_id = row.copy != NULL ? row.copy->agent_id : row.reservation->agent_id;
    if (target != NULL && strcmp(target->agent_id, node->id) != 0) {
        marathon_answer_error(c->answer, 409,
                              "The volume '%s' is moving to %s. `mesos volume move --cancel` ends "
                              "that",
                              c->id, target->node);
        return;
    }
    if (target == NULL) {
        if (!check_idle(c, &row) || !volumes_check_count(c, volume_row_user(m, &row)))
            return;
        if (strcmp(agent_id, node->id) == 0) {
            volume_show_row(c, &row, 200);
            return;
        }
        if (row.reservation != NULL ? !move_reservation(c, row.reservation, node)
                                    : !move_named(c, row.volume, node))
            return;
    }
    answer_volume(c, c->id, 202);
}

static void rest_cancel_move(struct rest_call *c)
{
    struct volume_row row;
    if (!find_row(c, &row))
        return;
    if (row.volume == NULL || row.volume->target == NULL) {
        marathon_answer_error(c->answer, 409, "The volume '%s' is not moving", c->id);
        return;
    }
    volume_note(c->marathon, row.volume, "The move to %s was cancelled", row.volume->target->node);
    volume_cancel_move(c->marathon, row.volume);
    answer_volume(c, c->id, 200);
}

static void note_replaced(struct marathon *m, const char *name, const struct app *holder)
{
    OWNERS_FOREACH (m, owner)
        if (owner->note_replaced_volume != NULL)
            owner->note_replaced_volume(m, name, holder);
}

// An import goes to the agent. Its client tells of it beforehand, since it may not live to the end.
static void rest_note_import(struct rest_call *c)
{
    struct volume_row row;
    if (!find_row(c, &row))
        return;
    if (row.volume != NULL || row.reservation != NULL)
        note_replaced(c->marathon, WIRE_GET(row.volume, name), WIRE_GET(row.reservation, app));
    c->answer->status = 204;
}

static bool use_copy(struct rest_call *c, struct volume_copy *copy)
{
    struct marathon *m = c->marathon;
    struct volume *v = copy_find_volume(m, copy);
    if (copy->reservation != NULL)
        return REFUSE(c, 409,
                      "'%s' is what a move has left of an app's volume. To go back to its data, "
                      "export it, and import it into the app's volume",
                      c->id);
    if (v == NULL || copy->is_missing)
        return REFUSE(c, 409, "The copy '%s' is gone, or another user's volume has its name now",
                      c->id);
    if (v->target != NULL)
        return REFUSE(c, 409, "The volume '%s' is moving", v->name);
    MAP_FOREACH (instances_all(m), entry) {
        const struct instance *i = entry->value;
        bool is_elsewhere =
            has_task(i) &&
            (v->is_undecided ? strcmp(i->agent_id, copy->agent_id) != 0 : v->current != copy);
        if (is_elsewhere && volume_is_mounted_by(v, i))
            return REFUSE(c, 409,
                          "'%s' has another copy of '%s' mounted. Scale it to 0, or end it, first",
                          i->app->id, v->name);
    }
    log_info("The volume '%s' goes on with its copy on %s", v->name, copy->node);
    if (v->current != copy)
        note_replaced(m, v->name, NULL);
    volume_choose(m, v, copy);
    return true;
}

static bool use_reservation(struct rest_call *c, struct reservation *r)
{
    struct error err;
    if (volumes_hold_reservation(c->marathon, r->id))
        return REFUSE(c, 409, "The volume '%s' is being moved or resized", c->id);
    if (reservation_choose(r, &err) < 0)
        return REFUSE(c, 409, "%s", err.text);
    volumes_unseal(c->marathon, r);
    return true;
}

static void rest_use_copy(struct rest_call *c)
{
    struct volume_row row;
    if (!find_row(c, &row))
        return;
    if (row.reservation != NULL ? use_reservation(c, row.reservation) : use_copy(c, row.copy))
        answer_volume(c, c->id, 200);
}

// Whether a person has copies to choose from. The only copy may be the unfilled target of a move.
static bool has_choice(const struct marathon *m, const struct volume *v)
{
    size_t count = 0;
    MAP_FOREACH (&m->volumes->copies, entry) {
        const struct volume_copy *copy = entry->value;
        count += copy_find_volume(m, copy) == v && !copy->is_missing;
    }
    return v->is_undecided && count > 1;
}

static bool remove_named(struct rest_call *c, struct volume *v)
{
    struct marathon *m = c->marathon;
    const struct instance *i = find_instance(m, v, NULL);
    if (i != NULL)
        return REFUSE(c, 409,
                      "'%s' mounts the volume '%s'. Delete it, scale it to 0, or wait for its end",
                      i->app->id, v->name);
    if (v->target != NULL || has_choice(m, v) || strcmp(c->id, v->name) != 0)
        return REFUSE(c, 409,
                      "'%s' is the current copy of a volume, or is moving, or has not been chosen "
                      "among its copies. `mesos volume list` shows its state%s",
                      c->id,
                      has_choice(m, v) ? ". If no copy is of use, remove the others first" : "");
    MAP_FOREACH (&m->volumes->copies, entry)
        if (copy_find_volume(m, entry->value) == v)
            copy_remove(m, entry->value);
    note_replaced(m, v->name, NULL);
    volume_free(m, v);
    nodes_note_change(m);
    return true;
}

static bool remove_reservation(struct rest_call *c, struct reservation *r)
{
    bool is_held = r->holder != NULL && reservation_gone_volume(r->holder) == NULL;
    if (is_held || volumes_hold_reservation(c->marathon, r->id))
        return REFUSE(c, 409, "An instance of '%s' has the volume '%s'. Scale the app down first",
                      r->app->id, c->id);
    if (r->is_live)
        return REFUSE(c, 409, "A task that mesos-marathon does not list has the volume '%s'",
                      c->id);
    if (r->is_stray) {
        map_remove(&c->marathon->reservations->strays, r->id);
        reservation_keep(r);
        r->is_stray = false;
        map_put(&c->marathon->reservations->by_id, r->id, r);
        marathon_note_role(c->marathon, r->role);
    }
    reservation_give_up(r);
    return true;
}

static void rest_remove_volume(struct rest_call *c)
{
    struct volume_row row;
    if (!find_row(c, &row))
        return;
    if (row.reservation != NULL ? !remove_reservation(c, row.reservation)
                                : row.volume != NULL && !remove_named(c, row.volume))
        return;
    if (row.reservation == NULL)
        copy_remove(c->marathon, row.copy);
    log_info("The volume '%s' is being removed", c->id);
    c->answer->status = 204;
}

// ---- the paths ----

static const struct {
    const char *verb, *methods; // a verb of NULL stands for the list
    void (*get)(struct rest_call *c), (*post)(struct rest_call *c), (*delete)(struct rest_call *c);
} paths[] = {
    {NULL, "GET,HEAD,POST", rest_list_volumes, rest_create_volume, NULL},
    {"", "DELETE,GET,HEAD", rest_show_volume, NULL, rest_remove_volume},
    {"/resize", "POST", NULL, rest_resize_volume, NULL},
    {"/move", "DELETE,POST", NULL, rest_move_volume, rest_cancel_move},
    {"/replace", "POST", NULL, rest_note_import, NULL},
    {"/use", "POST", NULL, rest_use_copy, NULL},
};

void rest_volumes(struct rest_call *c)
{
    const char *rest = c->request->path + strlen("/v2/volumes");
    rest += rest[0] == '/';
    c->id = arena_strndup(c->arena, rest, strcspn(rest, "/"));
    const char *verb = rest[0] != '\0' ? rest + strlen(c->id) : NULL;
    for (size_t i = 0; i < ARRAY_COUNT(paths); i++) {
        if (verb != NULL ? !text_is_equal(paths[i].verb, verb) : paths[i].verb != NULL)
            continue;
        void (*handler)(struct rest_call *c) = rest_is_get(c)         ? paths[i].get
                                               : rest_is(c, "POST")   ? paths[i].post
                                               : rest_is(c, "DELETE") ? paths[i].delete
                                                                      : NULL;
        if (handler != NULL)
            handler(c);
        else
            rest_refuse_method(c, paths[i].methods);
        return;
    }
    rest_refuse_path(c);
}
