// SPDX-License-Identifier: Apache-2.0

#include "cli/cluster/backup/archive.h"

#include <errno.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/compression.h"
#include "base/mem.h"
#include "base/text.h"

enum { BLOCK = 512, PIECE = 64 * 1024, PARTS_MAX = 4096, SUMS_SIZE_MAX = 2 << 20 };

// POSIX' ustar.
struct header {
    char name[100], mode[8], uid[8], gid[8], size[12], time[12], sum[8], type, link[100];
    char magic[6], version[2], user[32], group[32], major[8], minor[8], prefix[155], rest[12];
};
_Static_assert(sizeof(struct header) == BLOCK, "a header is one block");

const char *const archive_settings_roots[] = {
    "etc/mesos",
    "etc/mesos-master",
    "etc/mesos-marathon",
    "etc/mesos-slave",
    "etc/mesos-agent",
    "etc/mesos-door",
    "etc/default/mesos",
    "etc/default/mesos-master",
    "etc/default/mesos-marathon",
    "etc/default/mesos-slave",
    "etc/default/mesos-agent",
    "etc/default/mesos-door",
    NULL,
};

// ---- names ----

static bool stays_inside(const char *name)
{
    for (const char *at = name;; at++) {
        size_t size = strcspn(at, "/");
        if (size == 0 || (size <= 2 && strspn(at, ".") == size))
            return false;
        for (; size > 0; size--, at++)
            if ((unsigned char)*at < ' ' || *at == '\\')
                return false;
        if (*at == '\0')
            return true;
    }
}

static bool has_known_place(const char *name)
{
    static const char *const files[] = {PART_MANIFEST, PART_SERVICE, PART_REGISTRY, PART_SUMS};
    for (size_t i = 0; i < ARRAY_COUNT(files); i++)
        if (strcmp(name, files[i]) == 0)
            return true;
    for (const char *const *root = archive_settings_roots; *root != NULL; root++)
        if (text_starts_with(name, *root) && strchr("/", name[strlen(*root)]) != NULL)
            return true;
    return text_starts_with(name, PART_MEMBER) || text_starts_with(name, PART_USAGE);
}

// Returns how many bytes of the name go into the header's prefix, or -1 if it does not fit.
static int find_split(const char *name)
{
    const struct header *h = NULL;
    size_t size = strlen(name);
    if (size <= sizeof(h->name))
        return 0;
    const char *slash = strchr(name + size - sizeof(h->name) - 1, '/');
    return slash != NULL && (size_t)(slash - name) <= sizeof(h->prefix) ? (int)(slash - name) : -1;
}

bool archive_takes_name(const char *name)
{
    return strlen(name) < ARCHIVE_NAME_SIZE && stays_inside(name) && has_known_place(name) &&
           find_split(name) >= 0;
}

// ---- what both directions use ----

static uint64_t round_up(uint64_t size)
{
    return (size + BLOCK - 1) / BLOCK * BLOCK;
}

static unsigned sum_header(const struct header *h)
{
    struct header copy = *h;
    unsigned sum = 0;
    memset(copy.sum, ' ', sizeof(copy.sum));
    for (size_t i = 0; i < BLOCK; i++)
        sum += ((const unsigned char *)&copy)[i];
    return sum;
}

static EVP_MD_CTX *begin_hash(void)
{
    EVP_MD_CTX *hash = EVP_MD_CTX_new();
    CHECK(hash != NULL && EVP_DigestInit_ex(hash, EVP_sha256(), NULL) == 1);
    return hash;
}

static void end_hash(EVP_MD_CTX *hash, char ret_sum[ARCHIVE_SUM_SIZE])
{
    unsigned char bytes[EVP_MAX_MD_SIZE];
    CHECK(EVP_DigestFinal_ex(hash, bytes, NULL) == 1);
    EVP_MD_CTX_free(hash);
    for (size_t i = 0; i < ARCHIVE_SUM_SIZE / 2; i++)
        text_format(ret_sum + 2 * i, 3, "%02x", bytes[i]);
}

static int write_at(int fd, const void *data, size_t size, uint64_t offset)
{
    for (size_t done = 0; done < size;) {
        ssize_t count = pwrite(fd, (const char *)data + done, size - done, (off_t)(offset + done));
        if (count < 0 && errno != EINTR)
            return -errno;
        done += count > 0 ? (size_t)count : 0;
    }
    return 0;
}

