// SPDX-License-Identifier: Apache-2.0
//
// --credential: the agent's login at the master. The file is read at the start, and again on
// SIGHUP. The next connection uses the new login.

#include <string.h>

#include "agentd/daemon.h"
#include "auth/credentials.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/text_file.h"

enum { FILE_SIZE_MAX = 64 * 1024 };

// A reread of the file, on a thread.
struct agent_credential {
    struct env_work work;
    struct agent_daemon *daemon;
    char *path;
    char *header; // the Authorization header; NULL if `err` is set
    struct error err;
};

static int read_header(const char *path, char **ret_header, struct error *err)
{
    if (text_starts_with(path, "file://"))
        path += strlen("file://");
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_FREE char *text = NULL;
    struct credential credential = {0};
    int r = text_file_read(path, FILE_SIZE_MAX, &text, err);
    if (r == 0 && (r = credential_parse(arena, text, &credential, err)) < 0)
        r = error_wrap(err, r, "%s", path);
    if (r < 0)
        return error_wrap(err, r, "Flag 'credential'");
    *ret_header = credential_make_header(credential.principal, credential.secret);
    return 0;
}

static void run(struct env_work *work)
{
    struct agent_credential *c = CONTAINER_OF(work, struct agent_credential, work);
    read_header(c->path, &c->header, &c->err);
}

static void drop(struct env_work *work)
{
    struct agent_credential *c = CONTAINER_OF(work, struct agent_credential, work);
    mem_free(c->path);
    mem_free(c->header);
    mem_free(c);
}

static void done(struct env_work *work)
{
    struct agent_credential *c = CONTAINER_OF(work, struct agent_credential, work);
    c->daemon->credential = NULL;
    if (c->header != NULL) {
        agent_link_set_authorization(c->daemon->link, c->header);
        log_info("Read --credential anew, for the next connection to the master");
    } else {
        log_error("%s. The former one goes on", c->err.text);
    }
    drop(work);
}

static void reload(struct env_reload *reload)
{
    struct agent_daemon *d = CONTAINER_OF(reload, struct agent_daemon, credential_reload);
    if (d->credential != NULL)
        env_work_forget(&d->credential->work);
    d->credential = mem_zalloc(sizeof(*d->credential));
    d->credential->work = (struct env_work){.run = run, .done = done, .drop = drop};
    d->credential->daemon = d;
    d->credential->path = mem_strdup(d->flags->credential);
    env_work_start(d->env, ENV_POOL_FILES, &d->credential->work);
}

int agent_credential_begin(struct agent_daemon *d, struct error *err)
{
    AUTO_FREE char *header = NULL;
    if (d->flags->credential == NULL)
        return 0;
    int r = read_header(d->flags->credential, &header, err);
    if (r < 0)
        return r;
    agent_link_set_authorization(d->link, header);
    d->credential_reload.run = reload;
    env_on_reload(d->env, &d->credential_reload);
    return 0;
}

void agent_credential_end(struct agent_daemon *d)
{
    env_reload_forget(&d->credential_reload);
    if (d->credential != NULL)
        env_work_forget(&d->credential->work);
    d->credential = NULL;
}
