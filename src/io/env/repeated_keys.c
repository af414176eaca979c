// SPDX-License-Identifier: Apache-2.0

#include "env/repeated_keys.h"

#include <pthread.h>
#include <string.h>

#include "base/log.h"
#include "base/map.h"
#include "base/mem.h"
#include "wire/json_repeats.h"

struct finding {
    const char *flag;
    struct error what;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct map findings; // the flag and path, as the log names them -> struct finding

void repeated_keys_check(const char *flag, const char *path, const char *text)
{
    AUTO_FREE char *source =
        path != NULL ? mem_printf("--%s: %s", flag, path) : mem_printf("--%s", flag);
    struct finding found = {.flag = flag};
    bool has_repeat = json_check_repeats(text, strlen(text), &found.what) < 0;
    pthread_mutex_lock(&lock);
    AUTO_FREE struct finding *former = map_remove(&findings, source);
    if (has_repeat)
        map_put(&findings, source, memcpy(mem_alloc(sizeof(found)), &found, sizeof(found)));
    pthread_mutex_unlock(&lock);
    if (has_repeat && (former == NULL || strcmp(former->what.text, found.what.text) != 0))
        log_warning("%s: %s. Only one of the values counts", source, found.what.text);
}

void repeated_keys_check_flags(const struct flag_table *tables, size_t table_count,
                               const void *values)
{
    for (const struct flag_table *table = tables; table < tables + table_count; table++) {
        for (const struct flag *row = table->rows; row < table->rows + table->count; row++) {
            const char *const *text = (const void *)((const char *)values + row->offset);
            if (row->type == FLAG_TEXT && *text != NULL)
                repeated_keys_check(row->name, NULL, *text);
        }
    }
}

const char *repeated_keys_find_flag(void)
{
    pthread_mutex_lock(&lock);
    const struct map_entry *first = map_next(&findings, &(size_t){0});
    const char *flag = first != NULL ? ((const struct finding *)first->value)->flag : NULL;
    pthread_mutex_unlock(&lock);
    return flag;
}
