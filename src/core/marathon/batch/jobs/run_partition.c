// SPDX-License-Identifier: Apache-2.0

#include "marathon/batch/jobs/run_partition.h"

#include "marathon/agents/nodes.h"

// If sbatch has no list of partitions, it names one only by this label, and by a constraint.
#define SLURM_LABEL "slurm.partition"

enum { NAMES_SIZE_MAX = 255 };

// The strictest settings among a run's partitions.
struct rules {
    const struct partition *refusing;    // it does not list the user; NULL: all do
    const struct partition *shortest;    // it has the least maximum time; NULL: none has any
    const struct partition *preemptible; // NULL: none is
    int64_t default_s;                   // 0: none
};

static struct rules find_rules(const struct marathon *m, const char *names, const char *user)
{
    struct rules rules = {0};
    while (*names != '\0') {
        size_t size = strcspn(names, ",");
        const struct partition *one = map_get_n(partitions_defined(m), names, size);
        names += size + (names[size] == ',');
        if (one == NULL)
            continue;
        int64_t max_s = one->given->max_time;
        int64_t default_s = one->given->has_default_time ? one->given->default_time : max_s;
        if (!partition_admits(one, user))
            rules.refusing = one;
        if (one->given->preemptible)
            rules.preemptible = one;
        if (max_s > 0 && (rules.shortest == NULL || max_s < rules.shortest->given->max_time))
            rules.shortest = one;
        if (default_s > 0 && (rules.default_s == 0 || default_s < rules.default_s))
            rules.default_s = default_s;
    }
    return rules;
}

static bool is_too_long(const struct rules *rules, int64_t limit_s)
{
    return rules->shortest != NULL && (limit_s == 0 || limit_s > rules->shortest->given->max_time);
}

static const char *read_label(const Marathon__Submission *given)
{
    if (given->run == NULL)
        return NULL;
    WIRE_FOREACH (given->run->placement, constraints, one)
        if (strcmp(one->attribute, PARTITION_LABEL) == 0)
            return doc_filled(definition_find_text(given->labels, given->n_labels, SLURM_LABEL));
    return NULL;
}

const char *run_read_partition(const Marathon__Submission *given)
{
    return given->partition != NULL ? given->partition : read_label(given);
}

static const char *names_of(const Marathon__Submission *given)
{
    return run_read_partition(given) != NULL ? run_read_partition(given) : PARTITION_BATCH;
}

// ---- requests ----

static void set_default_time(Marathon__Submission *given, const struct rules *rules)
{
    if (given->run->max_completion_time == 0 && rules->default_s > 0)
        WIRE_SET(given->run, max_completion_time, rules->default_s);
}

void run_choose_partition(const struct marathon *m, struct problems *p, Marathon__Submission *given)
{
    if (run_read_partition(given) == NULL && map_has(partitions_defined(m), partitions_default(m)))
        given->partition = arena_strdup(p->arena, partitions_default(m));
    const struct rules rules = find_rules(m, names_of(given), NULL);
    if (given->run == NULL)
        given->run = WIRE_NEW(p->arena, Marathon__Run, marathon__run);
    set_default_time(given, &rules);
    if (rules.preemptible != NULL)
        given->qos = TEXT("scavenger");
}

static void check_names(const struct marathon *m, struct problems *p, const char *names)
{
    if (strlen(names) > NAMES_SIZE_MAX || names[strspn(names, ",")] == '\0' ||
        strpbrk(names, "{}") != NULL) {
        problem_add_member(p, NULL, "partition",
                           "must be names with commas between, of at most %d bytes",
                           NAMES_SIZE_MAX);
        return;
    }
    char *rest = arena_strdup(p->arena, names);
    for (const char *name; p->details == NULL && (name = strsep(&rest, ",")) != NULL;) {
        bool is_certain = nodes_are_current(m) || strcmp(name, PARTITION_BATCH) == 0;
        if (name[0] != '\0' && is_certain && !partition_exists(m, name))
            problem_add_member(p, NULL, "partition",
                               "there is no partition '%s'. `mesos queue partitions` lists them",
                               name);
    }
}

