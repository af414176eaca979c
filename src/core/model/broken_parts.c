// SPDX-License-Identifier: Apache-2.0

#include "model/broken_parts.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/text.h"

// By the bits of enum agent_part. Isolators and plugins have the names of container/parts.h.
static const char *const names[] = {
    "gpu/nvidia", BROKEN_VOLUMES,          "network/cni",     "docker/volume", "secret_resolver",
    "images",     [13] = "bridge_traffic", "private_traffic", "bridge_launch"};

// Whether `text` has the item `prefix` + `name`, between two of the `separators`.
static bool has_item(const char *text, const char *separators, const char *prefix, const char *name)
{
    size_t skip = strlen(prefix), size = strlen(name);
    for (const char *at = text; *at != '\0'; at += strspn(at, separators)) {
        size_t length = strcspn(at, separators);
        if (length == skip + size && text_starts_with(at, prefix) &&
            text_starts_with(at + skip, name))
            return true;
        at += length;
    }
    return false;
}

unsigned broken_parts_read(const char *text)
{
    if (text == NULL)
        return 0;
    // The root of a disk may have commas. Each line of a list ends with a newline.
    const char *separator = strchr(text, '\n') != NULL ? "\n" : ",";
    unsigned parts = 0;
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        if (names[i] != NULL && has_item(text, separator, "", names[i]))
            parts |= 1U << i;
    return parts;
}

char *broken_parts_text(struct arena *arena, unsigned parts)
{
    AUTO_BUF struct buf text = BUF_INIT;
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        if (names[i] != NULL && (parts >> i & 1) != 0)
            buf_printf(&text, "%s%s", text.size > 0 ? "," : "", names[i]);
    return arena_strdup(arena, text.size > 0 ? text.data : "");
}

const char *broken_parts_disk_root(const Mesos__V1__Resource__DiskInfo__Source *source)
{
    if (source == NULL)
        return NULL;
    if (source->mount != NULL)
        return source->mount->root;
    return source->path != NULL ? source->path->root : NULL;
}

int64_t broken_parts_gpu_count(const char *list)
{
    for (const char *at = list; at != NULL && *at != '\0'; at += strspn(at, "\n")) {
        if (text_starts_with(at, BROKEN_GPUS_PREFIX)) {
            long long count = strtoll(at + strlen(BROKEN_GPUS_PREFIX), NULL, 10);
            return count > 0 && count <= INT32_MAX ? count : 0;
        }
        at += strcspn(at, "\n");
    }
    return 0;
}

void broken_parts_withhold(const char *list, struct resources *available)
{
    AUTO_RESOURCES struct resources *withheld =
        resources_filter(available, broken_parts_have_resource, list);
    int64_t left =
        resources_scalar(withheld, "gpus") == 0 ? 1000 * broken_parts_gpu_count(list) : 0;
    for (int takes_reserved = 0; takes_reserved <= 1; takes_reserved++) {
        for (uint32_t i = 0; left > 0 && i < available->count; i++) {
            struct resource_entry part = available->entries[i];
            if (!part.kind->plain || part.kind->revocable || strcmp(part.kind->name, "gpus") != 0 ||
                (part.kind->role != NULL) != takes_reserved)
                continue;
            part.scalar = part.scalar < left ? part.scalar : left;
            left -= part.scalar;
            resources_add_entry(withheld, &part);
        }
    }
    resources_subtract(available, withheld);
}

bool broken_parts_have_resource(const struct resource_entry *entry, const void *list)
{
    const Mesos__V1__Resource__DiskInfo *disk = entry->kind->message->disk;
    if (disk == NULL)
        return strcmp(entry->kind->name, "gpus") == 0 &&
               (broken_parts_read(list) & AGENT_PART_GPUS) != 0;
    const char *root = broken_parts_disk_root(disk->source);
    if (root != NULL)
        return has_item(list, "\n", BROKEN_DISK_PREFIX, root);
    return entry->kind->persistent && (broken_parts_read(list) & AGENT_PART_VOLUMES) != 0;
}
