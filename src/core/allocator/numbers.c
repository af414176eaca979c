// SPDX-License-Identifier: Apache-2.0
//
// Small numbers for members and agents, and sets of such numbers.

#include <string.h>

#include "allocator/state.h"
#include "base/check.h"
#include "base/mem.h"

// ---- numbers ----

static void add_numbers(struct numbers *numbers)
{
    uint32_t count = numbers->count * 2 + 64;
    numbers->holders = mem_realloc_array(numbers->holders, count, sizeof(numbers->holders[0]));
    numbers->spare = mem_realloc_array(numbers->spare, count, sizeof(numbers->spare[0]));
    for (uint32_t number = count; number-- > numbers->count;) {
        numbers->holders[number] = NULL;
        numbers->spare[numbers->spare_count++] = number;
    }
    numbers->count = count;
}

uint32_t numbers_take(struct numbers *numbers, void *holder)
{
    if (numbers->spare_count == 0)
        add_numbers(numbers);
    uint32_t number = numbers->spare[--numbers->spare_count];
    numbers->holders[number] = holder;
    return number;
}

void numbers_give(struct numbers *numbers, uint32_t number)
{
    CHECK(numbers->holders[number] != NULL);
    numbers->holders[number] = NULL;
    numbers->spare[numbers->spare_count++] = number;
}

void numbers_free(struct numbers *numbers)
{
    mem_free(numbers->holders);
    mem_free(numbers->spare);
    *numbers = (struct numbers){0};
}

// ---- bits ----

void bits_set(struct bits *bits, uint32_t number)
{
    size_t words = number / 64 + 1;
    if (words > bits->count) {
        bits->words = mem_realloc_array(bits->words, words, sizeof(bits->words[0]));
        memset(&bits->words[bits->count], 0, (words - bits->count) * sizeof(bits->words[0]));
        bits->count = words;
    }
    bits->words[number / 64] |= UINT64_C(1) << (number % 64);
}

uint32_t bits_next(const struct bits *bits, uint32_t from)
{
    uint64_t mask = ~UINT64_C(0) << (from % 64);
    for (size_t i = from / 64; i < bits->count; i++) {
        uint64_t word = bits->words[i] & mask;
        if (word != 0)
            return (uint32_t)(i * 64 + (size_t)__builtin_ctzll(word));
        mask = ~UINT64_C(0);
    }
    return NUMBER_NONE;
}

void bits_clear_all(struct bits *bits)
{
    if (bits->count > 0)
        memset(bits->words, 0, bits->count * sizeof(bits->words[0]));
}

void bits_free(struct bits *bits)
{
    mem_free(bits->words);
    *bits = (struct bits){0};
}

// ---- sets ----

void set_add(struct number_set *set, uint32_t number)
{
    if (!bits_has(&set->numbers, number)) {
        bits_set(&set->numbers, number);
        bits_set(&set->groups, number / 64);
        set->count++;
    }
}

void set_remove(struct number_set *set, uint32_t number)
{
    if (bits_has(&set->numbers, number)) {
        bits_clear(&set->numbers, number);
        set->count--;
        if (set->numbers.words[number / 64] == 0)
            bits_clear(&set->groups, number / 64);
    }
}

uint32_t set_next(const struct number_set *set, uint32_t from)
{
    uint64_t rest = bits_word(&set->numbers, from / 64) >> (from % 64);
    if (rest != 0)
        return from + (uint32_t)__builtin_ctzll(rest);
    uint32_t group = bits_next(&set->groups, from / 64 + 1);
    return group == NUMBER_NONE ? NUMBER_NONE
                                : group * 64 + (uint32_t)__builtin_ctzll(set->numbers.words[group]);
}

void set_free(struct number_set *set)
{
    bits_free(&set->numbers);
    bits_free(&set->groups);
    set->count = 0;
}
