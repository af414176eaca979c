// SPDX-License-Identifier: Apache-2.0

#include "base/compression.h"

#include <string.h>

#include "base/mem.h"
#include "base/text.h"

static const struct {
    const char *program, *magic, *ending, *tar_ending;
} formats[] = {
    {"gzip", "\x1f\x8b\x08", ".gz", ".tgz"},       {"xz", "\xfd\x37zXZ", ".xz", ".txz"},
    {"zstd", "\x28\xb5\x2f\xfd", ".zst", ".tzst"}, {"bzip2", "BZh91AY", ".bz2", ".tbz2"},
    {"zip", "PK\x03\x04", ".zip", ".zip"},
};

const char *compression_of_data(const void *start, size_t size)
{
    for (size_t i = 0; i < ARRAY_COUNT(formats); i++) {
        size_t magic_size = strlen(formats[i].magic);
        if (size >= magic_size && memcmp(start, formats[i].magic, magic_size) == 0)
            return formats[i].program;
    }
    return NULL;
}

const char *compression_of_name(const char *path)
{
    for (size_t i = 0; i < ARRAY_COUNT(formats); i++)
        if (text_ends_with(path, formats[i].ending) || text_ends_with(path, formats[i].tar_ending))
            return formats[i].program;
    return NULL;
}
