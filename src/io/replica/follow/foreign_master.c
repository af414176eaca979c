// SPDX-License-Identifier: Apache-2.0

#include "replica/follow/foreign_master.h"

#include <string.h>

#include "base/buf.h"
#include "base/log.h"

#define REPEAT_NS (60 * NS_PER_S)

void foreign_warning_log(struct foreign_warning *warning, struct env *env,
                         const struct address *master, const char *own,
                         const struct cluster_claim *claim)
{
    int64_t now = env_now(env).mono;
    if (strcmp(warning->last, claim->id) == 0 && now - warning->logged_at < REPEAT_NS)
        return;
    memcpy(warning->last, claim->id, sizeof(warning->last));
    warning->logged_at = now;
    AUTO_BUF struct buf move = BUF_INIT;
    if (warning->to_move == NULL)
        buf_printf(&move, ". To move the %s there, restart it", warning->who);
    else if (cluster_id_is_valid(claim->id))
        buf_printf(&move, ". To move there, %s%s", warning->to_move, claim->id);
    char name[ADDRESS_TEXT_SIZE];
    log_warning("The master at %s leads the cluster %s, but this %s belongs to the cluster %s. It "
                "keeps its tasks, and follows only its own masters. If that master is one of them "
                "and the registry is lost for good, restart it with --cluster_id=%s%s",
                address_text(master, name), claim->id, warning->who, own, own,
                move.size > 0 ? move.data : "");
}