static void check_time(struct problems *p, const struct rules *rules, int64_t limit_s)
{
    if (!is_too_long(rules, limit_s))
        return;
    AUTO_BUF struct buf most = BUF_INIT;
    text_put_duration(&most, rules->shortest->given->max_time * NS_PER_S);
    problem_add_member(p, NULL, "partition",
                       "'%s' allows a time limit of at most %s. Request less time, or another "
                       "partition",
                       rules->shortest->name, most.data);
}

void run_check_partition(const struct marathon *m, struct problems *p, const char *user,
                         const Marathon__Submission *given)
{
    const struct rules rules = find_rules(m, names_of(given), user);
    check_names(m, p, names_of(given));
    if (rules.refusing != NULL)
        problem_add_member(p, NULL, "partition",
                           "'%s' is not for the user '%.100s'. `mesos queue partitions` lists the "
                           "others",
                           rules.refusing->name, user);
    else
        check_time(p, &rules, given->run->max_completion_time);
}

static void drop_sbatch_constraint(Marathon__Submission *given)
{
    size_t kept = 0;
    if (read_label(given) == NULL)
        return;
    WIRE_FOREACH (given->run->placement, constraints, one)
        if (strcmp(one->attribute, PARTITION_LABEL) != 0)
            given->run->placement->constraints[kept++] = one;
    given->run->placement->n_constraints = kept;
}

void run_update_partition(const struct rest_call *c, struct problems *p, const struct run *run,
                          const Marathon__RunUpdate *update, Marathon__Submission *given)
{
    const struct marathon *m = c->marathon;
    const char *names = update->partition != NULL ? update->partition : run_partition(run);
    names = names[0] != '\0' ? names : partitions_default(m);
    // A changed label must not move the run.
    if (update->partition != NULL || strcmp(names, names_of(given)) != 0)
        given->partition = arena_strdup(p->arena, names);
    const struct rules rules = find_rules(m, names, run->user);
    if (strcmp(names, run_partition(run)) == 0) {
        // An admin may let a job finish. Elements that still wait could never start.
        bool is_free = c->request->rights == MARATHON_ADMIN && run->counts[ELEMENT_PENDING] == 0;
        bool is_shortened = run->counts[ELEMENT_PENDING] == 0 && update->time_limit > 0 &&
                            (run->time_limit_s == 0 || update->time_limit < run->time_limit_s);
        if (update->has_time_limit && !is_free && !is_shortened)
            check_time(p, &rules, update->time_limit);
        return;
    }
    drop_sbatch_constraint(given);
    if (!update->has_time_limit)
        set_default_time(given, &rules);
    run_check_partition(m, p, run->user, given);
    if (rules.preemptible != NULL && !text_is_equal(given->qos, "scavenger"))
        problem_add_member(p, NULL, "partition",
                           "'%s' is preemptible, and this job is not. Submit it there anew",
                           rules.preemptible->name);
}

// ---- waiting runs ----

const struct partition_bar *run_find_partition_bar(const struct run *run)
{
    static const struct partition_bar of_user = {"PartitionAccess",
                                                 "its partition no longer admits its user"};
    static const struct partition_bar of_time = {
        "PartitionTimeLimit", "it needs a time limit within its partition's maximum"};
    if (partitions_defined(run->marathon)->count == 0)
        return NULL;
    const struct rules rules = find_rules(run->marathon, run_partition(run), run->user);
    if (rules.refusing != NULL)
        return &of_user;
    return is_too_long(&rules, run->time_limit_s) ? &of_time : NULL;
}

bool run_partition_has(const struct run *run, const struct node *node)
{
    if (run->partition == NULL && partitions_defined(run->marathon)->count == 0)
        return true;
    const struct partition_node facts = partition_node_of(node);
    return partitions_have(run->marathon, run_partition(run), &facts);
}
