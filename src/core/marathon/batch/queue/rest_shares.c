// SPDX-License-Identifier: Apache-2.0
//
// /v1/queue: the users' shares, and what admins set (docs/jobs/queue.md). Also what a submission
// has to know of these.

#include <errno.h>
#include <stdlib.h>

#include "auth/roster.h"
#include "base/words.h"
#include "marathon/batch/jobs/run_partition.h"
#include "marathon/batch/queue/accounts.h"
#include "marathon/batch/queue/groups.h"
#include "marathon/batch/queue/rest_parts.h"
#include "marathon/batch/queue/round.h"
#include "marathon/state/asker.h"
#include "model/project.h"

enum {
    BODY_SIZE_MAX = 512 * 1024, // one record of the store
    NAME_SIZE_MAX = 255,
    ACCOUNTS_MAX = 1000,
    BOOKINGS_MAX = 100,
    USERS_MAX = 100000, // that the queue knows, when an admin adds one
    LIST_MAX = 10000,   // users, hosts or accounts in one list
};

// ---- paths and names ----

bool queue_read_name(struct rest_call *c, const char *path)
{
    const char *tail = c->request->path + strlen(path);
    runs_settle(c->marathon);
    c->id = tail[0] == '/' ? doc_filled(tail + 1) : NULL;
    if (tail[0] == ':' || (c->id != NULL && strchr(c->id, '/') != NULL)) {
        rest_refuse_path(c);
        return false;
    }
    if (rest_is_get(c))
        return true;
    if (c->id == NULL) {
        rest_refuse_method(c, "GET, HEAD");
        return false;
    }
    if (!rest_is(c, "PUT") && !rest_is(c, "DELETE")) {
        rest_refuse_method(c, "GET, HEAD, PUT, DELETE");
        return false;
    }
    return c->request->rights == MARATHON_ADMIN || asker_refuse(c, "change %s", path);
}

static bool is_name(const char *name, const char *others)
{
    size_t size = 0;
    for (const char *at = name; *at != '\0'; at++, size++) {
        bool is_plain = (*at >= '0' && *at <= '9') || ((*at | 32) >= 'a' && (*at | 32) <= 'z');
        if (!is_plain && (strchr(others, *at) == NULL || (at == name && *at != '_')))
            return false;
    }
    return size > 0 && size <= NAME_SIZE_MAX;
}

static bool is_user(const char *name)
{
    return is_name(name + (name[0] == GROUP_MARK), owner_is_project(name) ? "._-@:" : "._-@$+\\");
}

void queue_check_name(struct problems *p, const char *what, const char *name)
{
    if (!is_name(name, "._-") || strlen(name) > 100)
        problem_add(p, NULL,
                    "The name of %s has up to 100 letters, digits, '.', '_' and '-', and begins "
                    "with no '.' or '-'",
                    what);
}

void queue_check_list(struct problems *p, const char *member, char *const *texts, size_t count)
{
    if (count > LIST_MAX) {
        problem_add_member(p, NULL, member, "must not have more than %d names", LIST_MAX);
        return;
    }
    for (size_t i = 0; i < count; i++) {
        bool is_group = texts[i][0] == GROUP_MARK && strcmp(member, "users") == 0;
        if (is_name(texts[i] + is_group, "._-@$+:\\"))
            continue;
        problem_add_member(p, NULL, member, "has '%.100s', which is no name", texts[i]);
        return;
    }
}

void *queue_read_body(struct rest_call *c, struct problems *p, const struct shape *shape)
{
    if (c->request->size > BODY_SIZE_MAX) {
        marathon_answer_error(c->answer, 413, "These settings have at most %d bytes, not %zu",
                              BODY_SIZE_MAX, c->request->size);
        return NULL;
    }
    struct json_tree *body = rest_body(c);
    if (body == NULL)
        return NULL;
    bool is_partition = shape == &shape_queue_partition;
    json_tree_remove(body, "groupUsers");
    if (is_partition) {
        json_tree_remove(body, "defined");
        json_tree_remove(body, "currentNodes");
    }
    if ((is_partition || shape == &shape_queue_reservation) && doc_is(body, "name", c->id))
        json_tree_remove(body, "name"); // as a GET has given it
    void *given = shape_read(p, shape, body, NULL);
    if (rest_refuse(c, p))
        return NULL;
    shape_complete(c->arena, shape, given);
    return given;
}

