// SPDX-License-Identifier: Apache-2.0
//
// The stored form of runs, in JSON.
//
//   batches                  {"last"}: the last number that was given out
//   batch/NUMBER             {"submitted", "user", "owner", "priorityMax", "limitChanged",
//                            "definition"}
//   batch-page/NUMBER/PAGE   {"rows", "texts", "preempted"}: 64 elements, once one has changed
//   batch-task/ID            an instance, as instances/instance_store.c writes it
//
// A row is a list of numbers, in the order of `enum column`. It stands for one or more equal
// elements. The launch of an element on one node writes only its instance, and its end only deletes
// that and writes one page.

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/text.h"
#include "marathon/batch/jobs/run_fate.h"
#include "marathon/batch/jobs/run_preempt.h"
#include "model/sentences.h"

enum column {
    COLUMN_REPEAT,
    COLUMN_STATE,
    COLUMN_FATE,
    COLUMN_FLAGS,
    COLUMN_EXIT_CODE,
    COLUMN_SIGNAL,
    COLUMN_LAUNCHES,
    COLUMN_ATTEMPT,
    COLUMN_FAILURES,
    COLUMN_STARTED, // from the submission on: see pack_time
    COLUMN_ENDED,   // from the start on, if there is one
    COLUMN_PLACE,   // this and the next count `texts` from 1; 0: none
    COLUMN_MESSAGE,
    COLUMN_CPU_MS, // a row lacks this and the rest if all are 0
    COLUMN_MAX_MEM_KIB,
    COLUMN_CAUSE_AT, // only while an element on several nodes is COMPLETING
    COLUMN_NODE_MEM_KIB,
    COLUMN_GPU_BUSY,
    COLUMN_GPU_MEM,
    COLUMNS,
};

// In COLUMN_FLAGS, above the element's flags.
enum { STORED_ADMINS_HOLD = 256, STORED_LOST_NODE = 512, STORED_MAY_LINGER = 1024 };
enum { STORED_WAS_DOUBTED = 2048, STORED_NEWER_END = 4096 };
enum { STORED_CODE_SHIFT = 16 }; // eight bits for the message's code, or 0

// Encodes a time as its distance from `base`, which is shorter. 0 means none, and stays 0.
static int64_t pack_time(int64_t ms, int64_t base)
{
    return ms == 0 ? 0 : ms - base + (ms >= base);
}

static int64_t unpack_time(int64_t packed, int64_t base)
{
    return packed == 0 ? 0 : base + packed - (packed > 0);
}

static int64_t base_of_end(const struct run *run, const struct element *e)
{
    return e->started_at != 0 ? e->started_at : run->submitted_at;
}

// ---- writing ----

void run_keep(const struct run *run)
{
    char id[32];
    text_format(id, sizeof(id), "%llu", (unsigned long long)run->number);
    marathon_keep(run->marathon, &stored_run, id);
}

// Marks a page to be written. It skips repeats, since actions change a page's elements in a row.
void run_keep_page(const struct run *run, uint32_t page)
{
    struct marathon *m = run->marathon;
    uint64_t first = run->number + (uint64_t)page * PAGE_ELEMENTS;
    char id[48];
    if (m->runs->kept_page == first)
        return;
    m->runs->kept_page = first;
    text_format(id, sizeof(id), "%llu/%u", (unsigned long long)run->number, page);
    marathon_keep(m, &stored_page, id);
}

char *run_store(const struct run_origin *origin, const Marathon__Submission *given)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &text);
    JSON_KEY_I64(&w, "submitted", origin->submitted_at);
    JSON_KEY_STRING(&w, "user", origin->user);
    DOC_KEY_OPTIONAL(&w, "owner", origin->owner);
    if (origin->priority_max != 0)
        JSON_KEY_I64(&w, "priorityMax", origin->priority_max);
    if (origin->limit_changed_at != 0)
        JSON_KEY_I64(&w, "limitChanged", origin->limit_changed_at);
    if (origin->doubts_limit)
        JSON_KEY_BOOL(&w, "doubtsLimit", true);
    DOC_KEY_OPTIONAL(&w, "digest", origin->digest);
    JSON_KEY(&w, "definition");
    shape_put(&w, &shape_submission, given, SHAPE_STORED);
    json_object_close(&w);
    return buf_take(&text);
}

static struct run_origin origin_of(const struct run *run)
{
    return (struct run_origin){
        .submitted_at = run->submitted_at,
        .user = run->user,
        .owner = run->owner,
        .priority_max = run->priority_max,
        .limit_changed_at = run->limit_changed_at,
        .doubts_limit = run->doubts_limit,
        .digest = run->digest,
    };
}

