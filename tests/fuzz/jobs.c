// SPDX-License-Identifier: Apache-2.0
//
// Any text as a job, by the APIs of Metronome and of Chronos. What is taken runs, can be read out
// of the store again, and can be sent back as it is shown.

#include "service.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

// The first of a list that has one.
static void check_shown(struct marathon *core, const char *list, const char *target)
{
    AUTO_BUF struct buf body = BUF_INIT;
    CHECK(ask(core, "GET", list, NULL, 0, &body) == 200 && body.size > 2);
    int status = ask(core, "POST", target, body.data + 1, body.size - 2, NULL);
    CHECK(status == 204);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const targets[] = {"/v1/jobs", "/v1/scheduler/iso8601"};
    AUTO_FREE char *text = mem_strndup((const char *)data, size);
    for (size_t i = 0; i < ARRAY_COUNT(targets); i++) {
        struct map stored = MAP_INIT;
        struct marathon *core = start(&stored);
        int status = ask(core, "POST", targets[i], text, strlen(text), NULL);
        CHECK(status >= 200 && status < 500);
        if (status < 300) {
            marathon_free(core);
            core = start(&stored);
            if (i == 1)
                check_shown(core, "/v1/scheduler/jobs", targets[i]);
        }
        stop(core, &stored);
    }
    return 0;
}
