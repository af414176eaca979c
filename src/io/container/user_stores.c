// SPDX-License-Identifier: Apache-2.0

#include "container/user_stores.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"

int user_stores_offer(const char *work_dir, const char *registry, struct error *err)
{
    AUTO_FREE char *top = mem_printf("%s/" USER_STORES_TOP, work_dir);
    AUTO_FREE char *stores = mem_printf("%s/" USER_STORES, work_dir);
    AUTO_FREE char *file = mem_printf("%s/" USER_STORES_REGISTRY, work_dir);
    int r = path_make_directories(stores, 0755, err);
    if (r == 0 && (chmod(top, 0755) < 0 || chmod(stores, 01733) < 0))
        r = error_errno(err, -errno, "Failed to set the mode of '%s'", stores);
    if (r < 0 || (r = file_write(file, registry, strlen(registry), err)) < 0)
        return r;
    return chmod(file, 0644) < 0 ? error_errno(err, -errno, "Failed to set the mode of '%s'", file)
                                 : 0;
}

static _Noreturn void remove_as_owner(int directory, const struct stat *info)
{
    if (geteuid() == 0 &&
        (setgroups(0, NULL) < 0 || setgid(info->st_gid) < 0 || setuid(info->st_uid) < 0))
        _exit(1);
    // Rename the store first, so that nobody uses a store that is half removed.
    if (fchdir(directory) == 0 && path_remove_tree("removed", NULL) == 0 &&
        flock(directory, LOCK_EX | LOCK_NB) == 0 && rename(USER_STORE, "removed") == 0 &&
        flock(directory, LOCK_UN) == 0)
        (void)path_remove_tree("removed", NULL);
    _exit(0);
}

int user_stores_prune(const char *work_dir, struct error *err)
{
    AUTO_FREE char *stores = mem_printf("%s/" USER_STORES, work_dir);
    DIR *list = opendir(stores);
    if (list == NULL)
        return errno == ENOENT ? 0 : error_errno(err, -errno, "Failed to open '%s'", stores);
    for (const struct dirent *entry; (entry = readdir(list)) != NULL;) {
        struct stat info;
        AUTO_CLOSE int fd =
            openat(dirfd(list), entry->d_name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        pid_t pid = entry->d_name[0] != '.' && fd >= 0 && fstat(fd, &info) == 0 ? fork() : -1;
        if (pid == 0)
            remove_as_owner(fd, &info);
        int status = 0;
        if (pid > 0 && waitpid(pid, &status, WUNTRACED) == pid && WIFSTOPPED(status))
            kill(pid, SIGKILL); // its user has stopped it
    }
    closedir(list);
    return 0;
}