void queue_refuse_missing(struct rest_call *c, const char *what, const char *list)
{
    marathon_answer_error(c->answer, 404, "There is no %s '%.300s'. GET /v1/queue/%s lists them",
                          what, c->id, list);
}

// Returns the map's keys, sorted, in a list that ends with NULL.
static const char **sort_keys(struct rest_call *c, const struct map *map)
{
    const char **keys = arena_calloc(c->arena, map->count + 1, sizeof(*keys));
    size_t count = 0;
    MAP_FOREACH (map, entry)
        keys[count++] = entry->key;
    qsort((void *)keys, count, sizeof(*keys), words_compare);
    return keys;
}

// ---- warnings ----

// Only warns of unknown users: they may be added later, and admins' runs may have any user.
void queue_warn_of_strangers(struct rest_call *c, const char *const *users, size_t count)
{
    const struct marathon *m = c->marathon;
    for (size_t i = 0; m->options.roster != NULL && i < count; i++) {
        if (roster_find_member_by_user(m->options.roster, users[i]) != NULL ||
            roster_has_project(m->options.roster, users[i]))
            continue;
        if (!map_has(&m->runs->backlogs, users[i]) && users[i][0] != GROUP_MARK)
            rest_warn(c, "'%.100s' is no member of this cluster, and has no jobs", users[i]);
    }
}

bool run_is_stranded(const struct run *run)
{
    const struct booking *booking = map_get(&order_of(run->marathon)->bookings, run->reservation);
    if (booking == NULL)
        return true;
    int64_t at = marathon_now_ms(run->marathon);
    at = booking->given->start > at ? booking->given->start : at;
    return !booking_lets_start(run, run->begin_at > at ? run->begin_at : at);
}

// Returns the waiting runs that their reservations would let start. The list ends with NULL.
static const struct run **list_booked(struct rest_call *c)
{
    AUTO_BUF struct buf list = BUF_INIT;
    const struct run *none = NULL;
    TREE_FOREACH (&c->marathon->runs->active, node) {
        const struct run *run = CONTAINER_OF(node, struct run, in_active);
        if (run->reservation != NULL && run->counts[ELEMENT_PENDING] > 0 && !run_is_stranded(run))
            buf_append(&list, &run, sizeof(run));
    }
    buf_append(&list, &none, sizeof(none));
    return arena_dup(c->arena, list.data, list.size);
}

// `booked` is of list_booked, from before the change.
static void warn_of_stranded(struct rest_call *c, const struct run **booked)
{
    size_t count = 0;
    for (; *booked != NULL; booked++)
        count += run_is_stranded(*booked);
    if (count > 0)
        rest_warn(c,
                  "%zu waiting %s can no longer start, for lack of a reservation. Change or cancel "
                  "%s; `mesos queue list` shows which",
                  count, count == 1 ? "run" : "runs", count == 1 ? "it" : "them");
}

// ---- shares ----

struct sums {
    double parts, past;
};

static double divide(double part, double whole)
{
    return whole > 0 ? part / whole : 0;
}

// Returns the user's past use. While the cluster's size is unknown, as after a start, CPUs count.
static double find_use(const struct order *order, struct share *share)
{
    double past = share_find_past(order, share);
    return order->total.of[ROOM_CPUS] > 0 ? past : share->used[ROOM_CPUS];
}

static void show_part(const char *key, const struct amounts *part, struct json_writer *w)
{
    if (amounts_are_zero(*part))
        return;
    json_key(w, key);
    json_object_open(w);
    for (size_t i = 0; i < ROOM_KINDS; i++) {
        json_key(w, room_names[i]);
        json_double(w, (double)part->of[i] / 1000);
    }
    json_object_close(w);
}

