// SPDX-License-Identifier: Apache-2.0
//
// Gives executors tokens if the agent asks for passwords. A token identifies the executor, and lets
// the executor of task groups start containers. The key is stored in the work directory, because
// executors outlive the agent.

#include <errno.h>
#include <openssl/hmac.h>
#include <string.h>
#include <unistd.h>

#include "agentd/daemon.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"

#define TOKEN_VARIABLE "MESOS_EXECUTOR_AUTHENTICATION_TOKEN="

enum { KEY_SIZE = 32, KEY_SIZE_MAX = 64 * 1024 };

static void sign(const struct token_key *key, const void *data, size_t size,
                 unsigned char ret_mac[TOKEN_MAC_SIZE])
{
    HMAC(EVP_sha256(), key->data, (int)key->size, data, size, ret_mac, NULL);
}

static int make_key(const char *path, struct error *err)
{
    uint64_t key[KEY_SIZE / sizeof(uint64_t)];
    for (size_t i = 0; i < ARRAY_COUNT(key); i++)
        key[i] = env_random_u64();
    return file_replace(path, key, sizeof(key), 0600, err);
}

int agent_tokens_begin(struct agent_daemon *d, struct error *err)
{
    const struct agent_flags *f = d->flags;
    if (f->jwt_secret_key == NULL && !f->authenticate_http_executors &&
        !f->daemon.authenticate_http_readwrite && !f->daemon.authenticate_http_readonly)
        return 0;
    const char *path = f->jwt_secret_key;
    int r = 0;
    if (path == NULL) {
        const char *folder = arena_printf(d->arena, "%s/meta", d->work_dir);
        path = arena_printf(d->arena, "%s/executor_key", folder);
        r = path_make_private_directory(folder, err);
        if (r == 0 && access(path, F_OK) != 0)
            r = make_key(path, err);
    } else if (text_starts_with(path, "file://")) {
        path += strlen("file://");
    }
    AUTO_FREE char *data = NULL;
    if (r == 0)
        r = file_read(path, KEY_SIZE_MAX, &data, &d->tokens.size, err);
    if (r == 0 && d->tokens.size == 0)
        r = error_set(err, -EINVAL, "%s is empty", path);
    if (r < 0)
        return error_wrap(err, r, "Flag 'jwt_secret_key'");
    d->tokens.data = arena_dup(d->arena, data, d->tokens.size);
    d->tokens.sign = sign;
    return 0;
}

void agent_tokens_add(const struct agent_daemon *d, struct container_spec *spec)
{
    struct agent_executor *e = map_get(&d->agent->containers, spec->id);
    if (d->tokens.data == NULL || e == NULL)
        return;
    struct token_claims claims = {e->framework->id, e->id, e->container_id};
    AUTO_FREE char *token = token_make(&d->tokens, &claims);
    size_t count = 0;
    while (spec->environment != NULL && spec->environment[count] != NULL)
        count++;
    char **environment = arena_calloc(spec->arena, count + 2, sizeof(*environment));
    size_t kept = 0;
    for (size_t i = 0; i < count; i++)
        if (!text_starts_with(spec->environment[i], TOKEN_VARIABLE))
            environment[kept++] = spec->environment[i];
    environment[kept] = arena_printf(spec->arena, TOKEN_VARIABLE "%s", token);
    spec->environment = environment;
    // The built-in executors always send it.
    e->caller.uses_token =
        e->is_generated || e->info->type == MESOS__V1__EXECUTOR_INFO__TYPE__DEFAULT;
}
