// SPDX-License-Identifier: Apache-2.0
//
// See text.h.

#include "base/text.h"

#include <errno.h>
#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/timer.h"
#include "base/utf8.h"

bool text_is_equal(const char *a, const char *b)
{
    return a == b || (a != NULL && b != NULL && strcmp(a, b) == 0);
}

bool text_is_equal_nocase(const char *a, const char *b)
{
    // With `a == b` first, gcc infers that `a` may be a literal, and warns where it is freed.
    return a != NULL && b != NULL ? strcasecmp(a, b) == 0 : a == b;
}

bool text_starts_with(const char *s, const char *prefix)
{
    return strncmp(s, prefix, strlen(prefix)) == 0;
}

bool text_ends_with(const char *s, const char *suffix)
{
    size_t size = strlen(s), suffix_size = strlen(suffix);

    return size >= suffix_size && memcmp(s + size - suffix_size, suffix, suffix_size) == 0;
}

static bool is_space(char c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

char *text_lower(char *s)
{
    for (char *c = s; *c != '\0'; c++)
        if (*c >= 'A' && *c <= 'Z')
            *c = (char)(*c - 'A' + 'a');
    return s;
}

char *text_trim(char *s)
{
    size_t size;

    while (is_space(*s))
        s++;
    size = strlen(s);
    while (size > 0 && is_space(s[size - 1]))
        s[--size] = '\0';
    return s;
}

static int not_a_number(const char *s, struct error *err)
{
    return error_set(err, -EINVAL, "Failed to convert '%.100s' to number", s);
}

int text_parse_i64(const char *s, int64_t *ret_value, struct error *err)
{
    const char *digits = s + (*s == '-' || *s == '+');
    char *end;
    long long value;

    if (!is_digit(*digits))
        return not_a_number(s, err);
    errno = 0;
    value = strtoll(s, &end, 10);
    if (*end != '\0')
        return not_a_number(s, err);
    if (errno == ERANGE)
        return error_set(err, -ERANGE, "Number '%.100s' is out of range", s);
    *ret_value = value;
    return 0;
}

int text_parse_u64(const char *s, uint64_t *ret_value, struct error *err)
{
    char *end;
    unsigned long long value;

    if (!is_digit(*s))
        return not_a_number(s, err);
    errno = 0;
    value = strtoull(s, &end, 10);
    if (*end != '\0')
        return not_a_number(s, err);
    if (errno == ERANGE)
        return error_set(err, -ERANGE, "Number '%.100s' is out of range", s);
    *ret_value = value;
    return 0;
}

int text_parse_double(const char *s, double *ret_value, struct error *err)
{
    char *end;
    double value;

    if (*s == '\0' || s[strspn(s, "0123456789+-.eE")] != '\0')
        return not_a_number(s, err);
    value = strtod(s, &end);
    if (*end != '\0' || end == s)
        return not_a_number(s, err);
    if (!isfinite(value))
        return error_set(err, -ERANGE, "Number '%.100s' is out of range", s);
    *ret_value = value;
    return 0;
}

static const struct unit {
    const char *name;
    int64_t ns;
} units[] = {
    {"ns", 1},
    {"us", NS_PER_US},
    {"ms", NS_PER_MS},
    {"secs", NS_PER_S},
    {"mins", 60 * NS_PER_S},
    {"hrs", 3600 * NS_PER_S},
    {"days", 24 * 3600 * NS_PER_S},
    {"weeks", 7 * 24 * 3600 * NS_PER_S},
};

int text_parse_duration(const char *s, int64_t *ret_ns, struct error *err)
{
    size_t size = strspn(s, "0123456789.");
    char number[64];
    double value;
    int result;

    if (s[size] == '\0')
        return error_set(err, -EINVAL, "Invalid duration '%.100s'", s);
    if (size == 0 || size >= sizeof(number))
        return error_set(err, -EINVAL, "Failed to convert '%.*s' to number",
                         (int)(size < 100 ? size : 100), s);
    memcpy(number, s, size);
    number[size] = '\0';
    result = text_parse_double(number, &value, err);
    if (result < 0)
        return result;
    for (size_t i = 0; i < ARRAY_COUNT(units); i++) {
        if (strcmp(s + size, units[i].name) != 0)
            continue;
        value *= (double)units[i].ns;
        if (value >= 0x1.0p63 || value < -0x1.0p63)
            return error_set(err, -ERANGE, "Duration '%.100s' is out of range", s);
        *ret_ns = (int64_t)value;
        return 0;
    }
    return error_set(err, -EINVAL,
                     "Unknown duration unit '%.40s'; supported units are 'ns', 'us', 'ms', 'secs',"
                     " 'mins', 'hrs', 'days', and 'weeks'",
                     s + size);
}

void text_put_duration(struct buf *out, int64_t ns)
{
    int64_t amount = ns >= 0 ? ns : ns == INT64_MIN ? INT64_MAX : -ns;
    size_t at = ARRAY_COUNT(units) - 1;

    if (ns < 0)
        buf_putc(out, '-');
    while (at > 0 && amount < units[at].ns)
        at--;
    // A fraction of this unit may be a whole number of the next smaller unit. Below a millisecond
    // it always is.
    if (at > 0 && amount % units[at].ns != 0 && (at == 1 || amount % units[at - 1].ns == 0))
        at--;
    if (amount % units[at].ns == 0) {
        buf_put_i64(out, amount / units[at].ns);
        buf_puts(out, units[at].name);
    } else {
        buf_printf(out, "%.15g%s", (double)amount / (double)units[at].ns, units[at].name);
    }
}

static const char *const byte_units[] = {"B", "KB", "MB", "GB", "TB"};

int text_parse_bytes(const char *s, uint64_t *ret_bytes, struct error *err)
{
    size_t size = strspn(s, "0123456789");
    char number[24];
    uint64_t value;
    int result;

    if (s[size] == '.')
        return error_set(err, -EINVAL, "Fractional bytes '%.100s'", s);
    if (s[size] == '\0')
        return error_set(err, -EINVAL, "Invalid bytes '%.100s'", s);
    if (size == 0 || size >= sizeof(number))
        return error_set(err, -EINVAL, "Failed to convert '%.*s' to number",
                         (int)(size < 100 ? size : 100), s);
    memcpy(number, s, size);
    number[size] = '\0';
    result = text_parse_u64(number, &value, err);
    if (result < 0)
        return result;
    for (size_t i = 0; i < ARRAY_COUNT(byte_units); i++) {
        if (strcasecmp(s + size, byte_units[i]) != 0)
            continue;
        if (value > UINT64_MAX >> (10 * i))
            return error_set(err, -ERANGE, "Bytes '%.100s' are out of range", s);
        *ret_bytes = value << (10 * i);
        return 0;
    }
    return error_set(err, -EINVAL, "Unknown bytes unit '%.40s'", s + size);
}

void text_put_bytes(struct buf *out, uint64_t bytes)
{
    size_t at = 0;

    while (bytes != 0 && bytes % 1024 == 0 && at + 1 < ARRAY_COUNT(byte_units)) {
        bytes /= 1024;
        at++;
    }
    buf_put_u64(out, bytes);
    buf_puts(out, byte_units[at]);
}

// Fast path for resource values, which are multiples of 0.001. Decimals of up to fifteen digits map
// to distinct doubles, so the digits of n are the shortest text for n / 1000.
static bool put_thousandths(struct buf *out, double value)
{
    double scaled = value * 1000;
    int64_t n;
    unsigned fraction;

    if (!(scaled > -1e15 && scaled < 1e15) || (value == 0 && signbit(value)))
        return false;
    n = (int64_t)(scaled < 0 ? scaled - 0.5 : scaled + 0.5);
    if ((double)n / 1000 != value)
        return false;
    if (n < 0) {
        buf_putc(out, '-');
        n = -n;
    }
    buf_put_i64(out, n / 1000);
    fraction = (unsigned)(n % 1000);
    buf_putc(out, '.');
    buf_putc(out, (char)('0' + fraction / 100));
    if (fraction % 100 != 0)
        buf_putc(out, (char)('0' + fraction / 10 % 10));
    if (fraction % 10 != 0)
        buf_putc(out, (char)('0' + fraction % 10));
    return true;
}

char *text_write_u64(char *at, uint64_t value)
{
    static const char pairs[] = "00010203040506070809101112131415161718192021222324"
                                "25262728293031323334353637383940414243444546474849"
                                "50515253545556575859606162636465666768697071727374"
                                "75767778798081828384858687888990919293949596979899";
    char digits[TEXT_U64_SIZE];
    size_t left = sizeof(digits);

    for (; value >= 10; value /= 100) {
        left -= 2;
        memcpy(digits + left, pairs + 2 * (value % 100), 2);
    }
    if (value > 0 || left == sizeof(digits))
        digits[--left] = (char)('0' + value);
    memcpy(at, digits + left, sizeof(digits) - left);
    return at + sizeof(digits) - left;
}

// Writes the fewest decimals that distinguish `rest` * 2^-bits from its neighbours, which are
// 2^-bits away (the free-format method of Steele and White).
static char *write_fraction(char *at, uint64_t rest, unsigned bits, bool is_even)
{
    const uint64_t one = UINT64_C(1) << (bits + 1);
    uint64_t half_step = 1;

    rest *= 2;
    for (;;) {
        rest *= 10;
        half_step *= 10;
        char digit = (char)('0' + (rest >> (bits + 1)));
        rest &= one - 1;
        bool is_low = is_even ? rest <= half_step : rest < half_step;
        bool is_high = is_even ? rest + half_step >= one : rest + half_step > one;
        if (!is_low && !is_high) {
            *at++ = digit;
            continue;
        }
        // On a tie, round to the even digit, as printf does.
        bool is_up =
            is_high && (!is_low || rest * 2 > one || (rest * 2 == one && (digit & 1) == 1));
        *at++ = (char)(digit + is_up);
        return at;
    }
}

// Fast path for numbers from 1 to 2^52 with a fraction, usually timestamps. The fraction is a
// multiple of 2^-bits, so 64-bit integer arithmetic gives its digits exactly. With printf for
// these, /state takes five times the instructions.
static bool put_fraction(struct buf *out, double value)
{
    uint64_t word, rest;
    unsigned bits;
    char text[48], *at;

    if (!(value >= 1 && value < 4503599627370496.0))
        return false;
    memcpy(&word, &value, sizeof(word));
    bits = 1075 - (unsigned)(word >> 52);
    word = (word & ((UINT64_C(1) << 52) - 1)) | UINT64_C(1) << 52;
    rest = word & ((UINT64_C(1) << bits) - 1);
    if (rest == 0)
        return false;
    at = text_write_u64(text, word >> bits);
    *at++ = '.';
    at = write_fraction(at, rest, bits, word % 2 == 0);
    buf_append(out, text, (size_t)(at - text));
    return true;
}

// Writes `count` digits, with the decimal point after the first `point` of them.
static void put_digits(struct buf *out, const char *digits, int count, int point)
{
    if (point > 21 || point < -5) {
        buf_putc(out, digits[0]);
        if (count > 1) {
            buf_putc(out, '.');
            buf_append(out, digits + 1, (size_t)count - 1);
        }
        buf_putc(out, 'e');
        buf_put_i64(out, point - 1);
    } else if (point <= 0) {
        buf_puts(out, "0.");
        for (int i = point; i < 0; i++)
            buf_putc(out, '0');
        buf_append(out, digits, (size_t)count);
    } else {
        for (int i = 0; i < (count > point ? count : point); i++) {
            if (i == point)
                buf_putc(out, '.');
            buf_putc(out, i < count ? digits[i] : '0');
        }
        if (count <= point)
            buf_puts(out, ".0");
    }
}

void text_put_double(struct buf *out, double value)
{
    char text[40], digits[20];
    int count = 0, exponent;
    char *e;

    if (!isfinite(value)) {
        buf_puts(out, "null");
        return;
    }
    if (put_thousandths(out, value) || put_fraction(out, value))
        return;
    if (signbit(value)) {
        buf_putc(out, '-');
        value = -value;
    }
    if (value == 0) {
        buf_puts(out, "0.0");
        return;
    }
    // Try 15 to 17 significant digits. Subnormal numbers may need fewer, so start lower for them.
    for (int precision = value < DBL_MIN ? 0 : 14; precision <= 16; precision++) {
        snprintf(text, sizeof(text), "%.*e", precision, value);
        if (precision == 16 || strtod(text, NULL) == value)
            break;
    }
    e = strchr(text, 'e');
    exponent = (int)strtol(e + 1, NULL, 10);
    for (char *p = text; p < e; p++)
        if (*p != '.')
            digits[count++] = *p;
    while (count > 1 && digits[count - 1] == '0')
        count--;
    CHECK(count > 0);
    put_digits(out, digits, count, exponent + 1);
}

int text_hex_digit(char c)
{
    if (is_digit(c))
        return c - '0';
    if (c >= 'a' && c <= 'f')
        return c - 'a' + 10;
    if (c >= 'A' && c <= 'F')
        return c - 'A' + 10;
    return -1;
}

int text_percent_decode(const char *s, size_t size, bool form, char **ret_text)
{
    AUTO_FREE char *text = mem_alloc(size + 1);
    size_t to = 0;

    for (size_t i = 0; i < size; i++) {
        int high, low;

        if (s[i] == '\0')
            return -EINVAL;
        if (s[i] != '%') {
            text[to++] = form && s[i] == '+' ? ' ' : s[i];
            continue;
        }
        if (size - i < 3)
            return -EINVAL;
        high = text_hex_digit(s[i + 1]);
        low = text_hex_digit(s[i + 2]);
        if (high < 0 || low < 0 || (high == 0 && low == 0))
            return -EINVAL;
        text[to++] = (char)(high << 4 | low);
        i += 2;
    }
    text[to] = '\0';
    *ret_text = TAKE_PTR(text);
    return 0;
}

void text_percent_encode(struct buf *out, const char *s)
{
    static const char digits[] = "0123456789ABCDEF";

    for (; *s != '\0'; s++) {
        unsigned char c = (unsigned char)*s;

        if (is_digit(*s) || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '-' ||
            c == '.' || c == '_' || c == '~') {
            buf_putc(out, *s);
        } else {
            buf_putc(out, '%');
            buf_putc(out, digits[c >> 4]);
            buf_putc(out, digits[c & 15]);
        }
    }
}

// ---- printing ----

int text_format(char *out, size_t size, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    int printed = vsnprintf(out, size, format, args);
    va_end(args);
    return printed;
}

// ---- showing untrusted text ----

size_t text_take_character(const char *text, uint32_t *ret_code)
{
    *ret_code = (unsigned char)text[0];
    return utf8_take((const unsigned char *)text, strnlen(text, 4), ret_code);
}

bool text_is_hidden(uint32_t code)
{
    static const struct {
        uint32_t first, last;
    } ranges[] = {
        {0x00, 0x1f},     {0x7f, 0x9f},     {0x61c, 0x61c},   {0x200b, 0x200b},
        {0x200e, 0x200f}, {0x2028, 0x202e}, {0x2060, 0x206f}, {0xfeff, 0xfeff},
    };

    for (size_t i = 0; i < ARRAY_COUNT(ranges); i++)
        if (code >= ranges[i].first && code <= ranges[i].last)
            return true;
    return false;
}

void text_put_visible(struct buf *out, const char *text)
{
    while (*text != '\0') {
        uint32_t code;
        size_t size = text_take_character(text, &code);

        if (size > 0 && !text_is_hidden(code))
            buf_append(out, text, size);
        else if (code == '\n')
            buf_puts(out, "\\n");
        else if (size <= 1)
            buf_printf(out, "\\x%02x", (unsigned)(unsigned char)*text);
        else
            buf_printf(out, "\\u%04x", (unsigned)code);
        text += size > 0 ? size : 1;
    }
}

void text_put_word(struct buf *out, const char *text)
{
    buf_putc(out, '\'');
    for (; *text != '\0'; text++)
        if (*text == '\'')
            buf_puts(out, "'\\''"); // close the quote, add \', open it again
        else
            buf_putc(out, *text);
    buf_putc(out, '\'');
}
