// SPDX-License-Identifier: Apache-2.0
//
// sbatch: reads a script and its #SBATCH lines, and submits it.

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "membership/membership.h"
#include "membership/membership_client.h"
#include "slurm/container.h"
#include "slurm/submit.h"

enum { SCRIPT_SIZE_MAX = 4 << 20, WAIT_FIRST_US = 50000, WAIT_MAX_US = 2000000 };

static int read_script(struct slurm *s, const char *path, const char **ret_text, struct error *err)
{
    AUTO_BUF struct buf text = BUF_INIT;
    bool is_input = path == NULL || strcmp(path, "/dev/stdin") == 0; // may be a socket
    AUTO_CLOSE int fd = is_input ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC);
    char part[65536];
    ssize_t size;
    while ((size = read(fd, part, sizeof(part))) > 0 && text.size <= SCRIPT_SIZE_MAX)
        buf_append(&text, part, (size_t)size);
    if (size != 0)
        return error_set(err, -EINVAL, size < 0 ? "Unable to open file %s" : "%s is too large",
                         path != NULL ? path : "/dev/stdin");
    if (text.size == 0)
        return error_set(err, -EINVAL, "Batch script is empty!");
    if (text_starts_with(text.data, "\ufeff") || text_starts_with(text.data, "\xff\xfe") ||
        text_starts_with(text.data, "\xfe\xff"))
        return error_set(
            err, -EINVAL,
            "Batch script begins with a byte order mark. Save it as UTF-8 without one");
    if (!text_starts_with(text.data, "#!")) {
        slurm_say(s, "error: This does not look like a batch script.  The first");
        slurm_say(s, "error: line must start with #! followed by the path to an interpreter.");
        return error_set(err, -EINVAL, "For instance: #!/bin/sh");
    }
    if (strlen(text.data) != text.size)
        return error_set(err, -EINVAL, "The script may not contain a NULL character '\\0'.");
    if (strstr(text.data, "\r\n") != NULL)
        return error_set(err, -EINVAL, "Batch script contains DOS line breaks (\\r\\n)");
    if (text.data[strcspn(text.data, "\r\n")] == '\r')
        return error_set(err, -EINVAL, "Batch script contains Mac line breaks (\\r)");
    *ret_text = arena_strdup(s->arena, text.data);
    return 0;
}

static int on_failed(void *ctx, const struct slurm_job *job, struct error *)
{
    int *status = ctx, code = (int)json_tree_integer(job->element, "exitCode");
    code = code > 0 ? code : 1;
    *status = code > *status ? code : *status;
    return 0;
}

// Returns the highest exit code of the job's elements. It outlasts any absence of the service.
static int wait_for(struct slurm *s, int64_t number, struct error *err)
{
    const char *id = arena_printf(s->arena, "%" PRId64, number);
    int r = 0, status = 0;
    bool is_active = true;
    for (useconds_t pause = WAIT_FIRST_US; is_active && (r == 0 || r == CLI_ERROR_UNREACHABLE);) {
        usleep(pause);
        pause += pause < WAIT_MAX_US ? pause / 4 : 0;
        AUTO_ARENA struct arena *page = arena_new(0, 0);
        struct json_tree *run;
        s->cli.arena = page;
        r = slurm_get_run(s, number, &run, err);
        is_active = r != 0 || slurm_is_active(json_tree_text(run, "state"));
        s->cli.arena = s->arena;
    }
    const struct slurm_query failed = {
        .ids = words_split(s->arena, id, ','),
        .states = words_split(s->arena,
                              "FAILED,CANCELLED,TIMEOUT,OUT_OF_MEMORY,NODE_FAIL,PREEMPTED", ',')};
    r = r == 0 ? slurm_walk(s, &failed, on_failed, &status, err) : r;
    return r < 0 ? r : status;
}

static const char *absolute(struct arena *arena, const char *path)
{
    AUTO_FREE char *here = path[0] != '/' ? getcwd(NULL, 0) : NULL;
    return here != NULL ? arena_printf(arena, "%s/%s", here, path) : path;
}

static const char *stream_of(const struct slurm_options *o, const char *name, const char *usual)
{
    const char *path = slurm_option(o, name);
    return path == NULL || path[0] == '\0' ? usual
           : strcasecmp(path, "none") == 0 ? "/dev/null"
                                           : path;
}

static struct words make_spec(struct slurm *s, const char *script, bool appends)
{
    const struct slurm_options *o = &s->options;
    struct words spec = {.arena = s->arena}, exported = slurm_option_list(o, "export");
    const char *out =
        stream_of(o, "output", slurm_has(o, "array") ? "slurm-%A_%a.out" : "slurm-%j.out");
    words_addf(&spec, "key=%s", slurm_random_text(s->arena));
    words_addf(&spec, "script=%s", script);
    for (size_t i = 1; i < o->words.count; i++)
        words_addf(&spec, "arg=%s", o->words.items[i]);
    if (slurm_has(o, "chdir"))
        words_addf(&spec, "cwd=%s", absolute(s->arena, slurm_option(o, "chdir")));
    words_addf(&spec, "in=%s", stream_of(o, "input", "/dev/null"));
    words_addf(&spec, "out=%s", out);
    words_addf(&spec, "err=%s", stream_of(o, "error", out));
    slurm_put_limits(&spec, slurm_option(o, "propagate"));
    if (appends)
        words_add(&spec, "append=1");
    if (slurm_has(o, "get-user-env") ||
        (exported.count > 0 && !words_has(&exported, "ALL") && !words_has(&exported, "all") &&
         !words_has(&exported, "NIL")))
        words_add(&spec, "login=1");
    return spec;
}

