// SPDX-License-Identifier: Apache-2.0

#include "net/launch_ports.h"

#include <errno.h>
#include <fnmatch.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"

#define OR_ANY_PORT ",0" // ends a list of Open MPI's ports

enum {
    FIRST_MIN = 1024, // lower ports need root
    DAEMON_PORTS = 32,
};

static bool parse_port(const char *text, size_t size, uint16_t *ret_port)
{
    AUTO_FREE char *word = mem_strndup(text, size);
    uint64_t port;
    if (text_parse_u64(word, &port, NULL) < 0 || port < FIRST_MIN || port > UINT16_MAX)
        return false;
    *ret_port = (uint16_t)port;
    return true;
}

static int parse(const char *name, const char *text, struct launch_ports *ret_ports,
                 struct error *err)
{
    struct launch_ports ports = {.is_default = text == NULL || text[0] == '\0'};
    if (ports.is_default)
        text = LAUNCH_PORTS_DEFAULT;
    const char *dash = strchr(text, '-');
    bool is_range = dash != NULL && parse_port(text, (size_t)(dash - text), &ports.first) &&
                    parse_port(dash + 1, strlen(dash + 1), &ports.last) &&
                    ports.first <= ports.last;
    if (!is_range && strcmp(text, "any") != 0)
        return error_set(err, -EINVAL,
                         "%s takes 'any', or a range within %d-%d such as %s, but not '%s'", name,
                         FIRST_MIN, UINT16_MAX, LAUNCH_PORTS_DEFAULT, text);
    *ret_ports = ports;
    return 0;
}

int launch_ports_parse(const char *text, struct launch_ports *ret_ports, struct error *err)
{
    return parse(LAUNCH_PORTS_VARIABLE, text, ret_ports, err);
}

int launch_ports_check_flag(const char *text, struct error *err)
{
    return parse("Flag 'launch_ports'", text, &(struct launch_ports){0}, err);
}

int launch_ports_listen(struct launch_ports ports, unsigned start, launch_listen_fn *listen,
                        void *ctx, struct error *err)
{
    unsigned count = ports.last - ports.first + 1U;
    for (unsigned i = 0; i < count; i++) {
        int r = listen(ctx, (uint16_t)(ports.first + (start % count + i) % count), err);
        if (r != -EADDRINUSE || ports.first == 0)
            return r;
    }
    return error_set(err, -EADDRINUSE,
                     "All ports from %u to %u are in use on this machine. " LAUNCH_PORTS_VARIABLE
                     " sets another range",
                     ports.first, ports.last);
}

static bool has_variable(const char *const *environment, const char *pattern)
{
    for (; environment != NULL && *environment != NULL; environment++) {
        AUTO_FREE char *name = mem_strndup(*environment, strcspn(*environment, "="));
        if (fnmatch(pattern, name, 0) == 0 && !text_ends_with(*environment, OR_ANY_PORT))
            return true;
    }
    return false;
}

const char **launch_ports_mpi_variables(struct arena *arena, struct launch_ports ports,
                                        const char *const *environment)
{
    const char *first = arena_printf(arena, "%u", ports.first);
    const char *last = arena_printf(arena, "%u", ports.last);
    const char *count = arena_printf(arena, "%u", ports.last - ports.first + 1U);
    const char *dashed = arena_printf(arena, "%s-%s", first, last);
    const struct {
        const char *name, *value;
        const char *rivals; // a pattern for all variables that choose the same ports
    } rows[] = {
        // MPICH's mpiexec, and its devices ch3 and ch4 (by UCX or libfabric).
        {"MPIR_CVAR_CH3_PORT_RANGE", arena_printf(arena, "%s:%s", first, last), "MPI*_PORT*RANGE"},
        {"UCX_TCP_PORT_RANGE", dashed, "UCX_TCP_PORT_RANGE"},
        // Without TCP among its transports, UCX would warn of that variable in each rank's output.
        {"UCX_WARN_UNUSED_ENV_VARS", "n", "UCX_WARN_UNUSED_ENV_VARS"},
        {"FI_TCP_PORT_LOW_RANGE", first, "FI_TCP_PORT_*"},
        {"FI_TCP_PORT_HIGH_RANGE", last, "FI_TCP_PORT_*"},
        // Open MPI's ranks.
        {"OMPI_MCA_btl_tcp_port_min_v4", first, "OMPI_MCA_btl_tcp_port_*"},
        {"OMPI_MCA_btl_tcp_port_range_v4", count, "OMPI_MCA_btl_tcp_port_*"},
    };
    const char **variables = arena_calloc(arena, ARRAY_COUNT(rows) + 1, sizeof(*variables));
    for (size_t i = 0, at = 0; i < ARRAY_COUNT(rows) && ports.first != 0 && !ports.is_default; i++)
        if (!has_variable(environment, rows[i].rivals))
            variables[at++] = arena_printf(arena, "%s=%s", rows[i].name, rows[i].value);
    return variables;
}

// Ranks fill the range from its start, so the part lies in the upper half.
const char **launch_ports_daemon_variables(struct arena *arena, struct launch_ports ports,
                                           unsigned seed, const char *const *environment)
{
    static const char *const prefixes[] = {"OMPI", "PRTE"}; // of its versions 4 and 5
    const char **variables = arena_calloc(arena, ARRAY_COUNT(prefixes) + 1, sizeof(*variables));
    if (ports.first == 0 || ports.is_default || has_variable(environment, "*_MCA_*_ipv4_ports"))
        return variables;
    unsigned half = (ports.last - ports.first + 2U) / 2;
    unsigned count = half < DAEMON_PORTS ? half : DAEMON_PORTS;
    unsigned last = ports.last - seed % (half - count + 1);
    for (size_t i = 0; i < ARRAY_COUNT(prefixes); i++)
        variables[i] = arena_printf(arena, "%s_MCA_oob_tcp_dynamic_ipv4_ports=%u-%u", prefixes[i],
                                    last - count + 1, last);
    return variables;
}

const char **launch_ports_script_variables(struct arena *arena, struct launch_ports ports,
                                           unsigned seed, const char *const *environment)
{
    const char **variables = launch_ports_daemon_variables(arena, ports, seed, environment);
    for (const char **at = variables; *at != NULL; at++)
        *at = arena_printf(arena, "%s" OR_ANY_PORT, *at);
    return variables;
}
