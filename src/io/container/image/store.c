// SPDX-License-Identifier: Apache-2.0

#include "container/image/store.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/check.h"
#include "base/directory.h"
#include "base/fd.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/image/digest.h"
#include "container/image/platform.h"
#include "container/image_tally.h"
#include "container/image_use.h"
#include "wire/wire.h"

enum {
    RECORD_SIZE_MAX = 1 << 20,
    CONFIG_SIZE_MAX = 8 << 20,
    RECORD_NAME_MAX = 180, // leaves room for "@<id>" within 255 bytes
    ID_SIZE = 16,          // keeps links short enough to need no disk block
    LOCK_PAUSE_MS = 10,
    LOCK_PATIENCE_MS = 60 * 1000,
};

#define CLAIMS "claims-" // the prefix of the files of claims in staging/

static const char *const folders[] = {"layers", "configs", "images", "agents", "staging"};

// The state of this process.
// Its names in staging/ start with a random number. A pid would not do: processes in different
// containers may have the same.
static unsigned long long staged_mark;
static unsigned staged_count;
static char *claims; // its file of claims; NULL: nothing claimed yet
static int claims_fd = -1;

// Whether an ordinary user is alone in that group. Her folders are then often writable for it.
static bool is_private_group(gid_t gid)
{
    const struct passwd *user = geteuid() != 0 ? getpwuid(geteuid()) : NULL;
    const struct group *group = user != NULL && user->pw_gid == gid ? getgrgid(gid) : NULL;
    return group != NULL && strcmp(group->gr_name, user->pw_name) == 0 && group->gr_mem[0] == NULL;
}

static bool may_others_write(const char *folder, const struct stat *status)
{
    if ((status->st_mode & S_IWOTH) != 0)
        return true;
    if ((status->st_mode & S_IWGRP) == 0)
        return false;
    // With an ACL, the group's bits stand for the users and groups that it names too.
    return !is_private_group(status->st_gid) ||
           getxattr(folder, "system.posix_acl_access", NULL, 0) >= 0;
}

// Refuses a store that another user could replace: that user's files would run as root. A sticky
// directory like /tmp is safe, because only an entry's owner can move it.
static int check_place(const char *path, struct error *err)
{
    char *real = realpath(path, NULL);
    AUTO_FREE char *folder = real != NULL ? mem_strdup(real) : NULL;
    free(real);
    while (folder != NULL && folder[0] != '\0') {
        struct stat there;
        if (lstat(folder, &there) < 0)
            return error_errno(err, -errno, "Failed to look at '%s'", folder);
        bool is_ours = there.st_uid == 0 || there.st_uid == geteuid();
        bool is_open = may_others_write(folder, &there) && (there.st_mode & S_ISVTX) == 0;
        if (!is_ours || is_open) {
            return error_set(err, -EPERM,
                             "The image store '%s' is not safe: other users may change '%s'", path,
                             folder);
        }
        *strrchr(folder, '/') = '\0';
    }
    return 0;
}

// Removes the leftovers of killed processes. The caller holds the exclusive lock.
static void clear_staging(const char *path)
{
    AUTO_FREE char *folder = mem_printf("%s/staging", path);
    AUTO_DIR DIR *dir = opendir(folder);
    DIRECTORY_FOREACH (dir, entry) {
        AUTO_FREE char *one = mem_printf("%s/%s", folder, entry->d_name);
        if (entry->d_name[0] != '.')
            path_remove_tree(one, NULL);
    }
}

static bool lock(int fd, const char *path)
{
    for (int patience_ms = LOCK_PATIENCE_MS; patience_ms > 0; patience_ms -= LOCK_PAUSE_MS) {
        if (flock(fd, LOCK_EX | LOCK_NB) == 0)
            clear_staging(path);
        if (flock(fd, LOCK_SH | LOCK_NB) == 0)
            return true;
        if (errno != EWOULDBLOCK && errno != EINTR)
            return false;
        usleep(LOCK_PAUSE_MS * 1000);
    }
    errno = EWOULDBLOCK;
    return false;
}

