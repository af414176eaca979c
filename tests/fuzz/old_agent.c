// SPDX-License-Identifier: Apache-2.0
//
// Any bytes as each message of an agent of Apache Mesos, by the number in the first one. What is
// taken is a sound message of the agent link.

#include <stdint.h>

#include "base/check.h"
#include "base/mem.h"
#include "libprocess/agent.h"
#include "wire/wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const names[] = {
        "RegisterSlave",   "ReregisterSlave",     "UpdateSlave",
        "UnregisterSlave", "PongSlave",           "UpdateOperationStatus",
        "ExitedExecutor",  "ExecutorToFramework", "StatusUpdate",
    };
    if (size == 0)
        return 0;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *name =
        arena_printf(arena, "mesos.internal.%sMessage", names[data[0] % ARRAY_COUNT(names)]);
    struct libprocess_report report;
    struct error err = {0};
    int r = libprocess_read_report(name, "slave(1)@127.0.0.1:5051", arena, data + 1, size - 1,
                                   &report, &err);
    CHECK(r == 0 || (r < 0 && err.text[0] != '\0'));
    if (r < 0 || report.message == NULL)
        return 0;
    CHECK((report.info != NULL) == (data[0] % ARRAY_COUNT(names) < 2));
    AUTO_BUF struct buf bytes = BUF_INIT;
    ProtobufCMessage *again;
    wire_encode(&report.message->base, &bytes);
    CHECK(wire_decode_own(&meseta__link__to_master__descriptor, arena, bytes.data, bytes.size, NULL,
                          &again, NULL) == 0);
    CHECK(wire_is_equal(&report.message->base, again));
    return 0;
}
