// SPDX-License-Identifier: Apache-2.0
//
// Warns if --mail-type will send no mail. The job runs anyway: many scripts have a placeholder as
// their address.

#include "model/job_mail.h"
#include "remote/cli_service.h"
#include "slurm/submit.h"

void slurm_check_mail(struct slurm *s)
{
    const char *list = slurm_option(&s->options, "mail-type");
    const char *user = slurm_option(&s->options, "mail-user");
    unsigned types = 0;
    struct json_tree *info;
    struct error ignored; // the submission reports it
    if (list != NULL && !job_mail_parse_types(list, &types))
        slurm_say(s, "warning: no mail will be sent: --mail-type takes NONE, BEGIN, END, FAIL, "
                     "REQUEUE, INVALID_DEPEND, ALL, TIME_LIMIT, TIME_LIMIT_90, TIME_LIMIT_80, "
                     "TIME_LIMIT_50 and ARRAY_TASKS");
    if (types == 0)
        return;
    if (!job_mail_is_recipient(user != NULL && user[0] != '\0' ? user : s->user))
        slurm_say(s,
                  "warning: no mail will be sent: --mail-user takes addresses such as "
                  "ann@example.org, separated by commas, and at most %d bytes",
                  MAIL_RECIPIENT_SIZE_MAX);
    else if (slurm_ask(s, "/v2/info", NULL, &info, &ignored) == 0 &&
             !cli_app_has_feature(info, MAIL_FEATURE))
        slurm_say(s, "warning: no mail will be sent until an admin runs `mesos cluster set "
                     "mail_program=PATH`");
}