int image_store_open(struct image_store *store, const char *path, struct error *err)
{
    int r = path_make_directories(path, 0755, err);
    if (r == 0)
        r = check_place(path, err);
    if (r < 0)
        return r;
    // Images may hold data that other users of the machine must not read. This also ends a setgid
    // bit: a user namespace knows only the agent's own group.
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || fchmod(fd, 0700) < 0)
        return error_errno(err, -errno, "Failed to open the image store '%s'", path);
    for (size_t i = 0; i < ARRAY_COUNT(folders); i++) {
        AUTO_FREE char *folder = mem_printf("%s/%s", path, folders[i]);
        if ((r = path_make_directories(folder, 0755, err)) < 0)
            return r;
    }
    if (!lock(fd, path)) {
        return errno != EWOULDBLOCK
                   ? error_errno(err, -errno, "Failed to lock the image store '%s'", path)
                   : error_set(err, -EAGAIN,
                               "Images are removed from the image store '%s' just now", path);
    }
    char *absolute = realpath(path, NULL); // unpacking an archive changes directory
    if (absolute == NULL)
        return error_errno(err, -errno, "Failed to open the image store '%s'", path);
    *store = (struct image_store){.path = mem_strdup(absolute), .lock_fd = TAKE_FD(fd)};
    free(absolute);
    return 0;
}

void image_store_close(struct image_store *store)
{
    for (unsigned i = 0; i < staged_count; i++) {
        AUTO_FREE char *left = mem_printf("%s/staging/%016llx-%u", store->path, staged_mark, i);
        path_remove_tree(left, NULL);
    }
    if (claims != NULL)
        unlink(claims);
    mem_free(TAKE_PTR(claims));
    fd_close_at(&claims_fd);
    claims_fd = -1;
    fd_close_at(&store->lock_fd);
    store->lock_fd = -1;
    mem_free(TAKE_PTR(store->path));
}

// ---- pruning during pulls ----

// A lock that is held only briefly. A prune holds it exclusively while it chooses what to remove
// and moves that away. Others hold it shared while nothing may be removed.
static int lock_removal(const struct image_store *store, int how, int *ret_fd, struct error *err)
{
    AUTO_FREE char *folder = mem_printf("%s/layers", store->path);
    AUTO_CLOSE int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int r = fd < 0 ? -1 : flock(fd, how);
    while (r < 0 && errno == EINTR)
        r = flock(fd, how);
    if (r < 0)
        return error_errno(err, -errno, "Failed to lock '%s'", folder);
    *ret_fd = TAKE_FD(fd);
    return 0;
}

// Creates this process's file of claims. The lock on it shows that the process is alive.
static int open_claims(const struct image_store *store, struct error *err)
{
    if (claims_fd >= 0)
        return 0;
    AUTO_FREE char *path = mem_printf("%s/staging/" CLAIMS "XXXXXX", store->path);
    claims_fd = mkostemp(path, O_CLOEXEC);
    if (claims_fd < 0 || flock(claims_fd, LOCK_EX | LOCK_NB) < 0)
        return error_errno(err, -errno, "Failed to create '%s'", path);
    claims = TAKE_PTR(path);
    return 0;
}

// Protects a file in images/, layers/ or configs/ from pruning.
static int claim(const struct image_store *store, const char *name, struct error *err)
{
    AUTO_CLOSE int removal_fd = -1;
    int r = lock_removal(store, LOCK_SH, &removal_fd, err);
    if (r == 0)
        r = open_claims(store, err);
    if (r == 0 && dprintf(claims_fd, "%s\n", name) < 0)
        r = error_errno(err, -errno, "Failed to write '%s'", claims);
    return r;
}

// ---- paths ----

// Drops "sha256:", because overlayfs separates layer names with colons.
static const char *digits_of(const char *digest)
{
    const char *colon = strchr(digest, ':');
    return colon != NULL ? colon + 1 : digest;
}

int image_store_claim(const struct image_store *store, const char *digest, struct error *err)
{
    return claim(store, digits_of(digest), err);
}

const char *image_store_layer(const struct image_store *store, const char *digest,
                              struct arena *arena)
{
    return arena_printf(arena, "%s/layers/%s", store->path, digits_of(digest));
}

