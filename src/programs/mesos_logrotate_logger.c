// SPDX-License-Identifier: Apache-2.0
//
//     mesos-logrotate-logger NAME SIZE LOGROTATE DIRECTIVES [CGROUP_FILE...]
//
// Appends its input to the file NAME in a sandbox, and has logrotate move that file away before it
// grows beyond SIZE bytes. Descriptor 3 is the sandbox, and the program runs as its owner. Output
// that cannot be written is dropped, so that a full disk does not stop the container. It first
// writes "0" to each CGROUP_FILE, and so leaves the agent's systemd unit.

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"

enum { SANDBOX_FD = 3, READ_SIZE = 64 * 1024 };

struct logger {
    const char *name, *program, *directives;
    uint64_t size_max;
    uint64_t limit; // above size_max while the file could not be rotated
};

// The container may have put anything under that name. Returns -1 unless it is a regular file.
static int open_file(const struct logger *l, uint64_t *ret_size)
{
    int flags = O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC;
    AUTO_CLOSE int fd = open(l->name, flags, 0644);
    struct stat file;
    if (fd < 0 || fstat(fd, &file) < 0 || !S_ISREG(file.st_mode))
        return -1;
    *ret_size = (uint64_t)file.st_size;
    return TAKE_FD(fd);
}

// logrotate's own files are in a private folder, where the container cannot change them. The log is
// named through the working directory, because the container may rename a part of its path.
// Complaints go to the end of the log.
static void rotate(const struct logger *l, int log_fd)
{
    char folder[] = "/tmp/mesos-logrotate-XXXXXX";
    if (mkdtemp(folder) == NULL) {
        dprintf(log_fd, "\nFailed to rotate this file: %s: %s\n", folder, strerror(errno));
        return;
    }
    AUTO_FREE char *config = mem_printf("%s/config", folder);
    AUTO_FREE char *state = mem_printf("%s/state", folder);
    AUTO_CLOSE int fd = open(config, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    pid_t pid = -1;
    if (fd >= 0 && dprintf(fd, "/proc/self/cwd/%s {\n%s\n}\n", l->name, l->directives) > 0)
        pid = fork();
    if (pid == 0) {
        dup2(STDOUT_FILENO, STDIN_FILENO); // /dev/null, so that no script reads the pipe
        dup2(log_fd, STDERR_FILENO);
        execl(l->program, l->program, "--force", "--state", state, config, NULL);
    }
    if (pid <= 0)
        dprintf(log_fd, "\nFailed to run '%s': %s\n", l->program, strerror(errno));
    if (pid == 0)
        _exit(EXIT_FAILURE);
    while (pid > 0 && waitpid(pid, NULL, 0) < 0 && errno == EINTR) {
    }
    (void)path_remove_tree(folder, NULL);
}

// Opens the file each time, so that it does not matter who else moves or removes it.
static void append(struct logger *l, const char *data, size_t size)
{
    uint64_t length = 0;
    AUTO_CLOSE int fd = open_file(l, &length);
    if (length == 0)
        l->limit = l->size_max;
    if (length + size > l->limit) {
        rotate(l, fd);
        close(fd);
        fd = open_file(l, &length);
        l->limit = length + l->size_max;
    }
    for (ssize_t n; fd >= 0 && size > 0 && (n = write(fd, data, size)) > 0; size -= (size_t)n)
        data += n;
}

static bool enter_sandbox(void)
{
    struct stat sandbox;
    if (fstat(SANDBOX_FD, &sandbox) < 0 || fchdir(SANDBOX_FD) < 0 || close(SANDBOX_FD) < 0)
        return false;
    return sandbox.st_uid == geteuid() ||
           (setgroups(1, &sandbox.st_gid) == 0 && setgid(sandbox.st_gid) == 0 &&
            setuid(sandbox.st_uid) == 0);
}

int main(int argc, char **argv)
{
    uint64_t size_max = 0;
    for (int i = 5; i < argc; i++)
        (void)file_write(argv[i], "0", 1, NULL); // else the agent moves it later
    if (argc < 5 || text_parse_u64(argv[2], &size_max, NULL) < 0 || !enter_sandbox()) {
        fputs("mesos-logrotate-logger is started by mesos-agent only\n", stderr);
        return 2;
    }
    struct logger l = {argv[1], argv[3], argv[4], size_max, size_max};
    static char data[READ_SIZE];
    umask(022);
    signal(SIGXFSZ, SIG_IGN);
    for (;;) {
        ssize_t size = read(STDIN_FILENO, data, size_max < READ_SIZE ? size_max : READ_SIZE);
        if (size > 0)
            append(&l, data, (size_t)size);
        else if (size == 0 || errno != EINTR)
            return size == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
    }
}
