// SPDX-License-Identifier: Apache-2.0
//
// A survey walks the records, a few in each step, and raises what is wrong with each. So no other
// file has to know when a trouble begins or ends. A planned absence is no trouble.

#include "master/troubles.h"

#include <string.h>

#include "auth/roster_address.h"
#include "base/utf8.h"
#include "master/clocks.h"
#include "master/internal.h"
#include "master/labels.h"
#include "master/probes.h"
#include "master/services.h"
#include "master/silence.h"
#include "model/trouble_machine.h"
#include "proto/access.pb-c.h"

// A restart or a failover is over within these times.
#define AGENT_WAIT_NS (10 * NS_PER_S)
#define SERVICE_WAIT_NS (10 * NS_PER_S)
#define FRAMEWORK_WAIT_NS (30 * NS_PER_S)
#define JOIN_WAIT_NS (60 * NS_PER_S)   // a new node's agent has started by then
#define SILENCE_MAX_NS (35 * NS_PER_S) // a service repeats its report every ten seconds

#define OFFER_KEPT_NS (60 * NS_PER_S) // schedulers gather offers for a shorter time
#define STARVING_NS (30 * NS_PER_S)
#define STARVING_WAIT_NS (10 * NS_PER_S) // a new framework has had its first offer by then

// An agent flaps from the fifth loss of its link on, until it has stayed for three times as long as
// it did on average.
enum { FLAPS_MIN = 5 };
#define CALM_MIN_NS (20 * NS_PER_S)
#define CALM_MAX_NS (600 * NS_PER_S)

#define DEFAULT_SERVICE_NAME "marathon"

#define BACKUP_SLACK_NS (30 * NS_PER_S)
enum { AGENT_REPORT_MAX = 16, SCHEDULES_MAX = 32, NAME_SHOWN_MAX = 32 };

static const char *number_text(struct master *m, size_t number)
{
    return arena_printf(m->scratch, "%zu", number);
}

// ---- agents ----

static int64_t calm_ns(const struct flaps *flaps)
{
    if (flaps->count < FLAPS_MIN)
        return CALM_MAX_NS;
    int64_t calm = 3 * ((flaps->last - flaps->first) / (flaps->count - 1));
    if (calm < CALM_MIN_NS)
        return CALM_MIN_NS;
    return calm < CALM_MAX_NS ? calm : CALM_MAX_NS;
}

static const char *agent_source(const struct agent *a)
{
    return arena_printf(a->master->scratch, "agent/%s", a->id);
}

void master_troubles_forget_agent(struct agent *a)
{
    troubles_drop_source(a->master->troubles, agent_source(a));
    master_clocks_forget(a->master, a->id);
    master_probes_forget(a);
}

// Filters an agent's reports: they may be only about itself. The work that fills its disk or leaves
// a GPU idle is shown only to those who see that user's tasks.
static bool admit_from_agent(void *ctx, struct trouble *trouble)
{
    const struct agent *a = ctx;
    if (trouble->kind == TROUBLE_CLOCKS_APART) { // the survey decides whose clock is wrong
        master_clocks_note(a->master, a->id, trouble);
        return false;
    }
    trouble->subject = master_node_name(a);
    bool is_of_work = trouble->kind == TROUBLE_AGENT_DISK_FILLED ||
                      trouble->kind == TROUBLE_AGENT_STOPPED_FILLER ||
                      trouble->kind == TROUBLE_GPU_IDLE;
    trouble->user = is_of_work ? trouble->values[1] : NULL;
    if (trouble->kind == TROUBLE_GPU_FAILED)
        trouble->user = trouble->values[2]; // set if it names a job
    trouble->more = 0;
    trouble_confine(trouble, master_node_name(a), "mesos-agent", "mesos-slave");
    return trouble_is_of_machine(trouble->kind) || trouble->kind == TROUBLE_AGENT_DISK_FULL ||
           trouble->kind == TROUBLE_AGENT_CANNOT_START_TASKS ||
           trouble->kind == TROUBLE_AGENT_PART_BROKEN || trouble->kind == TROUBLE_AGENT_DISK_OPEN ||
           trouble->kind == TROUBLE_AGENT_UNHEALTHY || trouble->kind == TROUBLE_GPU_FAILED ||
           trouble->kind == TROUBLE_FEATURE_LOST || trouble->kind == TROUBLE_PORTS_UNGUARDED ||
           trouble->kind == TROUBLE_AGENT_DELETED_RESULTS || trouble->kind == TROUBLE_GPUS_SHARED ||
           trouble->user != NULL;
}

