// SPDX-License-Identifier: Apache-2.0
//
// A daemon that waits for the lock. It follows the roster in its folder, and leaves once that says
// that the cluster is locked.

#include "base/log.h"
#include "base/mem.h"
#include "env/env.h"
#include "membership/locking.h"

#define LOOK_NS (200 * NS_PER_MS)

struct look {
    struct env_work work;
    char *folder;
    uint64_t stamp;
    struct roster *roster; // NULL: nothing has changed, or it cannot be read
    struct member_machine machine;
};

static struct {
    char *folder; // NULL: this daemon does not wait
    struct env *env;
    struct roster *roster;
    uint64_t stamp; // of that roster
    struct member_machine machine;
    int64_t pause_end; // monotonic
    struct timer timer;
    struct look *look; // under way, or NULL
    struct locking_part part;
    bool has_left;
} own;

// The machine may have gone back, and joined again under another name.
static int read_folder(const char *folder, struct member_machine *ret_machine,
                       struct roster **ret_roster, struct error *err)
{
    int r = membership_read_machine(folder, ret_machine, err);
    return r < 0 ? r : membership_read_roster(folder, ret_roster, err);
}

static void begin_pause(void)
{
    log_info("The cluster is about to be locked, so the masters make no offers");
    own.pause_end = env_now(own.env).mono + LOCKING_PAUSE_S * NS_PER_S;
    if (own.part.on_pause != NULL)
        own.part.on_pause(own.part.ctx);
}

// The pause goes on after the lock, until this daemon has left.
static void take_roster(struct roster *roster)
{
    bool was_closing = roster_message(own.roster)->is_closing;
    roster_replace(own.roster, roster);
    const Meseta__Roster__Roster *message = roster_message(own.roster);
    if (message->is_closing && !was_closing)
        begin_pause();
    if (message->is_locking && !message->is_closing)
        own.pause_end = 0;
}

static void read_roster(struct env_work *work)
{
    struct look *look = CONTAINER_OF(work, struct look, work);
    uint64_t stamp = membership_stamp(look->folder, NULL);
    if (stamp != look->stamp && read_folder(look->folder, &look->machine, &look->roster, NULL) == 0)
        look->stamp = stamp;
}

static void drop_look(struct env_work *work)
{
    struct look *look = CONTAINER_OF(work, struct look, work);
    roster_free(look->roster);
    mem_free(look->folder);
    mem_free(look);
}

static void on_looked(struct env_work *work)
{
    struct look *look = TAKE_PTR(own.look);
    own.stamp = look->stamp;
    if (look->roster != NULL) {
        own.machine = look->machine;
        take_roster(TAKE_PTR(look->roster));
    }
    drop_look(work);
    if (!roster_message(own.roster)->is_locking && own.part.leave != NULL)
        own.has_left = own.part.leave(own.part.ctx);
    if (own.has_left)
        log_info("The cluster is being locked, so this daemon starts again as its member");
    else
        env_timer_set(own.env, &own.timer, LOOK_NS);
}

static void on_look_due(struct timer *, struct instant)
{
    own.look = mem_alloc(sizeof(*own.look));
    *own.look = (struct look){.work = {.run = read_roster, .done = on_looked, .drop = drop_look},
                              .folder = mem_strdup(own.folder),
                              .stamp = own.stamp};
    env_work_start(own.env, ENV_POOL_FILES, &own.look->work);
}

void locking_put_off(char **membership)
{
    if (*membership == NULL || locking_own_address() != NULL || !locking_is_waiting(*membership))
        return;
    mem_free(own.folder);
    own.folder = TAKE_PTR(*membership);
}

const char *locking_folder(void)
{
    return own.folder;
}

int locking_start(struct env *env, struct error *err)
{
    if (own.folder == NULL)
        return 0;
    int r = read_folder(own.folder, &own.machine, &own.roster, err);
    if (r < 0)
        return r;
    log_warning("--membership has no effect until `mesos cluster lock`. This daemon is as open as "
                "its other flags say");
    own.env = env;
    if (roster_message(own.roster)->is_closing)
        begin_pause();
    own.timer.run = on_look_due;
    env_timer_set(env, &own.timer, LOOK_NS);
    return 0;
}

void locking_stop(void)
{
    if (own.roster == NULL)
        return;
    env_timer_cancel(own.env, &own.timer);
    if (own.look != NULL)
        env_work_forget(&TAKE_PTR(own.look)->work);
    own.roster = roster_free(own.roster);
}

const struct roster *locking_roster(void)
{
    return own.roster;
}

const char *locking_machine_name(void)
{
    return own.machine.name;
}

bool locking_pauses_offers(void)
{
    return own.pause_end != 0 && env_now(own.env).mono < own.pause_end;
}

void locking_take_part(const struct locking_part *part)
{
    own.part = *part;
}

const struct locking_part *locking_part(void)
{
    return &own.part;
}

bool locking_has_left(void)
{
    return own.has_left;
}
