// SPDX-License-Identifier: Apache-2.0
//
// Finds out whether this agent can start tasks. It cannot while its disk is full; then old
// sandboxes are removed until it has room. It also cannot when no container starts at all. So after
// a failed launch the agent starts a probe container that does nothing, and retries with back-off
// until that works. Nor can it while a check of the operator's fails (health/health.h). Meanwhile
// the core tells the master, which stops offering the agent.

#include <string.h>

#include "agentd/daemon.h"
#include "agentd/floor/defence.h"
#include "agentd/health/health.h"
#include "agentd/hold.h"
#include "agentd/troubles.h"
#include "api/checkup.h"
#include "base/codes.h"
#include "base/mem.h"
#include "base/prng.h"
#include "base/uuid.h"
#include "container/parts.h"
#include "wire/wire.h"

#define LOOK_INTERVAL_NS NS_PER_S
#define SWEEP_INTERVAL_NS (3 * NS_PER_S) // between tries to remove old sandboxes
#define PROBE_INTERVAL_NS NS_PER_S       // least pause between two probes
#define PROBE_INTERVAL_MAX_NS (15 * NS_PER_S)
#define HOLD_NS (10 * NS_PER_S)

struct agent_readiness {
    struct agent_daemon *daemon;
    struct timer look;  // checks the disk
    const char *lack;   // what the disk lacks (static text); NULL: it has room
    int64_t next_sweep; // monotonic: earliest next removal of old sandboxes
    struct timer hold;  // while it is set, the agent waits to restart
    struct timer probe;
    char probe_id[UUID_TEXT_SIZE]; // "": none runs
    char *probe_sandbox;
    int64_t next_probe;   // monotonic: earliest next probe
    int64_t probe_delay;  // back-off after the next failure
    char *failure;        // why the last probe failed; NULL: it started
    bool was_probe_heard; // the current probe has started
};

static void tell(struct agent_readiness *r)
{
    struct agent_daemon *d = r->daemon;
    const char *obstacle = r->lack != NULL ? r->lack : r->failure;
    enum code cause = r->lack != NULL      ? CODE_DISK_FULL
                      : r->failure != NULL ? CODE_NO_CONTAINERS
                                           : CODE_OTHER;
    if (obstacle == NULL)
        obstacle = agent_health_obstacle(d->health);
    if (obstacle == NULL && timer_is_set(&r->hold))
        obstacle = "It is about to restart with new settings";
    agent_set_obstacle(d->agent, cause, obstacle);
    agent_troubles_look_soon(d);
    agent_daemon_touch(d);
}

// ---- a restart ----

static void on_hold_over(struct timer *timer, struct instant)
{
    tell(CONTAINER_OF(timer, struct agent_readiness, hold));
}

void agent_readiness_hold(struct agent_daemon *d)
{
    bool is_new = !timer_is_set(&d->readiness->hold);
    env_timer_set(d->env, &d->readiness->hold, HOLD_NS);
    if (is_new)
        tell(d->readiness);
}

// ---- the disk ----

static const char *find_lack(const struct statvfs *fs, bool was_full)
{
    static const char *const texts[] = {
        [DISK_LACKS_SPACE] = OBSTACLE_OF_DISK "is full",
        [DISK_LACKS_FILES] = OBSTACLE_OF_DISK "can hold no more files",
    };
    const struct disk_room room = checkup_room_of(fs);
    return texts[disk_find_lack(&room, was_full)];
}

bool agent_readiness_lacks_room(const struct statvfs *fs)
{
    return find_lack(fs, true) != NULL;
}

static void start_probe(struct agent_readiness *r);

static void on_look(struct agent_daemon *d, const struct agent_disk *disk)
{
    struct agent_readiness *r = d->readiness;
    struct instant now = env_now(d->env);
    env_timer_set(d->env, &r->look,
                  disk->error == 0 ? agent_defence_look(d->defence, &disk->fs) : LOOK_INTERVAL_NS);
    if (disk->error != 0)
        return;
    const char *before = r->lack;
    r->lack = find_lack(&disk->fs, before != NULL);
    if (r->lack != NULL && !list_is_empty(&d->agent->gc.entries) && now.mono >= r->next_sweep) {
        env_timer_set(d->env, &d->disk_timer, 0);
        r->next_sweep = now.mono + SWEEP_INTERVAL_NS;
    }
    if (r->lack != before) {
        // The probe may have failed only because the disk was full.
        if (r->lack == NULL && r->failure != NULL) {
            r->next_probe = now.mono;
            start_probe(r);
        }
        tell(r);
    }
}

static void on_look_due(struct timer *timer, struct instant)
{
    struct agent_daemon *d = CONTAINER_OF(timer, struct agent_readiness, look)->daemon;
    agent_disk_look(d, ENV_POOL_DISKS, d->work_dir, on_look);
}