static void show_share(struct order *order, struct share *share, const struct sums *sums,
                       struct json_writer *w)
{
    json_object_open(w);
    JSON_KEY_STRING(w, "user", share->name);
    JSON_KEY_DOUBLE(w, "weight", share->in_force.weight);
    JSON_KEY_DOUBLE(w, "share", divide(share->part, sums->parts));
    JSON_KEY_DOUBLE(w, "usage", divide(find_use(order, share), sums->past));
    DOC_OPEN_OBJECT(w, "running");
    for (size_t i = 0; i < ROOM_KINDS; i++) {
        json_key(w, room_names[i]);
        json_double(w, (double)share->running.of[i] / 1000);
    }
    JSON_KEY_I64(w, "elements", share->running_count);
    json_object_close(w);
    show_part("apps", &share->by_apps, w);
    show_part("frameworks", &share->by_frameworks, w);
    JSON_KEY_I64(w, "waiting", share->pending_count);
    DOC_OPEN_OBJECT(w, "limits");
    terms_put_limits(&share->in_force, w);
    json_object_close(w);
    json_object_close(w);
}

// A user in several accounts counts in each with an equal part of her use.
static void show_account(struct order *order, const struct account *account,
                         const struct sums *sums, struct json_writer *w)
{
    double past = 0;
    for (size_t i = 0; i < account->user_count; i++)
        past += find_use(order, account->users[i]) / (double)account->users[i]->account_count;
    json_object_open(w);
    JSON_KEY_STRING(w, "account", account->name);
    account_put(account, w);
    JSON_KEY_DOUBLE(w, "share", account->user_count > 0 ? divide(account->weight, sums->parts) : 0);
    JSON_KEY_DOUBLE(w, "usage", divide(past, sums->past));
    json_object_close(w);
}

static void show_shares(struct rest_call *c)
{
    struct order *order = order_of(c->marathon);
    const struct share *all = map_get(&order->shares, "*");
    struct json_writer w;
    frameworks_count(c->marathon);
    shares_review(c->marathon);
    struct sums sums = {.parts = shares_weigh(order, true)};
    MAP_FOREACH (&order->shares, entry)
        sums.past += find_use(order, entry->value);
    rest_open_object(c, &w);
    JSON_KEY_STRING(&w, "order", c->marathon->options.keeps_arrival_order ? "arrival" : "fair");
    DOC_OPEN_OBJECT(&w, "defaults");
    terms_put(all != NULL ? &all->terms : &TERMS_NONE, &w);
    json_object_close(&w);
    DOC_OPEN_ARRAY(&w, "users");
    for (const char **name = sort_keys(c, &order->shares); *name != NULL; name++)
        if (strcmp(*name, "*") != 0)
            show_share(order, map_get(&order->shares, *name), &sums, &w);
    json_array_close(&w);
    DOC_OPEN_ARRAY(&w, "accounts");
    for (const char **name = sort_keys(c, &order->accounts); *name != NULL; name++)
        show_account(order, map_get(&order->accounts, *name), &sums, &w);
    json_array_close(&w);
    json_object_close(&w);
}

void rest_shares(struct rest_call *c)
{
    const char *tail = c->request->path + strlen("/v1/queue/shares");
    runs_settle(c->marathon);
    if (tail[0] != '\0' && strcmp(tail, "/") != 0)
        rest_refuse_path(c);
    else if (!rest_is_get(c))
        rest_refuse_method(c, "GET, HEAD");
    else
        show_shares(c);
}

// ---- users ----

static void show_terms(struct rest_call *c)
{
    const struct share *share = map_get(&order_of(c->marathon)->shares, c->id);
    struct json_writer w;
    rest_open_object(c, &w);
    terms_put(share != NULL ? &share->terms : &TERMS_NONE, &w);
    json_object_close(&w);
}

static void set_terms(struct rest_call *c, const Marathon__QueueUser *given)
{
    struct share *share = share_get(c->marathon, c->id);
    share->terms = terms_read(given);
    share_keep(c->marathon, share);
    groups_apply(c->marathon);
    shares_forget_idle(c->marathon);
}

static void put_terms(struct rest_call *c)
{
    const struct map *shares = &order_of(c->marathon)->shares;
    struct problems p = {.arena = c->arena};
    const Marathon__QueueUser *given = queue_read_body(c, &p, &shape_queue_user);
    if (given == NULL)
        return;
    if (strcmp(c->id, "*") != 0 && !is_user(c->id) && !map_has(shares, c->id))
        problem_add(&p, NULL, "'%.100s' is no name of a user. The default for all is '*'", c->id);
    if (shares->count >= USERS_MAX && !map_has(shares, c->id))
        problem_add(&p, NULL, "The queue knows %d users already", USERS_MAX);
    if (rest_refuse(c, &p) || !groups_check(c, (const char *[]){c->id}, 1))
        return;
    set_terms(c, given);
    if (strcmp(c->id, "*") != 0)
        queue_warn_of_strangers(c, (const char *[]){c->id}, 1);
    if (given->has_weight && share_get(c->marathon, c->id)->account_count > 0)
        rest_warn(c, "The user is in an account, so her weight counts only among its users. The "
                     "account's weight counts against others");
    show_terms(c);
}

