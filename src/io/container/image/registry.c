// SPDX-License-Identifier: Apache-2.0

#include "container/image/registry.h"

#include <curl/curl.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"
#include "container/fetch_steps.h"
#include "container/image/digest.h"
#include "proto/image.pb-c.h"
#include "wire/json_tree.h"
#include "wire/wire.h"

#define MANIFEST_TYPES                                                                             \
    "Accept: application/vnd.oci.image.index.v1+json, application/vnd.oci.image.manifest.v1+json," \
    " application/vnd.docker.distribution.manifest.list.v2+json,"                                  \
    " application/vnd.docker.distribution.manifest.v2+json"

enum {
    MANIFEST_SIZE_MAX = 4 << 20,
    TOKEN_SIZE_MAX = 1 << 20,
    ERROR_BODY_SIZE_MAX = 4096,
    CONNECT_TIMEOUT_S = 30,
    SPEED_MIN = 1000,     // bytes per second; anything slower counts as stalled
    TRIES_MAX = 5,        // when the registry is busy
    TRIES_BROKEN_MAX = 3, // when it is unreachable, or the connection breaks
    PAUSE_MAX_S = 30,
};

struct registry {
    const struct image_reference *image;
    const char *login;
    int64_t stall_timeout_s;
    CURL *curl;
    char *authorization; // the whole header, NULL: none yet
};

// One response. The body goes to `body` or to `fd`; an error's body goes to `refusal`.
struct answer {
    CURL *curl;
    struct buf *body;
    int fd;
    uint64_t size, size_max;
    EVP_MD_CTX *hash;
    struct buf refusal;
    int code; // our own reason for aborting, or 0
    struct error *err;
};

// ---- one request ----

static int take_body(struct answer *answer, const char *data, size_t size)
{
    answer->size += size;
    if (answer->size > answer->size_max) {
        return error_set(answer->err, -EFBIG, "It has more than %llu bytes",
                         (unsigned long long)answer->size_max);
    }
    EVP_DigestUpdate(answer->hash, data, size);
    if (answer->body == NULL)
        return fetch_write(answer->fd, data, size, answer->err);
    buf_append(answer->body, data, size);
    return 0;
}

static size_t on_body(char *data, size_t item_size, size_t count, void *user)
{
    struct answer *answer = user;
    size_t size = item_size * count;
    long status = 0;
    curl_easy_getinfo(answer->curl, CURLINFO_RESPONSE_CODE, &status);
    if (status != 200) {
        buf_append(&answer->refusal, data, size); // up to its limit
        return size;
    }
    answer->code = take_body(answer, data, size);
    return answer->code < 0 ? 0 : size;
}

