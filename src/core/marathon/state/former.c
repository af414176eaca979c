// SPDX-License-Identifier: Apache-2.0
//
// Former framework ids. They are stored as {"ids": [{"id", "until"}]}, the oldest first.

#include "marathon/state/former.h"

#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "marathon/state/state.h"

enum { FORMERS_MAX = 16 };

struct formers {
    size_t count;
    struct {
        char *id;
        int64_t until; // ms
    } all[FORMERS_MAX];
};

static size_t count_of(const struct marathon *m)
{
    return m->formers != NULL ? m->formers->count : 0;
}

static void add(struct marathon *m, const char *id, int64_t until)
{
    if (m->formers == NULL)
        m->formers = mem_zalloc(sizeof(*m->formers));
    struct formers *f = m->formers;
    if (f->count == FORMERS_MAX) {
        mem_free(f->all[0].id);
        f->count--;
        memmove(f->all, f->all + 1, f->count * sizeof(*f->all));
    }
    f->all[f->count].id = mem_strdup(id);
    f->all[f->count].until = until;
    f->count++;
}

void formers_add_current(struct marathon *m)
{
    if (m->framework_id[0] == '\0')
        return;
    add(m, m->framework_id, marathon_now_ms(m));
    marathon_keep(m, &stored_formers, "");
}

void formers_free(struct marathon *m)
{
    for (size_t i = 0; i < count_of(m); i++)
        mem_free(m->formers->all[i].id);
    mem_free(m->formers);
}

void formers_show(const struct marathon *m, int64_t task_at, struct json_writer *w)
{
    for (size_t i = 0; task_at != 0 && i < count_of(m); i++) {
        if (task_at <= m->formers->all[i].until) {
            JSON_KEY_STRING(w, "frameworkId", m->formers->all[i].id);
            return;
        }
    }
}

bool marathon_had_framework(const struct marathon *m, const char *id)
{
    for (size_t i = 0; i < count_of(m); i++)
        if (text_is_equal(m->formers->all[i].id, id))
            return true;
    return id[0] != '\0' && text_is_equal(m->framework_id, id);
}

static char *write_formers(const struct marathon *m, const char *id)
{
    (void)id;
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    doc_begin(&w, &text);
    DOC_OPEN_ARRAY(&w, "ids");
    for (size_t i = 0; i < count_of(m); i++) {
        json_object_open(&w);
        JSON_KEY_STRING(&w, "id", m->formers->all[i].id);
        JSON_KEY_I64(&w, "until", m->formers->all[i].until);
        json_object_close(&w);
    }
    json_array_close(&w);
    json_object_close(&w);
    return buf_take(&text);
}

static int read_formers(struct marathon *m, const struct stored_record *record, struct error *)
{
    JSON_TREE_FOREACH (json_tree_get(record->json, "ids"), one)
        if (json_tree_text(one, "id")[0] != '\0')
            add(m, json_tree_text(one, "id"), json_tree_integer(one, "until"));
    return 0;
}

const struct stored_kind stored_formers = {
    .prefix = "former",
    .id = STORED_ALONE,
    .write = write_formers,
    .read = read_formers,
};
