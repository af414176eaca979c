// SPDX-License-Identifier: Apache-2.0
//
// Decides what SIGTERM means. systemd sends it for a stop or a restart, which tasks survive, and at
// the node's shutdown, which they do not. So the agent asks systemd which it is; that works under
// any unit file. Without a clear answer it leaves the tasks alone.

#include <unistd.h>

#include "agentd/daemon.h"
#include "base/log.h"
#include "base/text.h"
#include "env/program.h"

#define ANSWER_NS (10 * NS_PER_S) // env_on_end_signal allows 15 s
#define SIGNAL_TEXT "Received SIGTERM signal"

void agent_daemon_close(struct agent_daemon *d, const char *why)
{
    if (d->is_leaving)
        return;
    agent_close(d->agent, why, env_now(d->env));
    agent_daemon_touch(d);
}

static void on_answer(void *ctx, struct program_result *result)
{
    struct agent_daemon *d = ctx;
    const char *state = text_trim(result->output);
    d->shutdown_question = NULL;
    if (text_is_equal(state, "stopping")) {
        env_allow_slow_end();
        agent_daemon_close(d, "The machine is shutting down");
        return;
    }
    if (state[0] == '\0')
        log_warning("systemctl did not say whether the machine is shutting down: %s",
                    text_trim(result->errors));
    agent_daemon_leave(d, SIGNAL_TEXT);
}

void agent_daemon_terminate(struct agent_daemon *d)
{
    const struct program_order order = {
        .file = access("/usr/bin/systemctl", X_OK) == 0 ? "/usr/bin/systemctl" : "/bin/systemctl",
        .arguments = (const char *[]){"systemctl", "is-system-running", NULL},
        .timeout_ns = ANSWER_NS,
    };
    if (d->shutdown_question != NULL)
        return;
    if (d->agent->frameworks.count == 0 || access("/run/systemd/system", F_OK) != 0) {
        agent_daemon_leave(d, SIGNAL_TEXT);
        return;
    }
    struct error err;
    if (program_start(d->env, &order, on_answer, d, &d->shutdown_question, &err) < 0) {
        log_warning("Cannot ask systemd whether the machine is shutting down: %s", err.text);
        agent_daemon_leave(d, SIGNAL_TEXT);
    }
}
