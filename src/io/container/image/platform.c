// SPDX-License-Identifier: Apache-2.0

#include "container/image/platform.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>

#include "base/mem.h"
#include "base/text.h"

enum { RANK_UNKNOWN_VARIANT = PLATFORM_UNNAMED + 1, RANK_BASE };

// The variants of an architecture, oldest first. Each needs the features of those before it too.
static const struct {
    const char *architecture, *variant, *features;
} variants[] = {
    {"amd64", "v1", ""},
    {"amd64", "v2", "cx16 lahf_lm pni popcnt sse4_1 sse4_2 ssse3"},
    {"amd64", "v3", "abm avx avx2 bmi1 bmi2 f16c fma movbe xsave"},
    {"amd64", "v4", "avx512bw avx512cd avx512dq avx512f avx512vl"},
    {"arm64", "v8", ""},
    {"arm64", "v9", "sve2"},
    {"arm", "v5", ""},
    {"arm", "v6", "vfp"},
    {"arm", "v7", "vfpv3"},
};

static const char *read_features(struct arena *arena)
{
    FILE *file = fopen("/proc/cpuinfo", "re");
    const char *features = NULL;
    char *line = NULL;
    size_t size = 0;
    while (file != NULL && features == NULL && getline(&line, &size, file) > 0) {
        char *colon = strchr(line, ':');
        if (colon != NULL &&
            (text_starts_with(line, "flags") || text_starts_with(line, "Features")))
            features = arena_strdup(arena, text_trim(colon + 1));
    }
    free(line);
    if (file != NULL)
        fclose(file);
    return features != NULL ? features : "";
}

static const char *find_architecture(struct arena *arena)
{
    static const char *const names[][2] = {
        {"x86_64", "amd64"},        {"aarch64", "arm64"}, {"i686", "386"},
        {"armv6l", "arm"},          {"armv7l", "arm"},    {"armv8l", "arm"},
        {"loongarch64", "loong64"},
    };
    struct utsname machine;
    uname(&machine);
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        if (strcmp(machine.machine, names[i][0]) == 0)
            return names[i][1];
    return arena_strdup(arena, machine.machine);
}

struct platform platform_find_own(struct arena *arena)
{
    return (struct platform){find_architecture(arena), read_features(arena)};
}

static bool is_or_unnamed(const char *given, const char *own)
{
    return given == NULL || given[0] == '\0' || strcmp(given, own) == 0;
}

const char *platform_find_misfit(const Meseta__ImageConfig *config, struct arena *arena)
{
    const char *own = find_architecture(arena), *wanted = config->architecture;
    bool is_32_bit = (strcmp(own, "amd64") == 0 && text_is_equal(wanted, "386")) ||
                     (strcmp(own, "arm64") == 0 && text_is_equal(wanted, "arm"));
    if (is_or_unnamed(config->os, "linux") && (is_or_unnamed(wanted, own) || is_32_bit))
        return NULL;
    return arena_printf(arena, "is for %.20s/%.20s, but this node is linux/%s",
                        config->os != NULL ? config->os : "linux", wanted != NULL ? wanted : own,
                        own);
}

static bool has_features(const struct platform *machine, const char *features)
{
    AUTO_FREE char *own = mem_printf(" %s ", machine->features);
    for (const char *at = features; *at != '\0'; at += strspn(at, " ")) {
        size_t size = strcspn(at, " ");
        AUTO_FREE char *one = mem_printf(" %.*s ", (int)size, at);
        if (strstr(own, one) == NULL)
            return false;
        at += size;
    }
    return true;
}

int platform_rank(const struct platform *machine, const Meseta__ImagePlatform *wanted)
{
    if (wanted == NULL || (wanted->os == NULL && wanted->architecture == NULL))
        return PLATFORM_UNNAMED;
    if (!text_is_equal(wanted->os, "linux") ||
        !text_is_equal(wanted->architecture, machine->architecture))
        return 0;
    if (wanted->variant == NULL || wanted->variant[0] == '\0')
        return RANK_BASE;
    int rank = RANK_BASE;
    bool runs = true;
    for (size_t i = 0; i < ARRAY_COUNT(variants); i++) {
        if (strcmp(variants[i].architecture, machine->architecture) != 0)
            continue;
        runs = runs && has_features(machine, variants[i].features);
        if (strcmp(variants[i].variant, wanted->variant) == 0)
            return runs ? rank : 0;
        rank++;
    }
    return RANK_UNKNOWN_VARIANT;
}