void rest_queue_users(struct rest_call *c)
{
    if (!queue_read_name(c, "/v1/queue/users"))
        return;
    const struct share *share =
        c->id != NULL ? map_get(&order_of(c->marathon)->shares, c->id) : NULL;
    if (c->id == NULL) {
        show_shares(c);
    } else if (rest_is_get(c)) {
        show_terms(c);
    } else if (rest_is(c, "PUT")) {
        put_terms(c);
    } else if (share == NULL || !share_has_terms(share)) {
        marathon_answer_error(c->answer, 404, "Nothing is set for the user '%.300s'", c->id);
    } else {
        set_terms(c, NULL);
        c->answer->status = 204;
    }
}

// ---- accounts ----

static void show_settings(struct rest_call *c)
{
    struct json_writer w;
    rest_open_object(c, &w);
    account_put(map_get(&order_of(c->marathon)->accounts, c->id), &w);
    json_object_close(&w);
}

static void set_account(struct rest_call *c, const Marathon__QueueAccount *given)
{
    const struct run **booked = list_booked(c);
    account_define(c->marathon, c->id, given);
    groups_apply(c->marathon);
    warn_of_stranded(c, booked);
    shares_forget_idle(c->marathon);
}

static void put_account(struct rest_call *c)
{
    const struct order *order = order_of(c->marathon);
    struct problems p = {.arena = c->arena};
    const Marathon__QueueAccount *given = queue_read_body(c, &p, &shape_queue_account);
    if (given == NULL)
        return;
    queue_check_name(&p, "an account", c->id);
    queue_check_list(&p, "users", given->users, given->n_users);
    if (order->accounts.count >= ACCOUNTS_MAX && !map_has(&order->accounts, c->id))
        problem_add(&p, NULL, "There are %d accounts already. Delete one first", ACCOUNTS_MAX);
    if (order->shares.count >= USERS_MAX)
        problem_add(&p, NULL, "The queue knows %d users already", USERS_MAX);
    if (rest_refuse(c, &p) || !groups_check(c, (const char *const *)given->users, given->n_users))
        return;
    if (given->n_users == 0)
        rest_warn(c, "The account lists no user, so it refuses all jobs that name it");
    set_account(c, given);
    queue_warn_of_strangers(c, (const char *const *)given->users, given->n_users);
    show_settings(c);
}

void rest_accounts(struct rest_call *c)
{
    if (!queue_read_name(c, "/v1/queue/accounts"))
        return;
    if (c->id == NULL) {
        show_shares(c);
    } else if (rest_is(c, "PUT")) {
        put_account(c);
    } else if (!map_has(&order_of(c->marathon)->accounts, c->id)) {
        queue_refuse_missing(c, "account", "shares");
    } else if (rest_is_get(c)) {
        show_settings(c);
    } else {
        set_account(c, NULL);
        c->answer->status = 204;
    }
}

// ---- reservations ----

static void show_booking(const struct booking *booking, struct json_writer *w)
{
    const Marathon__QueueReservation *given = booking->given;
    json_object_open(w);
    JSON_KEY_STRING(w, "name", booking->name);
    JSON_KEY_I64(w, "start", given->start);
    JSON_KEY_I64(w, "end", given->end);
    doc_put_texts(w, "hosts", given->hosts, given->n_hosts);
    doc_put_texts(w, "users", given->users, given->n_users);
    user_list_put_members(&booking->users, w);
    doc_put_texts(w, "accounts", given->accounts, given->n_accounts);
    json_object_close(w);
}

