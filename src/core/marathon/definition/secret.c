// SPDX-License-Identifier: Apache-2.0

#include "marathon/definition/secret.h"

#include "model/stored_secret.h"

static char *find_source(const Marathon__App *app, const char *name)
{
    WIRE_FOREACH (app, secrets, one)
        if (text_is_equal(one->key, name))
            return one->value->source;
    return NULL;
}

Mesos__V1__Secret *secret_make(const Marathon__App *app, const char *name, struct arena *arena)
{
    if (name == NULL)
        return NULL;
    char *source = find_source(app, name);
    Mesos__V1__Secret *secret = WIRE_NEW(arena, Mesos__V1__Secret, mesos__v1__secret);
    secret->has_type = true;
    secret->type = MESOS__V1__SECRET__TYPE__REFERENCE;
    secret->reference = WIRE_NEW(arena, Mesos__V1__Secret__Reference, mesos__v1__secret__reference);
    secret->reference->name =
        source != NULL ? source : arena_printf(arena, STORED_SECRET_PREFIX "%s", name);
    return secret;
}

// ---- the uses of stored secrets ----

struct walk {
    const Marathon__App *app;
    const char *user;
    secret_visit_fn *visit;
    void *ctx;
};

static void visit_name(const struct walk *w, const char *name, const struct place *at)
{
    if (name != NULL && find_source(w->app, name) == NULL)
        w->visit(w->ctx, name, w->user, at);
}

static void visit_variables(const struct walk *w, Marathon__VariableEntry *const *variables,
                            size_t count, const struct place *at)
{
    for (size_t i = 0; i < count; i++)
        visit_name(w, variables[i]->value->secret, PLACE(at, variables[i]->key));
}

static void visit_app(const struct walk *w, const struct place *at)
{
    const Marathon__Docker *docker = WIRE_GET(w->app->container, docker);
    const Marathon__SecretReference *login = WIRE_GET(docker, pull_config);
    visit_name(w, WIRE_GET(login, secret), PLACE(at, "container/docker/pullConfig"));
    visit_variables(w, WIRE_LIST(w->app, env), PLACE(at, "env"));
    WIRE_FOREACH (w->app->container, volumes, one)
        visit_name(w, one->secret, PLACE_ITEM(at, "container/volumes", one_index));
}

static const char *user_of(const Marathon__App *pod, const Marathon__PodContainer *container)
{
    return doc_filled(container->user) != NULL ? container->user : doc_filled(pod->user);
}

// What the containers share is visited for the first container that gets it. The master checks it
// for the others, which may have other users.
static void visit_pod(struct walk *w, const struct place *at)
{
    const Marathon__App *pod = w->app;
    WIRE_FOREACH (pod, containers, one) {
        const struct place *item = PLACE_ITEM(at, "containers", one_index);
        const Marathon__SecretReference *login = WIRE_GET(one->image, pull_config);
        w->user = user_of(pod, one);
        visit_variables(w, WIRE_LIST(one, environment), PLACE(item, "environment"));
        visit_name(w, WIRE_GET(login, secret), PLACE(item, "image/pullConfig"));
        if (one_index == 0)
            visit_variables(w, WIRE_LIST(pod, env), PLACE(at, "environment"));
    }
    WIRE_FOREACH (pod, volumes, volume) {
        w->user = doc_filled(pod->user);
        for (size_t i = pod->n_containers; volume->secret != NULL && i-- > 0;)
            if (DOC_FIND_NAMED(pod->containers[i], volume_mounts, volume->name) != NULL)
                w->user = user_of(pod, pod->containers[i]);
        visit_name(w, volume->secret, PLACE_ITEM(at, "volumes", volume_index));
    }
}

void secret_visit_stored(const Marathon__App *app, const struct place *at, secret_visit_fn *visit,
                         void *ctx)
{
    struct walk w = {.app = app, .user = doc_filled(app->user), .visit = visit, .ctx = ctx};
    if (definition_is_pod(app))
        visit_pod(&w, at);
    else
        visit_app(&w, at);
}

static void check_name(void *ctx, const char *name, const char *user, const struct place *at)
{
    (void)user;
    if (!stored_secret_is_name(name))
        problem_add_member(ctx, at, "secret",
                           "is no name of a secret, which has " STORED_SECRET_NAME_RULE);
}

static void refuse_name(void *ctx, const char *name, const char *user, const struct place *at)
{
    (void)user;
    problem_add_member(ctx, at, "secret",
                       "'secrets' does not have '%s', and only a secure cluster stores secrets",
                       name);
}

void secret_check(struct problems *p, const struct definition_rules *rules,
                  const Marathon__App *app, const struct place *at)
{
    secret_visit_stored(app, at, rules->has_stored_secrets ? check_name : refuse_name, p);
}
