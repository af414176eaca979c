// SPDX-License-Identifier: Apache-2.0
//
// GET /v1/runs/ID/elements: searches all elements of a run, and answers with a window of those that
// match. A text is searched once for each request, however many elements share it.

#include <stdlib.h>

#include "marathon/runs/run_views.h"
#include "marathon/state/asker.h"
#include "marathon/state/rest.h"

enum {
    WORDS_MAX = 8, // a bit for each
    SEARCH_SIZE_MAX = 200,
    ROWS_DEFAULT = 100,
    ROWS_MAX = 1000,
};

struct search {
    struct run *run;
    uint32_t begin, end; // positions
    unsigned states;
    const char *words[WORDS_MAX];
    size_t word_count;
    uint8_t of_state[ELEMENT_STATES]; // the words that the state's names have
    bool with_messages;
    bool has_cause;
    struct cause_key cause;
    bool sorts_by_state, descends;
    uint64_t offset, limit;
};

// ---- the request ----

// Returns the first position whose index is at least that, or the number of elements.
static uint32_t find_position(const struct indices *indices, uint64_t index)
{
    uint32_t low = 0, high = indices->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (indices_at(indices, middle) < index)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

// Takes "17" or "10-19", and returns false for any other word.
static bool narrow_to_indices(struct search *s, const char *word)
{
    AUTO_FREE char *copy = mem_strdup(word);
    char *rest = copy;
    uint64_t first, last;
    if (text_parse_u64(strsep(&rest, "-"), &first, NULL) < 0)
        return false;
    last = first;
    if (rest != NULL && text_parse_u64(rest, &last, NULL) < 0)
        return false;
    uint32_t begin = find_position(&s->run->indices, first);
    uint32_t end = find_position(&s->run->indices, last < UINT32_MAX ? last + 1 : last);
    s->begin = begin > s->begin ? begin : s->begin;
    s->end = end < s->end ? end : s->end;
    return true;
}

static uint8_t find_words(const struct search *s, const char *text)
{
    uint8_t found = 0;
    for (size_t i = 0; i < s->word_count; i++)
        if (strcasestr(text, s->words[i]) != NULL)
            found |= (uint8_t)(1U << i);
    return found;
}

static bool read_words(struct rest_call *c, struct search *s)
{
    const char *text = rest_query(c, "search");
    char *rest = arena_strdup(c->arena, text != NULL ? text : "");
    bool is_too_long = strlen(rest) > SEARCH_SIZE_MAX;
    for (char *word; !is_too_long && (word = strsep(&rest, " ")) != NULL;) {
        if (word[0] == '\0' || narrow_to_indices(s, word))
            continue;
        is_too_long = s->word_count == WORDS_MAX;
        if (!is_too_long)
            s->words[s->word_count++] = word;
    }
    if (is_too_long) {
        marathon_answer_error(c->answer, 400, "'search' has at most %d words and %d bytes",
                              WORDS_MAX, SEARCH_SIZE_MAX);
        return false;
    }
    for (size_t state = 0; state < ELEMENT_STATES; state++) {
        s->of_state[state] = find_words(s, element_state_names[state]);
        if (element_state_is_failure((enum element_state)state))
            s->of_state[state] |= find_words(s, "failed");
    }
    return true;
}

static bool read_cause(struct rest_call *c, struct search *s)
{
    uint64_t index = 0;
    uint32_t position;
    if (rest_query(c, "like") == NULL)
        return true;
    if (!runs_read_number(c, "like", &index))
        return false;
    if (!indices_find(&s->run->indices, index, &position)) {
        marathon_answer_error(c->answer, 400, "'like' must be an index of this run, not %llu",
                              (unsigned long long)index);
        return false;
    }
    s->has_cause = true;
    s->cause = cause_of(run_element(s->run, position), s->with_messages);
    return true;
}

// Reads a parameter that is `usual`, which is the default, or `other`.
static bool read_choice(struct rest_call *c, const char *name, const char *usual, const char *other,
                        bool *ret_is_other)
{
    const char *text = rest_query(c, name);
    *ret_is_other = text_is_equal(text, other);
    if (text == NULL || *ret_is_other || strcmp(text, usual) == 0)
        return true;
    marathon_answer_error(c->answer, 400, "'%s' must be %s or %s", name, usual, other);
    return false;
}

// Returns false after it has answered 400.
static bool read_search(struct rest_call *c, struct search *s)
{
    if (!runs_read_states(c, &s->states) || !read_words(c, s) || !read_cause(c, s))
        return false;
    if (!read_choice(c, "sort", "index", "state", &s->sorts_by_state) ||
        !read_choice(c, "order", "asc", "desc", &s->descends))
        return false;
    if (!runs_read_number(c, "offset", &s->offset) || !runs_read_number(c, "limit", &s->limit))
        return false;
    if (s->limit < 1 || s->limit > ROWS_MAX) {
        marathon_answer_error(c->answer, 400, "'limit' must be from 1 to %d", ROWS_MAX);
        return false;
    }
    return true;
}

// ---- matching ----

// The agent's id in front of a place is left out, since nobody sees it.
static uint8_t search_note(const struct search *s, struct note *note, bool is_place)
{
    uint64_t serial = s->run->marathon->runs->search_count;
    if (note == NULL)
        return 0;
    if (note->searched_in != serial) {
        note->searched_in = serial;
        note->found = find_words(s, note->text + (is_place ? strcspn(note->text, " ") : 0));
    }
    return note->found;
}

static bool matches(const struct search *s, const struct element *e)
{
    if (!(s->states & 1U << e->state))
        return false;
    if (s->has_cause && !cause_is_equal(cause_of(e, s->with_messages), s->cause))
        return false;
    if (s->word_count == 0)
        return true;
    unsigned found = s->of_state[e->state];
    if (e->state != ELEMENT_PENDING)
        found |= search_note(s, e->place, true);
    if (s->with_messages)
        found |= search_note(s, e->message, false);
    return found == (1U << s->word_count) - 1;
}

// The elements are sorted by counting. Returns how many match, and fills in where each state's
// begin.
static uint32_t count_matches(const struct search *s, uint32_t ranks[ELEMENT_STATES])
{
    uint32_t counts[ELEMENT_STATES] = {0}, sum = 0;
    for (uint32_t at = s->begin; at < s->end; at++) {
        const struct element *e = run_element(s->run, at);
        if (matches(s, e))
            counts[s->sorts_by_state ? e->state : 0]++;
    }
    for (size_t state = 0; state < ELEMENT_STATES; state++) {
        ranks[state] = sum;
        sum += counts[state];
    }
    return sum;
}

// Returns how many elements match. Fills in the positions of those in the window.
static uint32_t find_rows(const struct search *s, uint32_t *positions)
{
    uint32_t ranks[ELEMENT_STATES];
    uint32_t matched = count_matches(s, ranks);
    for (uint32_t at = s->begin; at < s->end; at++) {
        const struct element *e = run_element(s->run, at);
        if (!matches(s, e))
            continue;
        uint32_t rank = ranks[s->sorts_by_state ? e->state : 0]++;
        if (s->descends)
            rank = matched - 1 - rank;
        if (rank >= s->offset && rank - s->offset < s->limit)
            positions[rank - s->offset] = at;
    }
    return matched;
}

void run_search(struct rest_call *c, const struct span *span)
{
    struct run *run = span->run;
    struct search s = {.run = run,
                       .begin = span->begin,
                       .end = span->end,
                       .with_messages = asker_reads(c, run->user),
                       .limit = ROWS_DEFAULT};
    struct json_writer w;
    if (!read_search(c, &s))
        return;
    c->marathon->runs->search_count++;
    uint32_t *positions = arena_calloc(c->arena, s.limit, sizeof(*positions));
    uint32_t matched = find_rows(&s, positions);
    uint64_t left = s.offset < matched ? matched - s.offset : 0;
    rest_open_object(c, &w);
    JSON_KEY_U64(&w, "total", span->end - span->begin);
    JSON_KEY_U64(&w, "matched", matched);
    DOC_OPEN_ARRAY(&w, "rows");
    for (size_t i = 0; i < s.limit && i < left; i++)
        ASKER_SHOW(c, run->user, show_element(run, positions[i], &w));
    json_array_close(&w);
    json_object_close(&w);
}
