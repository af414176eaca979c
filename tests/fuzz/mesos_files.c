// SPDX-License-Identifier: Apache-2.0
//
// Any bytes as the files of an Apache Mesos agent: the input is cut at each "\n=\n", and the pieces
// are the files listed below. The agent's core takes or refuses the records that are read.

#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agentd/takeover/handover.h"
#include "base/check.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/timer.h"

#define AGENT "meta/slaves/s/"
#define EXECUTOR AGENT "frameworks/f/executors/e/"
#define RUN EXECUTOR "runs/c/"
#define CUT "\n=\n"

static const char *const names[] = {
    AGENT "slave.info",
    AGENT "drain.config",
    "meta/resources/resources_and_operations.state",
    "meta/resources/resources.info",
    AGENT "operations/eeb530b5-567f-4d04-9957-b807d7e15d92/operation.updates",
    AGENT "frameworks/f/framework.info",
    EXECUTOR "executor.info",
    EXECUTOR "executor_generated_for_command_task",
    RUN "pids/libprocess.pid",
    RUN "tasks/t/task.info",
    RUN "tasks/t/task.updates",
    "containers/c/config",
    "meta/resources/resources_and_operations.target",
};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static char folder[] = "/tmp/meseta-fuzz-XXXXXX";

static void remove_folder(void)
{
    (void)path_remove_tree(folder, NULL);
}

static void make_folder(struct handover *h)
{
    CHECK(mkdtemp(folder) != NULL && atexit(remove_folder) == 0);
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        CHECK(mesos_files_put_text(HANDOVER_PATH(h, folder, names[i]), "", NULL) == 0);
    CHECK(symlink("s", HANDOVER_PATH(h, folder, "meta/slaves/latest")) == 0);
    CHECK(symlink("c", HANDOVER_PATH(h, folder, EXECUTOR "runs/latest")) == 0);
}

static void recover(struct handover *h)
{
    mesos_files_keep(h, "agent", &h->self->base);
    struct agent_record *records = arena_calloc(h->arena, h->records.count, sizeof(*records));
    struct agent_recovery recovery = {.records = records};
    MAP_FOREACH (&h->records, entry) {
        records[recovery.count++] = *(const struct agent_record *)entry->value;
    }
    const struct agent_options options = {
        .work_dir = folder, .launcher_dir = folder, .info = h->self->info, .ip = "127.0.0.1"};
    const struct instant now = {.mono = NS_PER_S, .wall = NS_PER_S};
    struct error err;
    bool is_rebooted;
    struct agent *core = agent_new(&options, &(struct agent_ops){0}, NULL, now, &err);
    if (core != NULL)
        (void)agent_recover(core, &recovery, &is_rebooted, now, &err);
    agent_free(core);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_HANDOVER struct handover h = handover_make(folder, folder, true);
    if (text_ends_with(folder, "XXXXXX"))
        make_folder(&h);
    const uint8_t *at = size > 0 ? data : (const uint8_t *)"", *end = at + size;
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        const uint8_t *cut = memmem(at, (size_t)(end - at), CUT, strlen(CUT));
        CHECK(file_write(HANDOVER_PATH(&h, folder, names[i]), at,
                         (size_t)((cut != NULL ? cut : end) - at), NULL) == 0);
        at = cut != NULL ? cut + strlen(CUT) : end;
    }
    mesos_files_read(&h);
    (void)mesos_tasks_find_end(arena_strndup(h.arena, (const char *)(end - size), size), h.arena);
    if (h.self != NULL)
        recover(&h);
    return 0;
}
