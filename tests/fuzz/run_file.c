// SPDX-License-Identifier: Apache-2.0
//
// A container's run file, which a crash or a full disk may have cut anywhere.

#include <stdint.h>
#include <unistd.h>

#include "base/check.h"
#include "container/run_file.h"
#include "env/program.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    int fd;
    struct run_file file = {0};
    CHECK(program_open_memory(data, size, &fd, NULL) == 0);
    run_file_parse(fd, &file);
    close(fd);
    CHECK(file.used.cpu_seconds >= 0 && file.used.mem_mb >= 0);
    return 0;
}
