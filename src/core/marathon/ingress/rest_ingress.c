// SPDX-License-Identifier: Apache-2.0
//
// /v2/ingress: lists the host names, frees or gives a name, and asks for a new certificate.

#include "auth/roster.h"
#include "marathon/definition/maker.h"
#include "marathon/ingress/parts.h"
#include "marathon/state/asker.h"
#include "model/id_range.h"

#define PATH "/v2/ingress"
#define OWNER_VERB "owner/"

enum { RENEWALS_PER_HOUR_MAX = 5 }; // for members, since the CA's limits are the whole cluster's

// Let's Encrypt issues five certificates for a name at once, and then one in 34 hours. People may
// use three of the five. The others stay for the first order and for automatic renewals.
#define REFILL_MS (34 * HOUR_MS)
enum { EARLY_RENEWALS_MAX = 3 };

static void list_hosts(struct rest_call *c)
{
    struct json_writer w;
    rest_open_object(c, &w);
    DOC_OPEN_ARRAY(&w, "hosts");
    MAP_FOREACH (&c->marathon->ingress->hosts, entry) {
        const struct host *host = entry->value;
        if (!host_has_lapsed(c->marathon, host) &&
            (host_is_dashboard(host) || asker_reads(c, host->owner)))
            status_show_host(c->marathon, host, &w);
    }
    json_array_close(&w);
    DOC_OPEN_ARRAY(&w, "balancers");
    MAP_FOREACH (&c->marathon->ingress->installed, entry)
        LIST_FOREACH (&((struct app *)entry->value)->instances, struct instance, in_app, i)
            if (instance_is_ready(i))
                json_string(&w, i->agent_id);
    json_array_close(&w);
    json_object_close(&w);
}

static void free_name(struct rest_call *c, struct host *host)
{
    size_t position = 0;
    const struct map_entry *app = map_next(&host->apps, &position);
    if (app != NULL) {
        marathon_answer_error(
            c->answer, 409,
            "The app '%s' names '%s'. Change or delete it first, or see `mesos help ingress give`",
            app->key, host->name);
        return;
    }
    if (host_is_dashboard(host) && c->marathon->options.roster != NULL &&
        !rest_is_set(c, "force", false)) {
        marathon_answer_error(c->answer, 409,
                              "'%s' was the dashboard's name, and its next owner would get the "
                              "cookies of its sessions. `mesos ingress free` ends them first",
                              host->name);
        return;
    }
    host_remove(c->marathon, host);
    ingress_follow_apps(c->marathon);
    c->answer->status = 204;
}

// An admin's apps may run as a user who has no account.
static bool is_known_user(const struct marathon *m, const char *user)
{
    MAP_FOREACH (m->ingress->apps, entry)
        if (text_is_equal(definition_user(((struct app *)entry->value)->current.definition), user))
            return true;
    return m->options.roster == NULL || roster_is_members_owner(m->options.roster, user) ||
           text_is_equal(m->options.user, user);
}

// The former owner's apps keep running, without that route.
static void give_name(struct rest_call *c, const char *name, const char *owner)
{
    const struct host *host = map_get(&c->marathon->ingress->hosts, name);
    if (c->request->rights != MARATHON_ADMIN) {
        asker_refuse(c, "give a host name to an owner");
    } else if (!ingress_is_route_host(name)) {
        marathon_answer_error(c->answer, 422, "'%.253s' is no DNS name, such as shop.example.com",
                              name);
    } else if (owner[0] == '\0' || strpbrk(owner, "/()") != NULL ||
               strlen(owner) > ID_OWNER_SIZE_MAX) {
        marathon_answer_error(c->answer, 422, "The owner of a host name is a user or a project");
    } else if (host != NULL && host_is_dashboard(host)) {
        marathon_answer_error(
            c->answer, 409, "'%s' belongs to the dashboard. Run `mesos ingress free` first", name);
    } else if (!is_known_user(c->marathon, owner)) {
        marathon_answer_error(c->answer, 422,
                              "'%s' is no member or admin, and has no app. `mesos user list` shows "
                              "the users. For a project, give --project",
                              owner);
    } else if (asker_check_project(c, owner)) {
        host_give(c->marathon, name, owner);
        domains_warn_of_others(c, name, owner);
        c->answer->status = 204;
    }
}