const char *image_store_config(const struct image_store *store, const char *digest,
                               struct arena *arena)
{
    return arena_printf(arena, "%s/configs/%s", store->path, digits_of(digest));
}

const char *image_store_stage(const struct image_store *store, struct arena *arena)
{
    if (staged_count == 0)
        CHECK(getrandom(&staged_mark, sizeof(staged_mark), 0) == sizeof(staged_mark));
    return arena_printf(arena, "%s/staging/%016llx-%u", store->path, staged_mark, staged_count++);
}

bool image_store_has_layer(const struct image_store *store, const char *digest,
                           bool *ret_was_damaged)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *layer = image_store_layer(store, digest, arena);
    struct stat there;
    *ret_was_damaged = false;
    if (stat(layer, &there) < 0)
        return false;
    if (image_tally_is_whole(layer))
        return true;
    // If this fails, the image is still not used: image_store_read finds the layer damaged.
    (void)rename(layer, arena_printf(arena, "%s.%llu", layer, (unsigned long long)there.st_ino));
    *ret_was_damaged = true;
    return false;
}

int image_store_put(const char *staged, const char *place, struct error *err)
{
    AUTO_CLOSE int fd = open(staged, O_RDONLY | O_CLOEXEC);
    struct stat there;
    if (fd >= 0 && fstat(fd, &there) == 0 && S_ISDIR(there.st_mode))
        image_tally_note(staged);
    if (fd < 0 || syncfs(fd) < 0)
        return error_errno(err, -errno, "Failed to write '%s' to disk", staged);
    if (rename(staged, place) == 0)
        return 0;
    if (errno == EEXIST || errno == ENOTEMPTY)
        return path_remove_tree(staged, err);
    return error_errno(err, -errno, "Failed to move '%s' to '%s'", staged, place);
}

// ---- records ----

static void hash_text(EVP_MD_CTX *hash, const char *text)
{
    EVP_DigestUpdate(hash, text, strlen(text) + 1);
}

// A name that is too long for a file is shortened, and its digest is appended to keep it unique.
static char *record_path(const struct image_store *store, const char *name)
{
    AUTO_BUF struct buf encoded = BUF_INIT;
    text_percent_encode(&encoded, name);
    if (encoded.size <= RECORD_NAME_MAX)
        return mem_printf("%s/images/%s", store->path, encoded.data != NULL ? encoded.data : "");
    char digest[DIGEST_SIZE];
    EVP_MD_CTX *hash = EVP_MD_CTX_new();
    EVP_DigestInit_ex(hash, EVP_sha256(), NULL);
    hash_text(hash, name);
    digest_put(hash, digest);
    EVP_MD_CTX_free(hash);
    return mem_printf("%s/images/%.100s~%s", store->path, encoded.data, digits_of(digest));
}

// Returns an id that distinguishes versions of an image with the same name.
static const char *id_of(const Meseta__StoredImage *image, struct arena *arena)
{
    char digest[DIGEST_SIZE];
    EVP_MD_CTX *hash = EVP_MD_CTX_new();
    EVP_DigestInit_ex(hash, EVP_sha256(), NULL);
    hash_text(hash, image->config);
    for (size_t i = 0; i < image->n_layers; i++)
        hash_text(hash, image->layers[i]);
    digest_put(hash, digest);
    EVP_MD_CTX_free(hash);
    return arena_strndup(arena, digits_of(digest), ID_SIZE);
}

static int read_record(const char *path, struct arena *arena, Meseta__StoredImage **ret_image,
                       struct error *err)
{
    AUTO_FREE char *text = NULL;
    size_t size;
    ProtobufCMessage *message = NULL;
    int r = file_read(path, RECORD_SIZE_MAX, &text, &size, err);
    if (r == 0)
        r = wire_json_decode(&meseta__stored_image__descriptor, arena, text, size, &message, err);
    if (r == 0)
        *ret_image = (Meseta__StoredImage *)(void *)message;
    return r;
}

