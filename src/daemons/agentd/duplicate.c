// SPDX-License-Identifier: Apache-2.0
//
// The files by which a master tells a node from its copy (core/master/duplicates.c).
//
// <work_dir>/meta/generation has two lines, from the last time that the agent was registered: its
// generation (core/master/generations.c), and the id of the hardware. The generation
// follows the clock, so that of two copies the copy that has run last has the higher number.
//
// <work_dir>/meta/idle records that the agent has stopped in order and has left no task. No task
// starts before the agent registers again, so the disk may move to other hardware until then.
//
// <work_dir>/meta/duplicate records that a master has refused this agent, and names the original.
// Only a person deletes it. A refusal removes the first file, so nothing then speaks against the
// node that the person has chosen.

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "agentd/daemon.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"

#define ADVANCE_PAUSE_NS (5 * NS_PER_S)

enum { FILE_SIZE_MAX = 4096 };

struct note_write {
    struct env_work work;
    struct agent_daemon *daemon;
    char *path, *text;
    char *obsolete_path; // removed after the write; or NULL
    uint64_t generation; // that `text` has
    int result;
    struct error err;
};

static char *meta_path(const struct agent_daemon *d, const char *name)
{
    return mem_printf("%s/meta/%s", d->work_dir, name);
}

// ---- the start ----

// Hypervisors give a cloned machine a new UUID. Returns "" if the machine has no id.
static const char *read_hardware_id(struct arena *arena)
{
    static const char *const paths[] = {"/sys/class/dmi/id/product_uuid", "/sys/hypervisor/uuid"};
    for (size_t i = 0; i < ARRAY_COUNT(paths); i++) {
        AUTO_FREE char *text = NULL;
        if (file_read(paths[i], FILE_SIZE_MAX, &text, NULL, NULL) == 0)
            return arena_strndup(arena, text, strcspn(text, "\n"));
    }
    return "";
}

void agent_duplicate_load(struct agent_daemon *d)
{
    AUTO_FREE char *idle_path = meta_path(d, AGENT_IDLE_MARK);
    AUTO_FREE char *mark_path = meta_path(d, "duplicate");
    AUTO_FREE char *path = meta_path(d, "generation");
    AUTO_FREE char *mark = NULL;
    AUTO_FREE char *text = NULL;
    d->generation.hardware_id = read_hardware_id(d->arena);
    if (file_read(mark_path, FILE_SIZE_MAX, &mark, NULL, NULL) == 0)
        agent_set_duplicate(d->agent, text_trim(mark));
    if (file_read(path, FILE_SIZE_MAX, &text, NULL, NULL) < 0)
        return;
    char *rest = text;
    const char *number = strsep(&rest, "\n");
    const char *hardware_id = strsep(&rest, "\n"), *own_id = d->generation.hardware_id;
    if (rest == NULL)
        return;
    bool is_other =
        hardware_id[0] != '\0' && own_id[0] != '\0' && !text_is_equal_nocase(hardware_id, own_id);
    agent_set_generation(d->agent, strtoull(number, NULL, 10),
                         is_other && access(idle_path, F_OK) < 0);
}

// ---- writing ----

static void write_on_thread(struct env_work *work)
{
    struct note_write *note = CONTAINER_OF(work, struct note_write, work);
    note->result = file_replace(note->path, note->text, strlen(note->text), 0600, &note->err);
    if (note->result == 0 && note->obsolete_path != NULL)
        (void)unlink(note->obsolete_path);
}

static void note_free(struct env_work *work)
{
    struct note_write *note = CONTAINER_OF(work, struct note_write, work);
    mem_free(note->path);
    mem_free(note->text);
    mem_free(note->obsolete_path);
    mem_free(note);
}

static void on_mark_written(struct env_work *work)
{
    const struct note_write *note = CONTAINER_OF(work, struct note_write, work);
    if (note->result < 0)
        log_error("After a restart this agent will not know that it is a duplicate: %s",
                  note->err.text);
    note_free(work);
}

static void write_mark(struct agent_daemon *d, const char *original)
{
    struct note_write *note = mem_alloc(sizeof(*note));
    *note = (struct note_write){
        .work = {.run = write_on_thread, .done = on_mark_written, .drop = note_free},
        .path = meta_path(d, "duplicate"),
        .text = mem_printf("%s\n", original),
        .obsolete_path = meta_path(d, "generation"),
    };
    env_work_start(d->env, ENV_POOL_SANDBOXES, &note->work);
}

// Publishes the new generation. After a failure the former stays, which never locks the node out.
static void on_generation_written(struct env_work *work)
{
    const struct note_write *note = CONTAINER_OF(work, struct note_write, work);
    struct agent_daemon *d = note->daemon;
    if (note->result == 0)
        agent_set_generation(d->agent, note->generation, false);
    else if (!d->generation.has_failed)
        log_warning("A master may not tell this node from its clone: %s", note->err.text);
    d->generation.has_failed = note->result < 0;
    d->generation.write = NULL;
    note_free(work);
}

// Writes the next generation when that is due. A node without volumes does so only once per start.
static void advance_generation(struct agent_daemon *d)
{
    struct instant now = env_now(d->env);
    if (d->generation.write != NULL || now.mono < d->generation.next_write)
        return;
    if (d->generation.next_write != 0 && !d->agent->has_volumes)
        return;
    uint64_t clock_s = now.wall > 0 ? (uint64_t)(now.wall / NS_PER_S) : 0;
    uint64_t generation = MAX(d->agent->generation + 1, clock_s);
    struct note_write *note = mem_alloc(sizeof(*note));
    *note = (struct note_write){
        .work = {.run = write_on_thread, .done = on_generation_written, .drop = note_free},
        .daemon = d,
        .path = meta_path(d, "generation"),
        .text = mem_printf("%" PRIu64 "\n%s\n", generation, d->generation.hardware_id),
        .obsolete_path = meta_path(d, AGENT_IDLE_MARK),
        .generation = generation,
    };
    d->generation.write = &note->work;
    d->generation.next_write = now.mono + ADVANCE_PAUSE_NS;
    env_work_start(d->env, ENV_POOL_VOLUMES, &note->work);
}

void agent_duplicate_hear(struct agent_daemon *d, const Meseta__Link__ToAgent *message)
{
    const char *original = message->refused != NULL ? message->refused->duplicate_of : NULL;
    bool is_ping = message->type == MESETA__LINK__TO_AGENT__TYPE__PING;
    if (d->agent->duplicate_of != NULL)
        return;
    if (original != NULL) {
        agent_set_duplicate(d->agent, original);
        write_mark(d, original);
    } else if (message->registered != NULL || (is_ping && d->agent->state == AGENT_REGISTERED)) {
        advance_generation(d);
    }
}

void agent_duplicate_stop(struct agent_daemon *d)
{
    env_work_forget(TAKE_PTR(d->generation.write));
}
