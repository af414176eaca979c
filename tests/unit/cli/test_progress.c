// SPDX-License-Identifier: Apache-2.0
//
// When a long command tells of its progress, and in which words.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "remote/cli_progress.h"

static void assert_plain(struct cli_meter *meter, const char *text, double seconds,
                         const char *wanted)
{
    AUTO_BUF struct buf out = BUF_INIT;
    buf_clear(&meter->text);
    buf_puts(&meter->text, text);
    cli_meter_put_plain(meter, seconds, &out);
    assert_string_equal(out.size > 0 ? out.data : "", wanted);
}

static void plain_lines_tell_news_and_break_silence(void **state)
{
    (void)state;
    struct cli_meter meter = {0};
    assert_plain(&meter, "a", 1.9, "");
    assert_plain(&meter, "a", 2, "a\n");
    assert_plain(&meter, "b", 3, "");
    assert_plain(&meter, "b", 4, "b\n");
    assert_plain(&meter, "b", 33, "");
    assert_plain(&meter, "b", 34, "b (after 34s)\n");
    cli_meter_free(&meter);
}

static void a_day_fills_no_log(void **state)
{
    (void)state;
    struct cli_meter meter = {.total = 86400};
    size_t lines = 0;
    for (double last = 0; meter.done < meter.total; meter.done++) {
        AUTO_BUF struct buf out = BUF_INIT;
        buf_clear(&meter.text);
        buf_put_u64(&meter.text, meter.done);
        cli_meter_put_plain(&meter, (double)meter.done, &out);
        lines += out.size > 0;
        last = out.size > 0 ? (double)meter.done : last;
        assert_true((double)meter.done - last <= 900);
    }
    assert_in_range(lines, 96, 130);
    cli_meter_free(&meter);
}

static void assert_line(const struct cli_meter *meter, size_t width, bool is_whole,
                        const char *wanted)
{
    AUTO_BUF struct buf out = BUF_INIT;
    assert_int_equal(cli_meter_put_line(meter, 75, width, &out), is_whole);
    assert_string_equal(out.data, wanted);
}

static void the_line_never_wraps(void **state)
{
    (void)state;
    struct cli_meter meter = {.done = 999, .total = 1000};
    buf_puts(&meter.text, "três 東京");
    assert_line(&meter, 120, true, "[###################.] 99% 1m15s  três 東京");
    assert_line(&meter, 80, true, "[#########.] 99% 1m15s  três 東京");
    assert_line(&meter, 21, true, "99% 1m15s  três 東京");
    assert_line(&meter, 20, false, "99% 1m15s  três 東");
    meter.total = 0;
    assert_line(&meter, 11, false, "1m15s  trê");
    cli_meter_free(&meter);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(plain_lines_tell_news_and_break_silence),
        cmocka_unit_test(a_day_fills_no_log),
        cmocka_unit_test(the_line_never_wraps),
    };
    return cmocka_run_group_tests_name("cli-progress", tests, NULL, NULL);
}