// Keeps the old record as NAME@ID, because containers may still use that version.
static int keep_former(const char *path, const Meseta__StoredImage *image, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Meseta__StoredImage *former = NULL;
    if (read_record(path, arena, &former, NULL) != 0)
        return 0;
    const char *id = id_of(former, arena);
    AUTO_FREE char *aside = mem_printf("%s@%s", path, id);
    return strcmp(id, id_of(image, arena)) != 0 && link(path, aside) < 0 && errno != EEXIST
               ? error_errno(err, -errno, "Failed to create '%s'", aside)
               : 0;
}

int image_store_write(const struct image_store *store, const Meseta__StoredImage *image,
                      struct error *err)
{
    AUTO_BUF struct buf text = BUF_INIT;
    AUTO_FREE char *path = record_path(store, image->name);
    AUTO_CLOSE int removal_fd = -1;
    int r = claim(store, strrchr(path, '/') + 1, err);
    if (r == 0)
        r = lock_removal(store, LOCK_SH, &removal_fd, err);
    if (r == 0)
        r = keep_former(path, image, err);
    if (r < 0)
        return r;
    wire_json_encode(&image->base, &text);
    return file_replace(path, text.data, text.size, 0600, err);
}

static bool is_there(const struct image_store *store, const Meseta__StoredImage *image)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    bool is_whole = access(image_store_config(store, image->config, arena), F_OK) == 0;
    for (size_t i = 0; i < image->n_layers && is_whole; i++)
        is_whole = image_tally_is_whole(image_store_layer(store, image->layers[i], arena));
    return is_whole;
}

int image_store_read(const struct image_store *store, const char *name, struct arena *arena,
                     Meseta__StoredImage **ret_image, struct error *err)
{
    AUTO_FREE char *path = record_path(store, name);
    Meseta__StoredImage *image = NULL;
    int r = read_record(path, arena, &image, err);
    if (r != 0)
        return r;
    if (!is_there(store, image))
        return error_set(err, -ENOENT, "A part of the image '%s' is missing", name);
    *ret_image = image;
    return 0;
}

int image_store_add_pinned(const struct image_store *store, const char *name, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Meseta__StoredImage *image = NULL;
    const char *at = strchr(name, '@');
    if (at == NULL || image_store_read(store, name, arena, &image, NULL) == 0)
        return 0;
    if (image_store_read(store, arena_strndup(arena, name, (size_t)(at - name)), arena, &image,
                         NULL) != 0 ||
        !text_is_equal(image->digest, at + 1))
        return 0;
    image->name = arena_strdup(arena, name);
    return image_store_write(store, image, err);
}

int image_store_describe(const struct image_store *store, const char *name, struct arena *arena,
                         Meseta__BroughtImage **ret_image, struct error *err)
{
    Meseta__StoredImage *stored = NULL;
    AUTO_FREE char *text = NULL;
    size_t size;
    ProtobufCMessage *message = NULL;
    AUTO_CLOSE int removal_fd = -1;
    int r = lock_removal(store, LOCK_SH, &removal_fd, err);
    if (r == 0)
        r = image_store_read(store, name, arena, &stored, err);
    if (r == 0)
        r = file_read(image_store_config(store, stored->config, arena), CONFIG_SIZE_MAX, &text,
                      &size, err);
    if (r == 0)
        r = wire_json_decode(&meseta__image_config__descriptor, arena, text, size, &message, err);
    if (r != 0)
        return error_wrap(err, r, "The configuration of the image '%s' cannot be read", name);
    Meseta__BroughtImage *image = WIRE_NEW(arena, Meseta__BroughtImage, meseta__brought_image);
    image->runtime = ((Meseta__ImageConfig *)(void *)message)->config;
    image->misfit = (char *)(uintptr_t)platform_find_misfit((const void *)message, arena);
    image->digest = stored->digest;
    image->id = (char *)(uintptr_t)id_of(stored, arena);
    struct image_mark mark = image_use_read_mark(store->path);
    image->has_mark_file = image->has_mark_time = true;
    image->mark_file = mark.file;
    image->mark_time = mark.time_ns;
    image->has_is_private = image->is_private = stored->is_private;
    image->n_layers = stored->n_layers;
    image->layers = arena_calloc(arena, stored->n_layers + 1, sizeof(char *));
    for (size_t i = 0; i < stored->n_layers; i++)
        image->layers[i] = (char *)(uintptr_t)digits_of(stored->layers[i]);
    *ret_image = image;
    return 0;
}