void master_troubles_take_agents(struct agent *a, const ProtobufCBinaryData *report)
{
    struct master *m = a->master;
    const struct trouble_source source = {agent_source(a), AGENT_REPORT_MAX, admit_from_agent, a};
    struct error err;
    master_clocks_forget(m, a->id);
    if (troubles_take_report(m->troubles, &source, (const char *)report->data, report->len, m->now,
                             &err) < 0)
        log_warning("Ignoring the problems of agent %s: %s", a->id, err.text);
}

// Returns the end of the maintenance window, or 0 if it has no end.
static int64_t window_end_ns(const struct machine *machine)
{
    const Mesos__V1__Unavailability *window = machine->unavailability;
    if (window->duration == NULL)
        return 0;
    return time_add(window->start->nanoseconds, window->duration->nanoseconds);
}

// Also true after the window's end, since that has a trouble of its own.
static bool is_in_maintenance(const struct master *m, const struct machine *machine)
{
    return machine->is_down || machine->unavailability->start->nanoseconds <= m->now.wall;
}

// True in maintenance, and for a deactivated agent, unless that still had tasks to finish.
static bool is_absence_planned(struct master *m, const char *id, const char *hostname,
                               const char *pid, bool has_tasks)
{
    const struct deactivation *d = map_get(&m->deactivations, id);
    if (d != NULL && d->now.is_deactivated && !has_tasks)
        return true;
    const struct machine *machine = master_find_machine(m, hostname, pid);
    return machine != NULL && is_in_maintenance(m, machine);
}

void master_troubles_lose_link(struct agent *a)
{
    master_troubles_forget_agent(a);
    if (is_absence_planned(a->master, a->id, a->info->hostname, a->pid, false))
        return;
    struct flaps *flaps = &a->flaps;
    int64_t now = a->master->now.mono;
    if (flaps->count == 0 || now - flaps->last >= calm_ns(flaps))
        *flaps = (struct flaps){.first = now};
    flaps->last = now;
    flaps->count++;
}

void master_troubles_expect_restart(struct agent *a)
{
    a->flaps = (struct flaps){0};
}

// Returns "?" for an irregular id, which `mesos agent gone` could take for another agent's name.
static const char *id_for_remedy(const char *id)
{
    enum { UUID_LENGTH = 36 };
    size_t size = strspn(id, "0123456789abcdef-S");
    bool is_whole =
        id[size] == '\0' && size > UUID_LENGTH && id[0] != '-' && strstr(id, "-S") != NULL;
    return is_whole ? id : "?";
}

static void raise_absence(struct master *m, struct trouble trouble, const char *hostname,
                          const char *pid, bool has_tasks)
{
    const char *name = master_agent_owner(m, trouble.key);
    name = name != NULL ? name : hostname;
    trouble.subject = name != NULL ? name : trouble.key;
    trouble.values[0] = trouble.key;
    // Nobody should be told to start a node whose volumes are in use elsewhere.
    const char *successor = master_generation_find_successor(m, trouble.key);
    if (successor != NULL && trouble.kind != TROUBLE_AGENT_FLAPS) {
        trouble.kind = TROUBLE_AGENT_SUPERSEDED;
        trouble.values[1] = id_for_remedy(trouble.key);
        trouble.values[2] = master_name_agent(m, successor);
    }
    if (!is_absence_planned(m, trouble.key, hostname, pid, has_tasks))
        troubles_raise(m->troubles, &trouble, m->now);
}

// A silent agent's trouble is raised at once, since the service reports its apps at once.
static int64_t absence_wait_ns(enum silence silence)
{
    return silence == SILENCE_NONE ? AGENT_WAIT_NS : 0;
}

