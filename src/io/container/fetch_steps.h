// SPDX-License-Identifier: Apache-2.0
//
// The steps of mesos-fetcher: opening files in the sandbox, copying, downloading, extracting. All
// of them block. Nothing is written outside the sandbox, whatever symbolic links an archive or
// another URI has put there.

#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "base/error.h"

// ---- fetch_place.c ----
// Makes the parent directories of `path`.
int fetch_make_parents(int sandbox_fd, const char *path, struct error *err);
// Creates or empties the file `path` beneath the directory `sandbox_fd`, with the directories on
// the way. The caller closes *ret_fd.
int fetch_create(int sandbox_fd, const char *path, int *ret_fd, struct error *err);
// Opens a regular file for reading and returns its size.
int fetch_open_source(const char *path, int *ret_fd, uint64_t *ret_size, struct error *err);
int fetch_copy(int from_fd, int to_fd, struct error *err);
int fetch_write(int fd, const char *data, size_t size, struct error *err); // all of it
// Sets the mode to 0755.
int fetch_make_executable(int sandbox_fd, const char *path, struct error *err);

// ---- fetch_download.c ----
// Called once after the response's headers; returns the descriptor for the body. `size` is -1 if
// the server gave none. An error aborts the transfer.
typedef int fetch_target_fn(void *ctx, int64_t size, int *ret_fd, struct error *err);

// Downloads by http, https, ftp or ftps, and follows redirects. Fails on an error response, or when
// no data arrives for `stall_timeout_s`. With `is_remote`, it reaches localhost only for a proxy.
int fetch_download(const char *uri, int64_t stall_timeout_s, bool is_remote,
                   fetch_target_fn *target, void *ctx, struct error *err);

// Makes the CURL handle trust CURL_CA_BUNDLE, SSL_CERT_FILE and SSL_CERT_DIR. The curl tool reads
// these variables, but libcurl does not.
void fetch_use_certificates(void *curl);
// Lets the CURL handle reach localhost only for a proxy. A refused connection sets `*was_kept`.
void fetch_keep_from_localhost(void *curl, bool *was_kept);
#define FETCH_LEADS_TO_LOCALHOST                                                                   \
    "leads to the node's localhost. An admin allows that with `mesos project allow`"

// ---- fetch_extract.c ----
enum fetch_kind { FETCH_PLAIN, FETCH_ARCHIVE, FETCH_GZIP };
// By the name's suffix: .tar .tgz .tar.gz .tbz2 .tar.bz2 .txz .tar.xz .zip, and .gz alone.
enum fetch_kind fetch_kind_of(const char *name);
// Unpacks `fd` into the current directory with libarchive's `flags`, and frees the reader. `check`
// returns 1 to write an entry, 0 to skip it, or an error. `verb` is for error messages.
struct archive;
struct archive_entry;
int fetch_unpack(struct archive *reader, int fd, int flags, const char *verb,
                 int (*check)(struct archive_entry *entry, struct error *err), struct error *err);
// Unpacks an archive into the current directory. If that is private, it stays so.
int fetch_extract(int archive_fd, struct error *err);
// Unpacks a single compressed file.
int fetch_gunzip(int from_fd, int to_fd, struct error *err);
