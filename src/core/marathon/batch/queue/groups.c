// SPDX-License-Identifier: Apache-2.0
//
// The shell looks the groups up in the leader's name service: every minute, and whenever a request
// names a group or a user that the last lookup has not covered. Some directories list no members,
// and none lists those whose primary group it is. So a lookup also asks for each user's groups.
//
// The members are stored, and a group that a lookup misses keeps its members. So neither a new
// leader nor an outage of the name service drops a limit.
//
//   queue-group/@NAME  {"users": {USER: whether the group's entry lists her}}

#include "marathon/batch/queue/groups.h"

#include "auth/roster.h"
#include "marathon/agents/nodes.h"
#include "marathon/agents/partitions.h"
#include "marathon/batch/queue/accounts.h"

#define LOOKUP_NS (60 * NS_PER_S)

enum { GROUPS_MAX = 1000 };

struct groups {
    struct marathon *marathon;
    struct map members; // "@NAME" -> struct map: user -> &is_listed or &is_unlisted
    struct map named;   // the groups in the settings, as keys
    struct map asked;   // the users and groups of requests, for the next lookup
    struct map covered; // those of the last lookup -> &exists or &is_missing
    bool is_looking;
    struct timer timer;
};

static char exists, is_missing, is_listed, is_unlisted;

static bool is_group(const char *name)
{
    return name[0] == GROUP_MARK;
}

// ---- members ----

// Takes `users` over. NULL forgets the group. Returns whether that is a change.
static bool set_members(struct groups *all, const char *group, struct map *users)
{
    struct map *former = map_get(&all->members, group);
    bool is_same = former != NULL && users != NULL && former->count == users->count;
    if (is_same)
        MAP_FOREACH (users, entry)
            is_same = is_same && map_get(former, entry->key) == entry->value;
    if (!is_same)
        marathon_keep(all->marathon, &stored_unix_group, group);
    if (users != NULL)
        map_put(&all->members, group, users);
    else
        map_remove(&all->members, group);
    if (former != NULL)
        map_free(former);
    mem_free(former);
    return !is_same;
}

// ---- the settings ----

// Makes `users` the set of these names, with the members of their groups.
static void expand(struct order *order, char *const *names, size_t count, struct map *users)
{
    map_clear(users);
    for (size_t i = 0; i < count; i++) {
        map_put(users, names[i], users);
        if (is_group(names[i]))
            map_put(&order->groups->named, names[i], order);
    }
    for (size_t i = 0; i < count; i++) {
        const struct map *members = map_get(&order->groups->members, names[i]);
        if (members != NULL)
            MAP_FOREACH (members, entry)
                if (!map_has(users, entry->key))
                    map_put(users, entry->key, &user_list_by_group);
    }
}

// Widens `terms`: a user in several groups gets the most generous value of each setting.
static void widen(struct terms *terms, const struct terms *other)
{
    for (size_t i = 0; i < LIMITS; i++)
        terms->most[i] = other->most[i] > terms->most[i] ? other->most[i] : terms->most[i];
    terms->weight = other->weight > terms->weight ? other->weight : terms->weight;
    if (other->volume_disk > terms->volume_disk)
        terms->volume_disk = other->volume_disk;
}

static void apply_terms(struct order *order)
{
    struct groups *all = order->groups;
    MAP_FOREACH (&order->shares, entry) {
        struct share *share = entry->value;
        share->of_groups = TERMS_NONE;
        if (is_group(share->name) && share_has_terms(share))
            map_put(&all->named, share->name, order);
    }
    MAP_FOREACH (&all->members, group) {
        const struct share *of_group = map_get(&order->shares, group->key);
        if (of_group != NULL && share_has_terms(of_group))
            MAP_FOREACH ((const struct map *)group->value, entry)
                widen(&share_get(order->marathon, entry->key)->of_groups, &of_group->terms);
    }
}

void groups_apply(struct marathon *m)
{
    struct order *order = order_of(m);
    struct groups *all = order->groups;
    map_clear(&all->named);
    MAP_FOREACH (partitions_defined(m), entry) {
        struct partition *one = entry->value;
        expand(order, one->given->users, one->given->n_users, &one->users);
    }
    MAP_FOREACH (&order->bookings, entry) {
        struct booking *one = entry->value;
        expand(order, one->given->users, one->given->n_users, &one->users);
    }
    MAP_FOREACH (&order->accounts, entry) {
        struct account *one = entry->value;
        expand(order, one->given->users, one->given->n_users, &one->listed);
    }
    accounts_link_users(order);
    apply_terms(order);
    order_note_settings(m);
    if (all->named.count > 0 && !timer_is_set(&all->timer) && !all->is_looking)
        timer_set(&m->timers, &all->timer, m->now.mono);
}

// ---- lookups ----

static void add_keys(struct map *names, const struct map *from)
{
    MAP_FOREACH (from, entry)
        map_put(names, entry->key, names);
}

static void look_up(struct timer *timer, struct instant)
{
    struct groups *all = CONTAINER_OF(timer, struct groups, timer);
    struct marathon *m = all->marathon;
    struct map names = MAP_INIT;
    if (m->effects.look_up_groups == NULL || all->named.count + all->asked.count == 0)
        return;
    add_keys(&names, &all->named);
    add_keys(&names, &all->asked);
    add_keys(&names, &order_of(m)->shares);
    MAP_FOREACH (&all->members, group)
        add_keys(&names, group->value);
    if (m->options.roster != NULL) // their frameworks send no request to this service
        WIRE_FOREACH (roster_message(m->options.roster), accounts, one)
            if (!is_group(one->name))
                map_put(&names, one->user != NULL ? one->user : one->name, &names);
    if (all->asked.count > 0) // other requests may still wait for these
        add_keys(&names, &all->covered);
    map_clear(&all->asked);
    all->is_looking = true;
    m->effects.look_up_groups(m->ctx, &names);
    map_free(&names);
}

