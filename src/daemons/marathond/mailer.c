// SPDX-License-Identifier: Apache-2.0
//
// Mail waits only in memory, and a failure is logged but not repeated.

#include "marathond/mailer.h"

#include <inttypes.h>
#include <string.h>

#include "base/log.h"
#include "base/map.h"
#include "base/mem.h"
#include "env/program.h"

#define TIMEOUT_NS (60 * NS_PER_S)

enum { RUNNING_MAX = 4, USER_MAIL_MAX = 1000, MAIL_MAX = 10000, OUTPUT_SIZE_MAX = 64 * 1024 };

struct mailer {
    struct env *env;
    const char *program;
    struct map senders; // user -> struct sender
    struct list turns;  // the senders without a running program
    size_t count, running_count;
    bool has_warned; // of a full queue, since a queue was last empty
    struct timer timer;
};

// A user who has mail.
struct sender {
    struct mailer *mailer;
    struct list turn, mails;
    size_t count;
    struct program *program; // for her first mail; or NULL
};

struct mail {
    struct list link;
    struct mailer *mailer;
    struct arena *arena; // holds this struct too
    uint64_t job;
    const char *user, *subject, *recipient;
    char **environment;
    bool is_released;
};

static struct mail *first_mail(const struct sender *sender)
{
    return LIST_ENTRY(sender->mails.next, struct mail, link);
}

static void drop_first_mail(struct sender *sender)
{
    struct mailer *mailer = sender->mailer;
    struct mail *mail = first_mail(sender);
    list_remove(&mail->link);
    mailer->count--;
    if (--sender->count > 0) {
        list_append(&mailer->turns, &sender->turn);
    } else {
        mem_free(map_remove(&mailer->senders, mail->user));
        mailer->has_warned = false;
    }
    arena_free(mail->arena);
    env_timer_set(mailer->env, &mailer->timer, 0);
}

static void on_end(void *ctx, struct program_result *result)
{
    struct sender *sender = ctx;
    result->errors[strcspn(result->errors, "\r\n")] = '\0';
    if (result->end != PROGRAM_SUCCEEDED)
        log_warning("--mail_program has %s for job %" PRIu64 ": %.300s",
                    result->end == PROGRAM_TIMED_OUT ? "timed out" : "failed",
                    first_mail(sender)->job, result->errors);
    sender->program = NULL;
    sender->mailer->running_count--;
    drop_first_mail(sender);
}

// Starts the mail program through a shell. The loop waits for each exec, and a disk may hang.
static void start(struct sender *sender)
{
    struct mailer *mailer = sender->mailer;
    const struct mail *mail = first_mail(sender);
    const char *const words[] = {"/bin/sh", "-c",          "exec \"$@\"",   "sh", mailer->program,
                                 "-s",      mail->subject, mail->recipient, NULL};
    const struct program_order order = {.arguments = words,
                                        .environment = mail->environment,
                                        .timeout_ns = TIMEOUT_NS,
                                        .output_size_max = OUTPUT_SIZE_MAX};
    struct error err;
    list_remove(&sender->turn);
    if (program_start(mailer->env, &order, on_end, sender, &sender->program, &err) == 0) {
        mailer->running_count++;
        return;
    }
    log_warning("--mail_program has failed for job %" PRIu64 ": %s", mail->job, err.text);
    drop_first_mail(sender);
}

static void on_timer(struct timer *timer, struct instant)
{
    struct mailer *mailer = CONTAINER_OF(timer, struct mailer, timer);
    size_t room = RUNNING_MAX - mailer->running_count;
    LIST_FOREACH (&mailer->turns, struct sender, turn, sender) {
        if (room > 0 && first_mail(sender)->is_released) {
            room--;
            start(sender);
        }
    }
}

struct mail *mailer_add(struct mailer *mailer, const struct job_mail *facts)
{
    struct sender *sender = map_get(&mailer->senders, facts->user);
    if (mailer->count == MAIL_MAX || (sender != NULL && sender->count == USER_MAIL_MAX)) {
        if (!mailer->has_warned)
            log_warning("Dropping mail, first for job %" PRIu64
                        ": at most %d mails of a user and %d in all wait for --mail_program",
                        facts->number, USER_MAIL_MAX, MAIL_MAX);
        mailer->has_warned = true;
        return NULL;
    }
    if (sender == NULL) {
        sender = mem_zalloc(sizeof(*sender));
        sender->mailer = mailer;
        list_init(&sender->mails);
        list_append(&mailer->turns, &sender->turn);
        map_put(&mailer->senders, facts->user, sender);
    }
    struct arena *arena = arena_new(2048, 0);
    struct mail *mail = arena_zalloc(arena, sizeof(*mail));
    *mail = (struct mail){
        .mailer = mailer,
        .arena = arena,
        .job = facts->number,
        .user = arena_strdup(arena, facts->user),
        .subject = job_mail_subject(facts, arena),
        .recipient = arena_strdup(arena, facts->recipient),
        .environment = job_mail_environment(facts, arena),
    };
    list_append(&sender->mails, &mail->link);
    sender->count++;
    mailer->count++;
    return mail;
}

void mailer_release(struct mail *mail)
{
    mail->is_released = true;
    env_timer_set(mail->mailer->env, &mail->mailer->timer, 0);
}

struct mailer *mailer_new(struct env *env, const char *program)
{
    struct mailer *mailer = mem_alloc(sizeof(*mailer));
    *mailer = (struct mailer){.env = env, .program = program, .timer.run = on_timer};
    list_init(&mailer->turns);
    return mailer;
}

struct mailer *mailer_free(struct mailer *mailer)
{
    if (mailer == NULL)
        return NULL;
    MAP_FOREACH (&mailer->senders, entry) {
        struct sender *sender = entry->value;
        program_cancel(sender->program);
        LIST_FOREACH (&sender->mails, struct mail, link, mail)
            arena_free(mail->arena);
        mem_free(sender);
    }
    map_free(&mailer->senders);
    env_timer_cancel(mailer->env, &mailer->timer);
    mem_free(mailer);
    return NULL;
}