static void judge_agent(struct master *m, struct master_survey *survey, void *record)
{
    const struct agent *a = record;
    const char *host = a->info->hostname;
    if (a->flaps.count >= FLAPS_MIN && m->now.mono - a->flaps.last < calm_ns(&a->flaps))
        raise_absence(m, (struct trouble){TROUBLE_AGENT_FLAPS, .key = a->id}, host, a->pid, false);
    if (a->channel == NULL || a->silence_ns > 0 || a->silence != SILENCE_NONE) {
        const struct trouble trouble = {TROUBLE_AGENT_DISCONNECTED, .key = a->id,
                                        .wait_ns = absence_wait_ns(a->silence)};
        raise_absence(m, trouble, host, a->pid, !list_is_empty(&a->tasks));
        return;
    }
    if (a->active)
        survey->active++;
    master_probes_judge(a);
    if (a->reports_troubles)
        return;
    if (survey->unreported++ == 0)
        text_format(survey->example, sizeof(survey->example), "%s", master_node_name(a));
}

static void judge_awaited(struct master *m, struct master_survey *survey, void *record)
{
    (void)survey;
    const struct recovered_agent *r = record;
    const struct trouble trouble = {TROUBLE_AGENT_DISCONNECTED, .key = r->id,
                                    .wait_ns = absence_wait_ns(r->silence)};
    if (!master_recovered_is_replaced(r))
        raise_absence(m, trouble, r->info->hostname, NULL, false);
}

static void judge_unreachable(struct master *m, struct master_survey *survey, void *record)
{
    const struct unreachable_agent *u = record;
    const char *machine = master_agent_owner(m, u->id);
    if (machine != NULL && survey->is_removed != NULL && survey->is_removed(survey->ctx, machine))
        return;
    const struct trouble trouble = {TROUBLE_AGENT_UNREACHABLE, .key = u->id,
                                    .values = {u->id, id_for_remedy(u->id)},
                                    .since_ns = u->since_ns};
    raise_absence(m, trouble, u->hostname, u->pid, !list_is_empty(&u->tasks));
}

// Returns the set of host names and IP addresses that are in maintenance. The caller frees it.
static struct map find_hosts_in_maintenance(struct master *m)
{
    struct map hosts = MAP_INIT;
    MAP_FOREACH (&m->maintenance->machines, entry) {
        const struct machine *machine = entry->value;
        const char *const names[] = {machine->id->hostname, machine->id->ip};
        for (size_t i = 0; i < ARRAY_COUNT(names) && is_in_maintenance(m, machine); i++)
            if (names[i] != NULL)
                map_put(&hosts, names[i], m);
    }
    return hosts;
}

// Whether the node should run an agent. Masters, login nodes and nodes in maintenance need not.
static bool needs_agent(const Meseta__Access__Machine *machine, const struct map *in_maintenance)
{
    for (size_t i = 0; i < machine->n_hosts; i++)
        if (map_has(in_maintenance, machine->hosts[i]))
            return false;
    return machine->master == NULL && !machine->may_vouch;
}

void master_judge_joined(struct master *m, const struct map *machines, struct instant now)
{
    master_enter(m, now);
    struct map owners = MAP_INIT; // the nodes with a registered, recovered or unreachable agent
    MAP_FOREACH (&m->agent_owners, entry)
        if (!map_has(&owners, entry->value))
            map_add_borrowed(&owners, entry->value, m);
    struct map in_maintenance = find_hosts_in_maintenance(m);
    MAP_FOREACH (machines, entry) {
        const struct trouble trouble = {TROUBLE_AGENT_MISSING, entry->key, .wait_ns = JOIN_WAIT_NS};
        if (!map_has(&owners, entry->key) && needs_agent(entry->value, &in_maintenance))
            troubles_raise(m->troubles, &trouble, now);
    }
    map_free(&in_maintenance);
    map_free(&owners);
}

static void judge_contest(struct master *m, struct master_survey *survey, void *record)
{
    (void)m;
    (void)survey;
    master_contest_raise(record);
}

static void judge_machine(struct master *m, struct master_survey *survey, void *record)
{
    const struct machine *machine = record;
    int64_t end = window_end_ns(machine);
    if (end == 0 || end > m->now.wall)
        return;
    const char *host = machine->id->hostname != NULL ? machine->id->hostname : "";
    const char *ip = machine->id->ip != NULL ? machine->id->ip : "";
    const char *whole = arena_printf(m->scratch, "%s/%s", host, ip);
    const char *name =
        survey->name_machine != NULL ? survey->name_machine(survey->ctx, machine->id) : NULL;
    char time[TROUBLE_TIME_SIZE];
    const struct trouble trouble = {
        .kind = machine->is_down ? TROUBLE_MAINTENANCE_OVERDUE : TROUBLE_MAINTENANCE_MISSED,
        .subject = name != NULL      ? name
                   : host[0] != '\0' ? host
                                     : ip,
        .key = whole,
        .values = {trouble_time_text(end / NS_PER_S, time), whole},
        .since_ns = end,
    };
    troubles_raise(m->troubles, &trouble, m->now);
}

