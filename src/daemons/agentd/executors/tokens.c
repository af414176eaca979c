// SPDX-License-Identifier: Apache-2.0
//
// Executors' tokens. A token identifies the executor, and lets the executor of task groups start
// containers. Each executor gets one, also from an agent that asks for no passwords: the next agent
// may. The key is stored in the work directory, because executors outlive the agent.

#include <errno.h>
#include <openssl/hmac.h>
#include <string.h>

#include "agentd/daemon.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"

enum { KEY_SIZE = 32, KEY_SIZE_MAX = 64 * 1024 };

static void sign(const struct token_key *key, const void *data, size_t size,
                 unsigned char ret_mac[TOKEN_MAC_SIZE])
{
    HMAC(EVP_sha256(), key->data, (int)key->size, data, size, ret_mac, NULL);
}

static int read_key(struct agent_daemon *d, const char *path, struct error *err)
{
    AUTO_FREE char *data = NULL;
    size_t size;
    int r = file_read(path, KEY_SIZE_MAX, &data, &size, err);
    if (r == 0 && size == 0)
        r = error_set(err, -EINVAL, "%s is empty", path);
    if (r < 0)
        return r;
    d->tokens.data = arena_dup(d->arena, data, size);
    d->tokens.size = size;
    return 0;
}

// If the disk is full, the key lasts only as long as this process. The next agent then treats it
// as it does any former key.
static void use_own_key(struct agent_daemon *d)
{
    const char *folder = arena_printf(d->arena, "%s/meta", d->work_dir);
    const char *path = arena_printf(d->arena, "%s/executor_key", folder);
    if (read_key(d, path, NULL) == 0)
        return;
    uint64_t key[KEY_SIZE / sizeof(uint64_t)];
    for (size_t i = 0; i < ARRAY_COUNT(key); i++)
        key[i] = env_random_u64();
    d->tokens.data = arena_dup(d->arena, key, sizeof(key));
    d->tokens.size = sizeof(key);
    struct error err;
    if (path_make_private_directory(folder, &err) < 0 ||
        file_replace(path, key, sizeof(key), 0600, &err) < 0)
        log_warning("The key of the executors' tokens is not stored: %s", err.text);
}

int agent_tokens_begin(struct agent_daemon *d, struct error *err)
{
    const char *path = d->flags->jwt_secret_key;
    d->tokens.sign = sign;
    d->tokens.kept = &d->kept_tokens;
    if (path == NULL) {
        use_own_key(d);
        return 0;
    }
    int r = read_key(d, text_starts_with(path, "file://") ? path + strlen("file://") : path, err);
    return r < 0 ? error_wrap(err, r, "Flag 'jwt_secret_key'") : 0;
}

const char *agent_tokens_make(const struct agent_daemon *d, const struct agent_executor *e,
                              struct arena *arena)
{
    struct token_claims claims = {e->framework->id, e->id, e->container_id};
    AUTO_FREE char *token = token_make(&d->tokens, &claims);
    return arena_strdup(arena, token);
}

bool agent_tokens_is_of(const struct agent_daemon *d, const char *token,
                        const struct agent_executor *e)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct token_claims claims;
    return token_read(arena, &d->tokens, token, env_now(d->env).wall / NS_PER_S, &claims, NULL) ==
               0 &&
           strcmp(claims.container_id, e->container_id) == 0 &&
           strcmp(claims.executor_id, e->id) == 0 &&
           strcmp(claims.framework_id, e->framework->id) == 0;
}