static bool is_ordered(const struct marathon *m, const struct host *host)
{
    MAP_FOREACH (&m->ingress->balancers, entry) {
        const struct json_tree *told =
            map_get(&((struct balancer *)entry->value)->hosts, host->name);
        if (told != NULL && json_tree_is_true(told, "acme"))
            return true;
    }
    return false;
}

// Counts a renewal that would not happen anyway. Returns false after it has refused one.
static bool count_early_renewal(struct rest_call *c, struct host *host)
{
    char time[TIME_TEXT_SIZE];
    int64_t now = marathon_now_ms(c->marathon);
    int64_t allowed_at = host->refilled_at - (EARLY_RENEWALS_MAX - 1) * REFILL_MS;
    if (host->pem == NULL || host->is_forced || host->failure != NULL)
        return true;
    if (now >= allowed_at) {
        host->refilled_at = (host->refilled_at > now ? host->refilled_at : now) + REFILL_MS;
        return true;
    }
    if (c->request->rights == MARATHON_ADMIN && rest_is_set(c, "force", false))
        return true;
    marathon_answer_error(c->answer, 429,
                          "'%s' has a new certificate, and Let's Encrypt issues only five a week. "
                          "Renew it after %s, or as an admin with --force",
                          host->name, marathon_time(allowed_at, time));
    return false;
}

static void renew(struct rest_call *c, struct host *host)
{
    if (!is_ordered(c->marathon, host)) {
        marathon_answer_error(
            c->answer, 409,
            "No balancer orders certificates for '%s'. If its certificate is a "
            "secret or a file, replace that. `mesos ingress list` shows its state",
            host->name);
        return;
    }
    if (marathon_age_ms(c->marathon, &host->forced_since) > HOUR_MS) {
        host->forced_since = marathon_now_ms(c->marathon);
        host->forced_count = 0;
    }
    if (asker_is_member(c) && ++host->forced_count > RENEWALS_PER_HOUR_MAX) {
        marathon_answer_error(c->answer, 429,
                              "A member may renew '%s' %d times in an hour. Wait, or ask an admin",
                              host->name, RENEWALS_PER_HOUR_MAX);
        return;
    }
    if (!count_early_renewal(c, host))
        return;
    host->is_forced = true;
    host->retry_at = 0;
    mem_free(TAKE_PTR(host->failure));
    host_keep(c->marathon, host);
    c->answer->status = 202;
}

static void change_host(struct rest_call *c, const char *name,
                        void (*change)(struct rest_call *c, struct host *host))
{
    struct host *host = map_get(&c->marathon->ingress->hosts, name);
    if (host == NULL)
        marathon_answer_error(c->answer, 404, "Nobody has the host name '%.253s'", name);
    else if (asker_may_change(c, host->owner, name))
        change(c, host);
}

void rest_ingress(struct rest_call *c)
{
    const char *tail = c->request->path + strlen(PATH);
    char *verb = arena_strdup(c->arena, tail + (tail[0] == '/'));
    const char *name = text_lower(strsep(&verb, "/"));
    bool names_owner = verb != NULL && text_starts_with(verb, OWNER_VERB);
    const char *method = names_owner       ? "PUT"
                         : verb != NULL    ? "POST"
                         : name[0] != '\0' ? "DELETE"
                                           : "GET";
    balancers_prune(c->marathon);
    if (verb != NULL && !names_owner && strcmp(verb, "renew") != 0)
        rest_refuse_path(c);
    else if (strcmp(method, "GET") == 0 && rest_is_get(c))
        list_hosts(c);
    else if (!rest_is(c, method))
        rest_refuse_method(c, method);
    else if (names_owner)
        give_name(c, name, verb + strlen(OWNER_VERB));
    else
        change_host(c, name, verb != NULL ? renew : free_name);
}
