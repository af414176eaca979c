// SPDX-License-Identifier: Apache-2.0
//
// A container runs one --secret_resolver at a time, to keep descriptors and processes few.

#include "container/secrets.h"

#include <errno.h>
#include <string.h>
#include <sys/wait.h>

#include "base/check.h"
#include "base/log.h"
#include "base/text.h"
#include "container/container.h"
#include "wire/wire.h"

#define TIMEOUT_NS (15 * NS_PER_S)

enum {
    ANSWER_SIZE_MAX = SECRET_SIZE_MAX / 3 * 4 + 1024, // in base64
    COMPLAINT_SIZE_MAX = 500,
};

// ---- collecting secrets ----

int container_add_secret(struct container *container, const struct container_secret *secret,
                         struct error *err)
{
    bool is_reference = secret->from->type != MESOS__V1__SECRET__TYPE__VALUE;
    if (is_reference && stored_secret_name(secret->from) == NULL &&
        container->owner->options.secret_resolver == NULL) {
        return error_set(err, -ENOTSUP,
                         "The secret '%s' is a reference, and this agent has no --secret_resolver",
                         secret->from->reference->name);
    }
    if (container->secret_count == SECRETS_MAX)
        return error_set(err, -E2BIG, "A container may have %d secrets at most", SECRETS_MAX);
    if (container->secrets == NULL)
        container->secrets =
            arena_calloc(container->spec->arena, SECRETS_MAX, sizeof(container->secrets[0]));
    struct container_secret *added = &container->secrets[container->secret_count++];
    *added = *secret;
    if (!is_reference) {
        added->data = secret->from->value->data.data;
        added->size = secret->from->value->data.len;
        if (added->data == NULL)
            added->data = "";
    }
    return 0;
}

int container_list_secrets(struct container *container, struct error *err)
{
    const Mesos__V1__Environment *environment = container->spec->command->environment;
    int r = 0;
    for (size_t i = 0; environment != NULL && i < environment->n_variables && r == 0; i++) {
        const Mesos__V1__Environment__Variable *v = environment->variables[i];
        if (v->type == MESOS__V1__ENVIRONMENT__VARIABLE__TYPE__SECRET)
            r = container_add_secret(
                container, &(struct container_secret){.from = v->secret, .variable = v->name}, err);
    }
    return r;
}

// ---- resolving one secret ----

static struct container_secret *next_unresolved(const struct container *container)
{
    for (size_t i = 0; i < container->secret_count; i++)
        if (container->secrets[i].data == NULL)
            return &container->secrets[i];
    return NULL;
}

static int take_answer(struct container *container, struct container_secret *secret,
                       const struct program_result *result, struct error *err)
{
    int status = result->status;
    if (result->end == PROGRAM_OVERFLOWED)
        return error_set(err, -EIO, "its answer is longer than a secret may be");
    if (result->end == PROGRAM_TIMED_OUT)
        return error_set(err, -EIO, "it did not answer within 15 s");
    if (result->end == PROGRAM_FAILED)
        return error_set(err, -EIO, "it ended with status %d",
                         WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    ProtobufCMessage *message;
    // The parser's error is dropped, because it could quote a part of the secret.
    if (wire_json_decode(&mesos__v1__secret__value__descriptor, arena, result->output,
                         result->output_size, &message, NULL) < 0)
        return error_set(err, -EBADMSG, "its answer is not {\"data\":\"BASE64\"}");
    const ProtobufCBinaryData *data = &((Mesos__V1__Secret__Value *)message)->data;
    if (data->len > SECRET_SIZE_MAX)
        return error_set(err, -EFBIG, "the secret is larger than 1 MiB");
    if (secret->variable != NULL && data->len > 0 && memchr(data->data, '\0', data->len) != NULL)
        return error_set(err, -EINVAL, "the secret has a null byte in it, which no variable can");
    secret->data = data->len > 0 ? arena_dup(container->spec->arena, data->data, data->len) : "";
    secret->size = data->len;
    return 0;
}

static void on_resolver_end(void *ctx, struct program_result *result)
{
    struct container *container = ctx;
    struct container_secret *secret = next_unresolved(container);
    struct error err = {0};
    CHECK(secret != NULL);
    container->resolver = NULL;
    if (take_answer(container, secret, result, &err) == 0) {
        container_enqueue(container);
        return;
    }
    const char *name = secret->from->reference->name;
    const char *said = text_trim(result->errors);
    log_error("--secret_resolver failed for the secret '%s' of container %s%s%.*s", name,
              container->id, said[0] != '\0' ? ": " : "", COMPLAINT_SIZE_MAX, said);
    container_fail(container, "the secret '%s' was not resolved: %s", name, err.text);
}

static void look_up(struct container *container, const struct container_secret *secret)
{
    AUTO_BUF struct buf question = BUF_INIT;
    wire_json_encode(&secret->from->base, &question);
    buf_putc(&question, '\n');
    // The loop waits for an exec, so a shell makes the one whose disk may hang.
    const char *resolver = container->owner->options.secret_resolver;
    const struct program_order order = {
        .arguments = (const char *[]){"/bin/sh", "-c", "exec \"$0\"", resolver, NULL},
        .input = question.data,
        .input_size = question.size,
        .timeout_ns = TIMEOUT_NS,
        .output_size_max = ANSWER_SIZE_MAX,
    };
    struct error err = {0};
    if (program_start(container->owner->env, &order, on_resolver_end, container,
                      &container->resolver, &err) < 0)
        container_fail(container, "--secret_resolver did not start: %s", err.text);
}

// ---- stored secrets ----

const struct stored_secret *container_find_stored_secret(const struct container *container,
                                                         const char *name)
{
    const char *user = container->spec->user; // It is NULL if the agent does not switch users.
    while (container->parent != NULL)
        container = container->parent;
    for (size_t i = 0; i < container->spec->secret_count; i++) {
        const struct stored_secret *one = &container->spec->secrets[i];
        if (strcmp(one->name, name) == 0 && (user == NULL || strcmp(one->owner, user) == 0))
            return one;
    }
    return NULL;
}

// Returns false if it has failed the container.
static bool take_stored_secrets(struct container *container)
{
    for (size_t i = 0; i < container->secret_count; i++) {
        struct container_secret *secret = &container->secrets[i];
        const char *name = stored_secret_name(secret->from);
        if (name == NULL || secret->data != NULL)
            continue;
        const struct stored_secret *stored = container_find_stored_secret(container, name);
        if (stored == NULL) {
            container_fail(container,
                           "the secret '%s' did not come with the launch of its executor, or the "
                           "agent has restarted since",
                           name);
            return false;
        }
        secret->data = stored->data; // A container is set up only while its parent runs.
        secret->size = stored->size;
    }
    return true;
}

// ---- resolving all secrets ----

bool container_resolve_secrets(struct container *container)
{
    if (!take_stored_secrets(container))
        return false;
    const struct container_secret *secret = next_unresolved(container);
    if (secret != NULL) {
        look_up(container, secret);
        return false;
    }
    for (size_t i = 0; i < container->secret_count && !container->has_secrets; i++) {
        secret = &container->secrets[i];
        if (secret->variable != NULL)
            container_set_variable(container, "%s=%.*s", secret->variable, (int)secret->size,
                                   (const char *)secret->data);
    }
    container->has_secrets = true;
    return true;
}