// Reads exactly `size` bytes. Returns -ENODATA if the file ends before.
static int read_at(int fd, void *data, size_t size, uint64_t offset)
{
    for (size_t done = 0; done < size;) {
        ssize_t count = pread(fd, (char *)data + done, size - done, (off_t)(offset + done));
        if (count == 0 || (count < 0 && errno != EINTR))
            return count == 0 ? -ENODATA : -errno;
        done += count > 0 ? (size_t)count : 0;
    }
    return 0;
}

// ---- writing ----

// A number that is too large for octal digits is binary, as GNU tar writes it.
static void put_number(char *field, size_t size, uint64_t value)
{
    if (value >> (3 * (size - 1)) == 0) {
        text_format(field, size, "%0*llo", (int)size - 1, (unsigned long long)value);
        return;
    }
    for (size_t i = size; i-- > 1; value >>= 8)
        field[i] = (char)(value & 0xff);
    field[0] = (char)0x80;
}

void archive_begin_part(struct archive_writer *w)
{
    EVP_MD_CTX_free(w->hash);
    w->hash = begin_hash();
    w->part_size = 0;
    if (w->code == 0 && ftruncate(w->fd, (off_t)w->size) < 0)
        w->code = -errno;
}

int archive_append(void *ctx, const void *data, size_t size)
{
    struct archive_writer *w = ctx;
    if (w->code == 0)
        w->code = write_at(w->fd, data, size, w->size + BLOCK + w->part_size);
    CHECK(EVP_DigestUpdate(w->hash, data, size) == 1);
    w->part_size += size;
    return w->code;
}

static void put_owner(char *field, size_t size, const char *name)
{
    name = name != NULL ? name : "root";
    memcpy(field, name, strnlen(name, size));
}

static void put_header(struct archive_writer *w, char type, const char *name,
                       struct archive_access access)
{
    struct header h = {.type = type, .magic = "ustar", .version = {'0', '0'}};
    CHECK(archive_takes_name(name));
    size_t split = (size_t)find_split(name);
    const char *rest = split > 0 ? name + split + 1 : name;
    memcpy(h.prefix, name, split);
    memcpy(h.name, rest, strnlen(rest, sizeof(h.name)));
    put_number(h.mode, sizeof(h.mode), access.mode & 0777);
    put_owner(h.user, sizeof(h.user), access.user);
    put_owner(h.group, sizeof(h.group), access.group);
    put_number(h.uid, sizeof(h.uid), 0);
    put_number(h.gid, sizeof(h.gid), 0);
    put_number(h.size, sizeof(h.size), w->part_size);
    put_number(h.time, sizeof(h.time), (uint64_t)w->time);
    put_number(h.sum, sizeof(h.sum), sum_header(&h));
    if (w->code == 0)
        w->code = write_at(w->fd, &h, BLOCK, w->size);
    w->size += BLOCK + round_up(w->part_size);
}

static void end_file(struct archive_writer *w, const char *name, struct archive_access access)
{
    char sum[ARCHIVE_SUM_SIZE];
    put_header(w, '0', name, access);
    end_hash(TAKE_PTR(w->hash), sum);
    buf_printf(&w->sums, "%s  %s\n", sum, name);
}

void archive_end_part(struct archive_writer *w, const char *name, unsigned mode)
{
    end_file(w, name, (struct archive_access){.mode = mode});
}

void archive_add_file(struct archive_writer *w, const char *name, struct archive_access access,
                      const void *data, size_t size)
{
    archive_begin_part(w);
    (void)archive_append(w, data, size);
    end_file(w, name, access);
}

void archive_add(struct archive_writer *w, const char *name, unsigned mode, const void *data,
                 size_t size)
{
    archive_add_file(w, name, (struct archive_access){.mode = mode}, data, size);
}

void archive_add_directory(struct archive_writer *w, const char *name, struct archive_access access)
{
    archive_begin_part(w);
    put_header(w, '5', name, access);
}

int archive_finish(struct archive_writer *w)
{
    static const char end[2 * BLOCK];
    AUTO_FREE char *sums = buf_take(&w->sums);
    archive_add(w, PART_SUMS, 0600, sums, strlen(sums));
    if (w->code == 0)
        w->code = write_at(w->fd, end, sizeof(end), w->size);
    if (w->code == 0 && fsync(w->fd) < 0)
        w->code = -errno;
    w->size += sizeof(end);
    return w->code;
}

void archive_writer_free(struct archive_writer *w)
{
    EVP_MD_CTX_free(TAKE_PTR(w->hash));
    buf_free(&w->sums);
}

