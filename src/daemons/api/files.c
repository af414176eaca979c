// SPDX-License-Identifier: Apache-2.0
//
// /files/browse, read, download and debug: a virtual tree over the directories and files that were
// attached.
//
// A task that writes into its sandbox must not be able to lead a reader out of it. So a path is
// first made canonical. It is refused if it lies outside the attached directory, or outside the
// unit (a sandbox) in which it began. Then it is opened part by part without following symbolic
// links, so that a link planted meanwhile leads nowhere.
//
// Threads do all disk access and all lookups of owners' names. The loop only prepares a look
// (look_new) and responds with its result.

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "api/common.h"
#include "api/file_volumes.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/path.h"
#include "base/text.h"
#include "base/words.h"
#include "model/project.h"
#include "wire/wire.h"

// Most bytes that one /files/read gives: 16 pages.
#define READ_SIZE_MAX (16 * 4096)
// Most entries that one /files/browse gives.
#define BROWSE_COUNT_MAX 100000

struct attached {
    char *virtual_path; // as it was attached, for /files/debug
    char *real_path;    // canonical
    bool is_directory;
    unsigned unit_depth; // path parts that name a unit; 0: the whole is one unit
};

// ---- attaching ----

// The path without slashes at its ends and without doubled ones; the caller frees.
static char *normalize(const char *path)
{
    char *text = mem_alloc(strlen(path) + 1);
    size_t size = 0;
    for (; *path != '\0'; path++)
        if (*path != '/' || (size > 0 && text[size - 1] != '/'))
            text[size++] = *path;
    if (size > 0 && text[size - 1] == '/')
        size--;
    text[size] = '\0';
    return text;
}

static void attached_free(struct attached *a)
{
    if (a != NULL) {
        mem_free(a->virtual_path);
        mem_free(a->real_path);
        mem_free(a);
    }
}

static int find_real(const char *path, char canonical[PATH_MAX], bool *ret_is_directory,
                     struct error *err)
{
    struct stat st;
    if (realpath(path, canonical) == NULL)
        return error_errno(err, -errno, "Failed to get realpath of '%s'", path);
    if (access(canonical, R_OK) < 0 || stat(canonical, &st) < 0)
        return error_errno(err, -errno, "Failed to access '%s'", path);
    *ret_is_directory = S_ISDIR(st.st_mode);
    return 0;
}

static void attach(struct api_common *common, const char *virtual_path, const char *canonical,
                   bool is_directory, unsigned depth)
{
    AUTO_FREE char *key = normalize(virtual_path);
    struct attached *a = mem_alloc(sizeof(*a));
    *a = (struct attached){.virtual_path = mem_strdup(virtual_path),
                           .real_path = mem_strdup(canonical),
                           .is_directory = is_directory,
                           .unit_depth = depth};
    attached_free(map_put(&common->files, key, a));
}

int api_files_attach_units(struct api_common *common, const char *virtual_path,
                           const char *real_path, unsigned depth, struct error *err)
{
    char canonical[PATH_MAX];
    bool is_directory = false;
    int r = find_real(real_path, canonical, &is_directory, err);
    if (r == 0)
        attach(common, virtual_path, canonical, is_directory, depth);
    return r;
}

struct attaching {
    struct env_work work;
    char canonical[PATH_MAX];
    bool is_directory;
    int result;
    struct error err;
    char path[];
};

static void find_real_on_thread(struct env_work *work)
{
    struct attaching *a = CONTAINER_OF(work, struct attaching, work);
    a->result = find_real(a->path, a->canonical, &a->is_directory, &a->err);
}

static void attaching_free(struct env_work *work)
{
    mem_free(CONTAINER_OF(work, struct attaching, work));
}

int api_files_attach(struct api_common *common, const char *virtual_path, const char *real_path,
                     struct error *err)
{
    struct attaching *a = mem_zalloc(sizeof(*a) + strlen(real_path) + 1);
    a->work = (struct env_work){.run = find_real_on_thread, .drop = attaching_free};
    strcpy(a->path, real_path);
    if (!env_work_wait(common->options.env, ENV_POOL_PLACES, &a->work, 3 * NS_PER_S))
        return error_set(err, -ETIMEDOUT, "The disk of '%s' does not answer", real_path);
    int r = a->result < 0 ? error_set(err, a->result, "%s", a->err.text) : 0;
    if (r == 0)
        attach(common, virtual_path, a->canonical, a->is_directory, 0);
    mem_free(a);
    return r;
}

