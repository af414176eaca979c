// SPDX-License-Identifier: Apache-2.0
//
// Parses HTTP responses, without sockets. Used by http_client.c, link.c, tests and fuzz targets.

#pragma once

#include <llhttp.h>

#include "net/http.h"

struct answer_callbacks {
    void (*on_head)(void *ctx, int status);
    void (*on_data)(void *ctx, const void *data, size_t size); // chunk framing removed
};

struct answer_reader {
    llhttp_t parser;
    const struct answer_callbacks *callbacks;
    void *ctx;
    struct buf head; // "name\0value\0" for each header
    size_t header_count;
    size_t head_raw_size; // bytes of all heads so far, including 1xx ones
    bool is_head;         // the request was HEAD: no body follows
    bool in_head;         // the headers aren't complete yet
    bool head_told;       // on_head was called
    bool whole;
    bool keep_alive;   // once complete: the connection may be reused
    bool stopped;      // answer_stop
    char bad_text[96]; // "" while nothing is wrong
};

enum answer_result { ANSWER_NEEDS_MORE, ANSWER_IS_WHOLE, ANSWER_IS_BAD, ANSWER_STOPPED };

// Call it again on the same reader for the next response. `callbacks` may be NULL.
void answer_start(struct answer_reader *a, bool is_head, const struct answer_callbacks *callbacks,
                  void *ctx);
void answer_free(struct answer_reader *a);
// `ret_used` tells how many bytes belong to this response. 1xx responses are skipped, except 101,
// which is final.
enum answer_result answer_feed(struct answer_reader *a, const void *data, size_t size,
                               size_t *ret_used);
// Call this at end of input. Some responses are ended that way.
enum answer_result answer_end(struct answer_reader *a);
// Call this from a callback to stop parsing the response.
void answer_stop(struct answer_reader *a);
const char *answer_header(const struct answer_reader *a, const char *name);
// Returns the name of the header with that index, or NULL behind the last one.
const char *answer_header_at(const struct answer_reader *a, size_t index, const char **ret_value);