// ---- frameworks ----

// Whether `mesos` may take `other` in the place of `f`. In a secure cluster it asks the roster, and
// elsewhere it takes a connected framework by its name.
static bool is_rival(const struct framework *other, const struct framework *f)
{
    if (other == f || (other->subscriber == NULL && f->subscriber != NULL))
        return false;
    if (acls_has_roster(f->master->options.acls))
        return master_is_service(other);
    return strcmp(other->info->name, DEFAULT_SERVICE_NAME) == 0;
}

// Whether commands without --service go to this framework.
static bool is_default_service(const struct framework *f)
{
    if (strcmp(f->info->name, DEFAULT_SERVICE_NAME) != 0)
        return false;
    MAP_FOREACH (&f->master->frameworks, entry)
        if (is_rival(entry->value, f))
            return false;
    return true;
}

// Whether the framework may report for the whole cluster. Without a roster anybody can set the
// service's label, so the label counts only for a framework that gains nothing by it.
static bool is_clusters_service(const struct framework *f)
{
    const struct acls *acls = f->master->options.acls;
    if (!master_is_service(f))
        return false;
    if (acls_has_roster(acls))
        return true;
    return acls_allow_all(acls, f->info->principal, ACTION_TEARDOWN_FRAMEWORK) ||
           is_default_service(f);
}

// Returns the address if the roster lists it as a service, or else NULL. A suggested command sends
// the reader's login to its --service, so a framework's own claim is not enough.
static const char *find_listed_service(const struct master *m, const char *address)
{
    if (!acls_has_roster(m->options.acls))
        return NULL;
    const Meseta__Roster__Roster *roster = roster_message(acls_roster(m->options.acls));
    for (size_t i = 0; i < roster->n_masters; i++)
        if (roster->masters[i]->service != NULL &&
            text_is_equal(roster_service_address(roster->masters[i]).text, address))
            return arena_strdup(m->scratch, address);
    return NULL;
}

// The address of its web URL, if the roster has that. Otherwise NULL.
static const char *find_service_address(const struct framework *f)
{
    const char *host = f->info->webui_url != NULL ? strstr(f->info->webui_url, "://") : NULL;
    if (host == NULL)
        return NULL;
    host += strlen("://");
    return find_listed_service(f->master,
                               arena_strndup(f->master->scratch, host, strcspn(host, "/?#")));
}

static const char *framework_source(const struct framework *f)
{
    return arena_printf(f->master->scratch, "service/%s", f->id);
}

static void raise_for_service(const struct framework *f, enum trouble_kind kind, int64_t wait_ns)
{
    struct trouble trouble = {kind, f->info->name, f->id, .values = {f->id, f->info->user},
                              .wait_ns = wait_ns};
    if (!is_clusters_service(f))
        trouble.user = f->info->user;
    troubles_raise(f->master->troubles, &trouble, f->master->now);
}

void master_troubles_forget_framework(struct framework *f)
{
    if (f->has_reported)
        troubles_drop_source(f->master->troubles, framework_source(f));
    f->has_reported = false;
    // The list must not look complete until the next survey.
    if (master_counts_as_service(f))
        raise_for_service(f, TROUBLE_SERVICE_UNREPORTED, 0);
}

struct reporter {
    const struct framework *framework;
    bool is_trusted;
    const char *name, *address; // see `service` in struct trouble
};