void api_files_detach(struct api_common *common, const char *virtual_path)
{
    AUTO_FREE char *key = normalize(virtual_path);
    attached_free(map_remove(&common->files, key));
}

void api_files_clear(struct api_common *common)
{
    MAP_FOREACH (&common->files, entry) {
        attached_free(entry->value);
    }
    map_free(&common->files);
}

// ---- resolving ----

// An error's text, and the HTTP status that goes with it.
#define refuse(err, status, ...) (error_set((err), -EINVAL, __VA_ARGS__), (status))

// Responds with the error and returns false if the look has failed. Errors of the v0 endpoints end
// with a full stop and a newline.
static bool has_found(struct api_file_look *l)
{
    int status = l->status; // responding frees the look
    if (status > 0)
        http_respond_text(l->http, status, "%s.\n", l->err.text);
    return status == 0;
}

// Finds the attached path that is the longest prefix. `ret_rest` points into `key`.
static const struct attached *find_attached(const struct api_common *common, const char *key,
                                            const char **ret_rest)
{
    for (size_t size = strlen(key); size > 0;) {
        // Skip the lookup for prefixes that are too long to be real paths.
        const struct attached *a = size < PATH_MAX ? map_get_n(&common->files, key, size) : NULL;
        if (a != NULL) {
            *ret_rest = key[size] == '/' ? key + size + 1 : key + size;
            return a;
        }
        do {
            size--;
        } while (size > 0 && key[size] != '/');
    }
    return NULL;
}

// Finds the canonical directory that `rest` must stay in: the unit that it names, or else all of
// `a`. Returns whether it is a unit.
static bool find_root(const struct attached *a, const char *rest, char ret_root[PATH_MAX])
{
    size_t size = 0;
    unsigned depth = 0;
    while (depth < a->unit_depth && rest[size] != '\0') {
        const char *part = rest + size;
        size_t part_size = strcspn(part, "/");
        if (part_size == 2 && strncmp(part, "..", 2) == 0)
            break;
        depth += part_size != 1 || *part != '.';
        size += part_size + (part[part_size] == '/');
    }
    AUTO_FREE char *unit = mem_printf("%s/%.*s", a->real_path, (int)size, rest);
    if (a->unit_depth == 0 || depth < a->unit_depth || realpath(unit, ret_root) == NULL ||
        !path_is_in_directory(ret_root, a->real_path)) {
        snprintf(ret_root, PATH_MAX, "%s", a->real_path);
        return false;
    }
    return true;
}

// Whether the sandbox is that of the look's owner. Another name of root does not count.
static bool belongs_to(const char *folder, const struct api_file_look *l)
{
    char space[4096];
    struct passwd entry, *found = NULL;
    struct stat st;
    if (stat(folder, &st) < 0 || st.st_uid == 0)
        return false;
    for (const uint32_t *uid = l->project_uids; uid != NULL && *uid != 0; uid++)
        if (st.st_uid == *uid)
            return true;
    if (getpwnam_r(l->owner, &entry, space, sizeof(space), &found) != 0 || found == NULL)
        return false;
    return st.st_uid == entry.pw_uid;
}

