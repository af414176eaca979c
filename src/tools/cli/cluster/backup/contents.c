// SPDX-License-Identifier: Apache-2.0

#include "cli/cluster/backup/contents.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "access/access.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "membership/membership.h"
#include "wire/json_tree.h"

#define STATE_SIZE_MAX (UINT64_C(2) << 30)

struct source {
    struct contents *contents;
    struct arena *arena;
    const char *directory; // NULL: the parts are in the archive
};

static int load(const struct source *s, const char *name, uint64_t size_max, struct arena *arena,
                char **ret_data, size_t *ret_size, struct error *err)
{
    const struct archive *a = &s->contents->archive;
    const struct archive_part *part = archive_find(a, name);
    if (part != NULL) {
        *ret_size = (size_t)part->size;
        return archive_load(a, part, size_max, arena, ret_data, err);
    }
    AUTO_FREE char *data = NULL;
    int r = s->directory == NULL ? -ENOENT
                                 : file_read(arena_printf(arena, "%s/%s", s->directory, name),
                                             (size_t)size_max, &data, ret_size, NULL);
    if (r < 0)
        return r == -ENOENT ? error_set(err, r, "it lacks %s", name)
                            : error_errno(err, r, "its %s cannot be read", name);
    *ret_data = arena_dup(arena, data, *ret_size + 1);
    return 0;
}

static int read_state(const struct source *s, const char *name, struct backup *ret_backup,
                      struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct stat log;
    char *data = NULL;
    size_t size = 0;
    if (s->directory != NULL &&
        stat(arena_printf(arena, "%s/%s-wal", s->directory, name), &log) == 0 && log.st_size > 0)
        return error_set(err, -EBADMSG, "its %s lacks the changes in %s-wal", name, name);
    int r = load(s, name, STATE_SIZE_MAX, arena, &data, &size, err);
    if (r < 0)
        return r;
    if (backup_read(data, size, s->arena, ret_backup, err) != 0 ||
        backup_check_kind(ret_backup->kind, backup_kind_of_name(name), err) != 0 ||
        backup_check_format(ret_backup, err) < 0)
        return error_wrap(err, -EBADMSG, "its %s", name);
    return 0;
}

static int check_manifest(const struct source *s, struct error *err)
{
    struct json_tree *manifest;
    char *text = NULL;
    size_t size = 0;
    int r = load(s, PART_MANIFEST, PKI_TEXT_SIZE_MAX, s->arena, &text, &size, err);
    if (r < 0)
        return r;
    if (json_tree_read(s->arena, text, size, &manifest, NULL) < 0 ||
        json_tree_integer(manifest, "format") < 1)
        return error_set(err, -EBADMSG, "it is no file of `mesos cluster backup`");
    if (json_tree_integer(manifest, "format") > CONTENTS_FORMAT)
        return error_set(err, -EBADMSG, "it needs a later release of Meseta, such as %.40s",
                         json_tree_text(manifest, "release"));
    return 0;
}

static int read_members(struct contents *c, struct error *err)
{
    int r = 0;
    c->access = access_new();
    for (size_t i = 0; r == 0 && i < c->registry.content.count; i++) {
        const struct store_item *item = &c->registry.content.items[i];
        if (text_starts_with(item->key, ACCESS_KEY_PREFIX))
            r = access_load(c->access, item->key, item->value, item->size, err);
    }
    if (r < 0 || access_loaded(c->access, err) < 0)
        return error_wrap(err, -EBADMSG, "its members cannot be read");
    if (access_cluster(c->access) == NULL || access_cluster(c->access)->is_locking)
        return error_set(err, -EBADMSG, "it is of an open cluster, so use `mesos group restore`");
    return 0;
}

static int read_master(const struct source *s, struct error *err)
{
    struct contents *c = s->contents;
    char *key = NULL, *certificate = NULL, *roster = NULL, fingerprint[PKI_FINGERPRINT_SIZE];
    struct pki_facts facts;
    size_t size = 0;
    int r = load(s, PART_MEMBER "master/" MEMBERSHIP_KEY, PKI_TEXT_SIZE_MAX, s->arena, &key, &size,
                 err);
    if (r == 0)
        r = load(s, PART_MEMBER "master/" MEMBERSHIP_CERTIFICATE, PKI_TEXT_SIZE_MAX, s->arena,
                 &certificate, &size, err);
    if (r == 0)
        r = load(s, PART_MEMBER MEMBERSHIP_ROSTER, ROSTER_SIZE_MAX, s->arena, &roster, &size, err);
    if (r != 0)
        return r;
    if (roster_parse(roster, size, &c->roster, NULL) < 0 ||
        pki_fingerprint(key, fingerprint, NULL) < 0 ||
        pki_read_certificate(certificate, &facts, NULL) < 0 || strcmp(facts.key, fingerprint) != 0)
        return error_set(err, -EBADMSG, "its mesos-member is damaged");
    c->key = key;
    c->certificate = certificate;
    c->master = arena_strdup(s->arena, facts.name);
    return 0;
}

// Checks that the parts are of one cluster. Those of a directory may have been mixed up.
static int check_one_cluster(const struct contents *c, struct error *err)
{
    bool shares_master = false;
    if (c->has_service && backup_is_foreign(&c->service, &c->registry.cluster))
        return error_set(err, -EBADMSG, "its " PART_SERVICE " is of another cluster");
    MAP_FOREACH (access_table(c->access, ACCESS_MACHINES), entry) {
        const Meseta__Access__Machine *machine = entry->value;
        if (machine->n_hosts == 0 || (machine->master != NULL && machine->address == NULL))
            return error_set(err, -EBADMSG, "its machine %s has no address", machine->name);
        shares_master |= machine->master != NULL &&
                         roster_find_master(c->roster, machine->master->fingerprint) != NULL;
    }
    return shares_master ? 0 : error_set(err, -EBADMSG, "its mesos-member is of another cluster");
}

static int read_parts(const struct source *s, struct error *err)
{
    struct contents *c = s->contents;
    int r = read_state(s, PART_REGISTRY, &c->registry, err);
    if (r != 0)
        return r;
    r = read_state(s, PART_SERVICE, &c->service, err);
    c->has_service = r == 0;
    if (r == 0 || r == -ENOENT)
        r = read_members(c, err);
    if (r == 0)
        r = read_master(s, err);
    return r != 0 ? r : check_one_cluster(c, err);
}

int contents_read_file(int fd, struct arena *arena, struct contents *c, struct error *err)
{
    const struct source s = {.contents = c, .arena = arena};
    c->archive.fd = fd;
    int r = archive_read(fd, arena, &c->archive, err);
    if (r == 0)
        r = check_manifest(&s, err);
    return r != 0 ? r : read_parts(&s, err);
}

int contents_read(const char *path, struct arena *arena, struct contents *c, struct error *err)
{
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    struct stat file;
    if (fd < 0 || fstat(fd, &file) < 0)
        return error_errno(err, -errno, "it cannot be read");
    if (S_ISDIR(file.st_mode))
        return read_parts(&(struct source){.contents = c, .arena = arena, .directory = path}, err);
    if (!S_ISREG(file.st_mode))
        return error_set(err, -EBADMSG, "it is no regular file");
    return contents_read_file(TAKE_FD(fd), arena, c, err);
}

void contents_free(struct contents *c)
{
    fd_close_at(&c->archive.fd);
    c->access = access_free(c->access);
    c->roster = roster_free(c->roster);
}
