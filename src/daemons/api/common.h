// SPDX-License-Identifier: Apache-2.0
//
// The state behind the common endpoints, shared by common.c, files.c, metrics.c and help.c.

#pragma once

#include "api/api.h"
#include "base/map.h"
#include "env/env.h"
#include "proto/mesos.pb-c.h"

#define API_COMMON_MAGIC UINT32_C(0x41434f4d)

struct api_common {
    uint32_t magic;
    struct api_common_options options;
    const struct api_router *router; // whose routes /help lists
    struct map files;                // virtual path without outer slashes -> struct attached *
    int verbosity;                   // of /logging/toggle; 0: as the flags say
    int log_level;                   // the enum log_level to restore
    struct timer verbosity_timer;
};

struct api_common *api_common_cast(void *ctx);

// Handlers; ctx is the struct api_common.
void api_files_browse(void *ctx, struct http_request *r);
void api_files_read(void *ctx, struct http_request *r);
void api_files_download(void *ctx, struct http_request *r);
void api_files_debug(void *ctx, struct http_request *r);
void api_metrics_snapshot(void *ctx, struct http_request *r);
void api_metrics_prometheus(void *ctx, struct http_request *r);
void api_help(void *ctx, struct http_request *r);

void api_files_clear(struct api_common *common);

// ---- the same data for the v1 calls; all in the arena ----
bool api_is_healthy(const struct api_common *common);
size_t api_list_flags(struct api_common *common, struct arena *arena, Mesos__V1__Flag ***ret_flags);
Mesos__V1__VersionInfo *api_make_version(struct arena *arena);
struct api_metric {
    const char *name;
    double value;
    size_t order; // of insertion
};
struct api_metric_sink *api_metric_sink_new(void);
void api_metric_sink_free(struct api_metric_sink *sink); // NULL is fine
// The metrics so far, sorted by name and without duplicates. Valid until the next one is added.
const struct api_metric *api_metric_sink_list(struct api_metric_sink *sink, size_t *ret_count);
// The same as a JSON object.
void api_metric_sink_put(struct api_metric_sink *sink, struct json_writer *w);
// Lets the daemon respond. Returns false if it has no api_common_options.answer_metrics.
bool api_answer_metrics(struct api_common *common, struct http_request *r, enum metrics_form form);
// Sorted by name.
size_t api_list_metrics(struct api_common *common, struct arena *arena,
                        Mesos__V1__Metric ***ret_metrics);
int api_get_verbosity(const struct api_common *common);

// One access to a file or directory, made by a thread. It lives in the request's arena. The thread
// owns the arena and the request until `tell` runs on the loop and responds.
struct api_file_look {
    struct env_work work;
    struct http_request *http;
    void *ctx;  // the caller's
    int status; // 0: found; else the HTTP status for the text in `err`
    struct error err;
    // Of api_files_list.
    Mesos__V1__FileInfo **files;
    size_t file_count;
    // Of api_files_read_piece.
    int64_t offset, length; // as asked for
    char *data;
    size_t size;
    int64_t left; // bytes of the file from the offset on
    int64_t file_size;
    // files.c's own.
    const char *path, *rest;
    const char *owner;                 // the sandbox must belong to this user; NULL: to anybody
    const uint32_t *project_uids;      // or to a project of hers; it ends with 0, or is NULL
    bool is_of_owner;                  // its executor does; the sandbox may not be made yet
    const struct attached *attached;   // a copy; NULL: there is none
    const struct api_volumes *volumes; // NULL: there are none
    bool may_read_volumes;
    int fd;
    int (*look)(struct api_file_look *l);
    void (*tell)(struct api_file_look *l);
};
void api_files_list(struct api_common *common, struct http_request *r, const char *path,
                    void (*tell)(struct api_file_look *l), void *ctx);
// Reads up to `length` bytes at `offset`, but no more than one response may hold. A length of -1
// reads to the end. An offset of -1 reads nothing, and only finds the size.
void api_files_read_piece(struct api_common *common, struct http_request *r, const char *path,
                          int64_t offset, int64_t length, void (*tell)(struct api_file_look *l),
                          void *ctx);