// Finds the look's canonical path and the root that it must stay beneath, each of PATH_MAX bytes.
// Returns 0, or an HTTP status for the look's error.
static int resolve(struct api_file_look *l, char *ret_path, char *ret_root)
{
    const char *virtual_path = l->path, *rest = l->rest;
    const struct attached *a = l->attached;
    struct error *err = &l->err;
    if (a == NULL || (!a->is_directory && *rest != '\0'))
        return refuse(err, 404, "There is no '%s'", virtual_path);
    // This comes first, or the errors would tell which files another has.
    bool is_unit = find_root(a, rest, ret_root);
    if (l->owner != NULL && !is_unit && l->is_of_owner)
        return refuse(err, 404, "There is no '%s'", virtual_path);
    if (l->owner != NULL && (!is_unit || !belongs_to(ret_root, l)))
        return refuse(err, 403,
                      "'%s' is in no sandbox of the user '%s'. The sandbox may have been removed: "
                      "after --gc_delay, or when the disk filled",
                      virtual_path, l->owner);
    const char *volume = api_volumes_find(is_unit ? l->volumes : NULL, ret_root, l->rest,
                                          a->unit_depth, http_arena(l->http), &rest);
    if (volume != NULL && !l->may_read_volumes)
        return refuse(
            err, 403,
            "The path is in a persistent volume. Its files need a login that may run `mesos "
            "task exec` in this container%s",
            l->volumes->is_shown ? "" : ", and the agent's --browse_volumes");
    if (volume != NULL && realpath(volume, ret_root) == NULL)
        return refuse(err, 404, "The volume at '%s' is missing on its disk", virtual_path);
    if (volume != NULL && l->owner != NULL && !belongs_to(ret_root, l))
        return refuse(err, 403, "'%s' is in a volume of another user", virtual_path);
    const char *base = volume != NULL ? volume : a->real_path;
    AUTO_FREE char *path = *rest == '\0' ? mem_strdup(base) : mem_printf("%s/%s", base, rest);
    if (realpath(path, ret_path) == NULL) {
        int code = errno;
        if (code == ENOENT || code == ENOTDIR)
            return refuse(err, 404, "There is no '%s'", virtual_path);
        return refuse(err, 400, "Failed to determine canonical path of '%s': %s", path,
                      strerror(code));
    }
    if (!is_unit) // it may have been made meanwhile
        find_root(a, rest, ret_root);
    if (!path_is_in_directory(ret_path, ret_root))
        return refuse(err, 400, "'%s' is inaccessible", path);
    return 0;
}

