// SPDX-License-Identifier: Apache-2.0
//
// The failures of an app before its last one. They are kept as the text of a JSON array, the newest
// first and one in each line.

#include <string.h>

#include "base/mem.h"
#include "marathon/internal.h"

enum { EARLIER_COUNT_MAX = 9, EARLIER_SIZE_MAX = 16 * 1024 };

void app_keep_failure(struct app *app)
{
    if (app->failure == NULL || strlen(app->failure) > EARLIER_SIZE_MAX)
        return;
    AUTO_BUF struct buf text = BUF_INIT;
    buf_printf(&text, "[%s", app->failure);
    // Each line has a bracket or a comma before its object.
    const char *at = app->earlier_failures;
    for (int count = 1; at != NULL && *at != ']' && count < EARLIER_COUNT_MAX; count++) {
        size_t size = strcspn(at, "\n");
        if (at[size] == '\0' || size < 2 || text.size + size > EARLIER_SIZE_MAX)
            break;
        buf_printf(&text, "\n,%.*s", (int)size - 1, at + 1);
        at += size + 1;
    }
    buf_puts(&text, "\n]");
    mem_free(app->earlier_failures);
    app->earlier_failures = buf_take(&text);
    marathon_keep(app->marathon, "earlier", app->id);
}
