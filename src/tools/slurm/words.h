// SPDX-License-Identifier: Apache-2.0
//
// Lists of strings, and the parsers and printers of Slurm's small notations. Results are in the
// arena. Nothing here does I/O.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/error.h"

// ---- lists (words.c) ----

// A list of strings that are not copied. It also serves as a set of NAME=VALUE pairs.
struct words {
    struct arena *arena;
    const char **items; // NULL-terminated; NULL while the list is empty
    size_t count, capacity;
};
#define WORDS_FOREACH(list, word)                                                                  \
    for (const char *word, *const *word##_at = (list)->items;                                      \
         word##_at != NULL && (word = *word##_at) != NULL; word##_at++)

void words_add(struct words *list, const char *word);
void words_addf(struct words *list, const char *format, ...) __attribute__((format(printf, 2, 3)));
bool words_has(const struct words *list, const char *word);
// Splits at `separator`, except between brackets, and drops empty parts. `text` may be NULL.
struct words words_split(struct arena *arena, const char *text, char separator);
const char *words_join(const struct words *list, const char *separator);

const char *words_get(const struct words *list, const char *name);    // NULL if there is none
int64_t words_get_number(const struct words *list, const char *name); // 0 if there is none
void words_put(struct words *list, const char *pair); // replaces the pair with the same name
void words_putf(struct words *list, const char *format, ...) __attribute__((format(printf, 2, 3)));
void words_remove(struct words *list, const char *name);
// The values of all pairs with this name.
struct words words_select(const struct words *list, const char *name);

// A packed list is its strings, each with its NUL.
void words_pack(const struct words *list, struct buf *out);
struct words words_unpack(struct arena *arena, const char *data, size_t size);

// ---- values (values.c); the parsers return false for a malformed text ----

enum { SLURM_NUMBER_MAX = INT32_MAX };

// Takes a number up to SLURM_NUMBER_MAX from the start of `*at`, and advances `*at`.
bool slurm_take_number(const char **at, int64_t *ret_number);
bool slurm_parse_number(const char *text, int64_t *ret_number);
// "90", "1:30", "1:02:03", "2-3", "2-3:04", "2-3:04:05". Rounds up to a minute. 0 is no limit.
bool slurm_parse_limit(const char *text, int64_t *ret_seconds);
bool slurm_parse_memory(const char *text, int64_t *ret_megabytes); // "100", "1G", "64mb"
bool slurm_parse_signal(const char *text, int *ret_signal);        // "USR1", "SIGUSR1", "10"
// "now-2days", "today", "2026-12-20", "2026-12-20T08:00[:00]", "08:00[:00]", in local time.
bool slurm_parse_time(const char *text, int64_t now, int64_t *ret_time);
// A time to come: also "tomorrow", "noon", "4:30PM" or "122026". A time of day is the next one.
bool slurm_parse_begin(const char *text, int64_t now, int64_t *ret_time);

// "17", "17_3", "17_[1-3,5]", "17.batch".
struct slurm_id {
    int64_t number;
    const char *indices; // "1-3,5", or NULL
    const char *step;    // or NULL
};
bool slurm_parse_id(struct arena *arena, const char *text, struct slurm_id *ret_id);

// Of "1,3,7-20:2".
struct slurm_indices {
    int64_t min, max, step;
    bool has_wanted;
};
bool slurm_parse_indices(const char *text, int64_t wanted, struct slurm_indices *ret_indices);

// "1:00:00" and "0:02" as squeue shows them, or with `is_full` "01:00:00" and "00:00:02".
const char *slurm_text_span(struct arena *arena, int64_t seconds, bool is_full);
const char *slurm_text_time(struct arena *arena, int64_t time, const char *if_none);
const char *slurm_text_memory(struct arena *arena, int64_t megabytes); // "100M", "1G"
const char *slurm_text_counts(struct arena *arena, const int64_t *counts,
                              size_t count); // "3,2(x2)"

// Expands a pattern for a file's name. `values` has pairs such as "j=17" for %j. Numbers are padded
// for "%4j". A pattern with a backslash stays as it is, without the backslashes.
const char *slurm_expand(const struct words *values, const char *pattern);
// The values that follow from a job's variables: all but those of %N, %n and %t.
struct words slurm_pattern_values(const struct words *environment, const char *step);

// ---- host lists (hosts.c) ----

enum { SLURM_HOSTS_MAX = 65536 };

// Expands "a[1-3,05],b".
int slurm_hosts_parse(struct arena *arena, const char *text, struct words *ret_hosts,
                      struct error *err);
const char *slurm_hosts_fold(const struct words *hosts); // the reverse; it keeps the order

// ---- columns (columns.c) ----

// A table of these, which ends with a NULL name, says which fields a command can show.
struct slurm_field {
    const char *name;  // for squeue -O and sacct -o
    char letter;       // for squeue -o; 0: none
    const char *title; // NULL: the name
    int width;         // sacct's default; negative is left-aligned
    int what;          // the command's own number for it
    const char *fixed; // what Slurm shows where it has no such thing; NULL: the field has values
};

struct slurm_column {
    const struct slurm_field *field; // NULL: only the suffix is printed
    int width;                       // 0: as needed; negative is left-aligned
    const char *suffix;
};

struct slurm_columns {
    struct slurm_column *items;
    size_t count;
    bool marks_cuts; // a value that is cut ends in '+'
};

enum slurm_style {
    SLURM_LETTERS, // "%.18i %j"
    SLURM_NAMES,   // "JobID:.18,Name"
    SLURM_SACCT,   // "JobID%-18,JobName"
};
int slurm_columns_parse(struct arena *arena, const char *text, enum slurm_style style,
                        const struct slurm_field *fields, struct slurm_columns *ret_columns,
                        struct error *err);
// Drops the widths, and puts `separator` between the columns, or after each.
void slurm_columns_separate(struct slurm_columns *columns, const char *separator, bool is_after);
// Appends a line. Control characters in values become '?'. Without `value` it appends the titles.
typedef const char *slurm_value_fn(const void *ctx, int what);
void slurm_columns_put(const struct slurm_columns *columns, slurm_value_fn *value, const void *ctx,
                       struct buf *out);
void slurm_columns_put_dashes(const struct slurm_columns *columns, struct buf *out);
