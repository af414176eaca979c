// SPDX-License-Identifier: Apache-2.0
//
// The agent's own id. It is random, stays as long as the work directory, and has nothing to do with
// the id that the master gives. It marks what the agent keeps in places that other agents may
// share: cgroups, a Docker engine, an image store and the fetcher's cache.
//
// <work_dir>/id has the id and the directory's path, so that a copy gets an id of its own.
// <runtime_dir>/id has the same, and the directory's mount point. From that file the next agent
// learns that its work directory is not the one that the running containers belong to.
// <work_dir>/meta/runtime_dir names the runtime directory, for the same check the other way round.

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "agentd/daemon.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/disk_marks.h"

// One line each.
struct id_file {
    const char *id; // NULL: the file is missing or damaged
    const char *work_dir, *mount_point;
};

static struct id_file read_id_file(struct agent_daemon *d, const char *folder)
{
    AUTO_FREE char *path = mem_printf("%s/id", folder);
    AUTO_FREE char *text = NULL;
    struct id_file file = {0};
    struct uuid uuid;
    if (file_read(path, (size_t)3 * PATH_MAX, &text, NULL, NULL) < 0)
        return file;
    char *rest = arena_strdup(d->arena, text);
    const char *id = strsep(&rest, "\n");
    file.work_dir = strsep(&rest, "\n");
    file.mount_point = strsep(&rest, "\n");
    file.id = file.mount_point != NULL && uuid_parse(id, &uuid) ? id : NULL;
    return file;
}

static bool has_file(const struct agent_daemon *d, const char *name)
{
    AUTO_FREE char *path = mem_printf("%s/%s", d->work_dir, name);
    return access(path, F_OK) == 0;
}

// Says why the work directory seems to be the wrong one, or returns NULL.
static const char *find_doubt(const struct agent_daemon *d, const struct id_file *own,
                              const struct id_file *last)
{
    bool is_used = own->id != NULL || has_file(d, "meta/agent.db");
    bool is_other = own->id != NULL ? last->id != NULL && strcmp(own->id, last->id) != 0 : !is_used;
    if (is_other && containerizer_finds_running(d->runtime_dir))
        return "containers of an agent with another work directory run in this --runtime_dir";
    AUTO_FREE char *mount_point = disk_mount_point(d->work_dir);
    if (is_other && last->id != NULL && strcmp(last->work_dir, d->work_dir) == 0 &&
        disk_was_unmounted(last->mount_point, mount_point))
        return "it was on a disk that is not mounted";
    if (!is_used && disk_awaits_mount(d->work_dir))
        return "/etc/fstab has a disk for it that is not mounted";
    return NULL;
}

static char *runtime_note_path(const struct agent_daemon *d)
{
    return mem_printf("%s/meta/runtime_dir", d->work_dir);
}

// In another runtime directory the agent would find no run files. It would report its tasks as
// lost, and could not end all their processes.
static int check_runtime_dir(struct agent_daemon *d, const struct id_file *last, struct error *err)
{
    if (text_is_equal(last->id, d->own_id) && containerizer_finds_running(d->runtime_dir))
        return 0;
    AUTO_FREE char *path = runtime_note_path(d);
    AUTO_FREE char *former = NULL;
    if (file_read(path, PATH_MAX, &former, NULL, NULL) < 0 ||
        !text_is_equal(read_id_file(d, former).id, d->own_id) ||
        !containerizer_finds_running(former))
        return 0;
    return error_set(err, -EBUSY,
                     "The containers of this agent run with --runtime_dir=%s. Start it with that, "
                     "and change the flag when it has no tasks. No task was ended",
                     former);
}

// Without an id the agent marks its things by the work directory's path. That is better than not
// starting on a full disk.
static void make_id(struct agent_daemon *d)
{
    struct prng prng;
    prng_seed(&prng, env_random_u64());
    struct uuid uuid = uuid_random(&prng);
    char id[UUID_TEXT_SIZE];
    uuid_text(&uuid, id);
    AUTO_FREE char *path = mem_printf("%s/id", d->work_dir);
    AUTO_FREE char *text = mem_printf("%s\n%s\n", id, d->work_dir);
    struct error err;
    if (file_replace(path, text, strlen(text), 0644, &err) < 0)
        log_warning("This agent has no id of its own until its next start: %s", err.text);
    else
        d->own_id = arena_strdup(d->arena, id);
}

int agent_identity_find(struct agent_daemon *d, struct error *err)
{
    struct id_file own = read_id_file(d, d->work_dir), last = read_id_file(d, d->runtime_dir);
    bool is_new = !agent_is_last(d) && has_file(d, "meta/new_agent");
    const char *doubt = is_new ? NULL : find_doubt(d, &own, &last);
    if (doubt != NULL) {
        if (!agent_is_last(d))
            log_error("Mount the disk of --work_dir, or correct the flags: each agent on a machine "
                      "needs a --work_dir and a --runtime_dir of its own. To start as a new agent, "
                      "which ends the tasks of the former one: mkdir -p %s/meta; touch "
                      "%s/meta/new_agent",
                      d->work_dir, d->work_dir);
        return error_set(err, -ENODEV,
                         "The work directory '%s' is not the right one: %s. No task was ended",
                         d->work_dir, doubt);
    }
    d->has_run_before = !is_new && has_file(d, "meta/agent.db");
    d->is_upgraded = own.id == NULL && has_file(d, "meta/agent.db");
    if (own.id != NULL && strcmp(own.work_dir, d->work_dir) == 0)
        d->own_id = own.id;
    else
        make_id(d);
    d->former_id = text_is_equal(last.id, d->own_id) ? NULL : last.id;
    return d->own_id != NULL ? check_runtime_dir(d, &last, err) : 0;
}

void agent_identity_note(const struct agent_daemon *d)
{
    AUTO_FREE char *path = mem_printf("%s/id", d->runtime_dir);
    AUTO_FREE char *mount_point = disk_mount_point(d->work_dir);
    AUTO_FREE char *text =
        mem_printf("%s\n%s\n%s\n", d->own_id != NULL ? d->own_id : "", d->work_dir, mount_point);
    struct error err;
    if (file_write(path, text, strlen(text), &err) < 0)
        log_warning("Failed to note the agent's id in its runtime directory: %s", err.text);
    AUTO_FREE char *note = runtime_note_path(d);
    if (file_write(note, d->runtime_dir, strlen(d->runtime_dir), &err) < 0)
        log_warning("Failed to note the agent's runtime directory: %s", err.text);
}