// Filters a service's reports: they may be about itself, and about users for whom it may run tasks.
// Any other report becomes a trouble of its own user, since that work cannot run either.
static bool admit_from_service(void *ctx, struct trouble *trouble)
{
    const struct reporter *reporter = ctx;
    const struct framework *f = reporter->framework;
    if (!trouble_is_of_service(trouble->kind) && !trouble_is_of_machine(trouble->kind))
        return false;
    trouble_confine(trouble, f->info->name, "mesos-marathon", "mesos-marathon");
    trouble->service = reporter->name;
    trouble->service_address = reporter->address;
    if (trouble_asks_subject(trouble->kind) &&
        find_listed_service(f->master, trouble->subject) == NULL) {
        trouble->service = f->info->name;
        trouble->service_address = NULL;
    }
    trouble->is_package &= reporter->is_trusted;
    if (!reporter->is_trusted)
        trouble->user = f->info->user;
    if (trouble->user != NULL && !acls_allow(f->master->options.acls, f->info->principal,
                                             ACTION_RUN_TASK, trouble->user, NULL))
        trouble->user = f->info->user;
    return true;
}

int master_take_report(struct master *m, const char *framework_id, const char *stream_id,
                       const char *report, size_t size, struct instant now, struct error *err)
{
    master_enter(m, now);
    struct framework *f = master_framework(m, framework_id);
    if (f == NULL || f->subscriber == NULL || !text_is_equal(stream_id, f->stream_id))
        return REFUSE(400, err,
                      "A report needs the 'framework_id' and the 'Mesos-Stream-Id' of a "
                      "subscription");
    if (!master_is_service(f))
        return REFUSE(403, err, "Only a mesos-marathon of an admin may report problems");
    struct reporter reporter = {f, .is_trusted = is_clusters_service(f)};
    if (!is_default_service(f)) {
        reporter.name = f->info->name;
        reporter.address = find_service_address(f);
    }
    const struct trouble_source source = {framework_source(f), TROUBLES_REPORTED_MAX,
                                          admit_from_service, &reporter};
    if (troubles_take_report(m->troubles, &source, report, size, now, err) < 0)
        return 400;
    f->has_reported = true;
    f->reported = time_listened(now);
    troubles_clear(m->troubles, TROUBLE_SERVICE_UNREPORTED, f->id);
    return 202;
}

static bool has_connected_namesake(const struct framework *f)
{
    MAP_FOREACH (&f->master->frameworks, entry) {
        const struct framework *other = entry->value;
        if (other->subscriber != NULL && strcmp(other->info->name, f->info->name) == 0 &&
            is_clusters_service(other))
            return true;
    }
    return false;
}

static void judge_service(struct master *m, struct framework *f)
{
    if (f->subscriber == NULL) {
        bool is_replaced = has_connected_namesake(f);
        enum trouble_kind kind =
            is_replaced ? TROUBLE_SERVICE_REPLACED : TROUBLE_SERVICE_DISCONNECTED;
        // If one of these troubles is shown, the other replaces it without a wait.
        bool is_known = troubles_is_shown(m->troubles, TROUBLE_SERVICE_REPLACED, f->id) ||
                        troubles_is_shown(m->troubles, TROUBLE_SERVICE_DISCONNECTED, f->id);
        raise_for_service(f, kind, is_known ? 0 : SERVICE_WAIT_NS);
        if (troubles_is_shown(m->troubles, kind, f->id))
            return;
    }
    if (!f->has_reported) {
        raise_for_service(f, TROUBLE_SERVICE_UNREPORTED, 0);
    } else if (time_listened(m->now) - f->reported > SILENCE_MAX_NS) {
        troubles_drop_source(m->troubles, framework_source(f));
        raise_for_service(
            f, is_clusters_service(f) ? TROUBLE_SERVICE_SILENT : TROUBLE_SERVICE_UNREPORTED, 0);
    }
}

// Shortens a framework's name and removes its quotes, so that it cannot pass for our own text.
static const char *shorten_name(struct master *m, const char *name)
{
    bool is_cut = strlen(name) > NAME_SHOWN_MAX;
    size_t size = is_cut ? utf8_whole_size(name, NAME_SHOWN_MAX) : strlen(name);
    char *shown = arena_strndup(m->scratch, name, size);
    for (char *at = shown; *at != '\0'; at++)
        if (*at == '"' || *at == '`')
            *at = '\'';
    return is_cut ? arena_printf(m->scratch, "%s...", shown) : shown;
}

