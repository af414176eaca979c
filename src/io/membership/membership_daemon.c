// SPDX-License-Identifier: Apache-2.0
//
// Keeps the roster and the trust of a daemon up to date. A thread reads the files when their stamp
// has changed. Files that cannot be used are logged, and the former ones go on.

#include <errno.h>
#include <string.h>

#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "env/env.h"
#include "membership/membership.h"
#include "net/tls_context.h"

#define LOOK_NS (500 * NS_PER_MS)

// One look at the folder.
struct look {
    struct env_work work;
    char *folder;
    const char *kind;
    uint64_t stamp;
    struct roster *roster; // NULL: nothing has changed, or `err` says what is wrong
    char *certificate, *key;
    bool is_removed;
    struct error err;
};

static struct {
    struct env *env;
    char *folder; // NULL: this daemon is no member
    const char *kind;
    const struct tls_settings *settings;
    struct roster *roster;
    char *certificate, *key;
    struct buf fingerprint;
    bool is_removed;
    bool ignores_file;          // membership_take_roster was called
    struct buf masters_in_file; // their keys, each followed by a space
    uint64_t stamp;
    struct timer timer;
    struct look *look; // under way, or NULL
    struct list followers;
} own;

static int use(const struct roster *roster, const char *certificate, const char *key,
               struct error *err)
{
    struct tls_trust_options options = {
        .roster = roster, .certificate = certificate, .key = key, .protocols = own.settings};
    struct tls_trust *trust;
    int r = tls_trust_new(&options, &trust, err);
    if (r < 0)
        return r;
    buf_clear(&own.fingerprint);
    tls_trust_put_own_key(trust, &own.fingerprint);
    tls_use_trust(own.settings, trust);
    return 0;
}

static void tell_followers(void)
{
    LIST_FOREACH (&own.followers, struct membership_follower, link, follower)
        follower->run(follower);
}

static void replace_roster(struct roster *with)
{
    roster_replace(own.roster, with);
    tell_followers();
}

// ---- looking ----

static void read_files(struct env_work *work)
{
    struct look *look = CONTAINER_OF(work, struct look, work);
    uint64_t stamp = membership_stamp(look->folder, look->kind);
    if (stamp == look->stamp)
        return;
    look->stamp = stamp;
    look->is_removed = membership_has_removal(look->folder);
    if (membership_read_roster(look->folder, &look->roster, &look->err) < 0)
        return;
    if (membership_read_key(look->folder, look->kind, &look->certificate, &look->key, &look->err) <
        0)
        look->roster = roster_free(look->roster);
}

static void drop_look(struct env_work *work)
{
    struct look *look = CONTAINER_OF(work, struct look, work);
    roster_free(look->roster);
    mem_free(look->folder);
    mem_free(look->certificate);
    mem_free(look->key);
    mem_free(look);
}

static int take_files(struct look *look)
{
    int r =
        use(own.ignores_file ? own.roster : look->roster, look->certificate, look->key, &look->err);
    if (r < 0)
        return error_wrap(&look->err, r, "%s", own.folder);
    mem_free(own.certificate);
    mem_free(own.key);
    own.certificate = TAKE_PTR(look->certificate);
    own.key = TAKE_PTR(look->key);
    const Meseta__Roster__Roster *message = roster_message(look->roster);
    buf_clear(&own.masters_in_file);
    for (size_t i = 0; i < message->n_masters; i++)
        buf_printf(&own.masters_in_file, "%s ", message->masters[i]->key);
    if (own.roster == NULL)
        own.roster = TAKE_PTR(look->roster);
    else if (!own.ignores_file)
        replace_roster(TAKE_PTR(look->roster));
    return 0;
}

static void take_removal(const struct look *look)
{
    if (!look->is_removed || own.is_removed)
        return;
    own.is_removed = true;
    log_error(MEMBERSHIP_REMOVED_TEXT);
    tell_followers();
}

