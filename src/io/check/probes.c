// SPDX-License-Identifier: Apache-2.0
//
// The probe for each kind of check (model/check_kind.h). The table is at the end.

#include "base/check.h"
#include "base/mem.h"
#include "check/internal.h"

// ---- TCP: a refused connection is a result, not a failure of the probe ----

// Outlives the checker's interest in it, until the handle is closed.
struct tcp_probe {
    uv_tcp_t handle;
    uv_connect_t request;
    struct checker *checker; // NULL: stopped
};

static void on_closed(uv_handle_t *handle)
{
    mem_free(CONTAINER_OF((uv_tcp_t *)handle, struct tcp_probe, handle));
}

static void probe_tcp_stop(struct checker *checker)
{
    struct tcp_probe *probe = TAKE_PTR(checker->connection);
    probe->checker = NULL;
    uv_close((uv_handle_t *)&probe->handle, on_closed);
}

static void on_connected(uv_connect_t *request, int status)
{
    struct tcp_probe *probe = CONTAINER_OF(request, struct tcp_probe, request);
    struct checker *checker = probe->checker;
    if (checker == NULL)
        return; // it is being closed
    CHECK(checker->magic == CHECKER_MAGIC && checker->connection == probe);
    probe_tcp_stop(checker);
    struct probe_result result = {.outcome = PROBE_SUCCEEDED, .value = status == 0};
    checker_finish(checker, &result);
}

static int probe_tcp_start(struct checker *checker, struct error *err)
{
    struct tcp_probe *probe = mem_zalloc(sizeof(*probe));
    CHECK(uv_tcp_init(env_loop(checker->place.env), &probe->handle) == 0);
    int r = uv_tcp_connect(&probe->request, &probe->handle,
                           (const struct sockaddr *)&checker->address, on_connected);
    if (r < 0) {
        uv_close((uv_handle_t *)&probe->handle, on_closed);
        return error_set(err, r, "Failed to begin a connection: %s", uv_strerror(r));
    }
    probe->checker = checker;
    checker->connection = probe;
    return 0;
}

// ---- the table ----

const struct probe probes[CHECK_KINDS_MAX] = {
    [MESOS__V1__CHECK_INFO__TYPE__COMMAND] = {probe_command_start, probe_command_stop},
    [MESOS__V1__CHECK_INFO__TYPE__HTTP] = {probe_http_start, probe_http_stop},
    [MESOS__V1__CHECK_INFO__TYPE__TCP] = {probe_tcp_start, probe_tcp_stop},
};
