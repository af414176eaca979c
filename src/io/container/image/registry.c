// SPDX-License-Identifier: Apache-2.0

#include "container/image/registry.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "container/image/challenge.h"
#include "container/image/digest.h"
#include "container/image/login.h"
#include "container/image/transfer.h"
#include "proto/image.pb-c.h"
#include "wire/wire.h"

#define MANIFEST_TYPES                                                                             \
    "Accept: application/vnd.oci.image.index.v1+json, application/vnd.oci.image.manifest.v1+json," \
    " application/vnd.docker.distribution.manifest.list.v2+json,"                                  \
    " application/vnd.docker.distribution.manifest.v2+json"

enum { MANIFEST_SIZE_MAX = 4 << 20, TOKEN_SIZE_MAX = 1 << 20 };

struct registry {
    struct arena *arena;
    const struct image_reference *image;
    struct transfer_line line;
    struct login login;
    bool has_own_login;           // `login` is from the image's configuration
    const char *login_trouble;    // why a configured login is not used; or NULL
    struct challenges challenges; // the latest
    const char *authorization;    // the whole header; NULL: none
};

// ---- refusals ----

// Returns ": " and the message of an error body, {"errors":[{"message":"..."}]}; or "".
static const char *explain(const struct registry *r, const struct transfer *t)
{
    const char *text = t->refusal.size > 0 ? strstr(t->refusal.data, "\"message\"") : NULL;
    if (text == NULL)
        return "";
    text += strlen("\"message\"");
    text += strspn(text, " :\"");
    AUTO_FREE char *message = mem_strndup(text, strcspn(text, "\"\r\n"));
    AUTO_BUF struct buf out = BUF_INIT;
    buf_puts(&out, ": ");
    text_put_visible(&out, message);
    return arena_strdup(r->arena, out.data);
}

static int refuse(const struct registry *r, const struct transfer *t, long status,
                  struct error *err)
{
    const char *name = r->image->registry, *why = explain(r, t);
    if (status == 401 || status == 403)
        return error_set(err, -EACCES, "%s says that this is not allowed%s%s", name,
                         login_is_given(&r->login) ? "" : ", without a login", why);
    if (status == 404)
        return error_set(err, -ENOENT, "%s does not have it%s", name, why);
    int64_t pause_s = transfer_asked_pause_s(&r->line);
    if (pause_s > 0)
        return error_set(err, -EIO, "%s answers with status %ld, and asks to wait %lld s%s", name,
                         status, (long long)pause_s, why);
    return error_set(err, -EIO, "%s answers with status %ld%s", name, status, why);
}

static void note_trouble(struct registry *r, const char *text)
{
    r->login_trouble = arena_strdup(r->arena, text);
    r->line.say("%s", text);
}

// A login that has expired must not keep anybody from public images.
static void drop_login(struct registry *r, const char *why)
{
    note_trouble(
        r, arena_printf(r->arena, "The login for %s is refused: %s", r->image->registry, why));
    r->login = (struct login){0};
}

// ---- tokens ----

static void put_parameter(struct buf *out, const char *name, const char *value)
{
    if (value == NULL)
        return;
    buf_printf(out, "%s%s=", out->size > 0 ? "&" : "", name);
    text_percent_encode(out, value);
}

static int take_token(struct registry *r, const struct buf *body, struct error *err)
{
    const char *realm = r->challenges.realm;
    ProtobufCMessage *message = NULL;
    int code = wire_json_decode(&meseta__registry_token__descriptor, r->arena, body->data,
                                body->size, &message, err);
    if (code < 0)
        return error_wrap(err, code, "What '%s' gives is no token", realm);
    const Meseta__RegistryToken *token = (const void *)message;
    const char *text =
        token->token != NULL && token->token[0] != '\0' ? token->token : token->access_token;
    if (text == NULL || text[0] == '\0' || strpbrk(text, "\r\n") != NULL)
        return error_set(err, -EPROTO, "What '%s' gives has no token", realm);
    r->authorization = arena_printf(r->arena, "Authorization: Bearer %s", text);
    return 0;
}