// Opens a canonical path part by part; a symbolic link anywhere in it is an error. O_NONBLOCK keeps
// a FIFO from holding us up.
static int open_canonical(const char *path, int flags)
{
    AUTO_CLOSE int at = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
    AUTO_FREE char *copy = mem_strdup(path);
    char *save = NULL;
    char *part = strtok_r(copy, "/", &save);
    while (at >= 0 && part != NULL) {
        char *next = strtok_r(NULL, "/", &save);
        int opened = next == NULL ? openat(at, part, flags | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
                                  : openat(at, part, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        if (opened < 0)
            return -errno;
        close(at);
        at = opened;
        part = next;
    }
    return at < 0 ? -errno : TAKE_FD(at);
}

// The request's `path`, or NULL after answering.
static const char *take_path(struct http_request *r)
{
    const char *path = http_query(r, "path");
    if (path == NULL || *path == '\0') {
        http_respond_text(r, 400, "Expecting 'path=value' in query.\n");
        return NULL;
    }
    return path;
}

// Opens the look's regular file. `verb` ("read", "download") is for error texts. Returns 0, or an
// HTTP status for the look's error.
static int open_file(struct api_file_look *l, const char *verb, int *ret_fd, char *ret_real,
                     struct stat *ret_stat)
{
    char root[PATH_MAX];
    struct error *err = &l->err;
    int status = resolve(l, ret_real, root);
    if (status > 0)
        return status;
    AUTO_CLOSE int fd = open_canonical(ret_real, O_RDONLY);
    if (fd < 0)
        return refuse(err, 500, "Failed to open file at '%s': %s", ret_real, strerror(-fd));
    if (fstat(fd, ret_stat) < 0 || S_ISDIR(ret_stat->st_mode))
        return refuse(err, 400, "Cannot %s a directory", verb);
    if (!S_ISREG(ret_stat->st_mode))
        return refuse(err, 400, "Cannot %s what is not a regular file", verb);
    *ret_fd = TAKE_FD(fd);
    return 0;
}

// ---- looking ----

static void run_look(struct env_work *work)
{
    struct api_file_look *l = CONTAINER_OF(work, struct api_file_look, work);
    l->status = l->look(l);
}

static void tell_look(struct env_work *work)
{
    struct api_file_look *l = CONTAINER_OF(work, struct api_file_look, work);
    l->tell(l);
}

// Called when the daemon shuts down; the connection is already closed.
static void drop_look(struct env_work *work)
{
    struct api_file_look *l = CONTAINER_OF(work, struct api_file_look, work);
    fd_close_at(&l->fd);
    http_respond_status(l->http, 503);
}

// Lives in the request's arena, which is the thread's until `tell` runs on the loop.
static struct api_file_look *look_new(struct api_common *common, struct http_request *r,
                                      const char *path, int (*look)(struct api_file_look *l),
                                      void (*tell)(struct api_file_look *l))
{
    struct arena *arena = http_arena(r);
    struct api_file_look *l = arena_zalloc(arena, sizeof(*l));
    AUTO_FREE char *key = normalize(path);
    const char *rest = "";
    const struct attached *a = find_attached(common, key, &rest);
    l->http = r;
    l->path = arena_strdup(arena, path);
    l->rest = arena_strdup(arena, rest);
    if (a != NULL) {
        struct attached *copy = arena_dup(arena, a, sizeof(*a));
        copy->real_path = arena_strdup(arena, a->real_path);
        l->attached = copy;
    }
    if (common->options.sandbox_volumes != NULL)
        l->volumes = common->options.sandbox_volumes(common->options.ctx, arena, path);
    l->may_read_volumes = l->volumes != NULL && api_volumes_may_read(l->volumes, common->router, r);
    l->fd = -1;
    l->look = look;
    l->tell = tell;
    l->work = (struct env_work){.run = run_look, .done = tell_look, .drop = drop_look};
    return l;
}

// The next part of a path, skipping "." and empty parts; NULL at the end.
static const char *next_part(struct arena *arena, const char **at)
{
    for (;;) {
        *at += strspn(*at, "/");
        size_t size = strcspn(*at, "/");
        const char *part = *at;
        *at += size;
        if (size == 0)
            return NULL;
        if (size != 1 || part[0] != '.')
            return arena_strndup(arena, part, size);
    }
}

bool api_files_owner(struct arena *arena, const char *path, const char **ret_framework_id,
                     const char **ret_executor_id)
{
    const char *part;
    while ((part = next_part(arena, &path)) != NULL && strcmp(part, "frameworks") != 0)
        if (strcmp(part, "..") == 0)
            return false;
    // F/executors/E/runs/RUN. A ".." behind these cannot leave the sandbox.
    const char *parts[5];
    for (size_t i = 0; i < ARRAY_COUNT(parts); i++)
        if (text_is_equal(parts[i] = next_part(arena, &path), ".."))
            return false;
    if (parts[2] == NULL || strcmp(parts[1], "executors") != 0)
        return false;
    *ret_framework_id = parts[0];
    *ret_executor_id = parts[2];
    return true;
}

static const uint32_t *list_project_uids(const struct api_common_options *o,
                                         struct standing standing, struct arena *arena)
{
    size_t count = 0, most = 1 + (standing.projects != NULL ? standing.projects->count : 0);
    uint32_t *uids = arena_calloc(arena, most + 1, sizeof(*uids));
    for (const char **owner = standing_list_owners(standing, arena); *owner != NULL; owner++) {
        uint32_t uid =
            o->project_uid != NULL && owner_is_project(*owner) ? o->project_uid(o->ctx, *owner) : 0;
        if (uid != 0)
            uids[count++] = uid;
    }
    return uids;
}

static bool pass_to_sandbox(const struct api_common *common, struct api_file_look *l)
{
    const struct api_common_options *o = &common->options;
    struct arena *arena = http_arena(l->http);
    const char *user = o->sandbox_user != NULL ? o->sandbox_user(o->ctx, arena, l->path) : NULL;
    const struct principal *who = api_principal(l->http);
    struct standing standing = acls_find_standing(who->acls, who->name);
    if (standing.rank == RANK_MEMBER) {
        // The folder's owner decides. The agent forgets old executors, and their ids are reused.
        l->owner = arena_strdup(arena, standing.user);
        l->project_uids = list_project_uids(o, standing, arena);
        l->is_of_owner = user != NULL;
        user = user != NULL ? user : l->owner;
    } else if (user == NULL && strstr(l->path, "..") != NULL &&
               !acls_allow_all(api_router_acls(common->router), who->name, ACTION_ACCESS_SANDBOX)) {
        api_audit(l->http, l->path, "that path may lead to anybody's sandbox");
        api_forbid(l->http, ACTION_ACCESS_SANDBOX);
        return false;
    }
    if (l->owner == NULL)
        l->owner = http_query(l->http, API_ONLY_OWNER);
    return api_pass_on(l->http, ACTION_ACCESS_SANDBOX, &user, 1);
}

// Passes the gate and starts the look. A single attached file is always a daemon's log.
static void look_begin(struct api_common *common, struct api_file_look *l, enum env_pool pool)
{
    const struct attached *a = l->attached;
    bool may_pass = a != NULL && !a->is_directory ? api_pass(l->http, ACTION_ACCESS_MESOS_LOG)
                                                  : pass_to_sandbox(common, l);
    if (may_pass)
        env_work_start(common->options.env, pool, &l->work);
}

// ---- browse ----

// Names of users and groups are looked up once per listing as long as they stay the same.
struct names {
    bool is_known;
    uid_t uid;
    gid_t gid;
    char user[64];
    char group[64];
};

static void look_up_names(struct names *names, const struct stat *st)
{
    if (names->is_known && names->uid == st->st_uid && names->gid == st->st_gid)
        return;
    char space[4096];
    struct passwd user;
    struct passwd *found_user = NULL;
    struct group group;
    struct group *found_group = NULL;
    getpwuid_r(st->st_uid, &user, space, sizeof(space), &found_user);
    if (found_user != NULL)
        snprintf(names->user, sizeof(names->user), "%s", user.pw_name);
    else
        snprintf(names->user, sizeof(names->user), "%u", (unsigned)st->st_uid);
    getgrgid_r(st->st_gid, &group, space, sizeof(space), &found_group);
    if (found_group != NULL)
        snprintf(names->group, sizeof(names->group), "%s", group.gr_name);
    else
        snprintf(names->group, sizeof(names->group), "%u", (unsigned)st->st_gid);
    names->is_known = true;
    names->uid = st->st_uid;
    names->gid = st->st_gid;
}

// "-rw-r--r--"
static void put_mode(mode_t mode, char ret_text[11])
{
    static const char bits[] = "rwxrwxrwx";
    ret_text[0] = S_ISDIR(mode)    ? 'd'
                  : S_ISCHR(mode)  ? 'c'
                  : S_ISBLK(mode)  ? 'b'
                  : S_ISFIFO(mode) ? 'p'
                  : S_ISLNK(mode)  ? 'l'
                  : S_ISSOCK(mode) ? 's'
                                   : '-';
    for (int i = 0; i < 9; i++)
        ret_text[i + 1] = (mode >> (8 - i) & 1) != 0 ? bits[i] : '-';
    ret_text[10] = '\0';
}

static Mesos__V1__FileInfo *make_file(struct arena *arena, const char *directory, const char *name,
                                      const struct stat *st, struct names *names)
{
    look_up_names(names, st);
    size_t size = strlen(directory);
    while (size > 0 && directory[size - 1] == '/')
        size--;
    Mesos__V1__FileInfo *file = WIRE_NEW(arena, Mesos__V1__FileInfo, mesos__v1__file_info);
    file->path = arena_printf(arena, "%.*s/%s", (int)size, directory, name);
    file->has_nlink = true;
    file->nlink = (int32_t)st->st_nlink;
    file->has_size = true;
    file->size = (uint64_t)st->st_size;
    file->mtime = WIRE_NEW(arena, Mesos__V1__TimeInfo, mesos__v1__time_info);
    file->mtime->nanoseconds = time_from_s(st->st_mtime);
    file->has_mode = true;
    file->mode = st->st_mode;
    file->uid = arena_strdup(arena, names->user);
    file->gid = arena_strdup(arena, names->group);
    return file;
}

static void put_file(struct json_writer *w, const Mesos__V1__FileInfo *file)
{
    char mode[11];
    put_mode(file->mode, mode);
    json_object_open(w);
    json_key_string(w, "gid", file->gid);
    json_key_string(w, "mode", mode);
    json_key_double(w, "mtime", (double)(file->mtime->nanoseconds / NS_PER_S));
    json_key_u64(w, "nlink", (uint64_t)file->nlink);
    json_key_string(w, "path", file->path);
    json_key_u64(w, "size", file->size);
    json_key_string(w, "uid", file->uid);
    json_object_close(w);
}

// Stats a link's target if that lies within the root, and otherwise the link itself.
static int stat_entry(int directory, const char *directory_path, const char *root, const char *name,
                      struct stat *ret_stat)
{
    if (fstatat(directory, name, ret_stat, AT_SYMLINK_NOFOLLOW) < 0)
        return -errno;
    if (S_ISLNK(ret_stat->st_mode)) {
        char target[PATH_MAX];
        AUTO_FREE char *path = mem_printf("%s/%s", directory_path, name);
        struct stat st;
        if (realpath(path, target) != NULL && path_is_in_directory(target, root) &&
            lstat(target, &st) == 0)
            *ret_stat = st;
    }
    return 0;
}

// The link to a persistent volume is listed as the volume's directory.
static void stat_volume(struct api_file_look *l, const char *root, const char *name,
                        struct stat *st)
{
    if (!l->may_read_volumes || !S_ISLNK(st->st_mode))
        return;
    AUTO_FREE char *path = mem_printf("%s/%s", l->rest, name);
    const char *rest, *volume = api_volumes_find(l->volumes, root, path, l->attached->unit_depth,
                                                 http_arena(l->http), &rest);
    if (volume != NULL)
        (void)stat(volume, st);
}

// The names in the directory, sorted; the caller frees each and the array.
static size_t list_names(int directory, char ***ret_names)
{
    char **names = NULL;
    size_t count = 0;
    size_t capacity = 0;
    int copy = fcntl(directory, F_DUPFD_CLOEXEC, 0);
    DIR *dir = copy < 0 ? NULL : fdopendir(copy);
    if (dir == NULL && copy >= 0)
        close(copy);
    for (struct dirent *entry; dir != NULL && (entry = readdir(dir)) != NULL;) {
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
            continue;
        if (count == BROWSE_COUNT_MAX)
            break;
        if (count == capacity) {
            capacity = capacity * 2 + 32;
            names = mem_realloc_array(names, capacity, sizeof(*names));
        }
        names[count++] = mem_strdup(entry->d_name);
    }
    if (dir != NULL)
        closedir(dir);
    if (count > 0)
        qsort(names, count, sizeof(*names), words_compare);
    *ret_names = names;
    return count;
}

static int list(struct api_file_look *l)
{
    char real[PATH_MAX], root[PATH_MAX];
    struct arena *arena = http_arena(l->http);
    int status = resolve(l, real, root);
    if (status > 0)
        return status;
    // Anything but a directory lists as empty.
    AUTO_CLOSE int directory = open_canonical(real, O_RDONLY | O_DIRECTORY);
    char **names = NULL;
    size_t count = directory < 0 ? 0 : list_names(directory, &names);
    Mesos__V1__FileInfo **files = arena_calloc(arena, count + 1, sizeof(Mesos__V1__FileInfo *));
    size_t file_count = 0;
    struct names owner = {.is_known = false};
    for (size_t i = 0; i < count; i++) {
        struct stat st;
        if (stat_entry(directory, real, root, names[i], &st) == 0) {
            stat_volume(l, root, names[i], &st);
            files[file_count++] = make_file(arena, l->path, names[i], &st, &owner);
        }
        mem_free(names[i]);
    }
    mem_free(names);
    l->files = files;
    l->file_count = file_count;
    return 0;
}

void api_files_list(struct api_common *common, struct http_request *r, const char *path,
                    void (*tell)(struct api_file_look *l), void *ctx)
{
    struct api_file_look *l = look_new(common, r, path, list, tell);
    l->ctx = ctx;
    look_begin(common, l, ENV_POOL_LISTINGS);
}

static void tell_list(struct api_file_look *l)
{
    if (!has_found(l))
        return;
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &out);
    json_array_open(&w);
    for (size_t i = 0; i < l->file_count; i++)
        put_file(&w, l->files[i]);
    json_array_close(&w);
    api_respond_json(l->http, &out);
}

void api_files_browse(void *ctx, struct http_request *r)
{
    const char *path = take_path(r);
    if (path != NULL)
        api_files_list(api_common_cast(ctx), r, path, tell_list, NULL);
}

// ---- read ----

// `offset` or `length`: at least -1. Answers and returns false when it is not.
static bool take_number(struct http_request *r, const char *name, int64_t *ret_value)
{
    const char *text = http_query(r, name);
    *ret_value = -1;
    if (text == NULL)
        return true;
    if (text_parse_i64(text, ret_value, NULL) < 0) {
        http_respond_text(r, 400, "Failed to parse %s: Failed to convert '%s' to number.\n", name,
                          text);
        return false;
    }
    if (*ret_value < -1) {
        http_respond_text(r, 400, "Negative %s provided: %lld.\n", name, (long long)*ret_value);
        return false;
    }
    return true;
}

// Drops a UTF-8 character that the piece's end cuts in two, so that the next piece has it whole.
static size_t cut_at_character(const unsigned char *data, size_t size)
{
    size_t back = 1;
    while (back < 4 && back < size && (data[size - back] & 0xc0) == 0x80)
        back++;
    if (size <= back)
        return size;
    unsigned char lead = data[size - back];
    size_t needed = lead >= 0xf0 ? 4 : lead >= 0xe0 ? 3 : lead >= 0xc2 ? 2 : 1;
    return needed > back ? size - back : size;
}

static void respond_data(struct http_request *r, int64_t offset, const char *data, size_t size)
{
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &out);
    json_object_open(&w);
    json_key(&w, "data");
    json_string_n(&w, data, size);
    json_key_i64(&w, "offset", offset);
    json_object_close(&w);
    api_respond_json(r, &out);
}

