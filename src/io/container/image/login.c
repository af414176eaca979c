// SPDX-License-Identifier: Apache-2.0

#include "container/image/login.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/base64.h"
#include "base/mem.h"
#include "base/text.h"
#include "check/command.h"
#include "env/program.h"
#include "wire/json_tree.h"

#define HUB_KEY "https://index.docker.io/v1/" // how Docker's own tools name Docker Hub
#define HELPER_PATIENCE_NS (60 * NS_PER_S)

enum { ANSWER_SIZE_MAX = 1 << 20 };

bool login_is_given(const struct login *login)
{
    return login->basic != NULL || login->identity_token != NULL || login->registry_token != NULL;
}

// Returns the string, or NULL if it is empty or something else.
static const char *text_of(const struct json_tree *json)
{
    return json->type == JSON_TREE_TEXT && json->text[0] != '\0' ? json->text : NULL;
}

static const char *make_basic(const char *user, const char *password, struct arena *arena)
{
    if (user == NULL && password == NULL)
        return NULL;
    const char *pair =
        arena_printf(arena, "%s:%s", user != NULL ? user : "", password != NULL ? password : "");
    AUTO_BUF struct buf text = BUF_INIT;
    base64_encode(pair, strlen(pair), &text);
    return arena_strdup(arena, text.data);
}

static bool has_line_break(const struct login *login)
{
    const char *const texts[] = {login->basic, login->identity_token, login->registry_token};
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++)
        if (texts[i] != NULL && strpbrk(texts[i], "\r\n") != NULL)
            return true;
    return false;
}

// ---- the configuration ----

// How well a key fits the image; 0: it names another registry. Podman's keys can have a part of
// the repository, and then fit best. A key with any other path is the last resort.
static size_t rank_key(const char *key, const struct image_reference *image)
{
    if (key == NULL)
        return 0;
    const char *host = strstr(key, "://");
    host = host != NULL ? host + strlen("://") : key;
    const char *path = host + strcspn(host, "/");
    AUTO_FREE char *name = text_lower(mem_strndup(host, (size_t)(path - host)));
    if (!text_is_equal_nocase(name, image->registry) &&
        !(image_is_docker_hub(name) && image_is_docker_hub(image->registry)))
        return 0;
    path += *path == '/';
    size_t size = strlen(path) - text_ends_with(path, "/");
    if (size == 0 || (size == 2 && path[0] == 'v' && (path[1] == '1' || path[1] == '2')))
        return 2;
    bool is_within = strncmp(image->repository, path, size) == 0 &&
                     (image->repository[size] == '/' || image->repository[size] == '\0');
    return is_within ? 2 + size : 1;
}

static struct login read_entry(const struct json_tree *entry, struct arena *arena)
{
    struct login login = {
        .basic = text_of(json_tree_get(entry, "auth")),
        .identity_token = text_of(json_tree_get(entry, "identitytoken")),
        .registry_token = text_of(json_tree_get(entry, "registrytoken")),
    };
    if (login.basic == NULL)
        login.basic = make_basic(text_of(json_tree_get(entry, "username")),
                                 text_of(json_tree_get(entry, "password")), arena);
    return login;
}

// An entry of "credHelpers" wins over "credsStore", even an empty one. `docker login` leaves an
// empty entry in "auths" under the name that it gave to the store.
static void find_helper(const struct json_tree *json, const struct image_reference *image,
                        struct login *login)
{
    login->helper = text_of(json_tree_get(json, "credsStore"));
    login->server = image->registry;
    JSON_TREE_FOREACH (json_tree_get(json, "auths"), entry) {
        if (rank_key(entry->key, image) == 2)
            login->server = entry->key;
    }
    JSON_TREE_FOREACH (json_tree_get(json, "credHelpers"), entry) {
        if (rank_key(entry->key, image) == 2) {
            login->helper = text_of(entry);
            login->server = entry->key;
        }
    }
    if (image_is_docker_hub(image->registry))
        login->server = HUB_KEY;
}

int login_find(const char *config, const struct image_reference *image, struct arena *arena,
               struct login *ret_login, struct error *err)
{
    struct json_tree *json;
    if (json_tree_read(arena, config, strlen(config), &json, err) < 0)
        return error_wrap(err, -EINVAL, "The Docker configuration cannot be read");
    const struct json_tree *lists[] = {json, json_tree_get(json, "auths")};
    struct login best = {0};
    size_t best_rank = 1;
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        JSON_TREE_FOREACH (lists[i], entry) {
            size_t rank = rank_key(entry->key, image);
            struct login login = rank >= best_rank ? read_entry(entry, arena) : (struct login){0};
            if (login_is_given(&login)) {
                best = login;
                best_rank = rank;
            }
        }
    }
    if (has_line_break(&best))
        return error_set(err, -EINVAL, "The login for %s in the Docker configuration is none",
                         image->registry);
    find_helper(json, image, &best);
    *ret_login = best;
    return 0;
}

// ---- credential helpers ----

int login_read_answer(const char *text, struct arena *arena, struct login *ret_login,
                      struct error *err)
{
    struct json_tree *json;
    // The parser's error could quote the secret.
    if (json_tree_read(arena, text, strlen(text), &json, NULL) < 0)
        return error_set(err, -EBADMSG, "Its answer is not JSON");
    const char *user = text_of(json_tree_get(json, "Username"));
    const char *secret = text_of(json_tree_get(json, "Secret"));
    struct login login = {0};
    if (text_is_equal(user, "<token>"))
        login.identity_token = secret;
    else
        login.basic = make_basic(user, secret, arena);
    if (secret == NULL || has_line_break(&login))
        return error_set(err, -ENOENT, "Its answer has no usable secret");
    *ret_login = login;
    return 0;
}

static int run_helper(const char *name, struct login *login, struct arena *arena, struct error *err)
{
    AUTO_FREE char *file = NULL;
    AUTO_PROGRAM_RESULT struct program_result result = {0};
    if (strchr(name, '/') != NULL)
        return error_set(err, -EINVAL, "Its name has a slash");
    int r = command_find_program(name, getenv("PATH"), &file, err);
    if (r != 0)
        return r;
    const struct program_order order = {
        .file = file,
        .arguments = (const char *const[]){name, "get", NULL},
        .input = login->server,
        .input_size = strlen(login->server),
        .timeout_ns = HELPER_PATIENCE_NS,
        .output_size_max = ANSWER_SIZE_MAX,
    };
    r = program_run(&order, &result, err);
    if (r != 0)
        return r;
    if (result.end == PROGRAM_SUCCEEDED)
        return login_read_answer(result.output, arena, login, err);
    if (result.end != PROGRAM_FAILED)
        return error_set(err, -EIO, "It takes more than a minute, or prints more than 1 MiB");
    // Helpers print their errors to standard output. JSON there could hold the secret.
    char *said = text_trim(result.output);
    if (said[0] == '\0' || strchr(said, '{') != NULL)
        said = text_trim(result.errors);
    return error_set(err, -EIO, "%.200s", said[0] != '\0' ? said : "It fails without a message");
}

int login_ask_helper(struct login *login, struct arena *arena, struct error *err)
{
    const char *name = arena_printf(arena, "docker-credential-%s", TAKE_PTR(login->helper));
    int r = run_helper(name, login, arena, err);
    return r < 0 ? error_wrap(err, r, "'%s' gives no login", name) : 0;
}
