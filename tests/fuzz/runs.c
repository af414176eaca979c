// SPDX-License-Identifier: Apache-2.0
//
// Any text as a set of indices, an executor's order, a submission, an action and a setting of the
// queue. What the service takes looks the same after a restart.

#include "marathon/batch/jobs/indices.h"
#include "model/task_message.h"
#include "service.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_indices(const char *text)
{
    struct indices indices;
    if (indices_read(text, &indices, NULL) < 0)
        return;
    for (uint32_t at = 0, found; at < indices.count; at += 1 + at / 16) {
        CHECK(indices_find(&indices, indices_at(&indices, at), &found) && found == at);
        CHECK(at == 0 || indices_at(&indices, at - 1) < indices_at(&indices, at));
    }
    indices_free(&indices);
}

static const char *const settings[] = {"/v1/queue/users/root", "/v1/queue/accounts/a",
                                       "/v1/queue/reservations/r", "/v1/queue/partitions/batch"};

static void show_all(struct marathon *core, struct buf *out)
{
    CHECK(ask(core, "GET", "/v1/runs", NULL, 0, out) == 200);
    CHECK(ask(core, "GET", "/v1/queue/shares", NULL, 0, out) == 200);
    CHECK(ask(core, "GET", "/v1/queue/partitions", NULL, 0, out) == 200);
    CHECK(ask(core, "GET", "/v1/queue/reservations", NULL, 0, out) == 200);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char first[] = "{\"array\":\"0-99\",\"run\":{\"cmd\":\"true\"}}";
    static const char *const targets[] = {"/v1/runs", "/v1/runs/1/actions/cancel",
                                          "/v1/runs/1/actions/requeue", "/v1/runs/1/actions/hold",
                                          "/v1/runs/1/actions/update"};
    AUTO_FREE char *text = mem_strndup((const char *)data, size);
    AUTO_BUF struct buf before = BUF_INIT, after = BUF_INIT;
    struct task_signal signal;
    struct map stored = MAP_INIT;
    check_indices(text);
    CHECK(!task_signal_read(data, size, &signal) || (signal.number > 0 && signal.number <= 64));
    int64_t numbers[3];
    CHECK(!task_message_read(data, size, TASK_MESSAGE_USE, numbers, 3) || numbers[2] >= 0);
    struct marathon *core = start(&stored);
    CHECK(ask(core, "POST", "/v1/runs", first, strlen(first), NULL) == 201);
    for (size_t i = 0; i < ARRAY_COUNT(targets); i++)
        CHECK(ask(core, "POST", targets[i], text, strlen(text), NULL) < 500);
    for (size_t i = 0; i < ARRAY_COUNT(settings); i++)
        CHECK(ask(core, "PUT", settings[i], text, strlen(text), NULL) < 500);
    show_all(core, &before);
    marathon_free(core);
    core = start(&stored);
    show_all(core, &after);
    CHECK(strcmp(before.data, after.data) == 0);
    stop(core, &stored);
    return 0;
}