static void raise_for_framework(const struct framework *f, enum trouble_kind kind, int64_t wait_ns)
{
    struct master *m = f->master;
    const struct trouble trouble = {
        .kind = kind,
        .subject = f->info->name,
        .key = f->id,
        .user = f->info->user,
        .values = {f->id, shorten_name(m, f->info->user), shorten_name(m, f->info->name)},
        .wait_ns = wait_ns};
    troubles_raise(m->troubles, &trouble, m->now);
}

static void note_starving(struct master *m, struct master_survey *survey, void *record)
{
    const struct framework *f = record;
    if (!f->active || !list_is_empty(&f->offers) ||
        (f->had_offer != 0 && time_listened(m->now) - f->had_offer < STARVING_NS))
        return;
    for (size_t i = 0; i < f->role_count && !survey->is_any_starving; i++)
        survey->is_any_starving = !allocator_is_suppressed(m->allocator, f->id, f->roles[i]);
}

// Whether the framework has left an offer unanswered that frameworks of other roles could use.
static bool keeps_offers(struct framework *f)
{
    LIST_FOREACH (&f->offers, struct offer, by_framework, o) {
        if (time_listened(f->master->now) - o->made < OFFER_KEPT_NS)
            return false;
        AUTO_RESOURCES struct resources *unreserved = resources_unreserved(o->resources);
        if (resources_scalar(unreserved, "cpus") > 0)
            return true;
    }
    return false;
}

static void judge_framework(struct master *m, struct master_survey *survey, void *record)
{
    struct framework *f = record;
    if (survey->is_any_starving && keeps_offers(f))
        raise_for_framework(f, TROUBLE_FRAMEWORK_KEEPS_OFFERS, STARVING_WAIT_NS);
    if (is_clusters_service(f)) {
        survey->services++;
        judge_service(m, f);
        return;
    }
    if (master_is_service(f) && f->subscriber != NULL) {
        judge_service(m, f);
        return;
    }
    master_troubles_forget_framework(f); // it may have been a service
    if (f->subscriber != NULL)
        return;
    if (!master_is_operators_framework(f) && f->tasks.count == 0 && f->unreachable.count == 0)
        return; // a member has left nothing behind
    raise_for_framework(f, TROUBLE_FRAMEWORK_DISCONNECTED, FRAMEWORK_WAIT_NS);
}

// ---- backups ----

const char *const master_backup_kinds[] = {"registry", "service", "cluster"};

struct backup_schedule {
    enum master_backup_kind kind;
    int64_t every_ns; // 0: not known
    uint64_t keep;
    int64_t heard; // monotonic
    char host[TROUBLE_TEXT_SIZE_MAX], folder[TROUBLE_TEXT_SIZE_MAX];
    char failure[TROUBLE_TEXT_SIZE_MAX]; // "": the last round has saved
};

static const char *schedule_key(struct master *m, const struct backup_schedule *s)
{
    if (s->kind == MASTER_BACKUP_CLUSTER)
        return arena_printf(m->scratch, "cluster %s", s->host);
    return arena_printf(m->scratch, "%s %lld %llu %s:%s", master_backup_kinds[s->kind],
                        (long long)(s->every_ns / NS_PER_S), (unsigned long long)s->keep, s->host,
                        s->folder);
}

void master_note_backup(struct master *m, const struct master_backup *backup, struct instant now)
{
    master_enter(m, now);
    if (backup->folder == NULL) {
        MAP_FOREACH (&m->backups, entry)
            if (((struct backup_schedule *)entry->value)->kind == backup->kind)
                mem_free(map_remove(&m->backups, entry->key));
        return;
    }
    struct backup_schedule *s = mem_zalloc(sizeof(*s));
    s->kind = backup->kind;
    s->every_ns = backup->every_ns;
    s->keep = backup->keep;
    s->heard = now.mono - backup->age_ns;
    text_format(s->host, sizeof(s->host), "%s", backup->host);
    text_format(s->folder, sizeof(s->folder), "%s", backup->folder);
    if (backup->failure != NULL)
        text_format(s->failure, sizeof(s->failure), "%s", backup->failure);
    const char *key = schedule_key(m, s);
    mem_free(map_remove(&m->backups, key));
    if (m->backups.count >= SCHEDULES_MAX)
        mem_free(map_remove(&m->backups, map_next(&m->backups, &(size_t){0})->key));
    map_put(&m->backups, key, s);
}