static int read_piece(struct api_file_look *l)
{
    char real[PATH_MAX];
    struct stat st;
    AUTO_CLOSE int fd = -1;
    int status = open_file(l, "read", &fd, real, &st);
    if (status > 0)
        return status;
    int64_t offset = l->offset, length = l->length;
    int64_t left = offset >= st.st_size ? 0 : st.st_size - offset;
    int64_t wanted = length == -1 || length > left ? left : length;
    if (offset == -1)
        wanted = 0;
    wanted = wanted > READ_SIZE_MAX ? READ_SIZE_MAX : wanted;
    char *data = arena_alloc(http_arena(l->http), (size_t)wanted + 1);
    ssize_t size = wanted == 0 ? 0 : pread(fd, data, (size_t)wanted, offset);
    if (size < 0)
        return refuse(&l->err, 500, "Failed to read file at '%s': %s", real, strerror(errno));
    l->data = data;
    l->size = (size_t)size;
    l->left = left;
    l->file_size = st.st_size;
    return 0;
}

void api_files_read_piece(struct api_common *common, struct http_request *r, const char *path,
                          int64_t offset, int64_t length, void (*tell)(struct api_file_look *l),
                          void *ctx)
{
    struct api_file_look *l = look_new(common, r, path, read_piece, tell);
    l->offset = offset;
    l->length = length;
    l->ctx = ctx;
    look_begin(common, l, ENV_POOL_FILES);
}

