// SPDX-License-Identifier: Apache-2.0
//
// What people bring and nobody expects: texts that are long and not ASCII, numbers at the ends of
// their types. Some worlds know them, the others have plain ones only; a calm world has none.

#include <math.h>
#include <string.h>

#include "sim/sim.h"

// The first byte of a character may stand anywhere, so that each place where a text is cut is met.
char *draw_text(struct sim *sim, const char *stem)
{
    static const char *const letters[] = {"x", "\xc3\xa4", "\xe2\x82\xac", "\xf0\x9f\x90\x9f"};
    size_t size = strlen(stem);
    if (sim->calm || sim->config.text_max == 0 || !chance(sim, 0.2))
        return arena_strdup(sim->scratch, stem);
    size_t more = (size_t)draw_spread(sim, 1, (int64_t)sim->config.text_max);
    const char *letter = letters[draw(sim, ARRAY_COUNT(letters))];
    size_t letter_size = strlen(letter), shift = (size_t)draw(sim, 4);
    char *text = arena_alloc(sim->scratch, size + shift + more + letter_size + 1);
    memcpy(text, stem, size);
    memset(text + size, 'x', shift);
    size_t at = size + shift;
    for (size_t end = at + more; at < end; at += letter_size)
        memcpy(text + at, letter, letter_size);
    text[at] = '\0';
    mark(sim, more < 64 * 1024 ? MARK_TEXT_LONG : MARK_TEXT_HUGE);
    return text;
}

double draw_seconds(struct sim *sim, uint64_t usual_max)
{
    static const double extremes[] = {-1,    0,      1e-300,   9.3e9,     9223372036.854775,
                                      1e300, -1e300, INFINITY, -INFINITY, NAN};
    if (sim->calm || !sim->config.has_extreme_times || !chance(sim, 0.1))
        return (double)draw(sim, usual_max);
    mark(sim, MARK_TIME_EXTREME);
    return extremes[draw(sim, ARRAY_COUNT(extremes))];
}

int64_t draw_nanoseconds(struct sim *sim, int64_t least, int64_t most)
{
    static const int64_t extremes[] = {0, 1, INT64_MAX, INT64_MAX - 1, INT64_MAX / 2 + 1};
    if (sim->calm || !sim->config.has_extreme_times || !chance(sim, 0.1))
        return draw_between(sim, least, most);
    mark(sim, MARK_TIME_EXTREME);
    return extremes[draw(sim, ARRAY_COUNT(extremes))];
}