static struct map *read_members(const struct json_tree *list)
{
    struct map *users = mem_zalloc(sizeof(*users));
    JSON_TREE_FOREACH (list, one)
        if (one->key != NULL && !is_group(one->key))
            map_put(users, one->key, text_is_equal(one->text, "true") ? &is_listed : &is_unlisted);
    return users;
}

// Updates a group. An unlisted member leaves it only if the lookup of her own groups says so.
static bool take_group(struct groups *all, const struct json_tree *found)
{
    struct map *users = read_members(found);
    const struct map *former = map_get(&all->members, found->key);
    if (former != NULL)
        MAP_FOREACH (former, entry)
            if (entry->value == &is_unlisted && !map_has(users, entry->key) &&
                map_get(&all->covered, entry->key) != &exists)
                map_put(users, entry->key, &is_unlisted);
    return set_members(all, found->key, users);
}

// A group that is not found keeps its members, since an outage of LDAP may look the same.
void marathon_take_groups(struct marathon *m, const struct json_tree *found, struct instant now)
{
    struct groups *all = order_of(m)->groups;
    bool has_changed = false;
    m->now = now;
    all->is_looking = false;
    timer_set(&m->timers, &all->timer, now.mono + (all->asked.count > 0 ? 0 : LOOKUP_NS));
    map_clear(&all->covered);
    JSON_TREE_FOREACH (found, one)
        map_put(&all->covered, one->key, one->type == JSON_TREE_NULL ? &is_missing : &exists);
    JSON_TREE_FOREACH (found, one)
        if (one->type == JSON_TREE_OBJECT)
            has_changed |= take_group(all, one);
    MAP_FOREACH (&all->members, entry)
        if (!map_has(&all->covered, entry->key) && !map_has(&all->named, entry->key))
            set_members(all, entry->key, NULL);
    if (!has_changed)
        return;
    groups_apply(m);
    nodes_note_change(m); // a partition may have opened to somebody's apps
    runs_review_owners(m);
}

// Returns true if the request has to wait for a lookup of the name, and asks for that.
static bool must_wait(struct rest_call *c, const char *name)
{
    struct marathon *m = c->marathon;
    struct groups *all = order_of(m)->groups;
    if (m->effects.look_up_groups == NULL)
        return false;
    // A group that was missing may have been made since.
    if (is_group(name) && map_get(&all->covered, name) == &is_missing && c->request->waited_ns == 0)
        map_remove(&all->covered, name);
    if (map_has(&all->covered, name))
        return false;
    map_put(&all->asked, name, all);
    if (!all->is_looking)
        timer_set(&m->timers, &all->timer, m->now.mono);
    return true;
}

static bool answer_retry(struct rest_call *c)
{
    marathon_answer_error(c->answer, 503, "The name service has not answered yet. Ask again");
    c->answer->is_provisional = true;
    return false;
}

bool groups_await_user(struct rest_call *c, const char *user)
{
    return order_of(c->marathon)->groups->named.count == 0 || !must_wait(c, user) ||
           answer_retry(c);
}

bool groups_check(struct rest_call *c, const char *const *names, size_t count)
{
    const struct groups *all = order_of(c->marathon)->groups;
    size_t new_count = 0;
    const char *missing = NULL;
    bool waits = false;
    for (size_t i = 0; i < count; i++) {
        if (!is_group(names[i]) || map_has(&all->named, names[i]))
            continue;
        if (all->named.count + ++new_count > GROUPS_MAX) {
            marathon_answer_error(c->answer, 422, "The queue's settings name at most %d groups",
                                  GROUPS_MAX);
            return false;
        }
        waits |= must_wait(c, names[i]);
        missing = map_get(&all->covered, names[i]) != &exists ? names[i] : missing;
    }
    if (waits)
        return answer_retry(c);
    if (missing != NULL)
        marathon_answer_error(c->answer, 422,
                              "The leading service finds no Unix group '%.100s'. `getent group` "
                              "must list it on all masters",
                              missing + 1);
    return missing == NULL;
}

// ---- life cycle, and the stored form ----

void groups_begin(struct order *order)
{
    order->groups = arena_zalloc(order->marathon->arena, sizeof(*order->groups));
    order->groups->marathon = order->marathon;
    order->groups->timer.run = look_up;
}

void groups_free(struct order *order)
{
    struct groups *all = order->groups;
    timer_cancel(&order->marathon->timers, &all->timer);
    MAP_FOREACH (&all->members, entry) {
        map_free(entry->value);
        mem_free(entry->value);
    }
    map_free(&all->members);
    map_free(&all->named);
    map_free(&all->asked);
    map_free(&all->covered);
}

static char *write_group(const struct marathon *m, const char *id)
{
    const struct map *members = map_get(&order_of(m)->groups->members, id);
    if (members == NULL)
        return NULL;
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &text);
    DOC_OPEN_OBJECT(&w, "users");
    MAP_FOREACH (members, entry)
        json_key_bool(&w, entry->key, entry->value == &is_listed);
    json_object_close(&w);
    json_object_close(&w);
    return buf_take(&text);
}

static int read_group(struct marathon *m, const struct stored_record *record, struct error *)
{
    set_members(order_of(m)->groups, record->id,
                read_members(json_tree_get(record->json, "users")));
    return 0;
}

const struct stored_kind stored_unix_group = {
    .prefix = "queue-group",
    .id = STORED_BY_NAME,
    .write = write_group,
    .read = read_group,
};