void run_keep_digest(struct app *app, const char *digest)
{
    struct run *run = run_of(app);
    mem_free(run->digest);
    run->digest = mem_strdup(digest);
    const struct run_origin origin = origin_of(run);
    mem_free(run->stored);
    run->stored = run_store(&origin, run->given);
    run_keep(run);
}

void run_keep_limit(struct run *run, int64_t seconds)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Marathon__Submission *given = run_load_given(run, arena);
    given->run->has_max_completion_time = seconds > 0;
    given->run->max_completion_time = seconds;
    struct run_origin origin = origin_of(run);
    origin.limit_changed_at = 0; // so that one executor's word becomes no order for others
    AUTO_FREE char *record = run_store(&origin, given);
    run_replace_record(run, record, false);
}

void run_keep_doubt(struct run *run, bool doubts_limit)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    run->doubts_limit = doubts_limit;
    const struct run_origin origin = origin_of(run);
    AUTO_FREE char *record = run_store(&origin, run_load_given(run, arena));
    run_replace_record(run, record, false);
}

struct notes {
    size_t count;
    const struct note *of[2 * PAGE_ELEMENTS];
};

static int64_t number_note(struct notes *notes, const struct note *note)
{
    size_t at = 0;
    if (note == NULL)
        return 0;
    while (at < notes->count && notes->of[at] != note)
        at++;
    notes->of[at] = note;
    notes->count += at == notes->count;
    return (int64_t)at + 1;
}

static void put_row(struct json_writer *w, const int64_t row[COLUMNS])
{
    bool is_measured = row[COLUMN_CPU_MS] != 0 || row[COLUMN_MAX_MEM_KIB] != 0;
    size_t count = is_measured ? COLUMN_CAUSE_AT : COLUMN_CPU_MS;
    for (size_t i = COLUMN_CAUSE_AT; i < COLUMNS; i++)
        count = row[i] != 0 ? i + 1 : count;
    json_array_open(w);
    for (size_t i = 0; i < count; i++)
        json_i64(w, row[i]);
    json_array_close(w);
}

static char *store_page(const struct run *run, uint32_t page)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    struct notes notes = {0};
    int64_t open[COLUMNS] = {0};
    doc_begin(&w, &text);
    DOC_OPEN_ARRAY(&w, "rows");
    for (uint32_t at = page * PAGE_ELEMENTS; at / PAGE_ELEMENTS == page && at < run->indices.count;
         at++) {
        const struct element *e = run_element(run, at);
        int64_t row[COLUMNS] = {open[COLUMN_REPEAT], e->state,  e->fate,     e->flags,
                                e->exit_code,        e->signal, e->launches, e->attempt,
                                e->failures};
        row[COLUMN_FLAGS] |= e->has_admins_hold ? STORED_ADMINS_HOLD : 0;
        row[COLUMN_FLAGS] |= e->has_lost_node ? STORED_LOST_NODE : 0;
        row[COLUMN_FLAGS] |= e->may_linger ? STORED_MAY_LINGER : 0;
        row[COLUMN_FLAGS] |= e->was_doubted ? STORED_WAS_DOUBTED : 0;
        row[COLUMN_FLAGS] |= e->has_newer_end ? STORED_NEWER_END : 0;
        if (e->message != NULL)
            row[COLUMN_FLAGS] |= (e->message->code != CODE_NONE ? e->message->code : CODE_OTHER)
                                 << STORED_CODE_SHIFT;
        row[COLUMN_STARTED] = pack_time(e->started_at, run->submitted_at);
        row[COLUMN_ENDED] = pack_time(e->ended_at, base_of_end(run, e));
        row[COLUMN_PLACE] = number_note(&notes, e->place);
        row[COLUMN_MESSAGE] = number_note(&notes, e->message);
        row[COLUMN_CPU_MS] = (int64_t)e->cpu_ms;
        row[COLUMN_MAX_MEM_KIB] = (int64_t)e->max_mem_kib;
        row[COLUMN_NODE_MEM_KIB] = (int64_t)e->node_mem_kib;
        row[COLUMN_GPU_BUSY] = e->gpu_busy;
        row[COLUMN_GPU_MEM] = e->gpu_mem;
        row[COLUMN_CAUSE_AT] = fate_time(run, at);
        if (open[COLUMN_REPEAT] > 0 && memcmp(row, open, sizeof(row)) != 0) {
            put_row(&w, open);
            row[COLUMN_REPEAT] = 0;
        }
        row[COLUMN_REPEAT]++;
        memcpy(open, row, sizeof(row));
    }
    put_row(&w, open);
    json_array_close(&w);
    DOC_OPEN_ARRAY(&w, "texts");
    for (size_t i = 0; i < notes.count; i++)
        json_string(&w, notes.of[i]->text);
    json_array_close(&w);
    run_store_preemptions(run, page, &w);
    json_object_close(&w);
    return buf_take(&text);
}

