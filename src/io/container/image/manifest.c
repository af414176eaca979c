// SPDX-License-Identifier: Apache-2.0

#include "container/image/manifest.h"

#include <errno.h>

#include "base/text.h"
#include "container/image/digest.h"
#include "container/image/platform.h"
#include "wire/json_tree.h"
#include "wire/wire.h"

enum { MANIFESTS_MAX = 32, OTHERS_SIZE_MAX = 300 };
enum { FOUND_NONE = 1 };

struct search {
    struct registry *registry;
    struct arena *arena;
    struct platform machine;
    unsigned count;    // of the manifests and indexes that were asked for
    struct buf others; // the platforms that do not fit, for the error
    Meseta__ImageManifest *found;
    char digest[DIGEST_SIZE]; // of the first manifest or index
};

static int rank(struct search *s, const Meseta__ImagePlatform *platform)
{
    int result = platform_rank(&s->machine, platform);
    // Signatures and attestations have the platform unknown/unknown.
    if (result > 0 || platform->os == NULL || platform->architecture == NULL ||
        text_is_equal(platform->os, "unknown") || s->others.size > OTHERS_SIZE_MAX)
        return result;
    buf_printf(&s->others, "%s%.20s/%.20s", s->others.size > 0 ? ", " : "; it has ", platform->os,
               platform->architecture);
    if (platform->variant != NULL && platform->variant[0] != '\0')
        buf_printf(&s->others, "/%.20s", platform->variant);
    return 0;
}

static int check_manifest(const Meseta__ImageManifest *manifest, struct error *err)
{
    if (manifest->n_layers > IMAGE_LAYERS_MAX)
        return error_set(err, -EFBIG, "It has more than %d layers", IMAGE_LAYERS_MAX);
    bool is_sound = digest_is_valid(manifest->config->digest);
    for (size_t i = 0; i < manifest->n_layers; i++)
        is_sound = is_sound && digest_is_valid(manifest->layers[i]->digest);
    return is_sound ? 0 : error_set(err, -EBADMSG, "Its manifest has a digest that is none");
}

static char *find_text(const struct json_tree *json, const char *key)
{
    const char *text = json_tree_text(json, key);
    return text[0] != '\0' ? (char *)(uintptr_t)text : NULL;
}

// For a manifest whose index names no platform: its configuration tells.
static int check_config(struct search *s, const Meseta__ImageDescriptor *config, struct error *err)
{
    if (config->mediatype != NULL &&
        !text_is_equal(config->mediatype, "application/vnd.oci.image.config.v1+json") &&
        !text_is_equal(config->mediatype, "application/vnd.docker.container.image.v1+json"))
        return FOUND_NONE; // an artifact, such as a signature
    AUTO_BUF struct buf text = BUF_INIT;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_tree *json;
    int r = registry_read_blob(s->registry, config->digest, IMAGE_CONFIG_SIZE_MAX, &text, err);
    if (r < 0)
        return r;
    if (json_tree_read(arena, text.data != NULL ? text.data : "", text.size, &json, err) < 0)
        return error_wrap(err, -EBADMSG, "The configuration cannot be read");
    Meseta__ImagePlatform platform = MESETA__IMAGE_PLATFORM__INIT;
    platform.os = find_text(json, "os");
    platform.architecture = find_text(json, "architecture");
    platform.variant = find_text(json, "variant");
    return rank(s, &platform) > 0 ? 0 : FOUND_NONE;
}

static int visit(struct search *s, const char *version, bool is_unnamed, struct error *err);

// Tries the entries from the best to the worst, and equal ones in their order.
static int visit_index(struct search *s, const Meseta__ImageManifest *index, struct error *err)
{
    int *ranks = arena_calloc(s->arena, index->n_manifests + 1, sizeof(*ranks));
    int best = 0;
    for (size_t i = 0; i < index->n_manifests; i++) {
        const Meseta__ImageDescriptor *entry = index->manifests[i];
        ranks[i] = digest_is_valid(entry->digest) ? rank(s, entry->platform) : 0;
        best = ranks[i] > best ? ranks[i] : best;
    }
    int r = FOUND_NONE;
    for (; best > 0; best--)
        for (size_t i = 0; i < index->n_manifests && r == FOUND_NONE; i++)
            if (ranks[i] == best)
                r = visit(s, index->manifests[i]->digest, best == PLATFORM_UNNAMED, err);
    return r;
}

static int visit(struct search *s, const char *version, bool is_unnamed, struct error *err)
{
    AUTO_BUF struct buf text = BUF_INIT;
    ProtobufCMessage *message = NULL;
    if (++s->count > MANIFESTS_MAX)
        return error_set(err, -E2BIG,
                         "Its first %d manifests and indexes have none for linux on %s",
                         MANIFESTS_MAX, s->machine.architecture);
    int r = registry_get_manifest(s->registry, version, &text, err);
    if (r == -ENOENT && s->count == 1 && err != NULL)
        r = err->code = -ENOPKG;
    if (r < 0)
        return r;
    if (s->count == 1)
        digest_of_bytes(text.data, text.size, s->digest);
    r = wire_json_decode(&meseta__image_manifest__descriptor, s->arena, text.data, text.size,
                         &message, err);
    if (r < 0)
        return error_wrap(err, r, "The manifest cannot be read");
    Meseta__ImageManifest *manifest = (Meseta__ImageManifest *)(void *)message;
    if (manifest->config == NULL && manifest->schemaversion == 1)
        return error_set(err, -ENOTSUP,
                         "Its manifest has no configuration: it is of the first schema, which "
                         "registries have given up; push the image anew");
    if (manifest->config == NULL || manifest->n_manifests > 0)
        return visit_index(s, manifest, err);
    r = check_manifest(manifest, err);
    if (r == 0 && is_unnamed)
        r = check_config(s, manifest->config, err);
    if (r == 0)
        s->found = manifest;
    return r;
}

int manifest_find(struct registry *registry, const char *version, struct arena *arena,
                  Meseta__ImageManifest **ret_manifest, const char **ret_digest, struct error *err)
{
    struct search s = {.registry = registry, .arena = arena, .machine = platform_find_own(arena)};
    int r = visit(&s, version, false, err);
    if (r == FOUND_NONE)
        r = error_set(err, -ENOENT, "There is none for linux on %s that this processor runs%s",
                      s.machine.architecture, s.others.data != NULL ? s.others.data : "");
    buf_free(&s.others);
    if (r != 0)
        return r;
    *ret_manifest = s.found;
    *ret_digest = arena_strdup(arena, s.digest);
    return 0;
}
