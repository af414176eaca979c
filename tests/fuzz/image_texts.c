// SPDX-License-Identifier: Apache-2.0
//
// What people and registries say of images: the first line is an image's name, the rest a Docker
// configuration with logins, which is also read as an image's own configuration, as a credential
// helper's answer, as an index and as challenges.

#include <stdint.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "container/image/challenge.h"
#include "container/image/login.h"
#include "container/image/platform.h"
#include "model/image_runtime.h"
#include "wire/wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

// Its parts become headers.
static void check_login(const struct login *login)
{
    CHECK(login->basic == NULL || strpbrk(login->basic, "\r\n") == NULL);
    CHECK(login->registry_token == NULL || strpbrk(login->registry_token, "\r\n") == NULL);
    CHECK(login->helper == NULL || login->server != NULL);
}

static void check_name(const char *name, const char *config, struct arena *arena)
{
    struct image_reference reference;
    struct login login;
    struct error err = {0};
    if (image_reference_parse(name, "https://registry-1.docker.io", arena, &reference, &err) < 0) {
        CHECK(err.text[0] != '\0');
        return;
    }
    // It becomes a part of a URL.
    CHECK(strpbrk(reference.repository, " \r\n?#%") == NULL && reference.repository[0] != '/');
    CHECK(strpbrk(reference.version, " /\r\n?#%") == NULL && reference.version[0] != '\0');
    CHECK(strchr(reference.registry, '/') == NULL && reference.registry[0] != '\0');
    if (login_find(config, &reference, arena, &login, &err) == 0)
        check_login(&login);
}

static void check_answers(const char *text, struct arena *arena)
{
    struct login login;
    if (login_read_answer(text, arena, &login, NULL) == 0) {
        CHECK(login_is_given(&login));
        check_login(&login);
    }
    struct challenges challenges = {0};
    challenges_read(text, arena, &challenges);
    CHECK(challenges.realm == NULL || challenges.realm[0] != '\0');
    ProtobufCMessage *message;
    if (wire_json_decode(&meseta__image_manifest__descriptor, arena, text, strlen(text), &message,
                         NULL) < 0)
        return;
    const Meseta__ImageManifest *index = (const void *)message;
    for (size_t i = 0; i < index->n_manifests; i++)
        CHECK(platform_rank(&(struct platform){"amd64", "pni"}, index->manifests[i]->platform) >=
              0);
}

static void check_runtime(const char *config, struct arena *arena)
{
    ProtobufCMessage *message;
    if (wire_json_decode(&meseta__image_config__descriptor, arena, config, strlen(config), &message,
                         NULL) < 0)
        return;
    const Meseta__ImageConfig *image = (const void *)message;
    Mesos__V1__CommandInfo command = MESOS__V1__COMMAND_INFO__INIT;
    const Mesos__V1__CommandInfo *whole;
    command.has_shell = true;
    command.shell = false;
    if (image->config != NULL &&
        image_runtime_complete(image->config, &command, arena, &whole, NULL) == 0)
        CHECK(whole->value != NULL && whole->n_arguments > 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_FREE char *text = mem_strndup((const char *)data, size);
    char *line_end = strchr(text, '\n');
    const char *config = "";
    if (line_end != NULL) {
        *line_end = '\0';
        config = line_end + 1;
    }
    check_name(text, config, arena);
    check_runtime(config, arena);
    check_answers(config, arena);
    return 0;
}