// ---- reading ----

static int refuse_read(int code, struct error *err)
{
    return code == -ENODATA ? error_set(err, -EBADMSG, "it is cut short")
                            : error_errno(err, code, "it cannot be read");
}

// Returns UINT64_MAX for what is no number, or is absurdly large.
static uint64_t read_number(const char *field, size_t size)
{
    bool is_binary = (unsigned char)field[0] == 0x80;
    uint64_t value = 0;
    size_t i = is_binary;
    for (; i < size && (is_binary || (field[i] >= '0' && field[i] <= '7')); i++) {
        value = is_binary ? value << 8 | (unsigned char)field[i] : value << 3 | (field[i] & 7);
        if (value >> 48 != 0)
            return UINT64_MAX;
    }
    return i > 0 && (i == size || field[i] == '\0' || field[i] == ' ') ? value : UINT64_MAX;
}

static int check_start(int fd, struct error *err)
{
    struct header h = {0};
    ssize_t size = pread(fd, &h, BLOCK, 0);
    if (size <= 0)
        return size < 0 ? refuse_read(-errno, err) : error_set(err, -EBADMSG, "it is empty");
    const char *program = compression_of_data(h.name, sizeof(h.name));
    if (program != NULL)
        return error_set(err, -EBADMSG, "it is compressed, so run `%s%s` on it first",
                         strcmp(program, "zip") == 0 ? "unzip" : program,
                         strcmp(program, "zip") == 0 ? "" : " -d");
    if (memcmp(h.name, "SQLite format 3", 15) == 0)
        return error_set(err, -EBADMSG,
                         "it has only one state, as `mesos group backup` saves it. Give a "
                         "directory with " PART_REGISTRY ", " PART_SERVICE
                         " and a copy of a master's mesos-member");
    if (memcmp(h.magic, "ustar", 5) != 0 && strcmp(h.name, PART_MANIFEST) != 0)
        return error_set(err, -EBADMSG, "it is no file of `mesos cluster backup`");
    return 0;
}

static const char *read_name(const struct header *h, struct arena *arena)
{
    bool has_prefix = memcmp(h->magic, "ustar", 6) == 0 && h->prefix[0] != '\0';
    const char *name =
        arena_printf(arena, "%.*s%s%.*s", has_prefix ? (int)sizeof(h->prefix) : 0, h->prefix,
                     has_prefix ? "/" : "", (int)sizeof(h->name), h->name);
    return text_starts_with(name, "./") ? name + 2 : name;
}

static int hash_part(int fd, struct archive_part *part)
{
    AUTO_FREE char *piece = mem_alloc(PIECE);
    EVP_MD_CTX *hash = begin_hash();
    int r = 0;
    for (uint64_t done = 0; r == 0 && done < part->size; done += PIECE) {
        size_t size = part->size - done < PIECE ? (size_t)(part->size - done) : PIECE;
        r = read_at(fd, piece, size, part->offset + done);
        CHECK(r < 0 || EVP_DigestUpdate(hash, piece, size) == 1);
    }
    end_hash(hash, part->sum);
    return r;
}

static int add_part(struct archive *a, const struct header *h, struct archive_part part,
                    struct error *err)
{
    if (!stays_inside(part.name))
        return error_set(err, -EBADMSG, "it has the path '%s', which leads outside", part.name);
    if (!archive_takes_name(part.name) || (h->type != '0' && h->type != '\0'))
        return error_set(err, -EBADMSG, "it has '%s', which no backup of a cluster has", part.name);
    if (archive_find(a, part.name) != NULL || a->count == PARTS_MAX)
        return error_set(err, -EBADMSG, "it has '%s' twice, or too many files", part.name);
    int r = hash_part(a->fd, &part);
    if (r < 0)
        return refuse_read(r, err);
    a->parts[a->count++] = part;
    return 0;
}

// A backup that was unpacked and packed again has further directories, with a slash at the end.
static void add_directory(struct archive *a, struct archive_part part, struct arena *arena)
{
    part.name = arena_strndup(arena, part.name, strlen(part.name) - text_ends_with(part.name, "/"));
    if (text_starts_with(part.name, PART_SETTINGS) && archive_takes_name(part.name) &&
        a->directory_count < PARTS_MAX)
        a->directories[a->directory_count++] = part;
}

