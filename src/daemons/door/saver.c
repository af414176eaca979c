// SPDX-License-Identifier: Apache-2.0
//
// Writes the door's state into the folder, on a thread. The door goes on with what it has in
// memory, so a full or hanging disk stops no passes.

#include <string.h>

#include "auth/roster_address.h"
#include "base/fd.h"
#include "base/log.h"
#include "door/internal.h"

#define RETRY_NS (2 * NS_PER_S)
#define END_NS (5 * NS_PER_S)

struct saving {
    struct env_work work;
    struct saver *saver;
    unsigned parts;
    char *roster_text, *certificates[MEMBER_KIND_COUNT];
    struct member_machine machine;
    struct door_moves moves;
    struct error err;
};

struct saver {
    struct door *door;
    unsigned parts; // that are still to be written
    struct saving *saving;
    struct timer timer;
    struct error trouble;
};

static int save_roster(const char *text, struct error *err)
{
    struct roster *roster;
    int r = roster_parse(text, strlen(text), &roster, err);
    if (r < 0)
        return r;
    r = membership_write_roster(DOOR_FOLDER, roster, err);
    roster_free(roster);
    return r;
}

static int save_certificates(const struct saving *s, struct error *err)
{
    int r = 0;
    for (enum member_kind kind = 0; r == 0 && kind < MEMBER_KIND_PERSON; kind++)
        if (s->certificates[kind] != NULL)
            r = membership_write_pem(DOOR_FOLDER, kind, "cert.pem", s->certificates[kind], err);
    return r < 0 ? r : membership_write_machine(DOOR_FOLDER, &s->machine, err);
}

static int save_moves(const struct door_moves *moves, struct error *err)
{
    AUTO_FREE char *text = mem_printf("%s\n%s\n", moves->card, moves->former);
    return file_replace(DOOR_FOLDER "/" ROSTER_MOVES_FILE, text, strlen(text), 0644, err);
}

static void save(struct env_work *work)
{
    struct saving *s = CONTAINER_OF(work, struct saving, work);
    if ((s->parts & SAVE_REMOVAL) && membership_write_removal(DOOR_FOLDER, &s->err) == 0)
        s->parts &= ~(unsigned)SAVE_REMOVAL;
    if ((s->parts & SAVE_DUPLICATE) &&
        file_replace(DOOR_FOLDER "/" ROSTER_DUPLICATE_FILE, "", 0, 0644, &s->err) == 0)
        s->parts &= ~(unsigned)SAVE_DUPLICATE;
    if ((s->parts & SAVE_MOVES) && save_moves(&s->moves, &s->err) == 0)
        s->parts &= ~(unsigned)SAVE_MOVES;
    if ((s->parts & SAVE_ROSTER) && save_roster(s->roster_text, &s->err) == 0)
        s->parts &= ~(unsigned)SAVE_ROSTER;
    if ((s->parts & SAVE_CERTIFICATES) && save_certificates(s, &s->err) == 0)
        s->parts &= ~(unsigned)SAVE_CERTIFICATES;
}

static void drop(struct env_work *work)
{
    struct saving *s = CONTAINER_OF(work, struct saving, work);
    for (enum member_kind kind = 0; kind < MEMBER_KIND_PERSON; kind++)
        mem_free(s->certificates[kind]);
    mem_free(s->roster_text);
    mem_free(s);
}

static void on_saved(struct env_work *work)
{
    struct saving *s = CONTAINER_OF(work, struct saving, work);
    struct saver *saver = s->saver;
    bool had_trouble = saver->trouble.code != 0;
    saver->saving = NULL;
    saver->parts |= s->parts;
    saver->trouble.code = 0;
    if (s->parts != 0)
        error_set(&saver->trouble, -1,
                  "This machine's daemons keep an old roster or certificate, until %s can be "
                  "written: %s",
                  saver->door->options->membership, s->err.text);
    if (s->parts != 0 && !had_trouble)
        log_error("%s", saver->trouble.text);
    if (s->parts == 0 && had_trouble)
        log_info("The directory can be written again");
    if (saver->parts != 0)
        env_timer_set(saver->door->env, &saver->timer, s->parts != 0 ? RETRY_NS : 0);
    drop(work);
}

static void on_timer(struct timer *timer, struct instant)
{
    struct saver *saver = CONTAINER_OF(timer, struct saver, timer);
    const struct door *door = saver->door;
    struct saving *s = mem_zalloc(sizeof(*s));
    s->work = (struct env_work){.run = save, .done = on_saved, .drop = drop};
    s->saver = saver;
    s->parts = saver->parts;
    s->machine = door->machine;
    s->moves = door->moves;
    s->roster_text = mem_strdup(door->roster_text);
    for (enum member_kind kind = 0; kind < MEMBER_KIND_PERSON; kind++)
        s->certificates[kind] = mem_strdup(door->certificates[kind]);
    saver->parts = 0;
    saver->saving = s;
    env_work_start(door->env, ENV_POOL_FILES, &s->work);
}

void saver_save(struct saver *saver, enum saver_part part)
{
    saver->parts |= part;
    if (saver->saving == NULL)
        env_timer_set(saver->door->env, &saver->timer, 0);
}

const char *saver_trouble(const struct saver *saver)
{
    return saver->trouble.code != 0 ? saver->trouble.text : NULL;
}

struct saver *saver_new(struct door *door)
{
    struct saver *saver = mem_zalloc(sizeof(*saver));
    saver->door = door;
    saver->timer.run = on_timer;
    return saver;
}

// A write that has begun gets time to end, so that it leaves no temporary file.
void saver_free(struct saver *saver)
{
    struct env *env = saver->door->env;
    env_timer_cancel(env, &saver->timer);
    if (saver->saving != NULL && env_work_await(env, &saver->saving->work, END_NS))
        drop(&saver->saving->work);
    mem_free(saver);
}