// Finds the run whose number `text` begins with. *ret_next is the number after one separator.
static struct run *find(const struct marathon *m, const char *text, uint64_t *ret_next)
{
    char *end;
    uint64_t number = strtoull(text, &end, 10);
    struct run *run = run_find(m, number);
    *ret_next = *end != '\0' ? strtoull(end + 1, NULL, 10) : 0;
    return run != NULL && run->number == number ? run : NULL;
}

static char *write_last_number(const struct marathon *m, const char *id)
{
    (void)id;
    return mem_printf("{\"last\":%llu}", (unsigned long long)m->runs->last_number);
}

static char *write_run(const struct marathon *m, const char *id)
{
    uint64_t unused;
    const struct run *run = find(m, id, &unused);
    return run != NULL ? mem_strdup(run->stored) : NULL;
}

static char *write_page(const struct marathon *m, const char *id)
{
    uint64_t page;
    const struct run *run = find(m, id, &page);
    m->runs->kept_page = 0;
    return run != NULL ? store_page(run, (uint32_t)page) : NULL;
}

// ---- reading ----

static const char *text_at(const struct json_tree *texts, int64_t number)
{
    JSON_TREE_FOREACH (texts, one)
        if (--number == 0)
            return one->text;
    return NULL;
}

static void read_element(struct run *run, struct element *e, const int64_t row[COLUMNS],
                         const struct json_tree *texts)
{
    e->fate = (uint8_t)row[COLUMN_FATE];
    e->flags = (uint8_t)row[COLUMN_FLAGS];
    e->has_admins_hold = (row[COLUMN_FLAGS] & STORED_ADMINS_HOLD) != 0;
    e->has_lost_node = (row[COLUMN_FLAGS] & STORED_LOST_NODE) != 0;
    e->may_linger = (row[COLUMN_FLAGS] & STORED_MAY_LINGER) != 0;
    e->was_doubted = (row[COLUMN_FLAGS] & STORED_WAS_DOUBTED) != 0;
    e->has_newer_end = (row[COLUMN_FLAGS] & STORED_NEWER_END) != 0;
    e->exit_code = (uint8_t)row[COLUMN_EXIT_CODE];
    e->signal = (uint8_t)row[COLUMN_SIGNAL];
    e->launches = (uint32_t)row[COLUMN_LAUNCHES];
    e->attempt = (uint32_t)row[COLUMN_ATTEMPT];
    e->failures = (uint16_t)row[COLUMN_FAILURES];
    e->started_at = unpack_time(row[COLUMN_STARTED], run->submitted_at);
    e->ended_at = unpack_time(row[COLUMN_ENDED], base_of_end(run, e));
    e->cpu_ms = element_limit_figure((double)row[COLUMN_CPU_MS]);
    e->max_mem_kib = element_limit_figure((double)row[COLUMN_MAX_MEM_KIB]);
    e->node_mem_kib = element_limit_figure((double)row[COLUMN_NODE_MEM_KIB]);
    e->gpu_busy = (uint16_t)row[COLUMN_GPU_BUSY];
    e->gpu_mem = (uint16_t)row[COLUMN_GPU_MEM];
    run->has_doubts |= (row[COLUMN_FLAGS] & ELEMENT_IS_DOUBTED) != 0;
    run_set_note(run, &e->place, text_at(texts, row[COLUMN_PLACE]));
    run_set_note(run, &e->message, text_at(texts, row[COLUMN_MESSAGE]));
    if (e->message != NULL)
        element_set_code(
            e, sentence_code_unless((uint8_t)((uint64_t)row[COLUMN_FLAGS] >> STORED_CODE_SHIFT),
                                    SENTENCE_OF_ELEMENT, e->message->text));
    run->begun_count += (e->flags & ELEMENT_HAS_BEGUN) != 0;
    run_count(run, e, (enum element_state)row[COLUMN_STATE]);
}

// The row stands for all elements of the page, so one of them is enough.
static void read_folded_page(struct run *run, uint32_t page, const int64_t row[COLUMNS],
                             const struct json_tree *texts)
{
    uint32_t begun_count = run->begun_count, others = PAGE_ELEMENTS - 1;
    read_element(run, run_change_page(run, page), row, texts);
    run->begun_count += (run->begun_count - begun_count) * others;
    run->counts[ELEMENT_PENDING] -= others;
    run->counts[row[COLUMN_STATE]] += others;
    run_fold_page(run, page * PAGE_ELEMENTS + others);
}

