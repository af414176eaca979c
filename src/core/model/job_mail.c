// SPDX-License-Identifier: Apache-2.0
//
// The words of --mail-type, and the texts that a mail program gets.

#include "model/job_mail.h"

#include <inttypes.h>
#include <string.h>
#include <strings.h>

#include "base/ascii.h"
#include "base/buf.h"
#include "base/mem.h"
#include "base/utf8.h"

enum { TEXT_SIZE_MAX = 1024, NAME_SIZE_MAX = 200 };

static const struct {
    const char *word;
    unsigned types;
    const char *event;
} types[] = {
    {"BEGIN", MAIL_BEGIN, "Began"},
    {"END", MAIL_END, "Ended"},
    {"FAIL", MAIL_FAIL, "Failed"},
    {"REQUEUE", MAIL_REQUEUE, "Requeued"},
    {"INVALID_DEPEND", MAIL_INVALID_DEPEND, "Invalid dependency"},
    {"TIME_LIMIT", MAIL_TIME_LIMIT, "Reached time limit"},
    {"TIME_LIMIT_90", MAIL_TIME_LIMIT_90, "Reached 90% of time limit"},
    {"TIME_LIMIT_80", MAIL_TIME_LIMIT_80, "Reached 80% of time limit"},
    {"TIME_LIMIT_50", MAIL_TIME_LIMIT_50, "Reached 50% of time limit"},
    {"ARRAY_TASKS", MAIL_ARRAY_TASKS, ""},
    {"ALL", MAIL_BEGIN | MAIL_END | MAIL_FAIL | MAIL_REQUEUE | MAIL_INVALID_DEPEND, ""},
    {"NONE", 0, ""},
    {"", 0, ""},
    {"STAGE_OUT", 0, ""}, // no job has a burst buffer
};

bool job_mail_parse_types(const char *text, unsigned *ret_types)
{
    unsigned found = 0;
    for (size_t size; *text != '\0'; text += size + (text[size] == ',')) {
        size = strcspn(text, ",");
        size_t i = 0;
        while (i < ARRAY_COUNT(types) &&
               (strlen(types[i].word) != size || strncasecmp(text, types[i].word, size) != 0))
            i++;
        if (i == ARRAY_COUNT(types))
            return false;
        found = strcmp(types[i].word, "NONE") == 0 ? 0 : found | types[i].types;
    }
    *ret_types = found;
    return true;
}

bool job_mail_is_recipient(const char *text)
{
    if (strlen(text) > MAIL_RECIPIENT_SIZE_MAX)
        return false;
    for (; strspn(text, ASCII_ALNUM "_") > 0; text++) {
        text += strspn(text, ASCII_ALNUM "_.+-@");
        if (*text != ',')
            return *text == '\0';
    }
    return false;
}

static const char *name_event(enum mail_type type)
{
    for (size_t i = 0; i < ARRAY_COUNT(types); i++)
        if (types[i].types == type)
            return types[i].event;
    return "";
}

static const char *clean(struct arena *arena, const char *text, size_t size_max)
{
    size_t size = strnlen(text, size_max + 1);
    char *copy =
        arena_strndup(arena, text, size > size_max ? utf8_whole_size(text, size_max) : size);
    for (char *at = copy; *at != '\0'; at++)
        if ((unsigned char)*at < ' ' || *at == 0x7f)
            *at = '?';
    return copy;
}

static const char *format_span(struct arena *arena, int64_t seconds)
{
    int rest = (int)(seconds % 86400);
    const char *days = seconds >= 86400 ? arena_printf(arena, "%" PRId64 "-", seconds / 86400) : "";
    return arena_printf(arena, "%s%02d:%02d:%02d", days, rest / 3600, rest / 60 % 60, rest % 60);
}

