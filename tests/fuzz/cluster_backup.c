// SPDX-License-Identifier: Apache-2.0
//
// The file of `mesos cluster backup`. No accepted name leads outside, and whatever is accepted can
// be written and read again.

#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/mem.h"
#include "cli/cluster/backup/contents.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void write_again(const struct archive *given, struct arena *arena)
{
    AUTO_CLOSE int fd = memfd_create("again", MFD_CLOEXEC);
    struct archive_writer w = {.fd = fd};
    struct archive again;
    for (const struct archive_part *part = given->parts; part < given->parts + given->count;
         part++) {
        char *data;
        CHECK(part->name[0] != '/' && strstr(part->name, "/../") == NULL);
        CHECK(archive_load(given, part, UINT32_MAX, arena, &data, NULL) == 0);
        if (strcmp(part->name, PART_SUMS) != 0)
            archive_add_file(&w, part->name, part->access, data, (size_t)part->size);
    }
    CHECK(archive_finish(&w) == 0);
    archive_writer_free(&w);
    CHECK(archive_read(fd, arena, &again, NULL) == 0 && again.count == given->count);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_CONTENTS struct contents contents = CONTENTS_INIT;
    struct error err;
    int fd = memfd_create("given", MFD_CLOEXEC);
    CHECK(fd >= 0 && write(fd, data, size) == (ssize_t)size);
    (void)contents_read_file(fd, arena, &contents, &err);
    if (contents.archive.count > 0)
        write_again(&contents.archive, arena);
    return 0;
}
