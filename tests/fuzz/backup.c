// SPDX-License-Identifier: Apache-2.0
//
// The bytes of a backup. Whatever is accepted can be restored, and then has the same records.

#include "replica/backup.h"

#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "store/backend.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_FREE void *file = NULL;
    struct backup given, restored;
    struct error err;
    if (backup_read(data, size, arena, &given, &err) != 0)
        return 0;
    const struct store_batch batch = {.items = given.content.items, .count = given.content.count};
    CHECK(sqlite_pack(&batch, &file, &size, &err) == 0);
    CHECK(seal_add(&file, &size, 1234, &err) == 0);
    CHECK(backup_read(file, size, arena, &restored, &err) == 0);
    CHECK(restored.content.taken_at == 1234 && restored.kind == given.kind);
    CHECK(restored.content.count == given.content.count);
    for (size_t i = 0; i < given.content.count; i++) {
        const struct store_item *a = &given.content.items[i], *b = &restored.content.items[i];
        CHECK(strcmp(a->key, b->key) == 0);
        CHECK(a->size == b->size && memcmp(a->value, b->value, a->size) == 0);
    }
    return 0;
}