static void tell_piece(struct api_file_look *l)
{
    if (!has_found(l))
        return;
    // Without an offset: how long the file is.
    if (l->offset == -1) {
        respond_data(l->http, l->file_size, "", 0);
        return;
    }
    size_t given = l->size;
    if ((int64_t)l->size < l->left)
        given = cut_at_character((const unsigned char *)l->data, given);
    respond_data(l->http, l->offset, l->data, given);
}

void api_files_read(void *ctx, struct http_request *r)
{
    const char *path = take_path(r);
    int64_t offset;
    int64_t length;
    if (path != NULL && take_number(r, "offset", &offset) && take_number(r, "length", &length))
        api_files_read_piece(api_common_cast(ctx), r, path, offset, length, tell_piece, NULL);
}

// ---- download ----

static const struct {
    const char *extension;
    const char *type;
} types[] = {
    {"avi", "video/x-msvideo"},
    {"bmp", "image/x-ms-bmp"},
    {"c", "text/plain"},
    {"css", "text/css"},
    {"csv", "text/csv"},
    {"gif", "image/gif"},
    {"gtar", "application/x-gtar"},
    {"h", "text/plain"},
    {"htm", "text/html"},
    {"html", "text/html"},
    {"jpeg", "image/jpeg"},
    {"jpg", "image/jpeg"},
    {"js", "application/x-javascript"},
    {"json", "application/json"},
    {"mov", "video/quicktime"},
    {"mp3", "audio/mpeg"},
    {"mp4", "video/mp4"},
    {"mpeg", "video/mpeg"},
    {"pdf", "application/pdf"},
    {"pl", "text/plain"},
    {"png", "image/png"},
    {"ps", "application/postscript"},
    {"py", "text/x-python"},
    {"sh", "application/x-sh"},
    {"svg", "image/svg+xml"},
    {"tar", "application/x-tar"},
    {"tif", "image/tiff"},
    {"tsv", "text/tab-separated-values"},
    {"txt", "text/plain"},
    {"wav", "audio/x-wav"},
    {"xml", "text/xml"},
    {"zip", "application/zip"},
};

