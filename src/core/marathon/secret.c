// SPDX-License-Identifier: Apache-2.0

#include "marathon/secret.h"

#include "marathon/definition_fields.h"
#include "wire/wire.h"

const struct field secret_fields[] = {
    ROW("source", FIELD_TEXT, .is_required = true),
    {0},
};

const struct field secret_reference_fields[] = {
    ROW("secret", FIELD_TEXT, .is_required = true),
    {0},
};

Mesos__V1__Secret *secret_make(const struct json_tree *holder, const char *name,
                               struct arena *arena)
{
    const struct json_tree *found = json_tree_get(json_tree_get(holder, "secrets"), name);
    if (found->type != JSON_TREE_OBJECT)
        return NULL;
    Mesos__V1__Secret *secret = WIRE_NEW(arena, Mesos__V1__Secret, mesos__v1__secret);
    secret->has_type = true;
    secret->type = MESOS__V1__SECRET__TYPE__REFERENCE;
    secret->reference = WIRE_NEW(arena, Mesos__V1__Secret__Reference, mesos__v1__secret__reference);
    secret->reference->name = TEXT(json_tree_text(found, "source"));
    return secret;
}

Mesos__V1__Environment__Variable *secret_make_variable(const struct json_tree *holder,
                                                       const struct json_tree *given,
                                                       struct arena *arena)
{
    Mesos__V1__Environment__Variable *variable =
        WIRE_NEW(arena, Mesos__V1__Environment__Variable, mesos__v1__environment__variable);
    variable->name = TEXT(given->key);
    variable->has_type = true;
    variable->type = MESOS__V1__ENVIRONMENT__VARIABLE__TYPE__SECRET;
    variable->secret = secret_make(holder, json_tree_text(given, "secret"), arena);
    return variable;
}

void secret_check(struct problems *p, const struct json_tree *holder, const struct json_tree *user,
                  const struct place *at)
{
    const struct json_tree *name = json_tree_get(user, "secret");
    if (name->type == JSON_TREE_TEXT &&
        json_tree_get(json_tree_get(holder, "secrets"), name->text)->type != JSON_TREE_OBJECT)
        problem_add_member(p, at, "secret", "'secrets' does not have '%s'", name->text);
}

void secret_check_environment(struct problems *p, const struct json_tree *holder,
                              const struct json_tree *environment, const struct place *at)
{
    JSON_TREE_FOREACH (environment, one) {
        struct place place = {.parent = at, .name = one->key};
        secret_check(p, holder, one, &place);
    }
}