const char *job_mail_subject(const struct job_mail *mail, struct arena *arena)
{
    AUTO_BUF struct buf out = BUF_INIT;
    bool has_ended = mail->type & (MAIL_END | MAIL_FAIL);
    if (mail->scope == MAIL_OF_JOB)
        buf_printf(&out, "Slurm Job_id=%" PRIu64, mail->number);
    else if (mail->scope == MAIL_OF_ARRAY)
        buf_printf(&out, "Slurm Array Summary Job_id=%" PRIu64 "_* (%" PRIu64 ")",
                   mail->array_number, mail->number);
    else
        buf_printf(&out, "Slurm Array Task Job_id=%" PRIu64 "_%u (%" PRIu64 ")", mail->array_number,
                   mail->index, mail->number);
    buf_printf(&out, " Name=%s %s", clean(arena, mail->name, NAME_SIZE_MAX),
               name_event(mail->type));
    if (mail->scope != MAIL_OF_ARRAY && mail->type != MAIL_INVALID_DEPEND)
        buf_printf(&out, ", %s time %s", mail->type == MAIL_BEGIN ? "Queued" : "Run",
                   format_span(arena, mail->seconds));
    if (has_ended && mail->scope == MAIL_OF_ARRAY)
        buf_printf(&out, ", %s, ExitCode [%u-%u]", mail->state, mail->exit_min, mail->exit_max);
    else if (has_ended)
        buf_printf(&out, ", %s, ExitCode %u", mail->state, mail->exit_max);
    return arena_strdup(arena, out.data);
}

static const char *number_if(struct arena *arena, bool is_known, uint64_t number)
{
    return is_known ? arena_printf(arena, "%" PRIu64, number) : NULL;
}

char **job_mail_environment(const struct job_mail *mail, struct arena *arena)
{
    bool has_ended = mail->type & (MAIL_END | MAIL_FAIL);
    const char *const pairs[][2] = {
        {"PATH", "/usr/local/bin:/usr/bin:/bin:/usr/sbin"},
        {"LANG", "C.UTF-8"},
        {"SLURM_JOB_ID", number_if(arena, true, mail->number)},
        {"SLURM_JOBID", number_if(arena, true, mail->number)},
        {"SLURM_JOB_NAME", mail->name},
        {"SLURM_JOB_USER", mail->user},
        {"SLURM_JOB_STATE", mail->state},
        {"SLURM_JOB_MAIL_TYPE", name_event(mail->type)},
        {"SLURM_JOB_ACCOUNT", mail->account},
        {"SLURM_JOB_PARTITION", mail->partition},
        {"SLURM_JOB_WORK_DIR", mail->directory},
        {"SLURM_JOB_NODELIST", mail->hosts},
        {"SLURM_JOB_RESTART_COUNT", number_if(arena, true, mail->restarts)},
        {mail->type == MAIL_BEGIN ? "SLURM_JOB_QUEUED_TIME" : "SLURM_JOB_RUN_TIME",
         format_span(arena, mail->seconds)},
        {"SLURM_JOB_EXIT_CODE_MIN", number_if(arena, has_ended, mail->exit_min)},
        {"SLURM_JOB_EXIT_CODE_MAX", number_if(arena, has_ended, mail->exit_max)},
        {"SLURM_ARRAY_JOB_ID", number_if(arena, mail->scope != MAIL_OF_JOB, mail->array_number)},
        {"SLURM_ARRAY_TASK_ID", number_if(arena, mail->scope == MAIL_OF_ARRAY_TASK, mail->index)},
    };
    char **all = arena_calloc(arena, ARRAY_COUNT(pairs) + 1, sizeof(*all)), **at = all;
    for (size_t i = 0; i < ARRAY_COUNT(pairs); i++)
        if (pairs[i][1] != NULL && pairs[i][1][0] != '\0')
            *at++ =
                arena_printf(arena, "%s=%s", pairs[i][0], clean(arena, pairs[i][1], TEXT_SIZE_MAX));
    return all;
}
