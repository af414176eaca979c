// SPDX-License-Identifier: Apache-2.0
//
// Compares pattern_is_match with PCRE2's backtracking matcher, on random patterns and texts.

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "allocator/pattern.h"
#include "base/buf.h"
#include "base/mem.h"
#include "base/prng.h"

static const struct pattern_limits limits = {.memory_max = 64 * 1024, .program_max = 10000};

#define PICK(prng, list) (list)[prng_below(prng, ARRAY_COUNT(list))]

// NOLINTNEXTLINE(misc-no-recursion): `depth` limits it
static void put_pattern(struct prng *prng, unsigned depth, struct buf *out)
{
    static const char *const atoms[] = {"a", "b", "-", ".", ".", "[ab]", "[^a]", "\\w", "\xc3\xa9"};
    static const char *const repeats[] = {"", "", "", "*", "*", "+", "?", "*?", "{2}", "{1,2}"};
    static const char *const anchors[] = {"^", "$", "\\b", "|", "|", "(?i)"};
    for (uint64_t left = 1 + prng_below(prng, 3); left > 0; left--) {
        if (prng_below(prng, 6) == 0)
            buf_puts(out, PICK(prng, anchors));
        if (depth > 0 && prng_below(prng, 4) == 0) {
            buf_putc(out, '(');
            put_pattern(prng, depth - 1, out);
            buf_putc(out, ')');
        } else {
            buf_puts(out, PICK(prng, atoms));
        }
        buf_puts(out, PICK(prng, repeats));
    }
}

// Returns how many of the texts match.
static size_t compare(struct prng *prng, const char *text, size_t text_count)
{
    static const char *const letters[] = {"a", "a", "b", "b", "A", "-", "\n", "\xc3\xa9"};
    struct pattern *pattern;
    struct error err;
    if (pattern_new(text, &limits, &pattern, &err) != 0)
        fail_msg("%s", err.text);
    AUTO_FREE char *whole = mem_printf("\\A(?:%s)\\z", text);
    int problem;
    PCRE2_SIZE at;
    pcre2_code *code = pcre2_compile((PCRE2_SPTR)whole, PCRE2_ZERO_TERMINATED,
                                     PCRE2_UTF | PCRE2_DOLLAR_ENDONLY, &problem, &at, NULL);
    assert_non_null(code);
    pcre2_match_data *data = pcre2_match_data_create_from_pattern(code, NULL);
    size_t matches = 0;
    for (size_t i = 0; i < text_count; i++) {
        AUTO_BUF struct buf subject = BUF_INIT;
        for (uint64_t left = prng_below(prng, 6); left > 0; left--)
            buf_puts(&subject, PICK(prng, letters));
        const char *value = subject.size > 0 ? subject.data : "";
        int r = pcre2_match(code, (PCRE2_SPTR)value, subject.size, 0, 0, data, NULL);
        assert_true(r > 0 || r == PCRE2_ERROR_NOMATCH);
        if (pattern_is_match(pattern, value) != (r > 0))
            fail_msg("'%s' must %smatch '%s'", text, r > 0 ? "" : "not ", value);
        matches += r > 0;
    }
    pcre2_match_data_free(data);
    pcre2_code_free(code);
    pattern_free(pattern);
    return matches;
}

static void test_random_patterns(void **state)
{
    (void)state;
    enum { PATTERNS = 5000, TEXTS = 40 };
    struct prng prng;
    size_t matches = 0;
    prng_seed(&prng, 1);
    for (size_t i = 0; i < PATTERNS; i++) {
        AUTO_BUF struct buf text = BUF_INIT;
        put_pattern(&prng, 2, &text);
        matches += compare(&prng, text.data, TEXTS);
    }
    assert_in_range(matches, PATTERNS * TEXTS / 20, PATTERNS * TEXTS / 2); // both verdicts occur
}

static void test_the_start_of_a_name_is_no_match(void **state)
{
    (void)state;
    struct pattern *pattern;
    assert_int_equal(pattern_new(".*-prod", &limits, &pattern, NULL), 0);
    assert_true(pattern_is_match(pattern, "web-prod"));
    assert_true(pattern_is_match(pattern, "web-prod-prod"));
    assert_false(pattern_is_match(pattern, "web-prod2"));
    pattern_free(pattern);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_random_patterns),
        cmocka_unit_test(test_the_start_of_a_name_is_no_match),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
