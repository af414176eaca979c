// SPDX-License-Identifier: Apache-2.0
//
// Whether and where a task can mount its named volumes.

#include "marathon/agents/nodes.h"
#include "marathon/definition/maker.h"
#include "marathon/definition/volume.h"
#include "marathon/state/asker.h"
#include "marathon/state/owner_limits.h"
#include "marathon/volumes/volume_parts.h"
#include "model/value.h"

static const struct volume *find(const struct marathon *m, const char *name)
{
    return map_get(&m->volumes->by_name, name);
}

// The default is a twentieth of a disk. A member has half of it, so ten volumes fit on any node.
int64_t volumes_choose_size(const struct marathon *m, int64_t given)
{
    enum { SHARES = 20 };
    struct volumes *all = m->volumes;
    if (given > 0)
        return given;
    if (all->default_size > 0 && all->sized_version == nodes_version(m))
        return all->default_size;
    all->sized_version = nodes_version(m);
    all->default_size = VOLUME_SIZE_DEFAULT;
    MAP_FOREACH (nodes_all(m), entry) {
        const struct node *node = entry->value;
        int64_t share = (int64_t)scalar_to_double(node->total.of[ROOM_DISK]) / SHARES;
        if (share > 0 && share < all->default_size)
            all->default_size = share;
    }
    return all->default_size;
}

// ---- definitions ----

static bool check_owner(struct rest_call *c, const char *id, const char *user,
                        const struct volume *v)
{
    if (volume_allows_user(c->marathon, v, user))
        return true;
    if (asker_is_member(c))
        return asker_refuse(
            c, "mount the volume '%s', which is another user's. Choose another name", v->name);
    marathon_answer_error(
        c->answer, 422,
        "'%s' cannot mount the volume '%s', which belongs to '%s'. Give it that `user`, or choose "
        "another name. `mesos volume create --user=%s` makes a volume for its present user",
        id, v->name, v->user, doc_filled(user) != NULL ? user : c->marathon->options.user);
    return false;
}

bool volumes_check_role(struct rest_call *c)
{
    if (strcmp(c->marathon->options.role, "*") != 0)
        return true;
    marathon_answer_error(c->answer, 422,
                          "A volume is reserved for the role of mesos-marathon, which has none. An "
                          "admin sets one with --mesos_role, or `mesos cluster set "
                          "mesos_role=services`");
    return false;
}

bool volumes_check_use(struct rest_call *c, const char *id, const char *user,
                       Marathon__Volume *const *entries, size_t count)
{
    const struct volume *first = NULL;
    int64_t lacking = 0; // MB
    for (size_t at = 0; at < count; at++) {
        const Marathon__Volume *entry = entries[at];
        bool is_repeated = false;
        for (size_t i = 0; i < at; i++)
            is_repeated |= text_is_equal(entries[i]->volume, entry->volume);
        if (entry->volume == NULL || is_repeated)
            continue;
        const struct volume *v = find(c->marathon, entry->volume);
        if (v == NULL && text_is_equal(entry->mode, "RO") && entry->n_beside == 0) {
            marathon_answer_error(c->answer, 422,
                                  "'%s' mounts the volume '%s' read-only, which does not exist. "
                                  "`mesos volume list` shows the volumes",
                                  id, entry->volume);
            return false;
        }
        if (v == NULL) {
            lacking += volumes_choose_size(c->marathon, entry->size);
            if (!volumes_check_role(c) || !volumes_check_count(c, user) ||
                !asker_check_dotted_name(c, user, entry->volume) ||
                !volumes_check_limit(c, user, NULL, lacking))
                return false;
            rest_warn(c,
                      "%s: the volume '%s' does not exist, and is created empty at the first start",
                      id, entry->volume);
            continue;
        }
        if (!check_owner(c, id, user, v))
            return false;
        if (entry->has_size && entry->size != v->size)
            rest_warn(c,
                      "%s: the volume '%s' keeps its %lld MB. `mesos volume resize` changes that",
                      id, v->name, (long long)v->size);
        if (first != NULL && strcmp(first->current->agent_id, v->current->agent_id) != 0) {
            marathon_answer_error(c->answer, 422,
                                  "'%s' mounts '%s' on %s and '%s' on %s, but a task runs on one "
                                  "node. First run `mesos volume move %s %s`",
                                  id, first->name, first->current->node, v->name, v->current->node,
                                  v->name, first->current->node);
            return false;
        }
        first = first != NULL ? first : v;
    }
    return true;
}

