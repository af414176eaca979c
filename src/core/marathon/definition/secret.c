// SPDX-License-Identifier: Apache-2.0

#include "marathon/definition/secret.h"

static char *find_source(const Marathon__App *app, const char *name)
{
    WIRE_FOREACH (app, secrets, one)
        if (text_is_equal(one->key, name))
            return one->value->source;
    return NULL;
}

Mesos__V1__Secret *secret_make(const Marathon__App *app, const char *name, struct arena *arena)
{
    char *source = find_source(app, name);
    if (source == NULL)
        return NULL;
    Mesos__V1__Secret *secret = WIRE_NEW(arena, Mesos__V1__Secret, mesos__v1__secret);
    secret->has_type = true;
    secret->type = MESOS__V1__SECRET__TYPE__REFERENCE;
    secret->reference = WIRE_NEW(arena, Mesos__V1__Secret__Reference, mesos__v1__secret__reference);
    secret->reference->name = source;
    return secret;
}

void secret_check(struct problems *p, const Marathon__App *app, const char *name,
                  const struct place *at)
{
    if (name != NULL && find_source(app, name) == NULL)
        problem_add_member(p, at, "secret", "'secrets' does not have '%s'", name);
}

void secret_check_environment(struct problems *p, const Marathon__App *app,
                              Marathon__VariableEntry *const *variables, size_t count,
                              const struct place *at)
{
    for (size_t i = 0; i < count; i++)
        secret_check(p, app, variables[i]->value->secret, PLACE(at, variables[i]->key));
}
