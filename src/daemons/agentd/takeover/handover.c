// SPDX-License-Identifier: Apache-2.0
//
// What taking over and giving back share: the report, the fence, and the moves of directories.

#include "agentd/takeover/handover.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/inherited.h"

struct handover handover_make(const char *work_dir, const char *runtime_dir, bool is_strict)
{
    return (struct handover){.arena = arena_new(0, 0),
                             .work_dir = work_dir,
                             .runtime_dir = runtime_dir,
                             .is_strict = is_strict};
}

void handover_free(struct handover *h)
{
    map_free(&h->records);
    map_free(&h->containers);
    buf_free(&h->report);
    arena_free(h->arena);
}

void handover_say(struct handover *h, const char *word, const char *format, ...)
{
    AUTO_BUF struct buf text = BUF_INIT;
    va_list args;
    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    buf_printf(&h->report, "%s: ", word);
    text_put_visible(&h->report, text.data);
    buf_putc(&h->report, '\n');
    h->block_count += strcmp(word, "blocks") == 0;
}

// ---- files ----

char *handover_join(struct handover *h, const char *const *names)
{
    AUTO_BUF struct buf path = BUF_INIT;
    for (size_t i = 0; names[i] != NULL; i++)
        buf_printf(&path, "%s%s", i > 0 ? "/" : "", names[i]);
    return arena_strdup(h->arena, path.data);
}

bool handover_exists(const char *path)
{
    struct stat there;
    return lstat(path, &there) == 0;
}

char **handover_list(struct handover *h, const char *folder)
{
    struct dirent **entries = NULL;
    int count = scandir(folder, &entries, NULL, alphasort);
    if (count < 0 && errno != ENOENT && errno != ENOTDIR)
        handover_say(h, "blocks", "'%s' cannot be read: %s", folder, strerror(errno));
    char **names = arena_calloc(h->arena, count > 0 ? (size_t)count + 1 : 1, sizeof(*names));
    char **next = names;
    for (int i = 0; i < count; i++) {
        if (strcmp(entries[i]->d_name, ".") != 0 && strcmp(entries[i]->d_name, "..") != 0)
            *next++ = arena_strdup(h->arena, entries[i]->d_name);
        free(entries[i]);
    }
    free(entries);
    return names;
}

const char *handover_read_text(struct handover *h, const char *path)
{
    AUTO_FREE char *text = NULL;
    return file_read(path, PATH_MAX, &text, NULL, NULL) == 0
               ? arena_strdup(h->arena, text_trim(text))
               : "";
}

int handover_commit(const char *from, const char *to, struct error *err)
{
    AUTO_FREE char *folder = mem_strndup(to, (size_t)(strrchr(to, '/') - to));
    AUTO_CLOSE int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || rename(from, to) < 0 || fsync(fd) < 0)
        return error_errno(err, -errno, "Failed to rename '%s' to '%s'", from, to);
    return 0;
}

// ---- whose state counts ----

const char *handover_store_path(struct handover *h)
{
    return HANDOVER_PATH(h, h->work_dir, "meta/agent.db");
}

// The last name in the link's target, or "".
static char *read_latest(struct handover *h)
{
    char target[PATH_MAX] = "";
    if (readlink(HANDOVER_PATH(h, h->work_dir, "meta/slaves/latest"), target, PATH_MAX - 1) < 0)
        target[0] = '\0';
    const char *slash = strrchr(target, '/');
    return arena_strdup(h->arena, slash != NULL ? slash + 1 : target);
}

bool handover_is_fenced(struct handover *h)
{
    return text_ends_with(read_latest(h), HANDOVER_FENCE);
}

const char *handover_find_agent(struct handover *h)
{
    char *id = read_latest(h);
    if (text_ends_with(id, HANDOVER_FENCE))
        id[strlen(id) - strlen(HANDOVER_FENCE)] = '\0';
    const char *folder = HANDOVER_PATH(h, h->work_dir, "meta/slaves", id);
    return id[0] != '\0' && handover_exists(HANDOVER_PATH(h, folder, "slave.info")) ? folder : NULL;
}

int handover_set_fence(struct handover *h, const char *agent_id, bool is_up, struct error *err)
{
    const char *slaves = HANDOVER_PATH(h, h->work_dir, "meta/slaves");
    const char *latest = HANDOVER_PATH(h, slaves, "latest");
    const char *beside = HANDOVER_PATH(h, slaves, "latest.new");
    if (!is_up && agent_id[0] == '\0')
        return path_remove_tree(latest, err);
    int r = path_make_directories(slaves, 0755, err);
    if (r < 0)
        return r;
    (void)unlink(beside);
    if (symlink(arena_printf(h->arena, "%s%s", agent_id, is_up ? HANDOVER_FENCE : ""), beside) < 0)
        return error_errno(err, -errno, "Failed to create '%s'", beside);
    return handover_commit(beside, latest, err);
}

// Mesos' agent keeps a LevelDB open, and that locks a file.
pid_t handover_find_mesos(struct handover *h)
{
    const char *agent = handover_find_agent(h);
    if (agent == NULL)
        return 0;
    AUTO_CLOSE int fd =
        open(HANDOVER_PATH(h, agent, "resource_provider_registry/LOCK"), O_RDONLY | O_CLOEXEC);
    struct flock lock = {.l_type = F_WRLCK};
    if (fd < 0 || fcntl(fd, F_GETLK, &lock) < 0 || lock.l_type == F_UNLCK)
        return 0;
    return lock.l_pid > 0 ? lock.l_pid : -1;
}

// ---- the containers' files ----

// Moves either the subdirectories of `from`, or all its other entries.
static int move_entries(struct handover *h, const char *from, const char *to, bool takes_folders,
                        struct error *err)
{
    for (char **name = handover_list(h, from); *name != NULL; name++) {
        const char *path = HANDOVER_PATH(h, from, *name);
        struct stat there;
        if (lstat(path, &there) < 0 || S_ISDIR(there.st_mode) != takes_folders)
            continue;
        int r = handover_exists(to) ? 0 : path_make_private_directory(to, err);
        if (r < 0)
            return r;
        if (rename(path, HANDOVER_PATH(h, to, *name)) < 0)
            return error_errno(err, -errno, "Failed to move '%s' to '%s'", path, to);
    }
    return 0;
}

int handover_arrange(struct handover *h, bool is_for_mesos, struct error *err)
{
    const char *shared = HANDOVER_PATH(h, h->runtime_dir, "containers");
    const char *files = HANDOVER_PATH(h, h->runtime_dir, HANDOVER_ASIDE);
    const char *folders = HANDOVER_PATH(h, h->runtime_dir, INHERITED_FOLDERS);
    int r = move_entries(h, shared, is_for_mesos ? files : folders, !is_for_mesos, err);
    return r < 0 ? r : move_entries(h, is_for_mesos ? folders : files, shared, is_for_mesos, err);
}

// Each agent has its own records of these, and the other one would never unmount them. The Docker
// engine looks after its own containers' volumes.
const char *handover_find_driven_volume(const Mesos__V1__ContainerInfo *info)
{
    if (info == NULL || info->type == MESOS__V1__CONTAINER_INFO__TYPE__DOCKER)
        return NULL;
    for (size_t i = 0; i < info->n_volumes; i++) {
        const Mesos__V1__Volume__Source *source = info->volumes[i]->source;
        if (source != NULL && (source->docker_volume != NULL || source->csi_volume != NULL))
            return "has a volume of a Docker driver or a CSI plugin: let it end first";
    }
    return NULL;
}