static void show_bookings(struct rest_call *c)
{
    const struct map *all = &order_of(c->marathon)->bookings;
    struct json_writer w;
    if (c->id != NULL) {
        rest_open(c, &w);
        show_booking(map_get(all, c->id), &w);
        return;
    }
    rest_open_object(c, &w);
    DOC_OPEN_ARRAY(&w, "reservations");
    for (const char **name = sort_keys(c, all); *name != NULL; name++)
        show_booking(map_get(all, *name), &w);
    json_array_close(&w);
    json_object_close(&w);
}

// `node` is NULL if no node of the list has that host.
static const struct booking *find_overlap(const struct rest_call *c, const char *host,
                                          const struct node *node,
                                          const Marathon__QueueReservation *given)
{
    const struct order *order = order_of(c->marathon);
    size_t count;
    struct booking *const *list = node != NULL ? bookings_of_node(order, node, c->arena, &count)
                                               : bookings_of_host(order, host, &count);
    for (size_t i = 0; i < count; i++)
        if (strcmp(list[i]->name, c->id) != 0 && list[i]->given->start < given->end &&
            given->start < list[i]->given->end)
            return list[i];
    return NULL;
}

// Finds the node of a word that is no node's name or host, and replaces the word by that name. A
// host that the reservation has already may be down for maintenance.
static const struct node *resolve_host(struct rest_call *c, struct problems *p, char **host)
{
    if (booking_has_host(order_of(c->marathon), c->id, *host))
        return NULL;
    const struct node_search search = nodes_search(c->marathon, *host);
    const struct node *node = search.count == 1 ? search.found : NULL;
    struct error err;
    if (node != NULL)
        *host = arena_strdup(c->arena, node->name);
    else if (node_search_end(&search, &err) == -ENOTUNIQ)
        problem_add_member(p, NULL, "hosts", "%s", err.text);
    else if (nodes_are_current(c->marathon))
        problem_add_member(p, NULL, "hosts",
                           "'%s' is no host of an agent. GET /v1/queue/nodes lists them", *host);
    return node;
}

// Drops repeated hosts, too.
static void check_hosts(struct rest_call *c, struct problems *p, Marathon__QueueReservation *given)
{
    struct map known = MAP_INIT, seen = MAP_INIT;
    size_t kept = 0;
    MAP_FOREACH (nodes_all(c->marathon), entry) {
        map_put(&known, ((struct node *)entry->value)->host, entry->value);
        map_put(&known, ((struct node *)entry->value)->name, entry->value);
    }
    for (size_t i = 0; i < given->n_hosts && p->details == NULL; i++) {
        char *host = given->hosts[i];
        const struct node *node = map_get(&known, host);
        node = node != NULL ? node : resolve_host(c, p, &host);
        const struct booking *other = find_overlap(c, host, node, given);
        if (other != NULL)
            problem_add_member(p, NULL, "hosts", "'%s' is in the reservation '%s' at that time",
                               host, other->name);
        if (map_put(&seen, host, host) == NULL)
            given->hosts[kept++] = host;
    }
    given->n_hosts = kept;
    map_free(&known);
    map_free(&seen);
}

static void check_booking(struct rest_call *c, struct problems *p,
                          Marathon__QueueReservation *given)
{
    const struct order *order = order_of(c->marathon);
    int64_t now = marathon_now_ms(c->marathon);
    queue_check_name(p, "a reservation", c->id);
    if (!given->has_start)
        WIRE_SET(given, start, now);
    if (given->end <= given->start || given->end <= now)
        problem_add_member(p, NULL, "end",
                           "must be later than 'start' and than now, in milliseconds since 1970");
    if (given->n_hosts == 0)
        problem_add_member(p, NULL, "hosts", "must name at least one host");
    queue_check_list(p, "hosts", given->hosts, given->n_hosts);
    queue_check_list(p, "users", given->users, given->n_users);
    queue_check_list(p, "accounts", given->accounts, given->n_accounts);
    for (size_t i = 0; i < given->n_accounts && p->details == NULL; i++)
        if (!map_has(&order->accounts, given->accounts[i]))
            problem_add_member(p, NULL, "accounts",
                               "'%s' is not defined. Define that account first",
                               given->accounts[i]);
    if (order->bookings.count >= BOOKINGS_MAX && !map_has(&order->bookings, c->id))
        problem_add(p, NULL, "There are %d reservations already. Delete one that has ended",
                    BOOKINGS_MAX);
    if (p->details == NULL)
        check_hosts(c, p, given);
}

