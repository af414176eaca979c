// SPDX-License-Identifier: Apache-2.0
//
// --ip_discovery_command: a daemon runs it before it listens, and uses the address that it prints.

#include <arpa/inet.h>
#include <errno.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"
#include "env/program.h"

enum { OUTPUT_SIZE_MAX = 4096 };

int env_discover_ip(const char *command, char **ip, struct error *err)
{
    if (command == NULL)
        return 0;
    const struct program_order order = {
        .file = "/bin/sh",
        .arguments = (const char *[]){"sh", "-c", command, NULL},
        PROGRAM_FDS(STDIN_FILENO, PROGRAM_OUTPUT, STDERR_FILENO),
        .output_size_max = OUTPUT_SIZE_MAX,
    };
    AUTO_PROGRAM_RESULT struct program_result result = {0};
    int r = program_run(&order, &result, err);
    if (r < 0)
        return error_wrap(err, r, "Failed to run --ip_discovery_command '%s'", command);
    if (result.status != 0) {
        return error_set(err, -EINVAL, "--ip_discovery_command '%s' failed with status %d", command,
                         WIFEXITED(result.status) ? WEXITSTATUS(result.status) : result.status);
    }
    const char *text = text_trim(result.output);
    struct in_addr address;
    if (inet_pton(AF_INET, text, &address) != 1) {
        return error_set(err, -EINVAL,
                         "--ip_discovery_command '%s' printed '%.64s', not an IPv4 address",
                         command, text);
    }
    mem_free(*ip);
    *ip = mem_strdup(text);
    return 0;
}