static bool load_page(struct run *run, uint64_t page, const struct json_tree *json)
{
    uint64_t at = page * PAGE_ELEMENTS;
    if (page >= run_page_count(run))
        return false;
    run_load_preemptions(run, json);
    JSON_TREE_FOREACH (json_tree_get(json, "rows"), numbers) {
        int64_t row[COLUMNS] = {0};
        size_t count = 0;
        JSON_TREE_FOREACH (numbers, one)
            if (count < COLUMNS && one->type == JSON_TREE_NUMBER)
                row[count++] = strtoll(one->text, NULL, 10);
        if ((uint64_t)row[COLUMN_STATE] >= ELEMENT_STATES ||
            (uint64_t)row[COLUMN_FATE] >= ELEMENT_STATES)
            return false;
        if (row[COLUMN_REPEAT] == PAGE_ELEMENTS && run->pages[page] == NULL &&
            at + PAGE_ELEMENTS <= run->indices.count) {
            read_folded_page(run, (uint32_t)page, row, json_tree_get(json, "texts"));
            at += PAGE_ELEMENTS;
            continue;
        }
        for (; row[COLUMN_REPEAT] > 0; row[COLUMN_REPEAT]--, at++) {
            if (at >= run->indices.count || at / PAGE_ELEMENTS != page)
                return false;
            struct element *e = run_change_unstored(run, (uint32_t)at);
            read_element(run, e, row, json_tree_get(json, "texts"));
            if (e->state == ELEMENT_COMPLETING)
                fate_set_time(run, (uint32_t)at,
                              row[COLUMN_CAUSE_AT] != 0 ? row[COLUMN_CAUSE_AT] : e->ended_at);
        }
    }
    return true;
}

static bool load_task(struct marathon *m, const char *id, const struct json_tree *json)
{
    uint64_t index;
    uint32_t position;
    unsigned rank;
    if (sscanf(id, RUN_TASK_PREFIX "%*u.%*u.%u", &rank) != 1)
        return false;
    struct run *run = find(m, id + strlen(RUN_TASK_PREFIX), &index);
    if (run == NULL || !indices_find(&run->indices, index, &position) ||
        json_tree_integer(json, "state") == INSTANCE_SCHEDULED)
        return false;
    struct instance *first = run_instance(run, position);
    struct instance *i = instance_read(run_app(run), id, json);
    if (i == NULL)
        return false;
    i->position = position;
    i->rank = rank;
    struct instance *next = first;
    while (next != NULL && next->rank < rank &&
           (next = LIST_ENTRY(next->ranks.next, struct instance, ranks)) != first)
        continue;
    if (next != NULL)
        list_append(&next->ranks, &i->ranks); // before it
    struct element *e = run_change_unstored(run, position);
    if (e->launches != i->incarnation) {
        run_note_launch(i);
        run_count(run, e, ELEMENT_RUNNING);
    }
    if (i->started_at != 0)
        run_mark_begun(run, e);
    return true;
}

static int refuse(struct error *err)
{
    return error_set(err, -EBADMSG, "it is damaged");
}

static int read_last_number(struct marathon *m, const struct stored_record *record,
                            struct error *err)
{
    (void)err;
    m->runs->last_number = (uint64_t)json_tree_integer(record->json, "last");
    return 0;
}

static int read_run(struct marathon *m, const struct stored_record *record, struct error *err)
{
    uint64_t number = strtoull(record->id, NULL, 10);
    if (run_find(m, number) != NULL)
        return refuse(err);
    struct run *run = run_new(m, number, record->bytes, record->size, record->json);
    if (run == NULL)
        return refuse(err);
    run_add(run);
    return 0;
}

static int read_page(struct marathon *m, const struct stored_record *record, struct error *err)
{
    uint64_t page;
    struct run *run = find(m, record->id, &page);
    if (run == NULL)
        return STORED_ORPHAN;
    return load_page(run, page, record->json) ? 0 : refuse(err);
}

static int read_task(struct marathon *m, const struct stored_record *record, struct error *err)
{
    uint64_t index;
    if (text_starts_with(record->id, RUN_TASK_PREFIX) &&
        find(m, record->id + strlen(RUN_TASK_PREFIX), &index) == NULL)
        return STORED_ORPHAN;
    return load_task(m, record->id, record->json) ? 0 : refuse(err);
}

// ---- the kinds ----

const struct stored_kind stored_last_number = {
    .prefix = "batches",
    .id = STORED_ALONE,
    .write = write_last_number,
    .read = read_last_number,
};

const struct stored_kind stored_run = {
    .prefix = "batch",
    .id = STORED_BY_NAME,
    .write = write_run,
    .read = read_run,
};

const struct stored_kind stored_page = {
    .prefix = "batch-page",
    .id = STORED_BY_NAME,
    .write = write_page,
    .read = read_page,
};

const struct stored_kind stored_run_task = {
    .prefix = "batch-task",
    .id = STORED_BY_NAME,
    .write = instance_write,
    .read = read_task,
};
