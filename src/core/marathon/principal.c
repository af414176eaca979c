// SPDX-License-Identifier: Apache-2.0

#include "marathon/principal.h"

#include "marathon/state/state.h"
#include "marathon/store.h"

const char *marathon_principal(const struct marathon *m)
{
    return m->options.principal;
}

void marathon_keep_principal(struct marathon *m)
{
    if (m->options.roster != NULL && m->options.principal != NULL)
        marathon_keep(m, &stored_principal, "");
}

static char *write_principal(const struct marathon *m, const char *id)
{
    (void)id;
    return mem_strdup(m->options.principal);
}

static int read_principal(struct marathon *m, const struct stored_record *record, struct error *)
{
    if (m->options.roster != NULL && m->options.principal == NULL && record->size > 0)
        m->options.principal = arena_strndup(m->arena, record->bytes, record->size);
    return 0;
}

const struct stored_kind stored_principal = {
    .prefix = "principal",
    .id = STORED_ALONE,
    .is_text = true,
    .write = write_principal,
    .read = read_principal,
};
