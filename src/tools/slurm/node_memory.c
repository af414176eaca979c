// SPDX-License-Identifier: Apache-2.0
//
// Notices when the kernel kills a process of the job for its memory, so that the job's output can
// say so. The agent ends the job.

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "slurm/node.h"

enum { FILE_SIZE_MAX = 16384 };

struct node_memory node_memory_find(struct arena *arena)
{
    struct node_memory memory = {.event.fd = -1};
    const char *sandbox = getenv("MESOS_SANDBOX");
    AUTO_FREE char *text = NULL;
    size_t size;
    if (sandbox == NULL || file_read("/proc/self/cgroup", FILE_SIZE_MAX, &text, &size, NULL) < 0)
        return memory;
    struct words lines = words_split(arena, text, '\n');
    WORDS_FOREACH (&lines, line) {
        const char *path = strchr(line, '/');
        // Use only the container's own cgroup. Any other would count the kills of other jobs.
        if (path == NULL || strstr(path, basename(sandbox)) == NULL)
            continue;
        if (strstr(line, ":memory:") != NULL) {
            memory.folder = arena_printf(arena, "/sys/fs/cgroup/memory%s", path);
            memory.is_v1 = true;
        } else if (text_starts_with(line, "0::") && memory.folder == NULL) {
            memory.folder = arena_printf(arena, "/sys/fs/cgroup%s", path);
        }
    }
    return memory;
}

static int open_file(const struct node_memory *memory, const char *name, int flags)
{
    AUTO_FREE char *path = mem_printf("%s/%s", memory->folder, name);
    return open(path, flags | O_CLOEXEC);
}

static int open_counts(const struct node_memory *memory)
{
    return open_file(memory, memory->is_v1 ? "memory.oom_control" : "memory.events", O_RDONLY);
}

// Returns the number behind `key` in a file of the cgroup, or 0.
static long long read_count(int fd, const char *key)
{
    char text[512];
    ssize_t size = pread(fd, text, sizeof(text) - 1, 0);
    text[size > 0 ? size : 0] = '\0';
    const char *at = strstr(text, key);
    return at != NULL ? strtoll(at + strlen(key), NULL, 10) : 0;
}

void node_memory_watch(struct node_memory *memory)
{
    AUTO_CLOSE int counts = memory->folder != NULL ? open_counts(memory) : -1;
    if (counts < 0)
        return;
    if (!memory->is_v1) {
        memory->event = (struct pollfd){.fd = TAKE_FD(counts), .events = POLLPRI};
        return;
    }
    AUTO_CLOSE int control = open_file(memory, "cgroup.event_control", O_WRONLY);
    AUTO_CLOSE int event = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (control >= 0 && event >= 0 && dprintf(control, "%d %d", event, counts) > 0)
        memory->event = (struct pollfd){.fd = TAKE_FD(event), .events = POLLIN};
}

// Checks the counters, since the event of version 1 precedes the kill, and fires for outer cgroups.
static bool has_reached_limit(const struct node_memory *memory)
{
    eventfd_t unused;
    eventfd_read(memory->event.fd, &unused);
    AUTO_CLOSE int alone = open_file(memory, "memory.failcnt", O_RDONLY);
    AUTO_CLOSE int with_swap = open_file(memory, "memory.memsw.failcnt", O_RDONLY);
    return read_count(alone, "") > 0 || read_count(with_swap, "") > 0;
}

bool node_memory_has_run_out(struct node_memory *memory, bool has_event)
{
    if (memory->folder == NULL)
        return false;
    // In version 2, reading the watched file also clears its event.
    bool is_open = !memory->is_v1 && memory->event.fd >= 0;
    AUTO_CLOSE int counts = is_open ? dup(memory->event.fd) : open_counts(memory);
    bool is_coming = memory->is_v1 && has_event && has_reached_limit(memory);
    if (!is_coming && read_count(counts, "\noom_kill ") == 0)
        return false;
    fd_close_at(&memory->event.fd);
    *memory = (struct node_memory){.event.fd = -1};
    return true;
}
