// SPDX-License-Identifier: Apache-2.0
//
// See prometheus.h.

#include "api/prometheus.h"

#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "wire/json.h"

enum { CAPTURE_COUNT_MAX = 4 };

// A metric that matches no row goes into this family, with its name as a label.
#define OTHER_FAMILY "mesos_other"

struct capture {
    const char *label; // within the pattern
    size_t label_size;
    const char *value; // within the name
    size_t value_size;
};

struct captures {
    struct capture list[CAPTURE_COUNT_MAX];
    size_t count;
};

// ---- matching ----

static bool may_have_slash(const char *label, size_t size)
{
    return (size == 4 && memcmp(label, "role", 4) == 0) ||
           (size == 9 && memcmp(label, "principal", 9) == 0);
}

static bool match(const char *pattern, const char *name, struct captures *captures)
{
    for (; *pattern != '{'; pattern++, name++) {
        if (*pattern != *name)
            return false;
        if (*pattern == '\0')
            return true;
    }
    const char *label = pattern + 1;
    const char *end = strchr(label, '}');
    size_t label_size = (size_t)(end - label);
    bool any = may_have_slash(label, label_size);
    CHECK(captures->count < CAPTURE_COUNT_MAX); // no row has more
    size_t place = captures->count++, size = 1;
    // The label is a whole part of the name, so only one length can match.
    if (!any && (end[1] == '/' || end[1] == '\0') && name[0] != '\0' && name[0] != '/')
        size = strcspn(name, "/");
    for (; name[size - 1] != '\0' && (any || name[size - 1] != '/'); size++) {
        captures->list[place] = (struct capture){label, label_size, name, size};
        captures->count = place + 1;
        if (match(end + 1, name + size, captures))
            return true;
    }
    captures->count = place;
    return false;
}

// The row that fits, or prometheus_row_count.
static size_t find_row(const char *name, struct captures *captures)
{
    size_t row = 0;
    for (; row < prometheus_row_count; row++) {
        captures->count = 0;
        if (match(prometheus_rows[row].pattern, name, captures))
            break;
    }
    return row;
}

// ---- writing ----

// A backslash, a double quote and a line's end are escaped.
static void put_label_value(struct buf *out, const char *value)
{
    for (; *value != '\0'; value++) {
        if (*value == '\n') {
            buf_puts(out, "\\n");
            continue;
        }
        if (*value == '\\' || *value == '"')
            buf_putc(out, '\\');
        buf_putc(out, *value);
    }
}

static void put_value(struct buf *out, double value)
{
    struct json_writer w;
    json_begin(&w, out);
    json_double(&w, value);
    buf_putc(out, '\n');
}

void prometheus_put_head(struct buf *out, const char *family, enum prometheus_kind kind,
                         const char *help)
{
    buf_printf(out, "# HELP %s %s\n# TYPE %s %s\n", family, help, family,
               kind == PROMETHEUS_COUNTER ? "counter" : "gauge");
}

static void put_label(struct buf *out, bool *is_first, const char *name, size_t size,
                      const char *value)
{
    buf_putc(out, *is_first ? '{' : ',');
    *is_first = false;
    buf_append(out, name, size);
    buf_puts(out, "=\"");
    put_label_value(out, value);
    buf_putc(out, '"');
}

static void end_labels(struct buf *out, bool is_first)
{
    buf_puts(out, is_first ? " " : "} ");
}

void prometheus_put_sample(struct buf *out, const char *family,
                           const struct prometheus_label *labels, size_t count, double value)
{
    bool is_first = true;
    buf_puts(out, family);
    for (size_t i = 0; i < count; i++)
        put_label(out, &is_first, labels[i].name, strlen(labels[i].name), labels[i].value);
    end_labels(out, is_first);
    put_value(out, value);
}

// A framework's name is percent-encoded within the metric's.
static void put_capture(struct buf *out, bool *is_first, const struct capture *c)
{
    char *decoded AUTO_FREE = NULL;
    char *value AUTO_FREE = mem_strndup(c->value, c->value_size);
    bool is_encoded = c->label_size == 9 && memcmp(c->label, "framework", 9) == 0;
    if (is_encoded && text_percent_decode(value, c->value_size, false, &decoded) < 0)
        decoded = NULL;
    put_label(out, is_first, c->label, c->label_size, decoded != NULL ? decoded : value);
}

static void put_mapped(struct buf *out, const struct prometheus_row *row,
                       const struct captures *captures, double value)
{
    bool is_first = true;
    buf_puts(out, row->family);
    for (size_t i = 0; i < captures->count; i++)
        put_capture(out, &is_first, &captures->list[i]);
    if (row->labels != NULL) {
        buf_putc(out, is_first ? '{' : ',');
        is_first = false;
        buf_puts(out, row->labels);
    }
    end_labels(out, is_first);
    put_value(out, value * (row->scale != 0 ? row->scale : 1));
}

// ---- families ----

// There is one more family than rows, for metrics that match no row.
struct prometheus_text {
    struct rope *families; // by their first row
};

struct prometheus_text *prometheus_text_new(void)
{
    struct prometheus_text *t = mem_zalloc(sizeof(*t));
    t->families = mem_calloc(prometheus_row_count + 1, sizeof(*t->families));
    return t;
}

void prometheus_text_free(struct prometheus_text *t)
{
    if (t == NULL)
        return;
    for (size_t i = 0; i <= prometheus_row_count; i++)
        rope_free(&t->families[i]);
    mem_free(t->families);
    mem_free(t);
}

static size_t family_of(size_t row)
{
    while (row > 0 && strcmp(prometheus_rows[row - 1].family, prometheus_rows[row].family) == 0)
        row--;
    return row;
}

const char *prometheus_find_help(const char *name)
{
    struct captures captures = {.count = 0};
    size_t row = find_row(name, &captures);
    return row < prometheus_row_count ? prometheus_rows[family_of(row)].help : NULL;
}

void prometheus_text_add(struct prometheus_text *t, const char *name, double value)
{
    struct captures captures = {.count = 0};
    size_t row = find_row(name, &captures);
    if (row == prometheus_row_count) {
        struct rope *family = &t->families[row];
        prometheus_put_sample(&family->buf, OTHER_FAMILY, &(struct prometheus_label){"name", name},
                              1, value);
        rope_put_end(family);
    } else if (prometheus_rows[row].kind != PROMETHEUS_NONE) {
        struct rope *family = &t->families[family_of(row)];
        put_mapped(&family->buf, &prometheus_rows[row], &captures, value);
        rope_put_end(family);
    }
}

void prometheus_text_take(struct prometheus_text *t, struct rope *out)
{
    for (size_t i = 0; i <= prometheus_row_count; i++) {
        const struct prometheus_row *row = &prometheus_rows[i];
        if (rope_size(&t->families[i]) == 0)
            continue;
        if (i == prometheus_row_count)
            prometheus_put_head(&out->buf, OTHER_FAMILY, PROMETHEUS_GAUGE,
                                "Other metrics of /metrics/snapshot, by name.");
        else
            prometheus_put_head(&out->buf, row->family, row->kind, row->help);
        rope_join(out, &t->families[i]);
    }
}
