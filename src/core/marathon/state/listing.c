// SPDX-License-Identifier: Apache-2.0

#include "marathon/state/listing.h"

#define PAUSE_NS (250 * NS_PER_MS) // between an answer and the next question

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
    l->answered_count = l->question_count;
    listing_ask_soon(m);
}

void listing_repeat(struct marathon *m)
{
    m->listing->is_asking = false;
    listing_want(m, m->listing->asks_whole);
}