static void warn_of_stays(struct rest_call *c, const Marathon__QueueReservation *given)
{
    struct survey s;
    size_t count = 0;
    survey_begin(&s, c->marathon);
    survey_complete(&s);
    MAP_FOREACH (&s.sites, entry) {
        const struct site *site = entry->value;
        if (!booking_has_node(order_of(c->marathon), c->id, site->node))
            continue;
        for (const struct stay *at = site->stays; at != site_stays_end(site); at++)
            count += at->end > given->start && !text_is_equal(at->run->reservation, c->id);
    }
    survey_end(&s);
    if (count > 0)
        rest_warn(c,
                  "%zu %s of other jobs may still run on these hosts at the start. A reservation "
                  "ends no task",
                  count, count == 1 ? "task" : "tasks");
}

static void set_booking(struct rest_call *c, const Marathon__QueueReservation *given)
{
    const struct run **booked = list_booked(c);
    booking_define(c->marathon, c->id, given);
    groups_apply(c->marathon);
    warn_of_stranded(c, booked);
}

static void put_booking(struct rest_call *c)
{
    struct problems p = {.arena = c->arena};
    Marathon__QueueReservation *given = queue_read_body(c, &p, &shape_queue_reservation);
    if (given == NULL)
        return;
    check_booking(c, &p, given);
    if (rest_refuse(c, &p) || !groups_check(c, (const char *const *)given->users, given->n_users))
        return;
    set_booking(c, given);
    warn_of_stays(c, given);
    if (given->n_users + given->n_accounts == 0)
        rest_warn(c, "The reservation lists no user and no account, so no job can use its hosts");
    queue_warn_of_strangers(c, (const char *const *)given->users, given->n_users);
    show_bookings(c);
}

void rest_bookings(struct rest_call *c)
{
    if (!queue_read_name(c, "/v1/queue/reservations"))
        return;
    if (rest_is(c, "PUT")) {
        put_booking(c);
    } else if (c->id != NULL && !map_has(&order_of(c->marathon)->bookings, c->id)) {
        queue_refuse_missing(c, "reservation", "reservations");
    } else if (rest_is_get(c)) {
        show_bookings(c);
    } else {
        set_booking(c, NULL);
        c->answer->status = 204;
    }
}

// ---- submissions ----

void queue_check_names(const struct marathon *m, struct problems *p, const char *user,
                       const char *account, const char *reservation)
{
    const struct order *order = order_of(m);
    const struct account *defined = account != NULL ? map_get(&order->accounts, account) : NULL;
    if (defined != NULL && !account_lists(defined, user))
        problem_add_member(p, NULL, "account",
                           "'%s' does not list the user '%.100s'. An admin can add her", account,
                           user);
    if (reservation == NULL)
        return;
    const struct booking *booking = map_get(&order->bookings, reservation);
    if (booking == NULL)
        problem_add_member(p, NULL, "reservation",
                           "there is no reservation '%s'. `mesos queue reservations` lists them",
                           reservation);
    else if (!booking_admits(order, booking, user))
        problem_add_member(p, NULL, "reservation", "'%s' is not for the user '%.100s'", reservation,
                           user);
    else if (booking->given->end <= marathon_now_ms(m))
        problem_add_member(p, NULL, "reservation", "'%s' has ended", reservation);
}

const char *run_tell_misfit(struct run *run, struct arena *arena)
{
    const struct want want = run_want(run);
    struct amounts most = {0};
    struct picker p;
    size_t suiting = 0, fitting = 0;
    picker_begin(&p, run);
    MAP_FOREACH (nodes_all(run->marathon), entry) {
        const struct amounts room = node_most(entry->value, run->role);
        if (!picker_suits(&p, entry->value))
            continue;
        suiting++;
        fitting += amounts_hold(&room, &want.size) && picker_take(&p, entry->value);
        amounts_raise(&most, &room);
    }
    picker_end(&p);
    if (nodes_all(run->marathon)->count == 0)
        return "the cluster has no agents";
    if (suiting == 0 && partition_is_empty(run->marathon, run_partition(run)))
        return arena_printf(arena, "its partition '%.100s' has no nodes, or was deleted",
                            run_partition(run));
    if (suiting == 0)
        return nodes_tell_unsuited(run->marathon, p.spec);
    const char *excess = amounts_tell_excess(want.size, most, arena);
    if (excess != NULL)
        return excess;
    if (fitting == 0)
        return "no agent has all that it needs together";
    return arena_printf(arena, "it needs %u nodes, and only %zu could take it", run->nodes,
                        fitting);
}