static const char *make_basic(const struct registry *r)
{
    return r->login.basic != NULL
               ? arena_printf(r->arena, "Authorization: Basic %s", r->login.basic)
               : NULL;
}

// Asks the token server: by OAuth 2 for an identity token, else by GET. -EACCES: it refuses.
static int get_token(struct registry *r, struct error *err)
{
    const struct challenges *c = &r->challenges;
    AUTO_BUF struct buf query = BUF_INIT;
    AUTO_BUF struct buf body = BUF_INIT;
    AUTO_TRANSFER struct transfer t = {.url = c->realm, .body = &body, .size_max = TOKEN_SIZE_MAX};
    put_parameter(&query, "service", c->service);
    put_parameter(&query, "scope",
                  c->scope != NULL
                      ? c->scope
                      : arena_printf(r->arena, "repository:%s:pull", r->image->repository));
    const char *url = arena_printf(r->arena, "%s%c%s", c->realm,
                                   strchr(c->realm, '?') == NULL ? '?' : '&', query.data);
    long status = 404; // a server without OAuth 2 says this, or 405
    if (r->login.identity_token != NULL) {
        put_parameter(&query, "grant_type", "refresh_token");
        put_parameter(&query, "client_id", "meseta");
        put_parameter(&query, "refresh_token", r->login.identity_token);
        t.form = query.data;
        status = transfer_run(&r->line, &t, err);
    }
    if (status == 404 || status == 405) {
        t.url = url;
        t.form = NULL;
        t.authorization = make_basic(r);
        status = transfer_run(&r->line, &t, err);
    }
    if (status < 0)
        return error_wrap(err, (int)status, "Failed to get a token from '%s'", c->realm);
    if (status != 200)
        return error_set(err, status >= 400 && status <= 403 ? -EACCES : -EIO,
                         "'%s' gives no token (status %ld)%s", c->realm, status, explain(r, &t));
    return take_token(r, &body, err);
}

// ---- logging in ----

// Runs the credential helper only once the registry wants a login, and only once.
static void complete_login(struct registry *r)
{
    struct error why;
    if (r->login.helper != NULL && login_ask_helper(&r->login, r->arena, &why) < 0)
        note_trouble(r, why.text);
}

// Sets `authorization` as the latest challenge says. It is NULL if there is nothing to send.
static int log_in(struct registry *r, struct error *err)
{
    const char *realm = r->challenges.realm;
    struct error why;
    complete_login(r);
    if (realm == NULL) {
        r->authorization = make_basic(r);
        return 0;
    }
    if (r->login.registry_token != NULL) {
        r->authorization =
            arena_printf(r->arena, "Authorization: Bearer %s", r->login.registry_token);
        return 0;
    }
    int code = strncasecmp(realm, "https://", strlen("https://")) == 0 || r->image->is_plain
                   ? get_token(r, &why)
                   : error_set(&why, -EPROTO, "It does not say safely who gives tokens");
    if (code == -EACCES && login_is_given(&r->login)) {
        drop_login(r, why.text);
        code = get_token(r, &why);
    }
    return code < 0 ? error_set(err, code, "%s wants a login: %s", r->image->registry, why.text)
                    : 0;
}

// Keeps the challenges of the last response, if it has any that we know.
static bool take_challenges(struct registry *r)
{
    struct challenges found = {0};
    const char *value;
    for (size_t i = 0; (value = transfer_header(&r->line, "WWW-Authenticate", i)) != NULL; i++)
        challenges_read(value, r->arena, &found);
    if (found.realm == NULL && !found.has_basic)
        return false;
    r->challenges = found;
    return true;
}

// What one request has tried since it last made progress.
struct tried {
    bool challenge; // its authorization is a fresh answer to a challenge
    bool basic;     // Basic without a challenge
};