// The tasks of a job array may start days apart, and must have one image.
static void pin_image(struct slurm *s, struct words *request)
{
    const char *image = words_get(request, "image"), *pinned;
    struct error err;
    if (image == NULL || !slurm_has(&s->options, "array") || slurm_has(&s->options, "test-only"))
        return;
    if (container_image_pin(s->arena, image, &pinned, &err) == 0)
        words_putf(request, "image=%s", pinned);
    else
        slurm_say(s,
                  "warning: the array's tasks may run different versions of the image, unless "
                  "you name it as IMAGE@sha256:DIGEST. Its tag cannot be resolved here: %s",
                  err.text);
}

// Without an image, the script runs on the node, and the options are the defaults of its sruns.
static void put_container(struct slurm *s, const struct words *request, struct words *spec)
{
    if (request->count == 0) {
        struct words variables = slurm_container_variables(&s->options);
        WORDS_FOREACH (&variables, pair) {
            words_addf(spec, "env=%s", pair);
            words_remove(&s->environment, arena_strndup(s->arena, pair, strcspn(pair, "=")));
        }
        return;
    }
    WORDS_FOREACH (request, pair)
        words_addf(spec, "container=%s", pair);
}

// Returns SLURM_BAD_OPTION after saying what is wrong.
static int read_options(struct slurm *s, const char *script, struct slurm_needs *ret_needs)
{
    struct error err;
    struct slurm_options *o = &s->options;
    struct words warnings = {.arena = s->arena};
    o->rank = 1;
    slurm_options_read_variables(o, &s->environment);
    o->rank = 0;
    bool is_wrapped = slurm_has(o, "wrap");
    int r = is_wrapped ? 0 : slurm_options_parse_script(o, script, &warnings, &err);
    if (r == 0 && !is_wrapped && slurm_has(o, "wrap"))
        r = error_set(&err, -EINVAL, "--wrap is not allowed in a script");
    o->rank = -1;
    if (r == 0 && !is_wrapped && !slurm_has(o, "ignore-pbs"))
        r = slurm_options_parse_foreign(o, script, &warnings, &err);
    if (r != 0) {
        slurm_say(s, "error: %s", err.text);
        return SLURM_BAD_OPTION;
    }
    r = slurm_take_options(s, false, ret_needs);
    if (r != 0)
        return r;
    WORDS_FOREACH (&warnings, one)
        slurm_say(s, "warning: %s", one);
    return 0;
}

// Nobody knows here whether the nodes have a laptop's directory. Scripts get no warning.
static void warn_on_laptop(struct slurm *s)
{
    const struct slurm_options *o = &s->options;
    if (!membership_is_used() || slurm_has(o, "chdir") || slurm_has(o, "parsable") ||
        slurm_has(o, "quiet"))
        return;
    AUTO_FREE char *folder = membership_find(environ);
    if (folder != NULL && membership_has_key(folder, TLS_KIND_PERSON))
        slurm_say(s,
                  "warning: sbatch copies only the script. If the nodes lack this directory, use "
                  "`mesos job submit --copy=DIR`; if they have it, --chdir=. omits this warning");
}

// Returns SLURM_BAD_OPTION after saying what is wrong.
static int submit(struct slurm *s, int64_t *ret_number, struct error *err)
{
    const struct slurm_options *o = &s->options;
    const char *path = o->words.count > 0 ? o->words.items[0] : NULL;
    const char *wrapped = slurm_option(o, "wrap"), *script = NULL;
    if (wrapped != NULL && path != NULL)
        return error_set(err, -EINVAL, "Script arguments not permitted with --wrap option");
    if (wrapped != NULL)
        script = arena_printf(
            s->arena, "#!/bin/sh\n# This script was created by sbatch --wrap.\n\n%s\n", wrapped);
    struct slurm_needs needs;
    int r = wrapped != NULL ? 0 : read_script(s, path, &script, err);
    if (r == 0)
        r = read_options(s, script, &needs);
    if (r != 0)
        return r;
    struct words spec = make_spec(s, script, needs.appends);
    pin_image(s, &needs.container);
    put_container(s, &needs.container, &spec);
    r = slurm_submit(s, &needs,
                     path != NULL      ? basename(path)
                     : wrapped != NULL ? "wrap"
                                       : "sbatch",
                     path != NULL ? absolute(s->arena, path) : NULL, &spec, ret_number, err);
    if (r == 0)
        warn_on_laptop(s);
    if (r == 0 || r == CLI_ERROR_UNREACHABLE)
        return r;
    return error_wrap(err, r, "Batch job submission failed");
}

// batchtools joins both streams, and takes the fourth word for the job's id. So a warning before
// "Submitted batch job 17" has the id there, too.
static int run(struct slurm *s, struct error *err)
{
    const struct slurm_options *o = &s->options;
    int64_t number = 0;
    s->held = &(struct words){.arena = s->arena};
    int r = submit(s, &number, err);
    bool names_job = number > 0 && !slurm_has(o, "parsable") && !slurm_has(o, "quiet");
    slurm_say_held(s, names_job ? arena_printf(s->arena, "job %" PRId64 " was submitted; ", number)
                                : "");
    s->held = NULL;
    if (r != 0 || slurm_has(o, "test-only"))
        return r;
    if (slurm_has(o, "parsable"))
        cli_print("%" PRId64 "\n", number);
    else if (!slurm_has(o, "quiet"))
        cli_print("Submitted batch job %" PRId64 "\n", number);
    cli_flush();
    return slurm_has(o, "wait") ? wait_for(s, number, err) : 0;
}

const struct slurm_command slurm_sbatch = {"sbatch",
                                           "[SCRIPT [ARGUMENT ...]]",
                                           slurm_job_options,
                                           true,
                                           "sbatch: error: Batch job submission failed",
                                           run};
