// SPDX-License-Identifier: Apache-2.0

#include "container/image/stack.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/image/digest.h"
#include "container/image/layer.h"
#include "container/image/manifest.h"
#include "container/image_attributes.h"

// A directory of the new layer.
struct directory {
    const char *path;   // within the image: "/var/tmp"
    const char *source; // the directory in a layer whose attributes it gets
};

// The new layer's directories, parents first.
struct plan {
    struct arena *arena;
    struct directory *directories;
    size_t count;
};

// ---- finding directories that would lose their attributes ----

// Finds the versions of the directory `name` in `parents`, down to a layer that removes it. Both
// lists start at the top.
static size_t find_children(const char *const *parents, size_t parent_count, const char *name,
                            struct arena *arena, const char **children)
{
    size_t count = 0;
    for (size_t i = 0; i < parent_count; i++) {
        const char *path = arena_printf(arena, "%s/%s", parents[i], name);
        struct stat there;
        bool is_there = lstat(path, &there) == 0;
        if (is_there && !S_ISDIR(there.st_mode))
            break;
        if (is_there)
            children[count++] = path;
        if (layer_has_whiteout_file(parents[i], name))
            break;
    }
    return count;
}

// Counts the versions of a directory whose contents can be seen.
static size_t count_visible(const char *const *versions, size_t count)
{
    size_t visible = 0;
    while (visible < count && (visible == 0 || !layer_is_opaque(versions[visible - 1])))
        visible++;
    return visible;
}

static void list_directories(const char *path, struct map *names)
{
    AUTO_DIR DIR *dir = opendir(path);
    DIRECTORY_FOREACH (dir, entry)
        if (entry->d_type == DT_DIR || entry->d_type == DT_UNKNOWN)
            map_put(names, entry->d_name, NULL);
}

static bool look_alike(const char *a, const char *b)
{
    struct stat x, y;
    return lstat(a, &x) == 0 && lstat(b, &y) == 0 && x.st_mode == y.st_mode &&
           x.st_uid == y.st_uid && x.st_gid == y.st_gid;
}

// Plans the children of the directory `path`, which consists of `parts`. It enters only directories
// that several layers have, and follows no link.
static void plan_children(struct plan *plan, const char *path, const char *const *parts,
                          size_t part_count)
{
    struct map names = MAP_INIT;
    for (size_t i = 0; i + 1 < part_count; i++)
        list_directories(parts[i], &names);
    MAP_FOREACH (&names, name) {
        AUTO_ARENA struct arena *arena = arena_new(0, 0);
        const char **children = arena_calloc(arena, part_count, sizeof(*children));
        size_t count = find_children(parts, part_count, name->key, arena, children);
        if (count < 2)
            continue;
        size_t source = 0, before = plan->count;
        while (source + 1 < count && layer_is_implied(children[source]))
            source++;
        const char *child = arena_printf(plan->arena, "%s/%s", path, name->key);
        plan->directories =
            mem_realloc_array(plan->directories, before + 1, sizeof(*plan->directories));
        plan->directories[plan->count++] =
            (struct directory){child, arena_strdup(plan->arena, children[source])};
        plan_children(plan, child, children, count_visible(children, count));
        if (plan->count == before + 1 && look_alike(children[0], children[source]))
            plan->count = before; // neither it nor a directory in it needs the new layer
    }
    map_free(&names);
}

// ---- making the layer ----

static void copy_attributes(const char *from, const char *to)
{
    static char names[XATTR_LIST_MAX], value[XATTR_SIZE_MAX];
    ssize_t size = llistxattr(from, names, sizeof(names));
    for (const char *at = names; size > 0 && at < names + size; at += strlen(at) + 1) {
        ssize_t value_size = lgetxattr(from, at, value, sizeof(value));
        if (value_size >= 0 && !text_starts_with(at, IMAGE_ATTRIBUTE_PREFIX))
            (void)lsetxattr(to, at, value, (size_t)value_size, 0);
    }
}

static int make_directories(const struct plan *plan, const char *root, struct error *err)
{
    if (mkdir(root, 0755) < 0)
        return error_errno(err, -errno, "Failed to create '%s'", root);
    for (size_t i = 0; i < plan->count; i++) {
        AUTO_FREE char *path = mem_printf("%s%s", root, plan->directories[i].path);
        if (mkdir(path, 0755) < 0)
            return error_errno(err, -errno, "Failed to create '%s'", path);
    }
    // Attributes come last, or children would inherit a default ACL and change their parent's time.
    for (size_t i = 0; i < plan->count; i++) {
        AUTO_FREE char *path = mem_printf("%s%s", root, plan->directories[i].path);
        struct stat there;
        if (lstat(plan->directories[i].source, &there) < 0 ||
            chown(path, there.st_uid, there.st_gid) < 0 || chmod(path, there.st_mode & 07777) < 0 ||
            utimensat(AT_FDCWD, path, (struct timespec[]){there.st_atim, there.st_mtim}, 0) < 0)
            return error_errno(err, -errno, "Failed to set the attributes of '%s'", path);
        copy_attributes(plan->directories[i].source, path);
    }
    return 0;
}

// The layers below determine the new one, so their digests make up its name.
static const char *name_layer(const char *const *layers, size_t count, struct arena *arena)
{
    char digest[DIGEST_SIZE];
    EVP_MD_CTX *hash = EVP_MD_CTX_new();
    EVP_DigestInit_ex(hash, EVP_sha256(), NULL);
    for (size_t i = 0; i < count; i++)
        EVP_DigestUpdate(hash, layers[i], strlen(layers[i]));
    digest_put(hash, digest);
    EVP_MD_CTX_free(hash);
    return arena_strdup(arena, digest);
}

static int add_layer(const struct image_store *store, const struct plan *plan, const char *digest,
                     struct error *err)
{
    const char *place = image_store_layer(store, digest, plan->arena);
    int r = image_store_claim(store, digest, err);
    bool was_damaged;
    if (r < 0 || image_store_has_layer(store, digest, &was_damaged))
        return r;
    const char *staged = image_store_stage(store, plan->arena);
    r = make_directories(plan, staged, err);
    return r < 0 ? r : image_store_put(staged, place, err);
}

int stack_complete(const struct image_store *store, const char **layers, size_t *count,
                   struct arena *arena, struct error *err)
{
    const char **roots = arena_calloc(arena, *count + 1, sizeof(*roots)); // the topmost first
    for (size_t i = 0; i < *count; i++)
        roots[i] = image_store_layer(store, layers[*count - 1 - i], arena);
    size_t kept = count_visible(roots, *count);
    bool has_implied = false;
    for (size_t i = 0; i + 1 < kept; i++)
        has_implied = has_implied || layer_is_implied(roots[i]);
    memmove(layers, layers + *count - kept, kept * sizeof(*layers));
    *count = kept;
    struct plan plan = {.arena = arena};
    if (has_implied && kept < IMAGE_LAYERS_MAX)
        plan_children(&plan, "", roots, kept);
    int r = 0;
    if (plan.count > 0) {
        layers[(*count)++] = name_layer(layers, kept, arena);
        r = add_layer(store, &plan, layers[kept], err);
    }
    mem_free(plan.directories);
    return r;
}
