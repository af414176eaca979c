// SPDX-License-Identifier: Apache-2.0
//
// GET /v1/runs/ID/elements: searches all elements of a run, and answers with a window of those that
// match. A text is searched once for each request, however many elements share it.

#include <ctype.h>

#include "marathon/batch/api/run_views.h"
#include "marathon/state/asker.h"
#include "marathon/state/rest.h"

enum {
    WORDS_MAX = 8, // a bit for each
    SEARCH_SIZE_MAX = 200,
    NAMES_MAX = 63, // three are built in
    NAMES_SIZE_MAX = 4000,
    PART_SIZE_MIN = 4, // of a word that announces an exit code or a signal
    ROWS_DEFAULT = 100,
    ROWS_MAX = 1000,
};

// What the asker calls a state, a reason, "exitCode", "signal" or "notStarted".
struct name {
    const char *key, *text;
    uint8_t found; // the words that the text has
};

struct search {
    struct run *run;
    uint32_t begin, end; // positions
    unsigned states;
    const char *words[WORDS_MAX];
    size_t word_count;
    uint8_t of_state[ELEMENT_STATES]; // the words that the state's names have
    uint8_t of_exit_code, of_signal, of_not_started;
    struct name names[NAMES_MAX];
    size_t name_count;
    bool seeks_reason;
    int64_t exit_code, signal; // -1: any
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

// Returns false after it has answered 400.
static bool read_names(struct rest_call *c, struct search *s)
{
    const char *given = rest_query(c, "names");
    char *rest =
        arena_printf(c->arena, "exitCode:exit code|signal:signal|notStarted:not started|%s",
                     given != NULL ? given : "");
    bool is_valid = given == NULL || strlen(given) <= NAMES_SIZE_MAX;
    for (char *text; is_valid && (text = strsep(&rest, "|")) != NULL;) {
        if (text[0] == '\0')
            continue;
        const char *key = strsep(&text, ":");
        is_valid = text != NULL && s->name_count < NAMES_MAX;
        if (is_valid)
            s->names[s->name_count++] = (struct name){.key = key, .text = text};
    }
    if (!is_valid)
        marathon_answer_error(
            c->answer, 400, "'names' is like KEY:TEXT|KEY:TEXT, with at most 60 pairs and %d bytes",
            NAMES_SIZE_MAX);
    return is_valid;
}

static bool is_part_of_name(const struct search *s, const char *key, const char *word)
{
    if (strlen(word) < PART_SIZE_MIN)
        return false;
    for (size_t i = 0; i < s->name_count; i++)
        if (strcmp(s->names[i].key, key) == 0 && strcasestr(s->names[i].text, word) != NULL)
            return true;
    return false;
}

// Takes the number of "exit code 1" or "signal 9", which is no index.
static bool narrow_to_end(struct search *s, const char *before, const char *word)
{
    uint64_t number;
    if (text_parse_u64(word, &number, NULL) < 0 || number > INT32_MAX)
        return false;
    if (is_part_of_name(s, "exitCode", before))
        s->exit_code = (int64_t)number;
    else if (is_part_of_name(s, "signal", before))
        s->signal = (int64_t)number;
    else
        return false;
    return true;
}

static uint8_t find_in_names(const struct search *s, const char *key)
{
    uint8_t found = 0;
    for (size_t i = 0; i < s->name_count; i++)
        if (s->names[i].found != 0 && strcmp(s->names[i].key, key) == 0)
            found |= s->names[i].found;
    return found;
}

static void search_names(struct search *s)
{
    for (size_t i = 0; i < s->name_count; i++) {
        struct name *name = &s->names[i];
        name->found = find_words(s, name->text);
        // Only reasons are written like NeverFits.
        if (name->found != 0 && isupper((unsigned char)name->key[0]))
            s->seeks_reason = s->seeks_reason || islower((unsigned char)name->key[1]);
    }
    for (size_t state = 0; state < ELEMENT_STATES; state++) {
        const char *name = element_state_names[state];
        s->of_state[state] = find_words(s, name) | find_in_names(s, name);
        if (element_state_is_failure((enum element_state)state))
            s->of_state[state] |= find_words(s, "failed");
    }
    s->of_exit_code = find_in_names(s, "exitCode");
    s->of_signal = find_in_names(s, "signal");
    s->of_not_started = find_in_names(s, "notStarted");
}

static bool read_words(struct rest_call *c, struct search *s)
{
    const char *text = rest_query(c, "search"), *last = "";
    char *rest = arena_strdup(c->arena, text != NULL ? text : "");
    bool is_too_long = strlen(rest) > SEARCH_SIZE_MAX;
    for (char *word; !is_too_long && (word = strsep(&rest, " ")) != NULL;) {
        if (word[0] == '\0')
            continue;
        const char *before = last;
        last = word;
        if (narrow_to_end(s, before, word) || narrow_to_indices(s, word))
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
    search_names(s);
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
        marathon_answer_error(c->answer, 400, "'like' must be an index of this job, not %llu",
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
    if (!runs_read_states(c, &s->states) || !read_names(c, s) || !read_words(c, s) ||
        !read_cause(c, s))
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

static uint8_t search_reason(const struct search *s, const struct element *e, uint32_t position)
{
    if (e->state != ELEMENT_PENDING)
        return e->flags & ELEMENT_IS_IMPOSSIBLE ? find_in_names(s, "DependencyNeverSatisfied") : 0;
    if (e->has_admins_hold)
        return find_in_names(s, "HeldByAdmin");
    if (element_is_held_by_restore(e) && !(e->flags & ELEMENT_WAS_HELD))
        return find_in_names(s, "HeldByRestore");
    return find_in_names(s, forecast_reason(s->run, position));
}

static uint8_t search_failure(const struct search *s, const struct element *e)
{
    if (element_has_not_started(e))
        return s->of_not_started;
    if (!(e->flags & ELEMENT_HAS_EXIT))
        return 0;
    if (e->signal != 0)
        return s->of_signal;
    return e->exit_code != 0 ? s->of_exit_code : 0;
}

static bool matches(const struct search *s, uint32_t position)
{
    const struct element *e = run_element(s->run, position);
    if (!(s->states & 1U << e->state))
        return false;
    if (s->has_cause && !cause_is_equal(cause_of(e, s->with_messages), s->cause))
        return false;
    if (s->word_count == 0)
        return true;
    if (s->exit_code >= 0 && e->exit_code != s->exit_code)
        return false;
    if (s->signal >= 0 && e->signal != s->signal)
        return false;
    unsigned found = s->of_state[e->state];
    if (element_has_ended(e))
        found |= search_failure(s, e);
    if (s->seeks_reason)
        found |= search_reason(s, e, position);
    if (e->state != ELEMENT_PENDING)
        found |= search_note(s, e->place, true);
    if (s->with_messages)
        found |= search_note(s, e->message, false);
    return found == (1U << s->word_count) - 1;
}

// Does a counting sort. Returns the number of matches, and fills in each state's first row.
static uint32_t count_matches(const struct search *s, uint32_t ranks[ELEMENT_STATES])
{
    uint32_t counts[ELEMENT_STATES] = {0}, sum = 0;
    for (uint32_t at = s->begin; at < s->end; at++) {
        const struct element *e = run_element(s->run, at);
        if (matches(s, at))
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
        if (!matches(s, at))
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
                       .exit_code = -1,
                       .signal = -1,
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
