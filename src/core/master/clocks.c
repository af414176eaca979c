// SPDX-License-Identifier: Apache-2.0

#include "master/clocks.h"

#include "base/mem.h"
#include "base/text.h"
#include "master/internal.h"
#include "master/labels.h"
#include "model/trouble_machine.h"

void master_clocks_note(struct master *m, const char *agent_id, const struct trouble *report)
{
    uint64_t seconds;
    if (report->values[0] == NULL || text_parse_u64(report->values[0], &seconds, NULL) < 0)
        return;
    int64_t apart_ns = time_from_ns((double)seconds * (double)NS_PER_S);
    if (text_is_equal(report->values[1], TROUBLE_CLOCK_BEHIND))
        apart_ns = -apart_ns;
    mem_free(map_put(&m->clocks, agent_id, mem_dup(&apart_ns, sizeof(apart_ns))));
}

void master_clocks_forget(struct master *m, const char *agent_id)
{
    mem_free(map_remove(&m->clocks, agent_id));
}

static bool agree(int64_t one_ns, int64_t other_ns)
{
    return !trouble_clocks_are_apart(time_add(one_ns, -other_ns));
}

// Returns the difference that at least two clocks and most of the voters share, or 0. The voters
// that are not in `clocks` agree with the leader. The first loop is Boyer and Moore's majority
// vote.
static int64_t find_common_ns(const struct master_clock *clocks, size_t count, size_t voter_count)
{
    int64_t common_ns = 0;
    size_t lead = 0, votes = 0;
    for (size_t i = 0; i < count; i++) {
        if (lead == 0)
            common_ns = clocks[i].apart_ns;
        lead = agree(clocks[i].apart_ns, common_ns) ? lead + 1 : lead - 1;
    }
    for (size_t i = 0; i < count; i++)
        votes += agree(clocks[i].apart_ns, common_ns);
    return votes >= 2 && 2 * votes > voter_count && !agree(common_ns, 0) ? common_ns : 0;
}

void master_clocks_judge(struct master *m, const char *leader, const struct master_clock *standbys,
                         size_t standby_count, int64_t wait_ns, struct instant now)
{
    master_enter(m, now);
    AUTO_FREE struct master_clock *agents = mem_calloc(m->clocks.count + 1, sizeof(*agents));
    size_t count = 0;
    MAP_FOREACH (&m->clocks, entry) {
        const struct agent *a = map_get(&m->agents, entry->key);
        if (a != NULL)
            agents[count++] = (struct master_clock){master_node_name(a), *(int64_t *)entry->value};
    }
    // A node may have a master and an agent, so only one kind votes.
    int64_t common_ns = standby_count >= 2
                            ? find_common_ns(standbys, standby_count, standby_count + 1)
                            : find_common_ns(agents, count, m->agents.count);
    trouble_judge_clock(m->troubles, TROUBLE_LEADER_CLOCK_WRONG, leader, -common_ns, wait_ns, now);
    for (size_t i = 0; i < standby_count + count; i++) {
        bool is_standby = i < standby_count;
        const struct master_clock *one = is_standby ? &standbys[i] : &agents[i - standby_count];
        if (!agree(one->apart_ns, common_ns))
            trouble_judge_clock(m->troubles, TROUBLE_CLOCKS_APART, one->name, one->apart_ns,
                                is_standby ? wait_ns : 0, now);
    }
}
