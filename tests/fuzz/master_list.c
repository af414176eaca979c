// SPDX-License-Identifier: Apache-2.0
//
// Lists of masters, masters' answers about the leader, and their claims of a cluster. What is
// written reads back the same.

#include <stdint.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "replica/follow/master_list.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_claim(const struct cluster_claim *claim)
{
    char text[CLUSTER_CLAIM_SIZE];
    const struct cluster_claim again = cluster_claim_parse(cluster_claim_text(claim, text));
    CHECK(strcmp(again.id, claim->id) == 0 && strcmp(again.former, claim->former) == 0);
    CHECK(strpbrk(text, "\r\n\"") == NULL && !cluster_is_foreign(claim->id, claim));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_FREE char *text = mem_strndup((const char *)data, size);
    const struct address sender = {.host = "m1", .port = 5050};
    struct leader_view view;
    struct master_list list, again;
    struct cluster_claim claim = cluster_claim_parse(text);
    check_claim(&claim);
    if (cluster_entry_decode(data, size, &claim, NULL) == 0)
        check_claim(&claim);
    if (leader_view_parse((const char *)data, size, &view, NULL) == 0)
        CHECK(strpbrk(view.tag, " \r\n&#") == NULL && view.masters.count <= MASTER_LIST_MAX);
    if (leader_view_from_header(text, &view) == 0)
        CHECK(leader_view_leads(&view) && view.masters.count > 0);
    leader_view_from_redirect(&sender, text, &view);
    if (text_starts_with(text, "file://") || master_list_parse(text, &list, NULL) < 0)
        return 0;
    AUTO_BUF struct buf written = BUF_INIT;
    master_list_put(&list, &written);
    if (strchr(text, '[') == NULL)
        CHECK(master_list_parse(written.data, &again, NULL) == 0 && again.count == list.count);
    return 0;
}
