// SPDX-License-Identifier: Apache-2.0

#include "container/image/reference.h"

#include <errno.h>
#include <string.h>

#include "base/text.h"
#include "container/image/digest.h"

#define DOCKER_HUB "registry-1.docker.io"

enum { NAME_SIZE_MAX = 1024, TAG_SIZE_MAX = 128 };

static bool consists_of(const char *text, const char *also, bool has_capitals)
{
    for (; *text != '\0'; text++) {
        bool is_usual = (*text >= 'a' && *text <= 'z') || (*text >= '0' && *text <= '9') ||
                        (has_capitals && *text >= 'A' && *text <= 'Z');
        if (!is_usual && strchr(also, *text) == NULL)
            return false;
    }
    return true;
}

// The first part of a name is a registry if it looks like a host; a repository never does.
bool image_names_registry(const char *name)
{
    size_t size = strcspn(name, "/");
    return name[size] == '/' &&
           (strcspn(name, ".:") < size || text_starts_with(name, "localhost/"));
}

bool image_is_docker_hub(const char *host)
{
    return strcmp(host, "docker.io") == 0 || text_ends_with(host, ".docker.io");
}

static bool is_plain_host(const char *host)
{
    const char *port = strrchr(host, ':');
    if (port == NULL)
        return false;
    bool is_here = text_starts_with(host, "localhost:") || text_starts_with(host, "127.0.0.1:");
    return strcmp(port, ":80") == 0 || (is_here && strcmp(port, ":443") != 0);
}

static int read_registry(const char *url, struct arena *arena, struct image_reference *reference,
                         struct error *err)
{
    const char *host = strstr(url, "://");
    bool is_plain = text_starts_with(url, "http://");
    if (host != NULL && !is_plain && !text_starts_with(url, "https://"))
        return error_set(err, -EINVAL, "The registry '%s' is neither https nor http", url);
    host = host != NULL ? host + strlen("://") : url;
    char *own = arena_strdup(arena, host);
    size_t size = strcspn(own, "/");
    if (size == 0 || own[size + (own[size] == '/')] != '\0')
        return error_set(err, -EINVAL, "The registry '%s' is not just a host and its port", url);
    own[size] = '\0';
    reference->registry = own;
    reference->is_plain = is_plain || (host == url && is_plain_host(own));
    return 0;
}

// Cuts off the tag and the digest. A colon before the last slash belongs to a port.
static int take_version(char *name, struct image_reference *reference, struct error *err)
{
    char *digest = strchr(name, '@');
    if (digest != NULL) {
        *digest++ = '\0';
        if (!digest_is_valid(digest))
            return error_set(err, -EINVAL, "'%s' is not a digest of the form sha256:…", digest);
    }
    char *slash = strrchr(name, '/');
    char *tag = strchr(slash != NULL ? slash : name, ':');
    if (tag != NULL) {
        *tag++ = '\0';
        if (*tag == '\0' || strlen(tag) > TAG_SIZE_MAX || !consists_of(tag, "_.-", true))
            return error_set(err, -EINVAL, "'%s' cannot be a tag", tag);
    }
    reference->version = digest != NULL ? digest : tag != NULL ? tag : "latest";
    return 0;
}

// One port speaks one protocol, so the default registry's URL also holds for a name with that port.
static bool is_default_port(const char *host, const char *default_url)
{
    const char *own = strstr(default_url, "://");
    if (own == NULL || strchr(host, ':') == NULL)
        return false;
    own += strlen("://");
    return strcspn(own, "/") == strlen(host) && text_starts_with(own, host);
}

int image_reference_parse(const char *name, const char *registry, struct arena *arena,
                          struct image_reference *ret_reference, struct error *err)
{
    struct image_reference reference = {0};
    if (strlen(name) > NAME_SIZE_MAX)
        return error_set(err, -EINVAL, "The image's name has more than %d bytes", NAME_SIZE_MAX);
    char *repository = arena_strdup(arena, name);
    int r = take_version(repository, &reference, err);
    char *slash = strchr(repository, '/');
    if (r == 0 && slash != NULL && image_names_registry(repository)) {
        *slash = '\0';
        registry = is_default_port(repository, registry) ? registry : repository;
        repository = slash + 1;
    }
    if (r == 0)
        r = read_registry(registry, arena, &reference, err);
    if (r < 0)
        return error_wrap(err, r, "The image's name '%s' cannot be read", name);
    if (repository[0] == '\0' || repository[0] == '/' || strstr(repository, "//") != NULL ||
        text_ends_with(repository, "/") || !consists_of(repository, "._-/", false)) {
        return error_set(err, -EINVAL,
                         "The image's name '%s' cannot be read: a repository has small letters, "
                         "digits, and '.', '_', '-' and '/' between them",
                         name);
    }
    if (image_is_docker_hub(reference.registry)) {
        reference.registry = DOCKER_HUB;
        if (strchr(repository, '/') == NULL)
            repository = arena_printf(arena, "library/%s", repository);
    }
    reference.repository = repository;
    *ret_reference = reference;
    return 0;
}
