// SPDX-License-Identifier: Apache-2.0
//
// A trouble is a record: what is wrong, where, since when, how bad it is, and what helps. A daemon
// keeps its troubles in one set. The command, the pages, the metrics and the log are views of it.
//
//   troubles_raise ──> waiting ──(wait_ns)──> shown ──> troubles_clear, or the end of a survey
//
// Only shown troubles are counted and listed, and only critical troubles and warnings are logged.
// A set can also hold the troubles that other daemons have reported. It takes only their facts, and
// makes the texts from its own table.

#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/error.h"
#include "base/timer.h"
#include "model/trouble_kinds.h"

enum trouble_severity {
    TROUBLE_IS_CRITICAL, // something is not served, or soon will not be
    TROUBLE_IS_WARNING,  // all is served, but somebody must act
    TROUBLE_IS_UNKNOWN,  // the list cannot vouch for a part; it stands under "unknown"
    TROUBLE_IS_NOTE,     // nobody must act, but "all is well" would be untrue; under "notes"
};

enum trouble_kind {
#define TROUBLE_KIND_ID(id, ...) TROUBLE_##id,
    TROUBLE_KINDS(TROUBLE_KIND_ID)
#undef TROUBLE_KIND_ID
    // Not a kind.
    TROUBLE_KIND_COUNT
};

struct trouble_row {
    const char *name;
    enum trouble_severity severity;
    const char *part; // "master", "service", "agent", "app", "job", ...
    const char *text, *remedy, *command;
};

const struct trouble_row *trouble_row(enum trouble_kind kind);
const char *trouble_severity_name(enum trouble_severity severity);

enum {
    TROUBLE_VALUES_MAX = 4,
    TROUBLE_TEXT_SIZE_MAX = 400,   // a longer subject or value is cut
    TROUBLES_PER_KIND_MAX = 65536, // in a set; further ones are left out
    TROUBLES_LISTED_MAX = 20,      // of one kind, in a list; the others are counted
    TROUBLES_LOGGED_MAX = 100,     // of one kind at a time
    TROUBLES_REPORTED_MAX = 500,   // in a report; the others are counted
    TROUBLES_REPORT_SIZE_MAX = 512 * 1024,
};

// One trouble. Its texts may come from anybody: the set escapes hidden characters.
struct trouble {
    enum trouble_kind kind;
    const char *subject;                    // as people name it: "n1", "/shop/web"
    const char *key;                        // tells it from others of its kind; NULL: the subject
    const char *user;                       // whose work it concerns; NULL: the cluster's
    const char *values[TROUBLE_VALUES_MAX]; // up to the first NULL
    int64_t since_ns;                       // wall clock; 0: when it was first raised
    int64_t wait_ns;                        // it is shown once it has been raised for this long
    size_t more;                            // it also stands for this many that are not named
    // Set if the reporter is not the service that `mesos` finds by itself. Commands then get the
    // address as --service. Without an address, there is no command.
    const char *service, *service_address;
    const char *node; // whose loss would explain it; NULL: none, or its kind tells
    bool is_package;  // the subject is an app of an installed package
};

// Stands for a path that is not known, or not told. A command leaves it out.
#define TROUBLE_ANY_WORK_DIR "WORK_DIR"

// Appends `pattern`, the text or remedy of a row, with the subject and values of `trouble`.
void trouble_put_text(struct buf *out, const char *pattern, const struct trouble *trouble);
// Appends its command. Each value is one shell word, and never a flag. It appends nothing if the
// kind has no command, or if a value is missing, cut or escaped, and so may name something else.
void trouble_put_command(struct buf *out, const struct trouble *trouble);
// The same for any `pattern`. Its flags must carry their values after a `=`.
void trouble_put_command_of(struct buf *out, const char *pattern, const struct trouble *trouble);

// ---- the set ----

struct troubles;

struct troubles *troubles_new(void);
struct troubles *troubles_free(struct troubles *set); // logs nothing; NULL is fine; returns NULL

// Copies `trouble`. Raising it again updates its texts, and keeps its start and its wait.
void troubles_raise(struct troubles *set, const struct trouble *trouble, struct instant now);
// `key` is the trouble's key, or else its subject. Harmless if it is not raised.
void troubles_clear(struct troubles *set, enum trouble_kind kind, const char *key);
bool troubles_is_shown(const struct troubles *set, enum trouble_kind kind, const char *key);

// A survey raises all that is wrong now, over as many turns as it needs. Its end clears each
// trouble that was not raised since its beginning. Reported troubles stay.
void troubles_begin_survey(struct troubles *set);
void troubles_end_survey(struct troubles *set);

// Shows the troubles whose wait is over. troubles_raise() does that too, for its own trouble.
void troubles_step(struct troubles *set, struct instant now);
int64_t troubles_next(const struct troubles *set); // monotonic, or INT64_MAX

size_t troubles_count(const struct troubles *set, enum trouble_kind kind); // the shown ones
uint64_t troubles_changes(const struct troubles *set); // grows when what is shown changes

// ---- views ----

struct trouble_view {
    // Whether the reader may see it. NULL: all.
    bool (*is_visible)(void *ctx, const struct trouble *trouble);
    void *ctx;
    size_t listed_max; // of one kind; 0: TROUBLES_LISTED_MAX
    bool hides_work;   // the reader may not see all users' work; the answer then says so
};

// Names the node of a host name or an IP address. Returns NULL if it knows none.
typedef const char *trouble_name_node_fn(void *ctx, const char *host);
// Records the node that each trouble concerns, and the trouble that causes it. The list then has
// them as "node" and "cause". Call it after each survey.
void troubles_find_causes(struct troubles *set, trouble_name_node_fn *name_node, void *ctx);

// Ranks a part for sorting. Masters and services come first, since all other repairs need them.
int trouble_rank_part(const char *part);
// Appends the answer of /troubles: worst first, then by that rank, then oldest first. `view` may be
// NULL.
//   {"troubles": [...], "omitted": N, "counts": {"KIND": N}, "unknown": [...]}
// The items of "unknown" have the same fields as those of "troubles". If there are notes, "notes"
// and "omitted_notes" follow. The other members leave the notes out.
void troubles_put_json(const struct troubles *set, const struct trouble_view *view,
                       struct buf *out);

// ---- reports to the master ----

// Appends the whole set, in at most TROUBLES_REPORT_SIZE_MAX bytes. It is cut by kind and user, so
// that the troubles of one user do not hide those of another.
void troubles_put_report(const struct troubles *set, struct buf *out);
// The same for those that the view shows.
void troubles_put_some(const struct troubles *set, const struct trouble_view *view,
                       struct buf *out);

struct trouble_source {
    const char *name; // of the reporter, unique in the set
    size_t count_max; // a report with more troubles is refused
    // May change a reported trouble, or return false to drop it. NULL: all are taken as they are.
    bool (*admit)(void *ctx, struct trouble *trouble);
    void *ctx;
};

// Replaces the troubles of that source. A kind of a later release becomes TROUBLE_OTHER_…,
// which quotes the reporter's text. -EINVAL: nothing has changed.
int troubles_take_report(struct troubles *set, const struct trouble_source *source,
                         const char *report, size_t size, struct instant now, struct error *err);
void troubles_drop_source(struct troubles *set, const char *name); // harmless if it has none
