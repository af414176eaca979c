// SPDX-License-Identifier: Apache-2.0

#include "marathon/definition/maker.h"

#include "base/mem.h"
#include "model/project.h"
#include "wire/wire.h"

const char *definition_user(const Marathon__App *definition)
{
    return definition_is_pod(definition) ? NULL : doc_filled(definition->user);
}

const char *definition_maker(const Marathon__App *definition)
{
    return definition_find_text(definition->labels, definition->n_labels, MAKER_LABEL);
}

bool definition_is_of_members(const Marathon__App *definition)
{
    const char *user = definition_user(definition);
    return user != NULL && (definition_maker(definition) != NULL || owner_is_project(user));
}

void maker_set(struct arena *arena, Marathon__TextEntry ***labels, size_t *count,
               const char *principal)
{
    Marathon__TextEntry **all = arena_calloc(arena, *count + 1, sizeof(*all));
    Marathon__TextEntry *label = NULL;
    size_t kept = 0;
    if (principal != NULL) {
        label = WIRE_NEW(arena, Marathon__TextEntry, marathon__text_entry);
        label->key = TEXT(MAKER_LABEL);
        label->value = arena_strdup(arena, principal);
    }
    for (size_t i = 0; i < *count; i++) {
        if (label != NULL && strcmp((*labels)[i]->key, MAKER_LABEL) >= 0)
            all[kept++] = TAKE_PTR(label);
        if (strcmp((*labels)[i]->key, MAKER_LABEL) != 0)
            all[kept++] = (*labels)[i];
    }
    if (label != NULL)
        all[kept++] = label;
    *labels = all;
    *count = kept;
}
