// SPDX-License-Identifier: Apache-2.0

#include "early_task.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "container/order.h"
#include "wire/wire.h"

static int read_task(size_t offset, size_t size, struct arena *arena,
                     Mesos__V1__TaskInfo **ret_task, struct error *err)
{
    AUTO_CLOSE int fd = ORDER_FD;
    struct stat order;
    if (fstat(fd, &order) < 0 || size > (size_t)order.st_size)
        return error_set(err, -EBADMSG, "The order lacks the task");
    AUTO_FREE char *data = mem_alloc(size + 1);
    if (pread(fd, data, size, (off_t)offset) != (ssize_t)size)
        return error_set(err, -EBADMSG, "The order lacks the task");
    ProtobufCMessage *message;
    int r =
        wire_decode_own(&mesos__v1__task_info__descriptor, arena, data, size, NULL, &message, err);
    if (r == 0)
        *ret_task = (void *)message;
    return r;
}

int early_task_read(int *argc, char **argv, struct arena *arena, struct early_task *ret,
                    struct error *err)
{
    struct early_task early = {0};
    long long began;
    size_t offset, size;
    // NOLINTNEXTLINE(cert-err34-c): our own helper has written these numbers
    if (*argc < 2 || sscanf(argv[*argc - 1], ORDER_EARLY_TASK_FORMAT, &early.pid, &early.status,
                            &began, &offset, &size) != 5) {
        *ret = (struct early_task){0};
        return 0;
    }
    if (early.pid <= 0)
        return error_set(err, -EINVAL, "'%s' names no process", argv[*argc - 1]);
    int r = read_task(offset, size, arena, &early.task, err);
    if (r < 0)
        return error_wrap(err, r, "Failed to adopt the task");
    early.began = began;
    --*argc;
    *ret = early;
    return 0;
}