static int read_parts(struct archive *a, struct arena *arena, struct error *err)
{
    static const struct header end;
    struct header h;
    for (uint64_t offset = 0;;) {
        int r = read_at(a->fd, &h, BLOCK, offset);
        if (r < 0)
            return refuse_read(r, err);
        if (memcmp(&h, &end, BLOCK) == 0)
            return 0;
        const struct archive_access access = {
            .mode = read_number(h.mode, sizeof(h.mode)) & 0777,
            .user = arena_printf(arena, "%.*s", (int)sizeof(h.user), h.user),
            .group = arena_printf(arena, "%.*s", (int)sizeof(h.group), h.group)};
        const struct archive_part part = {.name = read_name(&h, arena),
                                          .access = access,
                                          .offset = offset + BLOCK,
                                          .size = read_number(h.size, sizeof(h.size))};
        if (read_number(h.sum, sizeof(h.sum)) != sum_header(&h) || part.size == UINT64_MAX)
            return error_set(err, -EBADMSG, "it is damaged at byte %llu",
                             (unsigned long long)offset);
        if (h.type == '5')
            add_directory(a, part, arena);
        else if ((r = add_part(a, &h, part, err)) < 0)
            return r;
        offset = part.offset + round_up(part.size);
    }
}

static int check_sums(const struct archive *a, struct arena *arena, struct error *err)
{
    const struct archive_part *list = archive_find(a, PART_SUMS);
    bool *is_listed = arena_calloc(arena, a->count + 1, sizeof(*is_listed));
    char *rest;
    if (list == NULL)
        return error_set(err, -EBADMSG, "it lacks its checksums, so it is cut or damaged");
    int r = archive_load(a, list, SUMS_SIZE_MAX, arena, &rest, err);
    if (r < 0)
        return r;
    for (const char *line; (line = strsep(&rest, "\n")) != NULL && line[0] != '\0';) {
        const char *name = strlen(line) > ARCHIVE_SUM_SIZE ? line + ARCHIVE_SUM_SIZE + 1 : "";
        const struct archive_part *part = archive_find(a, name);
        if (part == NULL)
            return error_set(err, -EBADMSG, "it is damaged, and lacks '%.200s'", name);
        if (strncmp(line, part->sum, ARCHIVE_SUM_SIZE - 1) != 0)
            return error_set(err, -EBADMSG, "it is damaged: %s has another checksum", name);
        is_listed[part - a->parts] = true;
    }
    for (size_t i = 0; i < a->count; i++)
        if (!is_listed[i] && &a->parts[i] != list)
            return error_set(err, -EBADMSG, "it is damaged: %s has no checksum", a->parts[i].name);
    return 0;
}

int archive_read(int fd, struct arena *arena, struct archive *ret_archive, struct error *err)
{
    struct archive a = {.fd = fd,
                        .parts = arena_calloc(arena, PARTS_MAX, sizeof(*a.parts)),
                        .directories = arena_calloc(arena, PARTS_MAX, sizeof(*a.directories))};
    int r = check_start(fd, err);
    if (r == 0)
        r = read_parts(&a, arena, err);
    if (r == 0)
        r = check_sums(&a, arena, err);
    if (r == 0)
        *ret_archive = a;
    return r;
}

const struct archive_part *archive_find(const struct archive *a, const char *name)
{
    for (size_t i = 0; i < a->count; i++)
        if (strcmp(a->parts[i].name, name) == 0)
            return &a->parts[i];
    return NULL;
}

int archive_load(const struct archive *a, const struct archive_part *part, uint64_t size_max,
                 struct arena *arena, char **ret_data, struct error *err)
{
    if (part->size > size_max)
        return error_set(err, -EBADMSG, "its %s is too large", part->name);
    char *data = arena_alloc(arena, (size_t)part->size + 1);
    int r = read_at(a->fd, data, (size_t)part->size, part->offset);
    if (r < 0)
        return refuse_read(r, err);
    data[part->size] = '\0';
    *ret_data = data;
    return 0;
}

int archive_copy(const struct archive *a, const struct archive_part *part, int to_fd)
{
    AUTO_FREE char *piece = mem_alloc(PIECE);
    int r = 0;
    for (uint64_t done = 0; r == 0 && done < part->size; done += PIECE) {
        size_t size = part->size - done < PIECE ? (size_t)(part->size - done) : PIECE;
        r = read_at(a->fd, piece, size, part->offset + done);
        if (r == 0)
            r = write_at(to_fd, piece, size, done);
    }
    return r;
}
