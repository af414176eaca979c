// SPDX-License-Identifier: Apache-2.0

#include "marathon/state/listing.h"

#define PAUSE_NS (250 * NS_PER_MS) // between an answer and the next question
#define RETRY_PAUSE_NS (5 * NS_PER_S)
#define RETRIES_NS (300 * NS_PER_S) // a master that fails for so long is taken to refuse for good

static void on_timer(struct timer *timer, struct instant now)
{
    struct listing *l = CONTAINER_OF(timer, struct listing, timer);
    struct marathon *m = l->marathon;
    m->now = now;
    if (!m->is_subscribed || l->is_asking || !l->wants_list)
        return;
    l->is_asking = true;
    l->question_count++;
    l->asks_whole = l->wants_whole;
    l->wants_list = l->wants_whole = false;
    m->effects.list_tasks(m->ctx, l->asks_whole);
}

void listing_begin(struct marathon *m)
{
    m->listing = arena_zalloc(m->arena, sizeof(*m->listing));
    *m->listing = (struct listing){.marathon = m, .timer.run = on_timer};
}

void listing_ask_soon(struct marathon *m)
{
    struct listing *l = m->listing;
    if (l->wants_list && !timer_is_set(&l->timer))
        timer_set(&m->timers, &l->timer, l->asked_at != 0 ? l->asked_at + PAUSE_NS : m->now.mono);
}

void listing_want(struct marathon *m, bool is_whole)
{
    if (m->effects.list_tasks == NULL)
        return;
    m->listing->wants_list = true;
    m->listing->wants_whole |= is_whole;
    listing_ask_soon(m);
}

void listing_note_answer(struct marathon *m, bool has_failed)
{
    struct listing *l = m->listing;
    l->is_asking = l->awaits_first = false;
    if (l->asks_whole)
        l->has_whole = !has_failed;
    l->asked_at = m->now.mono;
    if (!has_failed)
        l->retried_at = 0;
    if (!has_failed || (l->retried_at != 0 && m->now.mono - l->retried_at >= RETRIES_NS))
        l->answered_count = l->question_count;
    listing_ask_soon(m);
}

bool listing_retry(struct marathon *m)
{
    struct listing *l = m->listing;
    if (l->answered_count == l->question_count)
        return false;
    if (l->retried_at == 0)
        l->retried_at = m->now.mono;
    if (!timer_is_set(&l->timer))
        timer_set(&m->timers, &l->timer, m->now.mono + RETRY_PAUSE_NS);
    listing_want(m, true);
    return true;
}

void listing_repeat(struct marathon *m)
{
    m->listing->is_asking = false;
    listing_want(m, m->listing->asks_whole);
}