static int compare_images(const void *a, const void *b)
{
    const Meseta__StoredImage *const *left = a;
    const Meseta__StoredImage *const *right = b;
    return strcmp((*left)->name, (*right)->name);
}

int image_store_list(const struct image_store *store, struct arena *arena,
                     Meseta__StoredImage ***ret_images, size_t *ret_count, struct error *err)
{
    AUTO_FREE char *folder = mem_printf("%s/images", store->path);
    Meseta__StoredImage **images = NULL;
    size_t count = 0;
    DIR *dir = opendir(folder);
    if (dir == NULL)
        return error_errno(err, -errno, "Failed to read '%s'", folder);
    for (struct dirent *entry; (entry = readdir(dir)) != NULL;) {
        AUTO_FREE char *path = mem_printf("%s/%s", folder, entry->d_name);
        Meseta__StoredImage *image = NULL;
        // Skip old versions, and files that are not valid records, such as one cut short by a
        // crash.
        if (entry->d_name[0] == '.' || strchr(entry->d_name, '@') != NULL ||
            read_record(path, arena, &image, NULL) != 0)
            continue;
        images = mem_realloc_array(images, count + 1, sizeof(*images));
        images[count++] = image;
    }
    closedir(dir);
    if (count > 0)
        qsort(images, count, sizeof(*images), compare_images);
    *ret_images = arena_dup(arena, images, count * sizeof(*images));
    *ret_count = count;
    mem_free(images);
    return 0;
}

// ---- images in use ----

int image_store_add_agent(const struct image_store *store, const char *places, struct error *err)
{
    struct stat there;
    if (stat(places, &there) < 0)
        return error_errno(err, -errno, "Failed to look at '%s'", places);
    AUTO_FREE char *link =
        mem_printf("%s/agents/%llx-%llx", store->path, (unsigned long long)there.st_dev,
                   (unsigned long long)there.st_ino);
    char target[PATH_MAX];
    ssize_t size = readlink(link, target, sizeof(target) - 1);
    target[size > 0 ? size : 0] = '\0';
    if (strcmp(target, places) == 0)
        return 0;
    if (size > 0)
        unlink(link); // it points to an old directory
    return symlink(places, link) < 0 && errno != EEXIST
               ? error_errno(err, -errno, "Failed to create '%s'", link)
               : 0;
}

static void walk_uses(const struct image_store *store, image_use_fn *found, void *ctx)
{
    AUTO_FREE char *folder = mem_printf("%s/agents", store->path);
    AUTO_DIR DIR *dir = opendir(folder);
    DIRECTORY_FOREACH (dir, entry) {
        AUTO_FREE char *places = mem_printf("%s/%s", folder, entry->d_name);
        if (entry->d_name[0] != '.' && image_use_list(places, found, ctx) == -ENOENT)
            unlink(places); // that agent's work directory is gone
    }
}

struct count {
    const char *id, *name;
    struct map uses; // each is found twice if its agent's work directory can be seen from here
};

static void count_use(void *ctx, const char *use, const char *id, const char *name)
{
    struct count *count = ctx;
    if (strcmp(id, count->id) == 0 && strcmp(name, count->name) == 0)
        map_put(&count->uses, use, count);
}

size_t image_store_count_uses(const struct image_store *store, const Meseta__StoredImage *image)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct count count = {.id = id_of(image, arena), .name = image->name};
    walk_uses(store, count_use, &count);
    size_t uses = count.uses.count;
    map_free(&count.uses);
    return uses;
}

// ---- removal ----

// The file names that a prune keeps: `names` in images/, `parts` in layers/ and configs/.
struct kept {
    const struct image_store *store;
    struct arena *arena;
    struct map names, parts;
};

// Keeps an image with its layers and configuration. `id` selects an older version, or is NULL.
static void keep(void *ctx, const char *use, const char *id, const char *name)
{
    struct kept *kept = ctx;
    (void)use;
    AUTO_FREE char *path = record_path(kept->store, name);
    AUTO_FREE char *former = id != NULL ? mem_printf("%s@%s", path, id) : NULL;
    const char *found = former != NULL && access(former, F_OK) == 0 ? former : path;
    Meseta__StoredImage *image = NULL;
    if (read_record(found, kept->arena, &image, NULL) != 0)
        return;
    map_put(&kept->names, strrchr(found, '/') + 1, image);
    map_put(&kept->parts, digits_of(image->config), image);
    for (size_t i = 0; i < image->n_layers; i++)
        map_put(&kept->parts, digits_of(image->layers[i]), image);
}

