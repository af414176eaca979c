// SPDX-License-Identifier: Apache-2.0
//
// Bounds the memory of runs, so that no user takes it from the others.
//
// A user's limit is the full one, less half of what all others have. So each user leaves at least
// as much free as she takes, and all together stay below twice the limit.

#include "marathon/batch/jobs/run.h"
#include "marathon/state/rest.h"

enum {
    ACTIVE_MAX = 100000,
    ACTIVE_ELEMENTS_MAX = 10000000,
    ACTIVE_SIZE_MAX = 1 << 30,
};

// ---- counting ----

static void add_to(struct backlog *b, const struct run *run, int sign)
{
    if (run->in_ended.is_in) {
        b->ended_size += sign * (int64_t)run->size;
        return;
    }
    b->runs += sign;
    b->elements += sign * (int64_t)run->indices.count;
    b->size += sign * (int64_t)run->size;
}

void run_count_backlog(const struct run *run, int sign)
{
    struct runs *all = run->marathon->runs;
    struct backlog *own = map_get(&all->backlogs, run->user);
    if (own == NULL) {
        own = mem_zalloc(sizeof(*own));
        map_put(&all->backlogs, run->user, own);
    }
    add_to(&all->backlog, run, sign);
    add_to(own, run, sign);
    if (own->runs == 0 && own->ended_size == 0)
        mem_free(map_remove(&all->backlogs, run->user));
}

// ---- ended runs ----

static int64_t find_excess(const struct marathon *m)
{
    uint64_t size = (uint64_t)m->runs->backlog.ended_size;
    return size > m->options.history_size ? (int64_t)(size - m->options.history_size) : 0;
}

// Returns the part of the user's ended runs that lies above an equal share of the history. While
// the history has room, that is nothing.
static int64_t find_own_excess(const struct marathon *m, const struct backlog *own)
{
    int64_t excess = find_excess(m);
    if (excess == 0)
        return 0;
    int64_t above = own->ended_size - (int64_t)(m->options.history_size / m->runs->backlogs.count);
    if (above <= 0)
        return 0;
    return above < excess ? above : excess;
}

bool runs_exceed_history(const struct marathon *m)
{
    return find_excess(m) > 0;
}

bool run_exceeds_history(const struct run *run)
{
    const struct marathon *m = run->marathon;
    return find_own_excess(m, map_get(&m->runs->backlogs, run->user)) > 0;
}

// ---- unfinished runs ----

static int64_t find_limit(int64_t full, int64_t all, int64_t own)
{
    return full - (all - own + 1) / 2;
}

static const char *advise(int64_t own)
{
    return own > 0 ? "Cancel some runs, or wait for their end"
                   : "Wait until runs of other users have ended";
}

static bool refuse(struct rest_call *c, const char *user, int64_t own, int64_t limit,
                   const char *what)
{
    marathon_answer_error(
        c->answer, 429, "Too much waits already: '%s' has %lld %s, and may have %lld now. %s", user,
        (long long)own, what, (long long)(limit > 0 ? limit : 0), advise(own));
    return false;
}

static bool refuse_elements(struct rest_call *c, const char *user, int64_t own, int64_t limit,
                            uint32_t asked)
{
    if (own >= limit)
        return refuse(c, user, own, limit, "tasks in unfinished jobs");
    marathon_answer_error(c->answer, 429,
                          "Too much waits already: '%s' may add %lld array tasks now, not %u. %s. "
                          "A smaller job can be submitted at once",
                          user, (long long)(limit - own), asked, advise(own));
    return false;
}

bool runs_have_room(struct rest_call *c, const char *user, uint32_t elements)
{
    static const struct backlog none;
    const struct marathon *m = c->marathon;
    const struct backlog *all = &m->runs->backlog, *own = map_get(&m->runs->backlogs, user);
    own = own != NULL ? own : &none;
    int64_t limit = find_limit(ACTIVE_MAX, all->runs, own->runs);
    if (elements > 0 && own->runs >= limit)
        return refuse(c, user, own->runs, limit, "unfinished runs");
    limit = find_limit(ACTIVE_ELEMENTS_MAX, all->elements, own->elements);
    if (elements > 0 && own->elements + elements > limit)
        return refuse_elements(c, user, own->elements, limit, elements);
    int64_t size = own->size + find_own_excess(m, own);
    limit = find_limit(ACTIVE_SIZE_MAX, all->size + find_excess(m), size);
    if (size >= limit)
        return refuse(c, user, size >> 20, limit / (1 << 20), "MB of jobs in memory");
    return true;
}
