// SPDX-License-Identifier: Apache-2.0

#include "container/network/cni_run.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/network/cni_result.h"
#include "container/order.h"
#include "env/program.h"

enum { COMPLAINT_SIZE_MAX = 500 }; // bytes of a plugin's errors that a message quotes

char *cni_find_program(const char *path, const char *name)
{
    AUTO_FREE char *folders = mem_strdup(path);
    char *save = NULL;
    for (const char *folder = strtok_r(folders, ":", &save); folder != NULL;
         folder = strtok_r(NULL, ":", &save)) {
        char *file = mem_printf("%s/%s", folder, name);
        if (access(file, X_OK) == 0)
            return file;
        mem_free(file);
    }
    return NULL;
}

static char **make_environment(const struct cni_call *call, struct arena *arena)
{
    const char *path = getenv("PATH"); // plugins look for iptables
    char **environment = arena_calloc(arena, 8, sizeof(*environment));
    size_t count = 0;
    environment[count++] = arena_printf(arena, "PATH=%s", path != NULL ? path : ORDER_PATH_DEFAULT);
    environment[count++] = arena_printf(arena, "CNI_COMMAND=%s", call->command);
    environment[count++] = arena_printf(arena, "CNI_CONTAINERID=%s", call->container_id);
    environment[count++] = arena_printf(arena, "CNI_IFNAME=%s", call->interface);
    environment[count++] = arena_printf(arena, "CNI_PATH=%s", call->path);
    if (call->ns != NULL)
        environment[count++] = arena_printf(arena, "CNI_NETNS=%s", call->ns);
    return environment;
}

static int explain(const struct cni_call *call, const char *type,
                   const struct program_result *result, struct error *err)
{
    AUTO_BUF struct buf text = BUF_INIT;
    int status = result->status;
    if (result->end == PROGRAM_OVERFLOWED) {
        return error_set(err, -EFBIG,
                         "The CNI plugin '%s' printed more than 1 MiB (%s), and was killed", type,
                         call->command);
    }
    if (result->end == PROGRAM_TIMED_OUT) {
        text_put_duration(&text, call->patience_ms * NS_PER_MS);
        return error_set(
            err, -ETIMEDOUT,
            "The CNI plugin '%s' did not end within %s (%s, --network_cni_timeout), and "
            "was killed",
            type, text.data, call->command);
    }
    if (!cni_error_put(result->output, result->output_size, &text)) {
        // The plugin printed no error object, so quote whatever it did print.
        AUTO_FREE char *said = mem_strndup(
            result->errors[0] != '\0' ? result->errors : result->output, COMPLAINT_SIZE_MAX);
        buf_printf(&text, "it ended with %s %d%s", WIFEXITED(status) ? "status" : "signal",
                   WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status),
                   said[0] != '\0' ? ": " : "");
        text_put_visible(&text, text_trim(said));
    }
    return error_set(err, -EIO, "The CNI plugin '%s' failed (%s): %s", type, call->command,
                     text.data);
}

int cni_run(const struct cni_call *call, const struct cni_plugin *plugin, const char *previous,
            struct buf *answer, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf input = BUF_INIT;
    AUTO_FREE char *file = cni_find_program(call->path, plugin->type);
    if (file == NULL) {
        return error_set(err, -ENOENT,
                         "There is no CNI plugin '%s' in %s (--network_cni_plugins_dir)",
                         plugin->type, call->path);
    }
    cni_plugin_put(plugin, previous, &input);
    const struct program_order order = {
        .arguments = (const char *[]){file, NULL},
        .environment = make_environment(call, arena),
        .input = input.data,
        .input_size = input.size,
        .timeout_ns = call->patience_ms * NS_PER_MS + 1, // never 0, which would mean none
        .output_size_max = CNI_ANSWER_SIZE_MAX,
    };
    AUTO_PROGRAM_RESULT struct program_result result = {0};
    if (program_run(&order, &result, err) < 0)
        return error_wrap(err, -EIO, "The CNI plugin '%s' failed (%s)", plugin->type,
                          call->command);
    buf_append(answer, result.output, result.output_size);
    return result.end == PROGRAM_SUCCEEDED ? 0 : explain(call, plugin->type, &result, err);
}
