// SPDX-License-Identifier: Apache-2.0
//
// Files and directories that travel to the nodes as stored secrets.

#include <errno.h>

#include "compose/apps.h"
#include "model/file_bundle.h"

enum { UPLOAD_SIZE_MAX = 512 * 1024, UPLOADS_MAX = 200 };

static void add_secret(struct compose *c, struct compose_secret secret)
{
    secret.next = c->stack->secrets;
    c->stack->secrets = arena_dup(c->arena, &secret, sizeof(secret));
}

void compose_need_secret(struct compose *c, const char *name)
{
    for (const struct compose_secret *one = c->stack->secrets; one != NULL; one = one->next)
        if (strcmp(one->name, name) == 0)
            return;
    add_secret(c, (struct compose_secret){.name = name});
}

static void upload(struct compose *c, struct json_tree *volume, const char *data, size_t size)
{
    const char *label =
        compose_make_id(c->arena, basename(json_tree_text(volume, "containerPath")));
    const char *stem = arena_printf(c->arena, "compose.%s.%.40s.", c->stack->name, label);
    size_t count = 0;
    for (const struct compose_secret *one = c->stack->secrets; one != NULL; one = one->next) {
        if (one->data != NULL && one->size == size && strcmp(one->stem, stem) == 0 &&
            memcmp(one->data, data, size) == 0) {
            compose_set_text(c, volume, "secret", one->name);
            return;
        }
        count += one->data != NULL;
    }
    if (count >= UPLOADS_MAX || size > UPLOAD_SIZE_MAX) {
        REFUSE(c, volume,
               "a stack may upload %d files or directories of %d KiB each. Put the rest into the "
               "image",
               UPLOADS_MAX, UPLOAD_SIZE_MAX / 1024);
        return;
    }
    const char *name = arena_printf(c->arena, "%s%zu", stem, count);
    add_secret(c, (struct compose_secret){.name = name,
                                          .stem = stem,
                                          .data = size > 0 ? arena_dup(c->arena, data, size) : "",
                                          .size = size});
    compose_set_text(c, volume, "secret", name);
}

void compose_upload_text(struct compose *c, struct json_tree *volume, const char *text)
{
    upload(c, volume, text, strlen(text));
}

// ---- files and directories ----

struct packer {
    struct arena *arena;
    const struct compose_disk *disk;
    const char *top;
    struct buf bundle;
    struct error err;
};

static int read_content(struct packer *p, const char *path, const struct compose_file *file,
                        struct bundle_entry *entry)
{
    if (file->type != COMPOSE_FILE)
        return error_set(&p->err, -EINVAL, "%s %s", path,
                         file->type == COMPOSE_MISSING ? "does not exist. Create it"
                                                       : "is no regular file. Remove it");
    entry->kind = file->is_executable ? BUNDLE_PROGRAM : BUNDLE_FILE;
    return p->disk->read(p->arena, path, UPLOAD_SIZE_MAX, &entry->data, &entry->size, &p->err);
}

// A link in a mounted directory would be resolved in the container. Following it here could upload
// a file that the user never meant to share.
static int pack_directory(struct packer *p, const char *path, const struct compose_file *directory)
{
    int r = 0;
    for (size_t i = 0; r == 0 && i < directory->name_count; i++) {
        const char *inner = compose_clean_path(p->arena, path, directory->names[i]);
        struct bundle_entry entry = {.kind = BUNDLE_DIRECTORY,
                                     .path = compose_path_within(inner, p->top)};
        struct compose_file file;
        if (entry.path == NULL || strcmp(directory->names[i], ".git") == 0)
            continue;
        r = p->disk->stat(p->arena, inner, &file, &p->err);
        if (r == 0 && file.is_link)
            r = error_set(&p->err, -ELOOP, "%s is a symbolic link. Replace it by a copy", inner);
        if (r == 0 && file.type != COMPOSE_DIRECTORY)
            r = read_content(p, inner, &file, &entry);
        if (r != 0)
            return r;
        bundle_put(&p->bundle, entry);
        r = p->bundle.size > UPLOAD_SIZE_MAX ? -EFBIG : pack_directory(p, inner, &file);
    }
    return r;
}

void compose_upload_path(struct compose *c, struct json_tree *volume, const char *path,
                         bool is_secret)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct packer p = {.arena = arena, .disk = c->input->disk, .top = path};
    struct bundle_entry entry = {.kind = BUNDLE_FILE, .data = ""};
    struct compose_file file;
    int r = p.disk->stat(arena, path, &file, &p.err);
    if (r == 0)
        r = file.type == COMPOSE_DIRECTORY ? pack_directory(&p, path, &file)
                                           : read_content(&p, path, &file, &entry);
    if (r == -EFBIG) {
        REFUSE(c, volume,
               "%s has more than %d KiB. Put it into the image, or into a volume by `mesos volume "
               "import`",
               path, UPLOAD_SIZE_MAX / 1024);
    } else if (r != 0) {
        REFUSE(c, volume, "%s%s", p.err.text,
               is_secret ? ", or use `mesos secret set` and 'external: true'" : "");
    } else if (file.type == COMPOSE_DIRECTORY) {
        upload(c, volume, p.bundle.size > 0 ? p.bundle.data : "", p.bundle.size);
        compose_set_true(c, volume, "directory");
    } else {
        upload(c, volume, entry.data, entry.size);
        if (file.is_executable)
            compose_set_text(c, volume, "fileMode", "0555");
    }
    buf_free(&p.bundle);
}
