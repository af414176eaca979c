// SPDX-License-Identifier: Apache-2.0
//
// Places tasks one by one with the service's packer. No task ends, and a task that fits nowhere is
// dropped. pack_trace.py feeds it.
//
// Each line of the input is "node" or "task", and then CPUs, memory and GPUs in thousandths. The
// output is the allocated GPUs in thousandths. With --best-fit, the packer learns no sizes.

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "marathon/placement/packer.h"
#include "model/gpu_share.h"

enum { NODES_MAX = 10000 };

static struct bin bins[NODES_MAX];
static int16_t rests[NODES_MAX][BIN_SHARED_MAX];
static size_t bin_count;

static bool place(struct packer *p, const struct amounts *size)
{
    struct bin *best = NULL;
    packer_begin_round(p);
    packer_begin_task(p, size);
    for (struct bin *at = bins; at < bins + bin_count; at++)
        if (bin_holds(at, size) && (best == NULL || packer_compare(p, at, best) < 0))
            best = at;
    if (best != NULL)
        bin_take(best, size, packer_choose_gpu(p, best));
    return best != NULL;
}

int main(int argc, char **argv)
{
    static struct packer packer;
    bool learns = argc < 2 || strcmp(argv[1], "--best-fit") != 0;
    struct amounts size = {0};
    int64_t allocated = 0, *gpus = &size.of[ROOM_GPUS];
    char word[5];
    while (scanf("%4s %" SCNd64 " %" SCNd64 " %" SCNd64, word, &size.of[ROOM_CPUS],
                 &size.of[ROOM_MEM], gpus) == 4) {
        if (strcmp(word, "node") == 0) {
            if (bin_count == NODES_MAX || *gpus > BIN_SHARED_MAX * GPU_WHOLE)
                break;
            bins[bin_count] = (struct bin){
                .free = size, .has_gpus = *gpus > 0, .is_idle = true, .rests = rests[bin_count]};
            bin_count++;
        } else if (place(&packer, &size)) {
            allocated += *gpus;
            if (learns)
                packer_note_launch(&packer);
        }
    }
    if (!feof(stdin)) {
        fprintf(stderr, "A line is invalid, or there are more than %d nodes or %d GPUs on a node\n",
                NODES_MAX, BIN_SHARED_MAX);
        return 1;
    }
    printf("%" PRId64 "\n", allocated);
    return 0;
}