bool volumes_have_owner(const struct marathon *m, const struct spec *spec, const char *user)
{
    for (size_t at = 0; at < spec->mount_count; at++) {
        const struct volume *v = find(m, spec->mounts[at].name);
        if (v != NULL && volume_allows_user(m, v, user))
            return true;
    }
    return false;
}

const struct map *volumes_all(const struct marathon *m)
{
    return &m->volumes->by_name;
}

const char *volumes_find_user(const struct marathon *m, const char *name)
{
    return find(m, name)->user;
}

static int64_t count_copies(const struct marathon *m, const char *user)
{
    int64_t count = 0;
    MAP_FOREACH (&m->volumes->copies, entry) {
        const struct volume_copy *copy = entry->value;
        count += copy->state != COPY_REMOVING && strcmp(copy->user, user) == 0;
    }
    return count;
}

bool volumes_check_count(struct rest_call *c, const char *user)
{
    user = doc_filled(user) != NULL ? user : c->marathon->options.user;
    int64_t count = count_copies(c->marathon, user);
    return owner_limit_check(c->marathon, LIMIT_VOLUMES, user, count, count + 1, c->answer);
}

// ---- placing ----

bool volumes_allow_agent(const struct marathon *m, const struct spec *spec, const char *agent_id)
{
    for (size_t at = 0; at < spec->mount_count; at++) {
        const struct volume *v = find(m, spec->mounts[at].name);
        for (size_t i = 0; v == NULL && i < spec->mounts[at].n_beside; i++)
            v = find(m, spec->mounts[at].beside[i]);
        if (v != NULL && strcmp(v->current->agent_id, agent_id) != 0)
            return false;
    }
    return true;
}

double volumes_lacking_disk(const struct marathon *m, const struct spec *spec)
{
    double sum = 0;
    for (size_t at = 0; at < spec->mount_count; at++)
        if (find(m, spec->mounts[at].name) == NULL)
            sum += (double)volumes_choose_size(m, spec->mounts[at].size);
    return sum;
}

static const char *owner_of(const struct marathon *m, const struct version *version)
{
    const char *user = definition_user(version->definition);
    return user != NULL ? user : m->options.user;
}

// `node` is as for volumes_find_allowance.
static bool is_within_limit(const struct marathon *m, const struct version *version,
                            const struct node *node)
{
    int64_t lacking = (int64_t)volumes_lacking_disk(m, &version->spec);
    return lacking == 0 || lacking <= volumes_find_allowance(m, owner_of(m, version), node);
}

// Returns why the owner may not have the version's missing volumes as well, or NULL if she may.
static const char *judge_count(const struct marathon *m, const struct version *version,
                               struct arena *arena)
{
    int64_t missing = 0;
    for (size_t at = 0; at < version->spec.mount_count; at++)
        missing += find(m, version->spec.mounts[at].name) == NULL;
    if (missing == 0)
        return NULL;
    const char *owner = owner_of(m, version);
    int64_t count = count_copies(m, owner);
    return owner_limit_judge(m, LIMIT_VOLUMES, owner, count, count + missing, arena);
}

bool volumes_may_create(const struct marathon *m, const struct version *version,
                        const char *agent_id)
{
    if (version->spec.mount_count == 0)
        return true;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    return is_within_limit(m, version, nodes_find(m, agent_id)) &&
           judge_count(m, version, arena) == NULL;
}

