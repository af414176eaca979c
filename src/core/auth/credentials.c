// SPDX-License-Identifier: Apache-2.0

#include "auth/credentials.h"

#include <errno.h>
#include <string.h>
#include <strings.h>

#include "base/base64.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/settings.h"
#include "base/text.h"
#include "proto/mesos.pb-c.h"
#include "wire/wire.h"

// ---- files ----

// Recognizes crypt(3) hashes such as "$6$salt$hash". A short password with such a prefix is not
// one. The marks of a disabled login in /etc/shadow count as hashes, which no password fits.
static bool is_hash(const char *secret)
{
    static const char *const prefixes[] = {"$1$", "$2a$", "$2b$", "$2x$",   "$2y$", "$5$",   "$6$",
                                           "$7$", "$y$",  "$gy$", "$sha1$", "$md5", "$apr1$"};
    if (strlen(secret) <= 2 && strspn(secret, "!*") == strlen(secret))
        return true;
    secret += secret[0] == '!';
    for (size_t i = 0; i < ARRAY_COUNT(prefixes); i++)
        if (text_starts_with(secret, prefixes[i]))
            return strlen(secret) >= 30 && strpbrk(secret, " \t\n") == NULL;
    return false;
}

static int take(const char *principal, const char *secret, struct credential *ret,
                struct error *err)
{
    AUTO_BUF struct buf shown = BUF_INIT;
    text_put_visible(&shown, principal);
    if (shown.size == 0)
        return error_set(err, -EINVAL, "a principal has no name");
    if (strchr(principal, ':') != NULL)
        return error_set(err, -EINVAL,
                         "the principal '%s' has a colon in it, and so can never log in over HTTP",
                         shown.data);
    if (secret == NULL || secret[0] == '\0')
        return error_set(err, -EINVAL, "the principal '%s' has no secret", shown.data);
    *ret = (struct credential){principal, secret, is_hash(secret)};
    return 0;
}

static int parse_json(struct arena *arena, const char *text, struct credential **ret_list,
                      size_t *ret_count, struct error *err)
{
    ProtobufCMessage *message;
    int r = wire_json_decode(&mesos__v1__credentials__descriptor, arena, text, strlen(text),
                             &message, err);
    if (r < 0)
        return r;
    const Mesos__V1__Credentials *m = (const void *)message;
    struct credential *list = arena_calloc(arena, m->n_credentials, sizeof(*list));
    for (size_t i = 0; r == 0 && i < m->n_credentials; i++)
        r = take(m->credentials[i]->principal, m->credentials[i]->secret, &list[i], err);
    *ret_list = list;
    *ret_count = m->n_credentials;
    return r;
}

// Splits the line in place. Returns false unless it has exactly two words.
static bool split_line(char *line, char **ret_principal, char **ret_secret)
{
    char *blank = line + strcspn(line, " \t");
    if (*blank == '\0')
        return false;
    *blank++ = '\0';
    *ret_principal = line;
    *ret_secret = text_trim(blank);
    return (*ret_secret)[0] != '\0' && strpbrk(*ret_secret, " \t") == NULL;
}

static int parse_lines(struct arena *arena, const char *text, struct credential **ret_list,
                       size_t *ret_count, struct error *err)
{
    char *at = arena_strdup(arena, text);
    size_t count = 1, number = 0;
    for (const char *c = at; (c = strchr(c, '\n')) != NULL; c++)
        count++;
    struct credential *list = arena_calloc(arena, count, sizeof(*list));
    *ret_list = list;
    *ret_count = 0;
    while (at != NULL) {
        char *line = text_trim(strsep(&at, "\n")), *principal, *secret;
        number++;
        if (settings_skip(line)[0] == '\0')
            continue;
        if (!split_line(line, &principal, &secret))
            return error_set(err, -EINVAL, "line %zu is not 'principal secret'", number);
        int r = take(principal, secret, &list[(*ret_count)++], err);
        if (r < 0)
            return error_wrap(err, r, "line %zu", number);
    }
    return 0;
}

static int check_twice(const struct credential *list, size_t count, struct error *err)
{
    struct map seen = MAP_INIT;
    int r = 0;
    for (size_t i = 0; r == 0 && i < count; i++) {
        const char *former = map_put(&seen, list[i].principal, (void *)(uintptr_t)list[i].secret);
        if (former != NULL && strcmp(former, list[i].secret) != 0)
            r = error_set(err, -EINVAL, "the principal '%s' has two secrets", list[i].principal);
    }
    map_free(&seen);
    return r;
}

int credentials_parse(struct arena *arena, const char *text, struct credential **ret_list,
                      size_t *ret_count, struct error *err)
{
    size_t count = 0;
    int r = (settings_is_json(text) ? parse_json : parse_lines)(arena, text, ret_list, &count, err);
    if (r == 0 && count == 0)
        r = error_set(err, -EINVAL, "there is no credential in it");
    if (r == 0)
        r = check_twice(*ret_list, count, err);
    *ret_count = count;
    return r;
}

int credential_parse(struct arena *arena, const char *text, struct credential *ret_credential,
                     struct error *err)
{
    int r;
    if (settings_is_json(text)) {
        ProtobufCMessage *message;
        r = wire_json_decode(&mesos__v1__credential__descriptor, arena, text, strlen(text),
                             &message, err);
        const Mesos__V1__Credential *m = r == 0 ? (const void *)message : NULL;
        if (r == 0)
            r = take(m->principal, m->secret, ret_credential, err);
    } else {
        struct credential *list;
        size_t count;
        r = parse_lines(arena, text, &list, &count, err);
        if (r == 0 && count != 1)
            r = error_set(err, -EINVAL, "there is not one credential in it, but %zu", count);
        if (r == 0)
            *ret_credential = list[0];
    }
    if (r == 0 && ret_credential->is_hashed)
        r = error_set(err, -EINVAL, "the secret is hashed: to log in it is needed as it is");
    return r;
}

// ---- HTTP ----

bool credential_from_header(struct arena *arena, const char *value,
                            struct credential *ret_credential)
{
    if (value == NULL || strncasecmp(value, "Basic ", 6) != 0)
        return false;
    size_t size = strlen(value += 6);
    char *pair = arena_alloc(arena, size / 4 * 3 + 4);
    ssize_t length = base64_decode(value, size, pair);
    if (length < 0 || memchr(pair, '\0', (size_t)length) != NULL)
        return false;
    pair[length] = '\0';
    char *colon = strchr(pair, ':');
    if (colon == NULL)
        return false;
    *colon = '\0';
    *ret_credential = (struct credential){.principal = pair, .secret = colon + 1};
    return true;
}

char *credential_make_header(const char *principal, const char *secret)
{
    AUTO_FREE char *pair = mem_printf("%s:%s", principal, secret);
    AUTO_BUF struct buf header = BUF_INIT;
    buf_puts(&header, "Basic ");
    base64_encode(pair, strlen(pair), &header);
    return mem_strdup(header.data);
}

bool credential_is_secret(const char *secret, const char *given)
{
    size_t size = strlen(secret), given_size = strlen(given);
    volatile size_t difference = size ^ given_size;
    for (size_t i = 0; i < given_size; i++)
        difference |= (unsigned char)given[i] ^ (unsigned char)secret[size > 0 ? i % size : 0];
    return difference == 0;
}
