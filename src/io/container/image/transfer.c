// SPDX-License-Identifier: Apache-2.0

#include "container/image/transfer.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"
#include "container/fetch_steps.h"
#include "net/errand_name.h"
#include "net/libcurl.h"

enum {
    ERROR_BODY_SIZE_MAX = 4096,
    CONNECT_TIMEOUT_S = 30,
    REDIRECTS_MAX = 30,
    SPEED_MIN = 1000,         // bytes per second; anything slower counts as stalled
    PROGRESS_MIN = 64 * 1024, // a try that gets this much further does not count as failed
    // Failed tries in a row:
    TRIES_BUSY_MAX = 5,
    TRIES_BROKEN_MAX = 3, // the server is unreachable, or the connection breaks
    TRIES_BEGUN_MAX = 8,  // the same, once there is a part to lose
    PAUSE_MAX_S = 30,
    ASKED_PAUSE_MAX_S = 300,
};

// One try.
struct attempt {
    const struct transfer_line *line;
    struct transfer *transfer;
    bool has_begun;
    bool is_misplaced; // the server sends another range than it was asked for
    struct error *err;
};

void transfer_free(struct transfer *t)
{
    EVP_MD_CTX_free(TAKE_PTR(t->hash));
    buf_free(&t->refusal);
}

void transfer_rewind(struct transfer *t, struct error *err)
{
    if (t->body != NULL)
        buf_clear(t->body);
    else if (t->size > 0 && (ftruncate(t->fd, 0) < 0 || lseek(t->fd, 0, SEEK_SET) < 0))
        t->code = error_errno(err, -errno, "Failed to empty the file");
    t->size = 0;
    t->is_resumed = false;
    if (t->hash == NULL)
        t->hash = EVP_MD_CTX_new();
    EVP_DigestInit_ex(t->hash, EVP_sha256(), NULL);
}

// ---- the last response ----

const char *transfer_header(const struct transfer_line *line, const char *name, size_t index)
{
    return libcurl_find_header(&line->headers, name, index);
}

bool transfer_came_from(const struct transfer_line *line, const char *url)
{
    static const CURLUPart parts[] = {CURLUPART_SCHEME, CURLUPART_HOST, CURLUPART_PORT};
    char *last = NULL;
    curl_easy_getinfo(line->curl, CURLINFO_EFFECTIVE_URL, &last);
    CURLU *a = curl_url(), *b = curl_url();
    bool is_same = curl_url_set(a, CURLUPART_URL, url, 0) == CURLUE_OK &&
                   curl_url_set(b, CURLUPART_URL, last, 0) == CURLUE_OK;
    for (size_t i = 0; is_same && i < ARRAY_COUNT(parts); i++) {
        char *x = NULL, *y = NULL;
        is_same = curl_url_get(a, parts[i], &x, CURLU_DEFAULT_PORT) == CURLUE_OK &&
                  curl_url_get(b, parts[i], &y, CURLU_DEFAULT_PORT) == CURLUE_OK &&
                  text_is_equal_nocase(x, y);
        curl_free(x);
        curl_free(y);
    }
    curl_url_cleanup(a);
    curl_url_cleanup(b);
    return is_same;
}

bool transfer_was_redirected(const struct transfer_line *line)
{
    long count = 0;
    curl_easy_getinfo(line->curl, CURLINFO_REDIRECT_COUNT, &count);
    return count > 0;
}

int64_t transfer_asked_pause_s(const struct transfer_line *line)
{
    const char *text = transfer_header(line, "Retry-After", 0);
    int64_t seconds;
    if (text == NULL)
        return -1;
    if (text_parse_i64(text, &seconds, NULL) == 0)
        return seconds >= 0 ? seconds : -1;
    time_t date = curl_getdate(text, NULL), now = time(NULL);
    return date > now ? date - now : -1;
}

// ---- one try ----

// A server may ignore Range, and send everything.
static void begin_body(struct attempt *attempt, long status)
{
    struct transfer *t = attempt->transfer;
    attempt->has_begun = true;
    if (status == 200) {
        transfer_rewind(t, attempt->err);
        return;
    }
    char start[40];
    int size = snprintf(start, sizeof(start), "bytes %llu-", (unsigned long long)t->size);
    const char *range = transfer_header(attempt->line, "Content-Range", 0);
    attempt->is_misplaced = range == NULL || strncasecmp(range, start, (size_t)size) != 0;
    t->is_resumed = t->size > 0;
}

static int take_body(struct transfer *t, const char *data, size_t size, struct error *err)
{
    t->size += size;
    if (t->size > t->size_max)
        return error_set(err, -EFBIG, "It has more than %llu bytes",
                         (unsigned long long)t->size_max);
    EVP_DigestUpdate(t->hash, data, size);
    if (t->watcher != NULL)
        t->watcher->on_size(t->watcher, t->size);
    if (t->body == NULL)
        return fetch_write(t->fd, data, size, err);
    buf_append(t->body, data, size);
    return 0;
}

static size_t on_body(char *data, size_t item_size, size_t count, void *user)
{
    struct attempt *attempt = user;
    struct transfer *t = attempt->transfer;
    size_t size = item_size * count;
    long status = 0;
    curl_easy_getinfo(attempt->line->curl, CURLINFO_RESPONSE_CODE, &status);
    if (status != 200 && status != 206) {
        buf_append(&t->refusal, data, size); // up to its limit
        return size;
    }
    if (!attempt->has_begun)
        begin_body(attempt, status);
    if (t->code == 0 && !attempt->is_misplaced)
        t->code = take_body(t, data, size, attempt->err);
    return t->code < 0 || attempt->is_misplaced ? 0 : size;
}