// Decides after a refusal whether logging in could help. A challenge names the server that gets the
// login, so one from the target of a redirect is ignored.
static bool wants_login(struct registry *r, const struct transfer *t, long status,
                        struct tried *tried)
{
    if (!transfer_came_from(&r->line, t->url))
        return false;
    bool is_challenged = status == 401 && take_challenges(r);
    // ECR Public refuses an expired token, and a token for an expired login, with 400 or 403.
    bool is_token_refused = r->challenges.realm != NULL && (status == 400 || status == 403);
    if ((is_challenged || is_token_refused) && !tried->challenge) {
        tried->challenge = true;
        return true;
    }
    if (is_token_refused && login_is_given(&r->login)) {
        drop_login(r, arena_printf(r->arena, "status %ld%s", status, explain(r, t)));
        return true;
    }
    // Some registries hide private images instead of sending a challenge.
    if (is_challenged || t->authorization != NULL || tried->basic ||
        transfer_was_redirected(&r->line))
        return false;
    tried->basic = status == 401 || status == 403 || status == 404;
    return tried->basic;
}

// ---- manifests and blobs ----

static int get(struct registry *r, struct transfer *t, struct error *err)
{
    struct tried tried = {0};
    for (uint64_t most = 0;;) {
        t->authorization = r->authorization;
        long status = transfer_run(&r->line, t, err);
        if (t->code < 0)
            return t->code;
        if (status == 200)
            return 0;
        if (status < 0)
            return error_wrap(err, (int)status, "%s cannot be asked", r->image->registry);
        if (t->size > most) { // a token can expire several times during one download
            most = t->size;
            tried = (struct tried){0};
        }
        if (!wants_login(r, t, status, &tried))
            return refuse(r, t, status, err);
        int code = log_in(r, err);
        if (code < 0)
            return code;
        if (r->authorization == NULL)
            return refuse(r, t, status, err);
    }
}

static bool has_digest(struct transfer *t, const char *digest, char ret_found[DIGEST_SIZE])
{
    digest_put(t->hash, ret_found);
    return digest == NULL || strcmp(ret_found, digest) == 0;
}

static const char *make_url(const struct registry *r, const char *kind, const char *version)
{
    return arena_printf(r->arena, "%s://%s/v2/%s/%s/%s", r->image->is_plain ? "http" : "https",
                        r->image->registry, r->image->repository, kind, version);
}

// Gets a manifest or blob, and checks its digest unless `version` is a tag.
static int get_checked(struct registry *r, const char *kind, const char *version,
                       struct transfer *t, struct error *err)
{
    const char *digest = digest_is_valid(version) ? version : NULL;
    char found[DIGEST_SIZE];
    t->url = make_url(r, kind, version);
    int code = get(r, t, err);
    bool is_right = code == 0 && has_digest(t, digest, found);
    if (code == 0 && !is_right && t->is_resumed) { // the part that broke off may have been bad
        transfer_rewind(t, err);
        code = get(r, t, err);
        is_right = code == 0 && has_digest(t, digest, found);
    }
    if (code == 0 && !is_right)
        return error_set(err, -EBADMSG, "What %s gives for %s is something else (%s)",
                         r->image->registry, digest, found);
    if ((code == -EACCES || code == -ENOENT) && r->login_trouble != NULL && err != NULL) {
        const char *text = arena_strdup(r->arena, err->text);
        error_set(err, code, "%s. %s", text, r->login_trouble);
    }
    return code;
}

int registry_get_manifest(struct registry *r, const char *version, struct buf *out,
                          struct error *err)
{
    AUTO_TRANSFER struct transfer t = {
        .accept = MANIFEST_TYPES,
        .body = out,
        .size_max = MANIFEST_SIZE_MAX,
    };
    int code = get_checked(r, "manifests", version, &t, err);
    return code < 0 ? error_wrap(err, code, "Failed to get the manifest of %s:%s",
                                 r->image->repository, version)
                    : 0;
}

