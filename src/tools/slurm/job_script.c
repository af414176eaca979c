// SPDX-License-Identifier: Apache-2.0
//
// Reads a submitted job's spec back, for its script and its command line. The service shows the
// spec only to those who may change the job.

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/base64.h"
#include "base/mem.h"
#include "base/text.h"
#include "slurm/slurm.h"
#include "slurm/step.h"

struct words slurm_read_spec(struct arena *arena, const struct json_tree *run)
{
    const struct json_tree *env =
        json_tree_get(json_tree_get(json_tree_get(run, "definition"), "run"), "env");
    AUTO_BUF struct buf text = BUF_INIT;
    const char *part;
    for (int i = 0;
         (part = json_tree_text(env, arena_printf(arena, SLURM_SPEC "%d", i)))[0] != '\0'; i++)
        buf_puts(&text, part);
    AUTO_FREE char *data = mem_alloc(text.size + 3);
    ssize_t size = text.size > 0 ? base64_decode(text.data, text.size, data) : 0;
    return words_unpack(arena, data, size > 0 ? (size_t)size : 0);
}

int slurm_get_from_spec(struct slurm *s, int64_t number, const char *name, const char **ret_value,
                        struct error *err)
{
    // Frees the answer at once, since sacct may ask for thousands of specs.
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct arena *outer = s->cli.arena;
    struct json_tree *answer;
    *ret_value = NULL;
    s->cli.arena = arena;
    int r = slurm_ask(s, arena_printf(arena, "/v1/runs?id=%" PRId64 "&embed=definition", number),
                      NULL, &answer, err);
    s->cli.arena = outer;
    if (r != 0)
        return r;
    const struct json_tree *run = json_tree_get(answer, "runs")->first;
    if (run == NULL)
        return error_set(err, -ESRCH, "Invalid job id specified");
    struct words spec = slurm_read_spec(arena, run);
    *ret_value = arena_strdup(s->arena, words_get(&spec, name));
    return 0;
}

int slurm_write_script(struct slurm *s, const char *job, const char *path, struct error *err)
{
    struct slurm_id id;
    const char *script;
    if (!slurm_parse_id(s->arena, job, &id) || id.step != NULL)
        return error_set(err, -EINVAL, "Invalid job id specified: %s", job);
    int r = slurm_get_from_spec(s, id.number, "script", &script, err);
    if (r != 0)
        return r;
    if (script == NULL)
        return error_set(
            err, -EACCES,
            "job script retrieval failed: job %s belongs to another user, or is not from sbatch",
            job);
    if (text_is_equal(path, "-")) {
        cli_print("%s", script);
        return 0;
    }
    path = path != NULL ? path : arena_printf(s->arena, "slurm-%" PRId64 ".sh", id.number);
    FILE *file = fopen(path, "we");
    bool is_written = file != NULL && fputs(script, file) >= 0;
    if (file == NULL || fclose(file) != 0 || !is_written)
        return error_errno(err, -errno, "Cannot write %s", path);
    cli_print("batch script for job %" PRId64 " written to %s\n", id.number, path);
    return 0;
}