// Returns NULL if the run's reservation is still there for it.
static const char *tell_lost_booking(const struct run *run, const struct booking *booking)
{
    if (booking == NULL)
        return "is gone";
    if (booking->given->end <= marathon_now_ms(run->marathon))
        return "has ended";
    if (!booking_admits(order_of(run->marathon), booking, run->user))
        return "no longer admits its user";
    return NULL;
}

// Names a later reservation that the run would reach into. It may outlast its own, but no other.
static const char *tell_later_booking(const struct run *run, const struct booking *own,
                                      struct arena *arena)
{
    const struct want want = run_want(run);
    const struct booking *first = NULL;
    int64_t at = marathon_now_ms(run->marathon);
    at = own->given->start > at ? own->given->start : at;
    at = run->begin_at > at ? run->begin_at : at;
    int64_t until = time_add(at, want_length_for_closures(&want));
    WIRE_FOREACH (own->given, hosts, host) {
        size_t count;
        struct booking *const *list = bookings_of_host(order_of(run->marathon), host, &count);
        for (size_t i = 0; i < count; i++) {
            if (list[i]->given->start < own->given->end || list[i]->given->start >= until)
                continue;
            first = list[i];
            until = first->given->start;
        }
    }
    if (first == NULL)
        return NULL;
    return arena_printf(
        arena,
        "The job cannot start on hosts that the reservation '%s' has later: without a time limit, "
        "it counts as lasting a day. Give it a limit that ends within its own reservation",
        first->name);
}

const char *queue_find_warning(struct run *run, struct arena *arena)
{
    struct marathon *m = run->marathon;
    const struct want want = run_want(run);
    if (run->share == NULL)
        return NULL; // it has ended
    unsigned excess;
    const struct account *account = accounts_find_too_small(run->share, &want, &excess);
    if (account != NULL)
        return arena_printf(arena,
                            "The job cannot start: the account '%s' may have %s in all. It waits "
                            "until an admin raises that with `mesos queue account`",
                            account->name, terms_tell_excess(&account->terms, excess, arena));
    const struct terms terms = share_terms(order_of(m), run->share);
    if (terms_find_excess(&terms, &(struct amounts){0}, 0, &want) != 0)
        return "The job cannot start: it asks for more than its user's limit. It waits until an "
               "admin raises that limit";
    if (share_never_allows(run->share, &want))
        return "The job cannot start: its user's apps, cron jobs and frameworks leave too little "
               "of her limit. It waits until they hold less";
    const struct booking *booking =
        run->reservation != NULL ? map_get(&order_of(m)->bookings, run->reservation) : NULL;
    const char *loss = run->reservation != NULL ? tell_lost_booking(run, booking) : NULL;
    if (loss != NULL)
        return arena_printf(arena,
                            "The job cannot start: its reservation '%s' %s. Give it another one, "
                            "or none, with `mesos job update --reservation` or `scontrol update`",
                            run->reservation, loss);
    if (booking != NULL && run->begin_at >= booking->given->end)
        return "The job cannot start: it begins after the end of its reservation. It waits until "
               "one of them is changed";
    if (booking != NULL && run_is_stranded(run))
        return "The job cannot start: its time limit goes beyond the end of its reservation. It "
               "waits until one of them is changed";
    if (share_forbids_nodes(run) && run_find_fit(run) != FIT_IN_TIME)
        return "The job cannot start: an exclusive job counts as all CPUs and GPUs that jobs can "
               "have on its nodes, and those exceed its user's limit";
    if (!nodes_are_current(m) || run_find_fit(run) != FIT_NEVER)
        return booking != NULL ? tell_later_booking(run, booking, arena)
                               : account_warn_unknown(run, arena);
    if (booking != NULL)
        return arena_printf(
            arena,
            "The job cannot start in its reservation '%s': %s. It waits until that has such hosts",
            booking->name, run_tell_misfit(run, arena));
    return arena_printf(arena, "The job cannot start: %s. It waits until such nodes join",
                        run_tell_misfit(run, arena));
}
