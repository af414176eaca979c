// SPDX-License-Identifier: Apache-2.0

#include "replica/own_login.h"

#include <string.h>

#include "auth/credentials.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/text_file.h"
#include "env/repeated_keys.h"
#include "env/service.h"

enum { FILE_SIZE_MAX = 64 * 1024 };

struct own_login {
    struct env *env;
    const char *flag;
    char *path;
    own_login_fn *take;
    void *ctx;
    struct env_reload reload;
    struct reading *reading; // NULL: none is under way
};

// A reread of the file, on a thread.
struct reading {
    struct env_work work;
    struct own_login *login;
    const char *flag;
    char *path;
    char *header; // NULL if `err` is set
    struct error err;
};

static int read_header(const char *flag, const char *path, char **ret_header, struct error *err)
{
    if (text_starts_with(path, "file://"))
        path += strlen("file://");
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_FREE char *text = NULL;
    struct credential credential = {0};
    int r = text_file_read(path, FILE_SIZE_MAX, &text, err);
    if (r == 0 && (r = credential_parse(arena, text, &credential, err)) < 0)
        r = error_wrap(err, r, "%s", path);
    if (r != 0)
        return r;
    repeated_keys_check(flag, path, text);
    *ret_header = credential_make_header(credential.principal, credential.secret);
    return 0;
}

static void run(struct env_work *work)
{
    struct reading *reading = CONTAINER_OF(work, struct reading, work);
    read_header(reading->flag, reading->path, &reading->header, &reading->err);
}

static void drop(struct env_work *work)
{
    struct reading *reading = CONTAINER_OF(work, struct reading, work);
    mem_free(reading->path);
    mem_free(reading->header);
    mem_free(reading);
}

static void done(struct env_work *work)
{
    struct reading *reading = CONTAINER_OF(work, struct reading, work);
    struct own_login *login = reading->login;
    login->reading = NULL;
    if (reading->header != NULL) {
        login->take(login->ctx, reading->header);
        log_info("Read --%s anew", login->flag);
    } else {
        log_error("Flag '%s': %s. The former one goes on", login->flag, reading->err.text);
        service_reload_fail("its own login");
    }
    drop(work);
    service_reload_end_part();
}

static void reload(struct env_reload *reload)
{
    struct own_login *login = CONTAINER_OF(reload, struct own_login, reload);
    if (login->reading != NULL)
        env_work_forget(&login->reading->work);
    else
        service_reload_add_part();
    login->reading = mem_zalloc(sizeof(*login->reading));
    login->reading->work = (struct env_work){.run = run, .done = done, .drop = drop};
    login->reading->login = login;
    login->reading->flag = login->flag;
    login->reading->path = mem_strdup(login->path);
    env_work_start(login->env, ENV_POOL_FILES, &login->reading->work);
}

int own_login_new(struct env *env, const char *flag, const char *path, own_login_fn *take,
                  void *ctx, struct own_login **ret_login, struct error *err)
{
    AUTO_FREE char *header = NULL;
    if (path == NULL)
        return 0;
    int r = read_header(flag, path, &header, err);
    if (r != 0)
        return error_wrap(err, r, "Flag '%s'", flag);
    take(ctx, header);
    struct own_login *login = mem_alloc(sizeof(*login));
    *login = (struct own_login){.env = env,
                                .flag = flag,
                                .path = mem_strdup(path),
                                .take = take,
                                .ctx = ctx,
                                .reload.run = reload};
    env_on_reload(env, &login->reload);
    *ret_login = login;
    return 0;
}

struct own_login *own_login_free(struct own_login *login)
{
    if (login == NULL)
        return NULL;
    env_reload_forget(&login->reload);
    if (login->reading != NULL)
        env_work_forget(&login->reading->work);
    mem_free(login->path);
    mem_free(login);
    return NULL;
}