int registry_find_digest(struct registry *r, const char *version, bool has_no_retries,
                         const char **ret_digest, struct error *err)
{
    AUTO_BUF struct buf none = BUF_INIT;
    AUTO_TRANSFER struct transfer t = {.url = make_url(r, "manifests", version),
                                       .accept = MANIFEST_TYPES,
                                       .is_head = true,
                                       .body = &none};
    r->line.has_no_retries = has_no_retries;
    int code = get(r, &t, err);
    r->line.has_no_retries = false;
    long status = 0;
    curl_easy_getinfo(r->line.curl, CURLINFO_RESPONSE_CODE, &status);
    if (code == -EIO && (status == 0 || transfer_is_busy(status)))
        return error_wrap(err, code, "Failed to get the manifest of %s:%s", r->image->repository,
                          version);
    const char *digest = code == 0 ? transfer_header(&r->line, "Docker-Content-Digest", 0) : NULL;
    if (digest == NULL || !digest_is_valid(digest) ||
        (digest_is_valid(version) && strcmp(digest, version) != 0))
        return 1;
    *ret_digest = arena_strdup(r->arena, digest);
    return 0;
}

int registry_get_blob(struct registry *r, const char *digest, uint64_t size_max, int fd,
                      struct transfer_watcher *watcher, struct error *err)
{
    AUTO_TRANSFER struct transfer t = {.fd = fd, .size_max = size_max, .watcher = watcher};
    int code = get_checked(r, "blobs", digest, &t, err);
    return code < 0 ? error_wrap(err, code, "Failed to get %s", digest) : 0;
}

int registry_read_blob(struct registry *r, const char *digest, uint64_t size_max, struct buf *out,
                       struct error *err)
{
    AUTO_TRANSFER struct transfer t = {.body = out, .size_max = size_max};
    int code = get_checked(r, "blobs", digest, &t, err);
    return code < 0 ? error_wrap(err, code, "Failed to get %s", digest) : 0;
}

// ---- set-up and clean-up ----

// A helper runs with the agent's rights, so only the agent's configuration may name one.
static int find_login(struct registry *r, const struct image_pull *pull, struct error *err)
{
    const char *own = pull->configs[0], *agents = pull->configs[1];
    int code = own != NULL ? login_find(own, r->image, r->arena, &r->login, err) : 0;
    bool had_helper = TAKE_PTR(r->login.helper) != NULL;
    r->has_own_login = login_is_given(&r->login);
    if (code < 0 || r->has_own_login)
        return code;
    if (had_helper)
        note_trouble(r, "The credential helper in the image's configuration is not run: only the "
                        "agent's --docker_config may name one");
    return agents != NULL ? login_find(agents, r->image, r->arena, &r->login, err) : 0;
}

static bool is_default(const struct registry *r, const char *default_url)
{
    struct image_reference usual;
    return image_reference_parse("any", default_url, r->arena, &usual, NULL) == 0 &&
           strcmp(usual.registry, r->image->registry) == 0;
}

int registry_open(const struct image_reference *image, const struct image_pull *pull,
                  struct registry **ret_registry, struct error *err)
{
    struct registry *r = mem_zalloc(sizeof(*r));
    r->arena = arena_new(0, 0);
    r->image = image;
    r->line = (struct transfer_line){
        .curl = curl_easy_init(),
        .name = image->registry,
        .is_plain = image->is_plain,
        .is_remote = pull->is_remote && !is_default(r, pull->registry),
        .stall_timeout_s = pull->stall_timeout_s,
        .say = pull->say,
    };
    int code = r->line.curl == NULL ? error_set(err, -ENOMEM, "Failed to start a transfer")
                                    : find_login(r, pull, err);
    if (code < 0)
        registry_close(r);
    else
        *ret_registry = r;
    return code;
}

bool registry_has_own_login(const struct registry *r)
{
    return r->has_own_login;
}

struct registry *registry_close(struct registry *r)
{
    if (r == NULL)
        return NULL;
    curl_easy_cleanup(r->line.curl);
    buf_free(&r->line.headers);
    arena_free(r->arena);
    mem_free(r);
    return NULL;
}
