// SPDX-License-Identifier: Apache-2.0
//
// What the commands that show or change jobs have in common.

#pragma once

#include "slurm/slurm.h"

// ---- tables in the style of sacct (tables.c) ----

struct slurm_table {
    struct slurm_columns columns;
    bool needs_header, has_dashes;
};
// Obeys --format, which replaces `format`, and --noheader, --parsable, --parsable2 and --delimiter.
// It prints nothing yet, so that a later error does not look like an empty table.
int slurm_table_open(struct slurm *s, const char *format, const struct slurm_field *fields,
                     struct slurm_table *ret_table, struct error *err);
void slurm_table_print_header(struct slurm_table *table); // at most once
void slurm_table_print(struct slurm_table *table, slurm_value_fn *value, const void *ctx);
int slurm_print_fields(const struct slurm_field *fields); // for --helpformat; returns 0

// ---- sorted lines of jobs (tables.c) ----

enum { SLURM_SORT_KEYS_MAX = 8 };

struct slurm_order {
    struct {
        int what;
        bool is_falling;
    } keys[SLURM_SORT_KEYS_MAX];
    size_t count;
};
// Parses "P,t,-p", whose letters are those of `fields`.
int slurm_order_parse(const char *text, const struct slurm_field *fields,
                      struct slurm_order *ret_order, struct error *err);

// The caller sets the first three members. Lines with the same keys keep their order.
struct slurm_rows {
    struct arena *arena;
    const struct slurm_columns *columns;
    const struct slurm_order *order;
    struct slurm_row *last;
    size_t count;
};
void slurm_rows_add(struct slurm_rows *rows, const struct slurm_job *job, slurm_value_fn *value,
                    const void *ctx);
void slurm_rows_print(const struct slurm_rows *rows);

// ---- repeated tables (tables.c) ----

void slurm_print_date(void);
// Calls `show` once, or for ever with --iterate. Each call has an arena of its own.
int slurm_iterate(struct slurm *s, int (*show)(struct slurm *s, void *ctx, struct error *err),
                  void *ctx, struct error *err);

// ---- measured use (sacct.c, sstat.c) ----

extern const struct slurm_field slurm_accounting_fields[];

// Parts of the default formats of `sacct --long` and sstat.
#define SLURM_USE_OF_MEMORY_AND_CPU                                                                \
    "MaxVMSize,MaxVMSizeNode,MaxVMSizeTask,AveVMSize,MaxRSS,MaxRSSNode,MaxRSSTask,AveRSS,"         \
    "MaxPages,MaxPagesNode,MaxPagesTask,AvePages,MinCPU,MinCPUNode,MinCPUTask,AveCPU,NTasks"
#define SLURM_USE_OF_FREQUENCY "AveCPUFreq,ReqCPUFreqMin,ReqCPUFreqMax,ReqCPUFreqGov"
#define SLURM_USE_OF_DISK                                                                          \
    "ConsumedEnergy,MaxDiskRead,MaxDiskReadNode,MaxDiskReadTask,AveDiskRead,MaxDiskWrite,"         \
    "MaxDiskWriteNode,MaxDiskWriteTask,AveDiskWrite"
#define SLURM_USE_OF_ALL                                                                           \
    "TRESUsageInAve,TRESUsageInMax,TRESUsageInMaxNode,TRESUsageInMaxTask,TRESUsageInMin,"          \
    "TRESUsageInMinNode,TRESUsageInMinTask,TRESUsageInTot"

// Sets `cpu` and `memory` of a running job to what its nodes measure now. Both stay unknown
// unless all of them answer.
int slurm_measure(struct slurm *s, struct slurm_job *job, struct error *err);

// ---- users and accounts (sshare.c) ----

// The service's /v1/queue/shares.
int slurm_get_shares(struct slurm *s, struct json_tree **ret_shares, struct error *err);
// From 1 for a user or an account without use, over 0.5 for the due share, towards 0.
double slurm_fair_share(const struct json_tree *entry);

// An account, or a user within one. A user whom no account lists has one without an account.
struct slurm_association {
    struct arena *arena;
    const char *account, *user;    // "" if none
    const struct json_tree *entry; // in the shares: of the user, or else of the account
};
// Each account comes before its users.
size_t slurm_list_associations(struct arena *arena, const struct json_tree *shares,
                               struct slurm_association **ret_list);
// Prints a line unless it would be blank. Clients take such a line for an account's name.
void slurm_print_association(struct slurm_table *table, slurm_value_fn *value,
                             const struct slurm_association *one);

// ---- Key=value (settings.c) ----

bool slurm_is(const char *word, const char *name); // in any case, and perhaps cut short
// Reads words such as "TimeLimit=5", "timel=5", "TimeLimit+=5" or "job", "17" into pairs with the
// names in `keys`, which blanks separate. The first key may have its value in the next word.
// Only the keys in `with_steps` take "+=" and "-=", whose sign then begins the value.
int slurm_settings_parse(const struct words *given, const char *keys, const char *with_steps,
                         struct words *ret_settings, struct error *err);
// Prints "Key=value" for each of the pairs. A pair that starts with '\n' begins a line.
void slurm_print_record(const struct slurm *s, const struct words *pairs);

// ---- scontrol_update.c, scontrol_reservation.c, scontrol_partition.c ----

int slurm_get_reservations(struct slurm *s, const struct json_tree **ret_all, struct error *err);
// These take the words after the verb, and return an exit status or a negative code.
int slurm_update_jobs(struct slurm *s, const struct words *given, struct error *err);
int slurm_put_reservation(struct slurm *s, const struct words *given, bool is_new,
                          struct error *err);
int slurm_delete_reservation(struct slurm *s, const struct words *given, struct error *err);
int slurm_edit_partition(struct slurm *s, const char *verb, const struct words *given,
                         struct error *err);
int slurm_show_reservations(struct slurm *s, const char *name, struct error *err); // NULL: all
// "ann,bob" replaces the former list, "+ann,bob" adds to it, and "-ann,bob" takes from it.
int slurm_put_list(struct slurm *s, const char *text, const struct json_tree *former,
                   const char *key, struct json_tree *body, struct error *err);

// ---- sacct_json.c ----
int slurm_print_accounting_json(struct slurm *s, const struct slurm_query *query,
                                struct error *err);