// ---- a container that does nothing ----

static void probe_failed(struct agent_readiness *r, const char *text)
{
    struct agent_daemon *d = r->daemon;
    mem_free(r->failure);
    r->failure = mem_printf(OBSTACLE_OF_CONTAINERS "%s", text);
    r->next_probe = env_now(d->env).mono + r->probe_delay;
    r->probe_delay =
        r->probe_delay * 2 < PROBE_INTERVAL_MAX_NS ? r->probe_delay * 2 : PROBE_INTERVAL_MAX_NS;
    start_probe(r);
    tell(r);
}

static void on_probe_due(struct timer *timer, struct instant)
{
    struct agent_readiness *r = CONTAINER_OF(timer, struct agent_readiness, probe);
    struct agent_daemon *d = r->daemon;
    if (*r->probe_id != '\0' || d->is_stopping || d->is_leaving)
        return;
    struct prng prng;
    prng_seed(&prng, env_random_u64());
    struct uuid uuid = uuid_random(&prng);
    uuid_text(&uuid, r->probe_id);
    r->was_probe_heard = false;
    mem_free(r->probe_sandbox);
    r->probe_sandbox = agent_sandbox_name_trash(d, 0);
    struct container_spec *spec = container_spec_new(r->probe_id);
    Mesos__V1__CommandInfo *command =
        WIRE_NEW(spec->arena, Mesos__V1__CommandInfo, mesos__v1__command_info);
    command->has_shell = true;
    command->shell = false;
    command->value = arena_printf(spec->arena, "%s/mesos-executor", d->launcher_dir);
    char *arguments[] = {command->value, (char *)"--version"};
    command->arguments = arena_dup(spec->arena, arguments, sizeof(arguments));
    command->n_arguments = ARRAY_COUNT(arguments);
    spec->command = command;
    spec->sandbox = arena_strdup(spec->arena, r->probe_sandbox);
    spec->outlives_agent = true; // like most tasks, so that it needs a run file too
    struct error err;
    if (containerizer_launch(d->containerizer, spec, &err) < 0) {
        *r->probe_id = '\0';
        probe_failed(r, err.text);
    }
}

static void start_probe(struct agent_readiness *r)
{
    struct agent_daemon *d = r->daemon;
    int64_t now = env_now(d->env).mono;
    env_timer_set(d->env, &r->probe, r->next_probe > now ? r->next_probe - now : 0);
}

void agent_readiness_doubt(struct agent_daemon *d)
{
    agent_disks_doubt(d);
    if (*d->readiness->probe_id == '\0')
        start_probe(d->readiness);
}

bool agent_readiness_launched(struct agent_daemon *d, const char *container_id)
{
    struct agent_readiness *r = d->readiness;
    if (strcmp(container_id, r->probe_id) != 0)
        return false;
    r->was_probe_heard = true;
    r->probe_delay = PROBE_INTERVAL_NS;
    mem_free(r->failure);
    r->failure = NULL;
    tell(r);
    return true;
}

bool agent_readiness_terminated(struct agent_daemon *d, const char *container_id,
                                const struct container_termination *termination)
{
    struct agent_readiness *r = d->readiness;
    if (strcmp(container_id, r->probe_id) != 0)
        return false;
    *r->probe_id = '\0';
    agent_sandbox_discard(d, r->probe_sandbox);
    r->next_probe = env_now(d->env).mono + PROBE_INTERVAL_NS;
    if (!r->was_probe_heard)
        probe_failed(r, termination->message != NULL ? termination->message : "It did not start");
    return true;
}

void agent_readiness_new(struct agent_daemon *d)
{
    struct agent_readiness *r = mem_zalloc(sizeof(*r));
    r->daemon = d;
    r->look.run = on_look_due;
    r->hold.run = on_hold_over;
    r->probe.run = on_probe_due;
    r->probe_delay = PROBE_INTERVAL_NS;
    d->readiness = r;
}

static void on_health_changed(void *ctx)
{
    tell(ctx);
}

void agent_readiness_start(struct agent_daemon *d)
{
    if (!agent_is_last(d))
        d->health = agent_health_new(d, on_health_changed, d->readiness);
    tell(d->readiness);
    env_timer_set(d->env, &d->readiness->look, 0);
    if (parts_broken(d->containerizer)->count > 0 && !agent_is_last(d))
        agent_readiness_doubt(d); // every container may need such a part
}

void agent_readiness_free(struct agent_daemon *d)
{
    struct agent_readiness *r = d->readiness;
    if (r == NULL)
        return;
    env_timer_cancel(d->env, &r->look);
    env_timer_cancel(d->env, &r->hold);
    env_timer_cancel(d->env, &r->probe);
    agent_health_free(TAKE_PTR(d->health));
    mem_free(r->probe_sandbox);
    mem_free(r->failure);
    mem_free(r);
    d->readiness = NULL;
}
