// SPDX-License-Identifier: Apache-2.0
//
// The helper for `mesos job submit --copy=DIR` and `mesos job fetch`. Archives pass through its
// standard input and output.
//
//     for `mesos`      pack DIR | place DIR keep:SOURCE|replace:SOURCE
//     for the agent    put UPLOAD SIZE | get UPLOAD | keep UPLOAD NEED | sweep ROOT
//                      start|resume LINK SANDBOX [FIRST_ID] | send LINK | results|fetched LINK
//
// LINK leads to the sandbox with a task's copy. In a sandbox, the helper has only the rights of
// the sandbox's owner. It reports a failure as mesos-volume-archive does.

#include <errno.h>
#include <fts.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "container/archive/job_files.h"
#include "container/archive/volume_archive.h"
#include "model/id_range.h"
#include "model/results.h"
#include "model/upload.h"

typedef int step_fn(int fd, struct error *err);

static int report(int code, const struct error *err)
{
    if (code >= 0)
        return code;
    fprintf(stderr, "%s\n", err->text);
    switch (-code) {
    case ENOENT:
        return VOLUME_EXIT_MISSING;
    case EBADMSG:
        return VOLUME_EXIT_BAD_ARCHIVE;
    case ENOSPC:
    case EDQUOT:
        return VOLUME_EXIT_NO_ROOM;
    default:
        return EXIT_FAILURE;
    }
}

static int run_in_sandbox(const char *path, step_fn *step, int fd, struct error *err)
{
    struct stat sandbox;
    if (chdir(path) < 0 || stat(".", &sandbox) < 0)
        return errno == ENOENT ? error_set(err, -ENOENT,
                                           "This node has deleted the job's sandbox: after "
                                           "--gc_delay, or because its disk was full")
                               : error_errno(err, -errno, "Failed to enter the job's sandbox");
    struct stat note;
    if (lstat(RESULTS_DELETED_FILE, &note) == 0 ||
        (step == job_pack_copy && lstat(RESULTS_TRIMMED_FILE, &note) == 0))
        return error_set(err, -ENOENT, RESULTS_DELETED_TEXT);
    AUTO_FREE char *name = mem_printf("%u", (unsigned)sandbox.st_uid);
    const struct volume_owner owner = {.user = name, .uid = sandbox.st_uid, .gid = sandbox.st_gid};
    int r = geteuid() != owner.uid ? volume_become_owner(&owner, false, err) : 0;
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    return r < 0 ? r : step(fd, err);
}

// Gives the files to the first id of the range, as which root's OCI containers run.
static int give_to_container(const char *sandbox, uint32_t first_id, struct error *err)
{
    struct stat there;
    if (!id_range_is_valid(first_id) || stat(sandbox, &there) < 0 || there.st_uid != 0)
        return 0;
    AUTO_FREE char *top = mem_printf("%s/" UPLOAD_DIRECTORY, sandbox);
    FTS *walk = fts_open((char *[]){top, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    if (walk == NULL)
        return error_errno(err, -errno, "Failed to read the job's directory");
    int r = 0;
    for (const FTSENT *entry; r == 0 && (entry = fts_read(walk)) != NULL;)
        if (entry->fts_info != FTS_D && lchown(entry->fts_path, first_id, first_id) < 0)
            r = error_errno(err, -errno, "Failed to give the job's directory to its container");
    fts_close(walk);
    return r;
}

// The link changes only once the new copy is whole. A positive result is an exit status.
static int fill(const char *link, const char *sandbox, uint32_t first_id, step_fn *step,
                struct error *err)
{
    int status;
    pid_t child = fork();
    if (child == 0)
        _exit(report(run_in_sandbox(sandbox, step, STDIN_FILENO, err), err));
    if (child < 0 || waitpid(child, &status, 0) < 0 || !WIFEXITED(status))
        return error_set(err, -EIO, "The process that unpacks the files has failed");
    if (status != 0)
        return WEXITSTATUS(status);
    AUTO_FREE char *parent = mem_strndup(link, (size_t)(strrchr(link, '/') - link));
    AUTO_FREE char *fresh = mem_printf("%s.new", link);
    int r = give_to_container(sandbox, first_id, err);
    if (r == 0)
        r = path_make_directories(parent, 0700, err);
    (void)unlink(fresh);
    if (r == 0 && (symlink(sandbox, fresh) < 0 || rename(fresh, link) < 0))
        return error_errno(err, -errno, "Failed to record the job's sandbox");
    return r;
}

// The mark names the sandbox itself, so it does not pass to the task's next attempt.
static int mark_fetched(const char *link, struct error *err)
{
    AUTO_FREE char *mark = mem_printf("%s" RESULTS_FETCHED_SUFFIX, link);
    char sandbox[PATH_MAX] = "";
    (void)unlink(mark);
    if (readlink(link, sandbox, sizeof(sandbox) - 1) < 0 || symlink(sandbox, mark) < 0)
        return error_errno(err, -errno, "Failed to mark the results as fetched");
    return 0;
}

// After an interrupt, the input ends, and the unpacked files are removed.
static int place(const char *mode, struct error *err)
{
    struct job_tally tally = {0};
    signal(SIGINT, SIG_IGN);
    signal(SIGHUP, SIG_IGN);
    const char *source = mode + strcspn(mode, ":");
    int r = job_unpack_results(STDIN_FILENO, strncmp(mode, "replace", strlen("replace")) == 0,
                               source, &tally, err);
    if (r == 0)
        printf("%" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 " %s%c%s", tally.file_count,
               tally.size, tally.kept_count, tally.unreadable_count, tally.first_kept, '\0',
               tally.first_unreadable);
    return r;
}

static int run(const char *verb, const char *path, const char *more, uint32_t first_id,
               struct error *err)
{
    bool packs = strcmp(verb, "pack") == 0;
    if (packs || strcmp(verb, "place") == 0) {
        if (chdir(path) < 0)
            return error_errno(err, -errno, "Failed to enter '%s'", path);
        return packs ? job_pack_upload(STDOUT_FILENO, err) : place(more, err);
    }
    if (path[0] != '/')
        return error_set(err, -EINVAL, "mesos-job-files is started by mesos and mesos-agent only");
    if (strcmp(verb, "put") == 0)
        return job_store_put(path, STDIN_FILENO, strtoull(more, NULL, 10), err);
    if (strcmp(verb, "get") == 0)
        return job_store_get(path, STDOUT_FILENO, err);
    if (strcmp(verb, "keep") == 0)
        return job_store_keep(path, more, err);
    if (strcmp(verb, "start") == 0)
        return fill(path, more, first_id, job_unpack_upload, err);
    if (strcmp(verb, "resume") == 0)
        return fill(path, more, first_id, job_unpack_copy, err);
    if (strcmp(verb, "send") == 0)
        return run_in_sandbox(path, job_pack_copy, STDOUT_FILENO, err);
    if (strcmp(verb, "results") == 0)
        return run_in_sandbox(path, job_pack_results, STDOUT_FILENO, err);
    if (strcmp(verb, "fetched") == 0)
        return mark_fetched(path, err);
    if (strcmp(verb, "sweep") != 0)
        return error_set(err, -EINVAL, "Unknown command '%s'", verb);
    job_store_sweep(path);
    return 0;
}

int main(int argc, char **argv)
{
    struct error err;
    signal(SIGPIPE, SIG_IGN);
    int r = run(argc > 1 ? argv[1] : "", argc > 2 ? argv[2] : "", argc > 3 ? argv[3] : "",
                argc > 4 ? (uint32_t)strtoul(argv[4], NULL, 10) : 0, &err);
    return report(r, &err);
}