static void set_options(struct registry *r, const char *url, struct answer *answer, char *text)
{
    curl_easy_reset(r->curl); // keeps open connections
    curl_easy_setopt(r->curl, CURLOPT_URL, url);
    curl_easy_setopt(r->curl, CURLOPT_ERRORBUFFER, text);
    curl_easy_setopt(r->curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(r->curl, CURLOPT_FOLLOWLOCATION, 1L);
    curl_easy_setopt(r->curl, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(r->curl, CURLOPT_REDIR_PROTOCOLS_STR,
                     r->image->is_plain ? "http,https" : "https");
    curl_easy_setopt(r->curl, CURLOPT_CONNECTTIMEOUT, (long)CONNECT_TIMEOUT_S);
    curl_easy_setopt(r->curl, CURLOPT_LOW_SPEED_LIMIT, (long)SPEED_MIN);
    curl_easy_setopt(r->curl, CURLOPT_LOW_SPEED_TIME, (long)r->stall_timeout_s);
    curl_easy_setopt(r->curl, CURLOPT_WRITEFUNCTION, on_body);
    curl_easy_setopt(r->curl, CURLOPT_WRITEDATA, answer);
    fetch_use_certificates(r->curl);
}

static void answer_reset(struct answer *answer)
{
    if (answer->body != NULL)
        buf_clear(answer->body);
    else if (answer->size > 0 &&
             (ftruncate(answer->fd, 0) < 0 || lseek(answer->fd, 0, SEEK_SET) < 0))
        answer->code = -errno;
    answer->size = 0;
    buf_clear(&answer->refusal);
    answer->refusal.limit = ERROR_BODY_SIZE_MAX;
    answer->refusal.overflow = false;
    EVP_DigestInit_ex(answer->hash, EVP_sha256(), NULL);
}

// Sends a GET and returns the HTTP status, or a negative error. libcurl drops the Authorization
// header on a redirect to another host, port or scheme.
static long ask(struct registry *r, const char *url, const char *accept, const char *authorization,
                struct answer *answer, struct error *err)
{
    char text[CURL_ERROR_SIZE] = "";
    struct curl_slist *headers = accept != NULL ? curl_slist_append(NULL, accept) : NULL;
    if (authorization != NULL)
        headers = curl_slist_append(headers, authorization);
    answer_reset(answer);
    set_options(r, url, answer, text);
    curl_easy_setopt(r->curl, CURLOPT_HTTPHEADER, headers);
    CURLcode result = curl_easy_perform(r->curl);
    curl_slist_free_all(headers);
    long status = 0;
    curl_easy_getinfo(r->curl, CURLINFO_RESPONSE_CODE, &status);
    if (answer->code < 0)
        return answer->code;
    if (result != CURLE_OK)
        return error_set(err, -EIO, "%s", text[0] == '\0' ? curl_easy_strerror(result) : text);
    return status;
}

// The value of a header of the last response, or NULL. It is valid until the next request.
static const char *find_header(struct registry *r, const char *name, size_t index)
{
    struct curl_header *header;
    return curl_easy_header(r->curl, name, index, CURLH_HEADER, -1, &header) == CURLHE_OK
               ? header->value
               : NULL;
}

// ---- logging in ----

// Whether the last response, after all redirects, came from the scheme, host and port of `url`.
static bool came_from(struct registry *r, const char *url)
{
    static const CURLUPart parts[] = {CURLUPART_SCHEME, CURLUPART_HOST, CURLUPART_PORT};
    char *last = NULL;
    curl_easy_getinfo(r->curl, CURLINFO_EFFECTIVE_URL, &last);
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

// Returns a copy of the registry's Bearer challenge, or NULL. A challenge names the server that
// gets the login, so one from the target of a redirect is ignored.
static char *find_challenge(struct registry *r, const char *url)
{
    const char *value;
    for (size_t i = 0; (value = find_header(r, "WWW-Authenticate", i)) != NULL; i++)
        if (strncasecmp(value, "Bearer ", 7) == 0 && came_from(r, url))
            return mem_strdup(value);
    return NULL;
}

// Returns the value of NAME="..." in a challenge, in the arena; or NULL.
static char *find_parameter(const char *challenge, const char *name, struct arena *arena)
{
    size_t size = strlen(name);
    for (const char *at = challenge; (at = strstr(at, name)) != NULL; at += size) {
        if ((at[-1] == ' ' || at[-1] == ',') && at[size] == '=' && at[size + 1] == '"') {
            const char *value = at + size + 2;
            return arena_strndup(arena, value, strcspn(value, "\""));
        }
    }
    return NULL;
}

static void put_parameter(CURL *curl, struct buf *url, const char *name, const char *value)
{
    if (value == NULL)
        return;
    char *escaped = curl_easy_escape(curl, value, 0);
    buf_printf(url, "%c%s=%s", strchr(url->data, '?') == NULL ? '?' : '&', name, escaped);
    curl_free(escaped);
}

static int get_token(struct registry *r, const char *challenge, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf url = BUF_INIT;
    AUTO_BUF struct buf body = BUF_INIT;
    const char *realm = find_parameter(challenge, "realm", arena);
    if (realm == NULL || (!text_starts_with(realm, "https://") && !r->image->is_plain))
        return error_set(err, -EPROTO, "It does not say safely who gives tokens");
    buf_puts(&url, realm);
    put_parameter(r->curl, &url, "service", find_parameter(challenge, "service", arena));
    const char *scope = find_parameter(challenge, "scope", arena);
    put_parameter(r->curl, &url, "scope",
                  scope != NULL ? scope
                                : arena_printf(arena, "repository:%s:pull", r->image->repository));
    struct answer answer = {.curl = r->curl, .body = &body, .size_max = TOKEN_SIZE_MAX, .err = err};
    answer.hash = EVP_MD_CTX_new();
    const char *basic =
        r->login != NULL ? arena_printf(arena, "Authorization: Basic %s", r->login) : NULL;
    long status = ask(r, url.data, NULL, basic, &answer, err);
    EVP_MD_CTX_free(answer.hash);
    buf_free(&answer.refusal);
    if (status < 0)
        return error_wrap(err, (int)status, "Failed to get a token from '%s'", realm);
    if (status != 200)
        return error_set(err, -EACCES, "'%s' gives no token (status %ld)", realm, status);
    ProtobufCMessage *message = NULL;
    int code = wire_json_decode(&meseta__registry_token__descriptor, arena, body.data, body.size,
                                &message, err);
    if (code < 0)
        return error_wrap(err, code, "What '%s' gives is no token", realm);
    const Meseta__RegistryToken *token = (const void *)message;
    const char *text = token->token != NULL ? token->token : token->access_token;
    if (text == NULL || strpbrk(text, "\r\n") != NULL)
        return error_set(err, -EPROTO, "What '%s' gives has no token", realm);
    mem_free(r->authorization);
    r->authorization = mem_printf("Authorization: Bearer %s", text);
    return 0;
}

// ---- manifests and blobs ----

// Appends the message from an error body: {"errors":[{"code":"...","message":"..."}]}.
static void put_refusal(struct buf *out, const struct buf *refusal)
{
    const char *text = refusal->size > 0 ? strstr(refusal->data, "\"message\"") : NULL;
    if (text == NULL)
        return;
    text += strlen("\"message\"");
    text += strspn(text, " :\"");
    AUTO_FREE char *message = mem_strndup(text, strcspn(text, "\"\r\n"));
    buf_puts(out, ": ");
    text_put_visible(out, message);
}

static int refuse(const struct registry *r, const struct answer *answer, long status,
                  struct error *err)
{
    AUTO_BUF struct buf text = BUF_INIT;
    put_refusal(&text, &answer->refusal);
    const char *why = text.data != NULL ? text.data : "";
    if (status == 401 || status == 403) {
        return error_set(err, -EACCES, "%s says that this is not allowed%s%s", r->image->registry,
                         r->login == NULL ? ", without a login" : "", why);
    }
    if (status == 404)
        return error_set(err, -ENOENT, "%s does not have it%s", r->image->registry, why);
    return error_set(err, -EIO, "%s answers with status %ld%s", r->image->registry, status, why);
}

static bool is_busy(long status)
{
    return status == 429 || (status >= 500 && status != 501);
}

// Sleeps before the next try. Returns false if there is to be none. `retry_after` may be NULL.
static bool wait_for_next(int tries, int tries_max, const char *retry_after)
{
    int64_t pause_s;
    if (retry_after == NULL || text_parse_i64(retry_after, &pause_s, NULL) < 0 || pause_s < 0)
        pause_s = 1 << (tries - 1);
    if (tries >= tries_max || pause_s > PAUSE_MAX_S)
        return false;
    sleep((unsigned)pause_s);
    return true;
}

static int get(struct registry *r, const char *path, const char *accept, struct answer *answer,
               struct error *err)
{
    AUTO_FREE char *url = mem_printf("%s://%s/v2/%s/%s", r->image->is_plain ? "http" : "https",
                                     r->image->registry, r->image->repository, path);
    bool has_asked_for_token = false;
    for (int tries = 1;; tries++) {
        long status = ask(r, url, accept, r->authorization, answer, err);
        if (status == 200)
            return 0;
        AUTO_FREE char *challenge =
            status == 401 && !has_asked_for_token ? find_challenge(r, url) : NULL;
        if (challenge != NULL) {
            has_asked_for_token = true;
            int code = get_token(r, challenge, err);
            if (code < 0)
                return error_wrap(err, code, "%s wants a login", r->image->registry);
            continue;
        }
        if (answer->code < 0)
            return answer->code;
        if ((status < 0 && wait_for_next(tries, TRIES_BROKEN_MAX, NULL)) ||
            (is_busy(status) && wait_for_next(tries, TRIES_MAX, find_header(r, "Retry-After", 0))))
            continue;
        return status < 0 ? error_wrap(err, (int)status, "%s cannot be asked", r->image->registry)
                          : refuse(r, answer, status, err);
    }
}

// Gets `path` and checks that the body has `digest`, unless that is NULL.
static int get_checked(struct registry *r, const char *path, const char *accept, const char *digest,
                       struct answer *answer, struct error *err)
{
    answer->curl = r->curl;
    answer->err = err;
    answer->hash = EVP_MD_CTX_new();
    int code = get(r, path, accept, answer, err);
    char found[DIGEST_SIZE];
    digest_put(answer->hash, found);
    EVP_MD_CTX_free(answer->hash);
    buf_free(&answer->refusal);
    if (code == 0 && digest != NULL && strcmp(found, digest) != 0) {
        return error_set(err, -EBADMSG, "What %s gives for %s is something else (%s)",
                         r->image->registry, digest, found);
    }
    return code;
}

int registry_get_manifest(struct registry *r, const char *version, struct buf *out,
                          struct error *err)
{
    AUTO_FREE char *path = mem_printf("manifests/%s", version);
    struct answer answer = {.body = out, .fd = -1, .size_max = MANIFEST_SIZE_MAX};
    int code = get_checked(r, path, MANIFEST_TYPES, digest_is_valid(version) ? version : NULL,
                           &answer, err);
    return code < 0 ? error_wrap(err, code, "Failed to get the manifest of %s:%s",
                                 r->image->repository, version)
                    : 0;
}

int registry_get_blob(struct registry *r, const char *digest, uint64_t size_max, int fd,
                      struct error *err)
{
    AUTO_FREE char *path = mem_printf("blobs/%s", digest);
    struct answer answer = {.fd = fd, .size_max = size_max};
    int code = get_checked(r, path, NULL, digest, &answer, err);
    return code < 0 ? error_wrap(err, code, "Failed to get %s", digest) : 0;
}

int registry_open(const struct image_reference *image, const char *login, int64_t stall_timeout_s,
                  struct registry **ret_registry, struct error *err)
{
    CURL *curl = curl_easy_init();
    if (curl == NULL)
        return error_set(err, -ENOMEM, "Failed to start a transfer");
    struct registry *r = mem_zalloc(sizeof(*r));
    r->image = image;
    r->login = login;
    r->stall_timeout_s = stall_timeout_s;
    r->curl = curl;
    if (login != NULL)
        r->authorization = mem_printf("Authorization: Basic %s", login);
    *ret_registry = r;
    return 0;
}

// ---- logins in a Docker configuration ----

// "https://index.docker.io/v1/" is how Docker's own tools name Docker Hub.
static bool is_of_registry(const char *key, const char *registry)
{
    AUTO_FREE char *own = mem_strdup(key);
    char *host = strstr(own, "://");
    host = host != NULL ? host + strlen("://") : own;
    host[strcspn(host, "/")] = '\0';
    return strcmp(host, registry) == 0 ||
           (image_is_docker_hub(host) && image_is_docker_hub(registry));
}

int registry_find_login(const char *config, const char *registry, struct arena *arena,
                        const char **ret_login, struct error *err)
{
    struct json_tree *json;
    *ret_login = NULL;
    if (json_tree_read(arena, config, strlen(config), &json, err) < 0)
        return error_wrap(err, -EINVAL, "The Docker configuration cannot be read");
    const struct json_tree *lists[] = {json, json_tree_get(json, "auths")};
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        JSON_TREE_FOREACH (lists[i], entry) {
            const struct json_tree *auth = json_tree_get(entry, "auth");
            if (auth->type == JSON_TREE_TEXT && entry->key != NULL &&
                is_of_registry(entry->key, registry))
                *ret_login = auth->text;
        }
    }
    if (*ret_login != NULL && strpbrk(*ret_login, "\r\n") != NULL)
        return error_set(err, -EINVAL, "The login for %s in the Docker configuration is none",
                         registry);
    return 0;
}

// ---- clean-up ----

struct registry *registry_close(struct registry *r)
{
    if (r == NULL)
        return NULL;
    curl_easy_cleanup(r->curl);
    mem_free(r->authorization);
    mem_free(r);
    return NULL;
}
