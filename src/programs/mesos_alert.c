// SPDX-License-Identifier: Apache-2.0
//
// mesos-alert: delivers the message on standard input for a master. The variable MESETA_ALERT_TO
// has a webhook's URL, which a command line would show to all users, or a program's path. The
// master does not execute that program itself, since its loop would wait for a disk that hangs.
//
// A webhook gets the message as it is, unless its URL is that of a chat that needs another form.
// After a failure it prints why, without any part of the URL. The caller enforces the timeout.

#include <errno.h>
#include <regex.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/utf8.h"
#include "env/machine.h"
#include "model/trouble_alerts.h"
#include "net/libcurl.h"
#include "wire/json_tree.h"

#define DISCORD "/api(/v[0-9]+)?/webhooks/[0-9]{17,}/[^/?]+"
#define CUT_NOTE "\n… See `mesos status` for the rest."

static const struct chat {
    const char *url; // a regular expression
    enum { FORM_MEMBER, FORM_PLAIN, FORM_CARD } form;
    const char *member; // the only one of the body
    size_t size_max;    // of the text
} chats[] = {
    {DISCORD "/slack", FORM_MEMBER, "text", 2000},
    {DISCORD, FORM_MEMBER, "content", 2000},
    {"/v1/spaces/[^/]+/messages", FORM_MEMBER, "text", 4000}, // Google Chat
    {"^https?://([^/]*@)?ntfy\\.", FORM_PLAIN, NULL, 4000},
    {"/workflows/[^/]+/triggers/manual/paths/invoke", FORM_CARD, NULL, 4000}, // Teams
};

static const struct chat *find_chat(const char *url)
{
    for (size_t i = 0; i < ARRAY_COUNT(chats); i++) {
        regex_t pattern;
        CHECK(regcomp(&pattern, chats[i].url, REG_EXTENDED | REG_NOSUB) == 0);
        bool is_match = regexec(&pattern, url, 0, NULL, 0) == 0;
        regfree(&pattern);
        if (is_match)
            return &chats[i];
    }
    return NULL;
}

// Returns a copy of at most that size. It keeps whole lines, unless the first is too long.
static char *cut(struct arena *arena, const char *text, size_t size_max)
{
    if (strlen(text) <= size_max)
        return arena_strdup(arena, text);
    size_t size = utf8_whole_size(text, size_max - strlen(CUT_NOTE));
    const char *end = memrchr(text, '\n', size);
    return arena_printf(arena, "%.*s" CUT_NOTE, (int)(end != NULL ? (size_t)(end - text) : size),
                        text);
}

// Appends the members of a message with an Adaptive Card, which has a block for each line.
static void put_card(struct json_writer *w, char *text)
{
    JSON_KEY_STRING(w, "type", "message");
    JSON_KEY(w, "attachments");
    json_array_open(w);
    json_object_open(w);
    JSON_KEY_STRING(w, "contentType", "application/vnd.microsoft.card.adaptive");
    JSON_KEY(w, "content");
    json_object_open(w);
    JSON_KEY_STRING(w, "type", "AdaptiveCard");
    JSON_KEY_STRING(w, "version", "1.2");
    JSON_KEY(w, "body");
    json_array_open(w);
    for (char *line; (line = strtok_r(text, "\n", &text)) != NULL;) {
        json_object_open(w);
        JSON_KEY_STRING(w, "type", "TextBlock");
        JSON_KEY_STRING(w, "text", line);
        JSON_KEY_BOOL(w, "wrap", true);
        json_object_close(w);
    }
    json_array_close(w);
    json_object_close(w);
    json_object_close(w);
    json_array_close(w);
}

// Replaces the message by its form for the chat.
static void reshape(const struct chat *chat, struct buf *body)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *message;
    const char *json = body->size > 0 ? arena_strdup(arena, body->data) : "";
    if (json_tree_read(arena, json, strlen(json), &message, NULL) < 0 ||
        !json_tree_has(message, "text"))
        return;
    char *text = cut(arena, json_tree_text(message, "text"), chat->size_max);
    buf_clear(body);
    if (chat->form == FORM_PLAIN) {
        buf_puts(body, text);
        return;
    }
    struct json_writer w;
    json_begin(&w, body);
    json_object_open(&w);
    if (chat->form == FORM_MEMBER) {
        json_key(&w, chat->member);
        json_string(&w, text);
    } else { // other workflows have such URLs too, and read the usual members
        JSON_TREE_FOREACH (message, member) {
            json_key(&w, member->key);
            json_tree_put(&w, member);
        }
        put_card(&w, text);
    }
    json_object_close(&w);
}

static int run_program(char *path)
{
    execv(path, (char *[]){path, NULL});
    fprintf(stderr, "%s\n", strerror(errno));
    return errno == ENOENT ? 127 : 126; // as a shell does
}

static size_t drop_body(char *data, size_t size, size_t count, void *)
{
    (void)data;
    return size * count;
}

static int post(const char *url)
{
    AUTO_BUF struct buf body = BUF_INIT;
    char piece[4096];
    for (size_t size; (size = fread(piece, 1, sizeof(piece), stdin)) > 0;)
        buf_append(&body, piece, size);
    const struct chat *chat = find_chat(url);
    if (chat != NULL)
        reshape(chat, &body);
    bool is_plain = chat != NULL && chat->form == FORM_PLAIN;
    CURL *curl = curl_easy_init();
    struct curl_slist *headers = curl_slist_append(
        NULL, is_plain ? "Content-Type: text/plain" : "Content-Type: application/json");
    const char *authorities = getenv("SSL_CERT_FILE");
    authorities = authorities != NULL ? authorities : machine_find_authorities();
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, body.size > 0 ? body.data : "");
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, drop_body);
    curl_easy_setopt(curl, CURLOPT_USERAGENT, "Meseta");
    if (authorities != NULL)
        curl_easy_setopt(curl, CURLOPT_CAINFO, authorities);
    libcurl_allow_protocols(curl, CURLPROTO_HTTP | CURLPROTO_HTTPS, 0);
    CURLcode result = curl_easy_perform(curl);
    long status = 0;
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    curl_easy_cleanup(curl);
    curl_slist_free_all(headers);
    if (status >= 200 && status < 300)
        return EXIT_SUCCESS;
    if (result != CURLE_OK)
        fprintf(stderr, "%s\n", curl_easy_strerror(result));
    else
        fprintf(stderr, "HTTP status %ld\n", status);
    return status == 400 || status == 413 || status == 422 ? ALERT_EXIT_REFUSED : EXIT_FAILURE;
}

int main(void)
{
    const char *given = getenv("MESETA_ALERT_TO");
    if (given == NULL) {
        fprintf(stderr, "mesos-alert is started by mesos-master only\n");
        return EXIT_FAILURE;
    }
    AUTO_FREE char *target = mem_strdup(given);
    unsetenv("MESETA_ALERT_TO");
    return target[0] == '/' ? run_program(target) : post(target);
}
