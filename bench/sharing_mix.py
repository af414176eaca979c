# SPDX-License-Identifier: Apache-2.0
"""The mix of bench_sharing.py. It was fixed before the first measurement. Do not tune it to a result.

- All three systems get the same work: twelve pieces of 35 s, each for a whole machine. So two machines each is the fair split,
  and twelve pieces fill two machines without a gap.
- Each system has a busy time of its own. On two machines that lasts 210 s or more, so each overlaps with the next.
- The queue comes first, since it needs no nodes. Kubernetes and Hadoop then both have to start theirs within the measured time.
- On the shared pool, each work is meant to arrive while the last pieces of the one before it run. The gap before Hadoop is the
  longer one, since it allows for starting and ending the nodes of Kubernetes. Work that all came at once would gain nothing.
- The pieces are as long as 16 minutes for both sides allow. That is only about as long as the start of a node.
- A busy time stands for hours, so the waits of autoscaling are short too.

With starts that take no time, the split pool is done after 420 s, and the shared one after 280 s: a third sooner.
"""

import dataclasses

BATCH, PODS, HADOOP = SYSTEMS = "batch arrays", "pods", "Hadoop job"
IDLE_SECONDS = 5  # until a node that is not needed ends
INTERVAL_SECONDS = 3  # between readings of YARN's load, as between those of Kubernetes'
STEADY_HADOOP_NODES = 1  # on the shared pool, as by default. Kubernetes keeps none there.


@dataclasses.dataclass(frozen=True)
class Work:
    """An array, a Job of Kubernetes, or a job of Hadoop."""
    name: str
    system: str
    arrival: int  # seconds after the beginning
    pieces: int


@dataclasses.dataclass(frozen=True)
class Mix:
    share: int  # machines of each system in the split pool
    piece_seconds: int
    works: tuple[Work, ...]  # in the order of arrival

    @property
    def machines(self) -> int:
        return self.share * len(SYSTEMS)


FULL = Mix(2, 35, (Work("array-1", BATCH, 0, 6), Work("array-2", BATCH, 20, 6), Work("pods", PODS, 75, 12), Work("maps", HADOOP, 210, 12)))
# It only shows that the benchmark works.
QUICK = Mix(1, 5, (Work("array-1", BATCH, 0, 2), Work("array-2", BATCH, 2, 1), Work("pods", PODS, 8, 3), Work("maps", HADOOP, 20, 3)))


def find_ideal_ends(mix: Mix, is_shared: bool) -> dict[str, int]:
    """When each system would be done if nodes and pieces started and ended in no time."""
    free_at, ends = [0] * mix.machines, {}
    for work in mix.works:
        if is_shared:
            allowed = range(0 if work.system == HADOOP else STEADY_HADOOP_NODES, mix.machines)
        else:
            first = SYSTEMS.index(work.system) * mix.share
            allowed = range(first, first + mix.share)
        for _ in range(work.pieces):
            machine = min(allowed, key=free_at.__getitem__)
            ends[work.system] = free_at[machine] = max(free_at[machine], work.arrival) + mix.piece_seconds
    return ends