static void judge_backup(struct master *m, struct master_survey *survey, void *record)
{
    const struct backup_schedule *s = record;
    if (s->kind == MASTER_BACKUP_CLUSTER && survey->is_removed != NULL &&
        survey->is_removed(survey->ctx, s->host))
        return;
    struct trouble trouble = {.kind = TROUBLE_BACKUP_FAILED,
                              .subject = s->host,
                              .key = schedule_key(m, s),
                              .values = {master_backup_kinds[s->kind], s->folder}};
    int64_t patience = time_add(time_add(s->every_ns, s->every_ns), BACKUP_SLACK_NS);
    if (s->failure[0] != '\0') {
        trouble.values[2] = s->failure;
        troubles_raise(m->troubles, &trouble, m->now);
    } else if (s->every_ns > 0 && m->now.mono - s->heard > patience) {
        trouble.kind = TROUBLE_BACKUP_OVERDUE;
        troubles_raise(m->troubles, &trouble, m->now);
    }
}

// ---- the whole ----

static bool roster_has_service(const struct master *m)
{
    const struct roster *roster = acls_roster(m->options.acls);
    const Meseta__Roster__Roster *message = roster != NULL ? roster_message(roster) : NULL;
    for (size_t i = 0; message != NULL && i < message->n_masters; i++)
        if (message->masters[i]->service != NULL)
            return true;
    return false;
}

static void judge_sums(struct master *m, const struct master_survey *survey)
{
    const char *self = arena_printf(m->scratch, "%s:%u", m->info->hostname, m->info->port);
    bool lacks_service = survey->services == 0 && roster_has_service(m);
    bool awaits = m->recovered.count > 0 || lacks_service;
    struct trouble trouble = {.subject = "cluster", .wait_ns = AGENT_WAIT_NS};
    if (survey->active == 0) {
        trouble.kind = TROUBLE_NO_AGENTS;
        troubles_raise(m->troubles, &trouble, m->now);
    }
    if (lacks_service) {
        trouble.kind = TROUBLE_SERVICE_MISSING;
        troubles_raise(m->troubles, &trouble, m->now);
    }
    if (master_doubts_itself(m)) {
        trouble =
            (struct trouble){TROUBLE_MOST_AGENTS_SILENT, self, .key = "self",
                             .values = {number_text(m, m->silence.late_count),
                                        number_text(m, m->agents.count + m->recovered.count)}};
        troubles_raise(m->troubles, &trouble, m->now);
    }
    // Keep this trouble until the troubles of the missing agents are shown.
    if (awaits && m->now.mono - m->recovered_at < AGENT_WAIT_NS + 3 * NS_PER_S)
        troubles_raise(m->troubles, &(struct trouble){TROUBLE_MASTER_STARTS, self, .key = "self"},
                       m->now);
    if (survey->unreported > 0) {
        trouble = (struct trouble){TROUBLE_AGENTS_UNREPORTED, survey->example, .key = "cluster",
                                   .values = {number_text(m, survey->unreported)}};
        troubles_raise(m->troubles, &trouble, m->now);
    }
}

bool master_survey_step(struct master *m, struct master_survey *survey, struct instant now)
{
    master_enter(m, now);
    const struct {
        const struct map *map;
        void (*judge)(struct master *m, struct master_survey *survey, void *record);
    } stages[] = {
        {&m->frameworks, note_starving},
        {&m->recovered, judge_awaited},
        {&m->agents, judge_agent},
        {&m->unreachable, judge_unreachable},
        {&m->maintenance->machines, judge_machine},
        {&m->frameworks, judge_framework},
        {&m->backups, judge_backup},
        {&m->contests, judge_contest},
    };
    for (size_t count = 0; survey->stage < ARRAY_COUNT(stages); count++) {
        if (count == MASTER_SURVEY_STEP)
            return false;
        const struct map *map = stages[survey->stage].map;
        if (map != survey->map || map->moves != survey->moves) { // the position is void
            survey->map = map;
            survey->moves = map->moves;
            survey->position = 0;
            if (map == &m->agents)
                survey->active = survey->unreported = 0;
        }
        const struct map_entry *entry = map_next(map, &survey->position);
        if (entry != NULL)
            stages[survey->stage].judge(m, survey, entry->value);
        else
            survey->stage++;
    }
    judge_sums(m, survey);
    return true;
}