static void on_looked(struct env_work *work)
{
    struct look *look = CONTAINER_OF(work, struct look, work);
    own.look = NULL;
    take_removal(look);
    if (look->roster != NULL)
        take_files(look);
    if (look->err.code != 0 && look->stamp != own.stamp)
        log_error("The membership stays as it was read before: %s", look->err.text);
    // A lack of descriptors or memory passes without a change of the files.
    bool may_pass = look->err.code == -EMFILE || look->err.code == -ENFILE ||
                    look->err.code == -ENOMEM || look->err.code == -EIO;
    if (!may_pass)
        own.stamp = look->stamp;
    drop_look(work);
    env_timer_set(own.env, &own.timer, LOOK_NS);
}

static struct look *look_new(void)
{
    struct look *look = mem_zalloc(sizeof(*look));
    look->work = (struct env_work){.run = read_files, .done = on_looked, .drop = drop_look};
    look->folder = mem_strdup(own.folder);
    look->kind = own.kind;
    look->stamp = own.stamp;
    return look;
}

static void on_look_due(struct timer *, struct instant)
{
    own.look = look_new();
    env_work_start(own.env, ENV_POOL_FILES, &own.look->work);
}

// ---- the interface ----

int membership_start(struct env *env, const char *folder, const char *kind,
                     const struct tls_settings *settings, struct error *err)
{
    CHECK(own.folder == NULL);
    own.env = env;
    own.folder = mem_strdup(folder);
    own.kind = kind;
    own.settings = settings;
    own.timer.run = on_look_due;
    list_init(&own.followers);
    struct look *look = look_new();
    read_files(&look->work);
    take_removal(look);
    int r = look->roster != NULL ? take_files(look) : look->err.code;
    if (r < 0)
        error_set(err, r, "%s", look->err.text);
    own.stamp = look->stamp;
    drop_look(&look->work);
    if (r < 0) {
        membership_stop();
        return r;
    }
    if (strcmp(kind, TLS_KIND_MASTER) == 0 && membership_own_master() == NULL)
        log_warning("The roster in %s does not list this machine's key, so nobody will trust it",
                    folder);
    env_timer_set(env, &own.timer, LOOK_NS);
    return 0;
}

void membership_stop(void)
{
    if (own.folder == NULL)
        return;
    env_timer_cancel(own.env, &own.timer);
    if (own.look != NULL)
        env_work_forget(&own.look->work);
    roster_free(own.roster);
    mem_free(own.folder);
    mem_free(own.certificate);
    mem_free(own.key);
    buf_free(&own.fingerprint);
    buf_free(&own.masters_in_file);
    memset(&own, 0, sizeof(own));
}

const struct roster *membership_roster(void)
{
    return own.roster;
}

bool membership_is_removed(void)
{
    return own.is_removed;
}

const char *membership_folder(void)
{
    return own.folder;
}

const Meseta__Roster__Roster__Master *membership_own_master(void)
{
    return own.roster != NULL ? roster_find_master(own.roster, own.fingerprint.data) : NULL;
}

bool membership_folder_lists_master(const char *key)
{
    return own.folder != NULL && strstr(own.masters_in_file.data, key) != NULL;
}

int membership_take_roster(const char *text, size_t size, struct error *err)
{
    CHECK(own.folder != NULL);
    struct roster *roster = NULL;
    int r = roster_parse(text, size, &roster, err);
    if (r == 0)
        r = use(roster, own.certificate, own.key, err);
    if (r < 0) {
        roster_free(roster);
        return r;
    }
    own.ignores_file = true;
    replace_roster(roster);
    return 0;
}

void membership_follow(struct membership_follower *follower)
{
    if (own.folder != NULL)
        list_append(&own.followers, &follower->link);
}

void membership_unfollow(struct membership_follower *follower)
{
    if (follower->link.next != NULL)
        list_remove(&follower->link);
}
