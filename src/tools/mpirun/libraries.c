// SPDX-License-Identifier: Apache-2.0
//
// Asks the dynamic loader which libraries a program gets, as ldd does. The program does not run.

#include <fcntl.h>
#include <limits.h>
#include <link.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "env/program.h"
#include "mpirun/mpirun.h"

enum { LIST_SIZE_MAX = 1024 * 1024 };

static bool read_at(int fd, uint64_t offset, void *data, size_t size)
{
    return offset <= INT64_MAX && pread(fd, data, size, (off_t)offset) == (ssize_t)size;
}

char *mpirun_read_loader(int fd)
{
    ElfW(Ehdr) head;
    ElfW(Phdr) segment;
    char path[PATH_MAX] = "";
    if (!read_at(fd, 0, &head, sizeof(head)) || memcmp(head.e_ident, ELFMAG, SELFMAG) != 0 ||
        head.e_phentsize != sizeof(segment))
        return NULL;
    for (size_t i = 0; i < head.e_phnum; i++) {
        if (!read_at(fd, head.e_phoff + i * sizeof(segment), &segment, sizeof(segment)))
            return NULL;
        if (segment.p_type == PT_INTERP && segment.p_filesz < sizeof(path) &&
            read_at(fd, segment.p_offset, path, segment.p_filesz))
            return mem_strdup(path);
    }
    return NULL;
}

char *mpirun_list_libraries(const char *file)
{
    char real[PATH_MAX]; // The loader finds libraries relative to the target of a link.
    struct stat info;
    if (realpath(file, real) == NULL || stat(real, &info) < 0 || !S_ISREG(info.st_mode))
        return NULL;
    AUTO_CLOSE int fd = open(real, O_RDONLY | O_CLOEXEC);
    AUTO_FREE char *loader = fd >= 0 ? mpirun_read_loader(fd) : NULL;
    if (loader == NULL || loader[0] != '/' || !text_starts_with(basename(loader), "ld-"))
        return NULL;
    // The file may be a mere argument of the user's program, and must not bring its own loader.
    if (stat(loader, &info) < 0 || info.st_uid != 0)
        return NULL;
    const struct program_order order = {
        .arguments = (const char *[]){loader, "--list", real, NULL},
        PROGRAM_FDS(-1, PROGRAM_OUTPUT, PROGRAM_OUTPUT),
        .output_size_max = LIST_SIZE_MAX,
    };
    AUTO_PROGRAM_RESULT struct program_result result = {0};
    return program_run(&order, &result, NULL) < 0 ? NULL : mem_strdup(result.output);
}