static void set_options(struct attempt *attempt, struct curl_slist *headers, char *text)
{
    const struct transfer_line *line = attempt->line;
    const struct transfer *t = attempt->transfer;
    CURL *curl = line->curl;
    curl_easy_reset(curl); // keeps open connections
    curl_easy_setopt(curl, CURLOPT_URL, t->url);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, text);
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_USERAGENT, ERRAND_USER_AGENT);
    // libcurl drops the Authorization header on a redirect to another host, port or scheme, but it
    // would send a form there.
    curl_easy_setopt(curl, CURLOPT_FOLLOWLOCATION, t->form == NULL ? 1L : 0L);
    curl_easy_setopt(curl, CURLOPT_MAXREDIRS, (long)REDIRECTS_MAX);
    curl_easy_setopt(curl, CURLOPT_NOBODY, t->is_head ? 1L : 0L);
    if (t->form != NULL)
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, t->form);
    long protocols = CURLPROTO_HTTP | CURLPROTO_HTTPS;
    libcurl_allow_protocols(curl, protocols, line->is_plain ? protocols : CURLPROTO_HTTPS);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, (long)CONNECT_TIMEOUT_S);
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, (long)SPEED_MIN);
    curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, (long)line->stall_timeout_s);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_body);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, attempt);
    fetch_use_certificates(curl);
}

static struct curl_slist *make_headers(const struct transfer *t)
{
    char range[48];
    snprintf(range, sizeof(range), "Range: bytes=%llu-", (unsigned long long)t->size);
    const char *const lines[] = {t->accept, t->authorization, t->size > 0 ? range : NULL};
    struct curl_slist *headers = NULL;
    for (size_t i = 0; i < ARRAY_COUNT(lines); i++)
        if (lines[i] != NULL)
            headers = curl_slist_append(headers, lines[i]);
    return headers;
}

// Whether a response with status 206 has left a rest: "bytes 100-199/1000".
static bool has_rest(const struct transfer_line *line, uint64_t size)
{
    const char *range = transfer_header(line, "Content-Range", 0);
    const char *slash = range != NULL ? strchr(range, '/') : NULL;
    uint64_t whole;
    return slash != NULL && text_parse_u64(slash + 1, &whole, NULL) == 0 && size < whole;
}

static long try_once(struct transfer_line *line, struct transfer *t, struct error *err)
{
    struct attempt attempt = {.line = line, .transfer = t, .err = err};
    char text[CURL_ERROR_SIZE] = "";
    if (t->hash == NULL || t->body != NULL)
        transfer_rewind(t, err);
    buf_free(&t->refusal);
    buf_init(&t->refusal, ERROR_BODY_SIZE_MAX);
    struct curl_slist *headers = make_headers(t);
    set_options(&attempt, headers, text);
    bool was_kept = false;
    if (line->is_remote)
        fetch_keep_from_localhost(line->curl, &was_kept);
    libcurl_keep_headers(line->curl, &line->headers);
    CURLcode result = curl_easy_perform(line->curl);
    curl_slist_free_all(headers);
    long status = 0;
    curl_easy_getinfo(line->curl, CURLINFO_RESPONSE_CODE, &status);
    if (result != CURLE_OK && was_kept)
        t->code = error_set(err, -EPERM, "%s " FETCH_LEADS_TO_LOCALHOST, line->name);
    if (t->code < 0)
        return t->code;
    if (attempt.is_misplaced || (status == 416 && t->size > 0)) {
        transfer_rewind(t, err);
        return error_set(err, -EIO, "It does not send the range that was asked for");
    }
    if (result != CURLE_OK)
        return error_set(err, -EIO, "%s", text[0] == '\0' ? curl_easy_strerror(result) : text);
    if (status == 206 && has_rest(line, t->size))
        return error_set(err, -EIO, "It sends only a part");
    return status == 206 ? 200 : status;
}

// ---- trying again ----

bool transfer_is_busy(long status)
{
    return status == 408 || status == 429 || (status >= 500 && status != 501);
}

long transfer_run(struct transfer_line *line, struct transfer *t, struct error *err)
{
    uint64_t most = t->size; // a server without Range starts anew, which is no progress
    for (int failures = 0;;) {
        long status = try_once(line, t, err);
        if (t->code < 0 || (status > 0 && !transfer_is_busy(status)))
            return status;
        bool has_advanced = t->body == NULL && t->size >= most + PROGRESS_MIN;
        most = has_advanced ? t->size : most;
        failures = has_advanced ? 0 : failures + 1;
        int failures_max = most > 0     ? TRIES_BEGUN_MAX
                           : status > 0 ? TRIES_BUSY_MAX
                                        : TRIES_BROKEN_MAX;
        int64_t pause_s = status > 0 ? transfer_asked_pause_s(line) : -1;
        if (line->has_no_retries || failures >= failures_max || pause_s > ASKED_PAUSE_MAX_S)
            return status;
        if (pause_s < 0) {
            pause_s = (1 << failures) / 2;
            pause_s = pause_s < PAUSE_MAX_S ? pause_s : PAUSE_MAX_S;
        }
        if (status > 0)
            line->say("%s is busy (status %ld): trying again in %d s", line->name, status,
                      (int)pause_s);
        else
            line->say("The transfer from %s has stopped at %llu bytes: trying again in %d s",
                      line->name, (unsigned long long)t->size, (int)pause_s);
        sleep((unsigned)pause_s);
    }
}