// Keeps everything that running pulls have claimed.
static void keep_claims(struct kept *kept)
{
    AUTO_FREE char *folder = mem_printf("%s/staging", kept->store->path);
    AUTO_DIR DIR *dir = opendir(folder);
    DIRECTORY_FOREACH (dir, entry) {
        AUTO_FREE char *path = mem_printf("%s/%s", folder, entry->d_name);
        AUTO_FREE char *text = NULL;
        size_t size;
        if (!text_starts_with(entry->d_name, CLAIMS))
            continue;
        AUTO_CLOSE int fd = open(path, O_RDONLY | O_CLOEXEC);
        if (fd < 0 || flock(fd, LOCK_SH | LOCK_NB) == 0) {
            unlink(path); // its process was killed
            continue;
        }
        if (file_read(path, RECORD_SIZE_MAX, &text, &size, NULL) < 0)
            continue;
        char *rest = text;
        for (char *name; (name = strsep(&rest, "\n")) != NULL;) {
            map_put(&kept->names, name, kept);
            map_put(&kept->parts, name, kept);
        }
    }
}

// Moves everything that is not kept to staging/, which is quicker than deleting it.
// Apache Mesos keeps its layers in the same folder. They stay while its list of images does:
// containers that it started may use them, and it fails if a listed one is missing.
static bool is_mesos_layer(const struct image_store *store, const char *name, struct arena *arena)
{
    return access(arena_printf(arena, "%s/storedImages", store->path), F_OK) == 0 &&
           (strchr(name, ':') != NULL ||
            access(arena_printf(arena, "%s/layers/%s/json", store->path, name), F_OK) == 0);
}

static void take_others(const struct image_store *store, const char *folder, const struct map *kept,
                        int *result, struct error *err)
{
    AUTO_FREE char *path = mem_printf("%s/%s", store->path, folder);
    AUTO_DIR DIR *dir = opendir(path);
    DIRECTORY_FOREACH (dir, entry) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        bool is_layer = strcmp(folder, "layers") == 0;
        // A damaged layer stays as long as the one that replaced it.
        const char *key = is_layer
                              ? arena_strndup(arena, entry->d_name, strcspn(entry->d_name, "."))
                              : entry->d_name;
        if (map_has(kept, key) || (is_layer && is_mesos_layer(store, entry->d_name, arena)))
            continue;
        AUTO_FREE char *one = mem_printf("%s/%s", path, entry->d_name);
        if (rename(one, image_store_stage(store, arena)) < 0)
            *result = error_errno(err, -errno, "Failed to remove '%s'", one);
    }
}

int image_store_prune(const struct image_store *store, const char *const *names, size_t name_count,
                      struct error *err)
{
    struct kept kept = {.store = store, .arena = arena_new(0, 0)};
    // Renew the mark first, so that an agent that notes a use later sees the change (image_use.h).
    AUTO_FREE char *mark = mem_printf("%s/" IMAGE_USE_MARK, store->path);
    AUTO_CLOSE int removal_fd = -1;
    int result = lock_removal(store, LOCK_EX, &removal_fd, err);
    if (result == 0)
        result = file_replace(mark, "", 0, 0600, err);
    if (result == 0) {
        for (size_t i = 0; i < name_count; i++)
            keep(&kept, NULL, NULL, names[i]);
        walk_uses(store, keep, &kept);
        keep_claims(&kept);
        // Names go first: a crash in between leaves no image without its layers.
        take_others(store, "images", &kept.names, &result, err);
        take_others(store, "layers", &kept.parts, &result, err);
        take_others(store, "configs", &kept.parts, &result, err);
    }
    map_free(&kept.names);
    map_free(&kept.parts);
    arena_free(kept.arena);
    return result; // image_store_close deletes what was moved
}
