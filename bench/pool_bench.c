// SPDX-License-Identifier: Apache-2.0
//
// What a task costs as the cluster grows, on the real cores (queue_cluster.h). N nodes of 16 CPUs
// get N apps with three instances each. Then five users each submit an array of 10 N tasks with one
// CPU, which last 20 to 32 s. The service has the headroom of `mesos cluster init`.
//
// A cost is the processor time of master and service together, for each task, until all instances
// run, and until eight array tasks for each node have started. Each argument is a number of nodes.
// --quick takes 100 and 1,000, and --json=FILE writes a JSON object as well.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "queue_cluster.h"

enum { CPUS = 16, INSTANCES = 3, USERS = 5, APPS_IN_REQUEST = 10000, SIZES_MAX = 8 };

struct figures {
    double instance_us, task_us; // of both cores
    double step_ms;              // the service's longest
    double memory_mb;            // the process' peak so far
};

static int64_t start_task(void *ctx, uint64_t number, int64_t now_ns)
{
    size_t *started = ctx;
    (void)now_ns;
    ++*started;
    return number == 0 ? INT64_MAX : (20 + (int64_t)(*started % 13)) * NS_PER_S;
}

static void ask(struct cluster *c, const char *method, const char *path, const char *body,
                int status)
{
    struct marathon_answer answer = cluster_ask(c, method, path, NULL, body, status);
    marathon_answer_free(&answer);
}

static void deploy(struct cluster *c, size_t first, size_t count)
{
    AUTO_BUF struct buf body = BUF_INIT;
    for (size_t i = first; i < first + count; i++)
        buf_printf(&body,
                   "%c{\"id\":\"/a%zu\",\"cmd\":\"x\",\"cpus\":0.5,\"mem\":128,\"instances\":%d,"
                   "\"portDefinitions\":[]}",
                   i == first ? '[' : ',', i, INSTANCES);
    buf_putc(&body, ']');
    ask(c, "PUT", "/v2/apps", body.data, 200);
}

static void await_starts(struct cluster *c, const size_t *started, size_t count)
{
    for (int turn = 0; *started < count; turn++) {
        CHECK(turn < 10000);
        cluster_run_until(c, cluster_now(c) + 10 * NS_PER_MS, 0);
    }
}

static struct figures measure(size_t nodes)
{
    size_t started = 0;
    struct figures f;
    struct rusage usage;
    struct cluster *c = cluster_new(&(struct cluster_options){
        .agents = nodes, .cpus = CPUS, .headroom = 0.2, .start_task = start_task, .ctx = &started});
    cluster_take_longest_step(c);
    double start = cluster_clock_ms();
    for (size_t first = 0; first < nodes; first += APPS_IN_REQUEST)
        deploy(c, first, nodes - first < APPS_IN_REQUEST ? nodes - first : APPS_IN_REQUEST);
    await_starts(c, &started, INSTANCES * nodes);
    f.instance_us = 1000 * (cluster_clock_ms() - start) / (double)started;
    started = 0;
    start = cluster_clock_ms();
    for (int user = 0; user < USERS; user++) {
        AUTO_FREE char *body = mem_printf(
            "{\"array\":\"1-%zu\",\"run\":{\"cmd\":\"x\",\"user\":\"u%d\",\"cpus\":1,\"mem\":128}}",
            10 * nodes < 1000000 ? 10 * nodes : 1000000, user);
        ask(c, "POST", "/v1/runs", body, 201);
    }
    await_starts(c, &started, 8 * nodes);
    f.task_us = 1000 * (cluster_clock_ms() - start) / (double)started;
    f.step_ms = cluster_take_longest_step(c);
    CHECK(getrusage(RUSAGE_SELF, &usage) == 0);
    f.memory_mb = (double)usage.ru_maxrss / 1024;
    cluster_free(c);
    return f;
}

int main(int argc, char *argv[])
{
    uint64_t sizes[SIZES_MAX] = {1000, 10000};
    size_t count = 0;
    const char *json_path = NULL;
    AUTO_BUF struct buf json = BUF_INIT;
    for (int i = 1; i < argc; i++) {
        if (text_starts_with(argv[i], "--json=")) {
            json_path = argv[i] + strlen("--json=");
        } else if (strcmp(argv[i], "--quick") == 0) {
            sizes[0] = 100;
            sizes[1] = 1000;
        } else if (count == SIZES_MAX || text_parse_u64(argv[i], &sizes[count], NULL) < 0 ||
                   sizes[count++] == 0) {
            fprintf(stderr, "'%s' is no flag of this program, and no number of nodes\n", argv[i]);
            return 1;
        }
    }
    printf("    nodes  instance, us  array task, us  longest step, ms  memory, MB\n");
    for (size_t i = 0; i < (count > 0 ? count : 2); i++) {
        struct figures f = measure(sizes[i]);
        printf("%9llu %13.1f %15.1f %17.1f %11.0f\n", (unsigned long long)sizes[i], f.instance_us,
               f.task_us, f.step_ms, f.memory_mb);
        fflush(stdout);
        buf_printf(&json,
                   "%c\"%llu\":{\"instance_us\":%.1f,\"task_us\":%.1f,\"step_ms\":%.1f,"
                   "\"memory_mb\":%.0f}",
                   i == 0 ? '{' : ',', (unsigned long long)sizes[i], f.instance_us, f.task_us,
                   f.step_ms, f.memory_mb);
    }
    FILE *file = json_path != NULL ? fopen(json_path, "we") : NULL;
    if (json_path != NULL) {
        CHECK(file != NULL);
        fprintf(file, "%s}\n", json.data);
        fclose(file);
    }
    return 0;
}
