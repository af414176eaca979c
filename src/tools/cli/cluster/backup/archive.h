// SPDX-License-Identifier: Apache-2.0
//
// The file of `mesos cluster backup`: a tar archive, whose SHA256SUMS lists all the other
// regular files. So `tar` and `sha256sum -c` can read it too. Both directions use constant memory.
// libarchive would slow down the start of every `mesos` command, and takes far more than this.

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/error.h"

#define PART_MANIFEST "manifest.json"
#define PART_SERVICE "marathon.db"
#define PART_REGISTRY "registry.db"
#define PART_MEMBER "mesos-member/" // and a path in the membership directory
#define PART_USAGE "usage/"         // and a master's name
#define PART_SETTINGS "etc/"
#define PART_SUMS "SHA256SUMS"

enum { ARCHIVE_SUM_SIZE = 65, ARCHIVE_NAME_SIZE = 256 };

// The files and directories with local settings, as paths below /. NULL ends the list.
extern const char *const archive_settings_roots[];
bool archive_takes_name(const char *name);

struct archive_access {
    unsigned mode;
    const char *user, *group; // names; NULL or "": root
};

// ---- writing ----

struct archive_writer {
    int fd; // of an empty file; the caller closes it
    int64_t time;
    uint64_t size; // of the finished parts
    struct buf sums;
    int code; // of the first failed write; later calls do nothing
    // The open part.
    struct evp_md_ctx_st *hash;
    uint64_t part_size;
};

void archive_begin_part(struct archive_writer *w);          // drops a part that has not ended
int archive_append(void *w, const void *data, size_t size); // also for cli_request.on_data
void archive_end_part(struct archive_writer *w, const char *name, unsigned mode);
void archive_add(struct archive_writer *w, const char *name, unsigned mode, const void *data,
                 size_t size);
void archive_add_file(struct archive_writer *w, const char *name, struct archive_access access,
                      const void *data, size_t size);
void archive_add_directory(struct archive_writer *w, const char *name,
                           struct archive_access access);
int archive_finish(struct archive_writer *w); // syncs the file, and returns 0 or -errno
void archive_writer_free(struct archive_writer *w);

// ---- reading ----

struct archive_part {
    const char *name;
    struct archive_access access;
    uint64_t offset, size;
    char sum[ARCHIVE_SUM_SIZE];
};

struct archive {
    int fd; // the caller closes it
    struct archive_part *parts;
    size_t count;
    struct archive_part *directories; // of local settings
    size_t directory_count;
};

// Checks all names and checksums. -EBADMSG has a text that begins with "it".
int archive_read(int fd, struct arena *arena, struct archive *ret_archive, struct error *err);
const struct archive_part *archive_find(const struct archive *a, const char *name); // or NULL
// The result is in the arena, and a NUL follows it.
int archive_load(const struct archive *a, const struct archive_part *part, uint64_t size_max,
                 struct arena *arena, char **ret_data, struct error *err);
int archive_copy(const struct archive *a, const struct archive_part *part, int to_fd); // or -errno