static const char *type_of(const char *name)
{
    const char *dot = strrchr(name, '.');
    for (size_t i = 0; dot != NULL && i < ARRAY_COUNT(types); i++)
        if (strcmp(dot + 1, types[i].extension) == 0)
            return types[i].type;
    return "application/octet-stream";
}

static int open_for_download(struct api_file_look *l)
{
    char real[PATH_MAX];
    struct stat st;
    int status = open_file(l, "download", &l->fd, real, &st);
    if (status > 0)
        return status;
    l->file_size = st.st_size;
    const char *slash = strrchr(real, '/');
    l->data = arena_strdup(http_arena(l->http), slash == NULL ? real : slash + 1);
    return 0;
}

// Builds Content-Disposition. A plain name is written as Mesos does. Any other is encoded by RFC
// 6266, with an ASCII fallback for older clients.
static const char *make_disposition(struct arena *arena, const char *name)
{
    AUTO_BUF struct buf encoded = BUF_INIT;
    text_percent_encode(&encoded, name);
    if (text_is_equal(encoded.data, name))
        return arena_printf(arena, "attachment; filename=%s", name);
    char *alike = arena_strdup(arena, name);
    for (char *p = alike; *p != '\0'; p++)
        if ((unsigned char)*p < 0x20 || (unsigned char)*p >= 0x7f || strchr("\"\\;%", *p) != NULL)
            *p = '_';
    return arena_printf(arena, "attachment; filename=\"%s\"; filename*=UTF-8''%s", alike,
                        encoded.data);
}

static void tell_download(struct api_file_look *l)
{
    if (!has_found(l))
        return;
    struct http_header header = {"Content-Disposition",
                                 make_disposition(http_arena(l->http), l->data)};
    http_respond_file(l->http, 200, type_of(l->data), TAKE_FD(l->fd), 0, (uint64_t)l->file_size,
                      &header, 1);
}

void api_files_download(void *ctx, struct http_request *r)
{
    struct api_common *common = api_common_cast(ctx);
    const char *path = take_path(r);
    if (path != NULL)
        look_begin(common, look_new(common, r, path, open_for_download, tell_download),
                   ENV_POOL_FILES);
}

// ---- debug ----

void api_files_debug(void *ctx, struct http_request *r)
{
    struct api_common *common = api_common_cast(ctx);
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &out);
    json_object_open(&w);
    MAP_FOREACH (&common->files, entry) {
        const struct attached *a = entry->value;
        json_key_string(&w, a->virtual_path, a->real_path);
    }
    if (common->options.put_files != NULL)
        common->options.put_files(common->options.ctx, api_principal(r), &w);
    json_object_close(&w);
    api_respond_json(r, &out);
}
