// SPDX-License-Identifier: Apache-2.0
//
// The keeper tells Mesos' agent how the containers end that this agent has started. It is one
// process for all that are given back, and ends with the last of them.
//
// Mesos' agent polls for the end of a container's first process, and then reads the file `status`
// at once. Our supervisor writes the status to the run file, and the keeper copies it. The keeper
// holds a lease on each `status`, so the kernel delays Mesos' read until the copy is there.

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "agentd/takeover/handover.h"
#include "base/fd.h"
#include "base/mem.h"
#include "container/inherited.h"
#include "container/run_file.h"

enum { READY_FD = 3 };

// Its files are open, so they may move meanwhile.
struct kept {
    const char *id;
    int run_fd, status_fd;
};

static void tell_end(struct handover *h, struct kept *kept)
{
    struct run_file file = {0};
    run_file_parse(kept->run_fd, &file);
    if (file.has_status)
        dprintf(kept->status_fd, "%d", file.status);
    fd_close_at(&kept->status_fd);
    fd_close_at(&kept->run_fd);
    // Mesos does not know these places. An agent of ours that has taken over again removes them.
    if (handover_exists(HANDOVER_PATH(h, h->runtime_dir, HANDOVER_ASIDE, kept->id)) &&
        strcmp(kept->id, INHERITED_ROOTS) != 0) {
        (void)path_remove_tree(HANDOVER_PATH(h, h->work_dir, "provisioner", kept->id), NULL);
        (void)path_remove_tree(HANDOVER_PATH(h, h->runtime_dir, "executors", kept->id), NULL);
    }
}

// Returns a pidfd of the container's supervisor, or -1 if that has ended.
static int begin_keeping(struct handover *h, struct kept *kept)
{
    const char *files = HANDOVER_PATH(h, h->runtime_dir, "containers");
    char *folder = inherited_path(HANDOVER_PATH(h, h->runtime_dir, INHERITED_FOLDERS), kept->id);
    const char *status = HANDOVER_PATH(h, folder, "status");
    mem_free(folder);
    (void)unlink(status); // an earlier keeper may hold it
    kept->run_fd = open(HANDOVER_PATH(h, files, kept->id), O_RDONLY);
    kept->status_fd = open(status, O_WRONLY | O_CREAT | O_EXCL, 0600);
    if (kept->run_fd < 0 || kept->status_fd < 0)
        _exit(1);
    (void)fcntl(kept->status_fd, F_SETLEASE, F_WRLCK); // some file systems have no leases
    struct run_file file;
    run_file_read(files, kept->id, &file);
    int pidfd = run_file_open_process(files, kept->id, &file);
    if (pidfd < 0 && errno == EMFILE)
        _exit(1);
    if (pidfd < 0)
        tell_end(h, kept);
    return pidfd;
}

// Leaves the session and all files of the command, among them its lock.
static void detach(int ready_fd)
{
    int null = open("/dev/null", O_RDWR);
    for (int fd = 0; fd < READY_FD; fd++)
        dup2(null, fd);
    dup2(ready_fd, READY_FD);
    closefrom(READY_FD + 1);
    setsid();
    (void)chdir("/");
    prctl(PR_SET_NAME, "mesos-keeper");
    static const int ignored[] = {SIGIO, SIGHUP, SIGPIPE}; // SIGIO: somebody waits for a lease
    for (size_t i = 0; i < sizeof(ignored) / sizeof(ignored[0]); i++)
        signal(ignored[i], SIG_IGN);
}

static _Noreturn void keep(struct handover *h, const char *const *ids, size_t count)
{
    struct kept *all = arena_calloc(h->arena, count, sizeof(*all));
    struct pollfd *polls = arena_calloc(h->arena, count, sizeof(*polls));
    size_t left = 0;
    for (size_t i = 0; i < count; i++) {
        all[i].id = ids[i];
        polls[i] = (struct pollfd){.fd = begin_keeping(h, &all[i]), .events = POLLIN};
        left += polls[i].fd >= 0;
    }
    if (write(READY_FD, "", 1) != 1)
        _exit(1); // the command was killed before its commit
    close(READY_FD);
    while (left > 0) {
        if (poll(polls, count, -1) <= 0)
            continue;
        for (size_t i = 0; i < count; i++) {
            if (polls[i].revents == 0)
                continue;
            tell_end(h, &all[i]);
            close(polls[i].fd);
            polls[i].fd = -1;
            left--;
        }
    }
    _exit(0);
}

int keeper_start(struct handover *h, const char *const *ids, struct error *err)
{
    size_t count = 0;
    while (ids[count] != NULL)
        count++;
    if (count == 0)
        return 0;
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) < 0)
        return error_errno(err, -errno, "Failed to start mesos-keeper");
    AUTO_CLOSE int ready = ends[0];
    pid_t pid = fork();
    if (pid == 0) {
        detach(ends[1]);
        keep(h, ids, count);
    }
    close(ends[1]);
    char byte;
    if (pid < 0 || TEMP_FAILURE_RETRY(read(ready, &byte, 1)) != 1)
        return error_set(err, -EIO, "Failed to start mesos-keeper for %zu containers", count);
    return 0;
}