static const char *tell_obstacle(const struct marathon *m, const struct volume *v, const char *user,
                                 struct arena *arena)
{
    const struct volume_copy *copy = v->current;
    if (!volume_allows_user(m, v, user))
        return "is another user's";
    if (v->is_undecided)
        return "has several copies. `mesos volume list` shows them, and `mesos volume use` chooses";
    if (v->target != NULL)
        return arena_printf(arena, "is moving to %s", v->target->node);
    if (copy->is_missing)
        return arena_printf(arena, "is gone from %s", copy->node);
    if (!copy_is_reachable(m, copy))
        return arena_printf(arena, "is on %s, which is not connected", copy->node);
    if (copy->state == COPY_NEW)
        return arena_printf(arena, "is being created on %s", copy->node);
    if (copy->is_unsettled && !copy->has_tried)
        return arena_printf(arena, "is being unsealed on %s", copy->node);
    return NULL;
}

bool volume_is_mountable(const struct marathon *m, const struct volume *v)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    return tell_obstacle(m, v, v->user, arena) == NULL;
}

const char *volumes_find_obstacle(const struct marathon *m, const struct version *version,
                                  struct arena *arena)
{
    const struct volume *first = NULL;
    for (size_t at = 0; at < version->spec.mount_count; at++) {
        const struct volume *v = find(m, version->spec.mounts[at].name);
        if (v == NULL)
            continue;
        const char *text = tell_obstacle(m, v, definition_user(version->definition), arena);
        if (text != NULL)
            return arena_printf(arena, "the volume '%s' %s", v->name, text);
        if (first != NULL && strcmp(first->current->agent_id, v->current->agent_id) != 0)
            return arena_printf(arena, "the volume '%s' is on %s, but '%s' is on %s", first->name,
                                first->current->node, v->name, v->current->node);
        first = first != NULL ? first : v;
    }
    if (is_within_limit(m, version, first != NULL ? nodes_find(m, first->current->agent_id) : NULL))
        return judge_count(m, version, arena);
    return arena_printf(arena, "its new volumes exceed a limit. The %s",
                        volumes_tell_limit(m, owner_of(m, version), true, arena));
}

const char *volumes_find_away(const struct marathon *m, const struct version *version,
                              const char **ret_node)
{
    for (size_t at = 0; at < version->spec.mount_count; at++) {
        const struct volume *v = find(m, version->spec.mounts[at].name);
        if (v == NULL || v->is_undecided || v->target != NULL || v->current->is_missing ||
            !volume_allows_user(m, v, definition_user(version->definition)) ||
            copy_is_reachable(m, v->current))
            continue;
        *ret_node = v->current->node;
        return v->name;
    }
    return NULL;
}

const struct node *volumes_find_node(struct marathon *m, const char *volume)
{
    const struct volume *v = find(m, volume);
    nodes_renew(m);
    return v != NULL ? nodes_find(m, v->current->agent_id) : NULL;
}

bool volumes_hinder(const struct marathon *m, const struct version *version)
{
    if (version->spec.mount_count == 0)
        return false;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    return volumes_find_obstacle(m, version, arena) != NULL;
}

bool volumes_hinder_for_long(const struct marathon *m, const struct version *version)
{
    for (size_t at = 0; at < version->spec.mount_count; at++) {
        const struct volume *v = find(m, version->spec.mounts[at].name);
        if (v != NULL && (v->is_undecided || v->target != NULL || v->current->is_missing ||
                          !volume_allows_user(m, v, definition_user(version->definition))))
            return true;
    }
    return false;
}

bool volumes_are_known(struct marathon *m)
{
    if (nodes_are_answered(m) && m->volumes->list_count == nodes_count_lists(m))
        return true;
    m->volumes->awaits_list = true;
    nodes_renew(m);
    return false;
}

void volumes_resolve(const struct marathon *m, Mesos__V1__TaskInfo *task, struct arena *arena)
{
    WIRE_FOREACH (task->container, volumes, one) {
        Mesos__V1__Volume__Source__NamedVolume *named = WIRE_GET(one->source, named_volume);
        const struct volume *v = named != NULL ? find(m, named->persistence_id) : NULL;
        if (v != NULL)
            named->persistence_id = arena_strdup(arena, v->current->id);
    }
}
