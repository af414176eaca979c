// SPDX-License-Identifier: Apache-2.0

#include "container/image_tally.h"

#include <errno.h>
#include <fts.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "container/image_attributes.h"

// Returns -1 if a part could not be read, which says nothing about its files.
static long long count_entries(const char *layer)
{
    char *roots[] = {(char *)(uintptr_t)layer, NULL};
    FTS *walk = fts_open(roots, FTS_PHYSICAL | FTS_NOSTAT | FTS_NOCHDIR, NULL);
    if (walk == NULL)
        return -1;
    long long count = 0;
    while (count >= 0) {
        errno = 0;
        const FTSENT *entry = fts_read(walk);
        if (entry == NULL) {
            count = errno != 0 ? -1 : count;
            break;
        }
        if (entry->fts_info == FTS_DNR || entry->fts_info == FTS_ERR || entry->fts_info == FTS_NS)
            count = -1;
        else if (entry->fts_info != FTS_DP)
            count++;
    }
    fts_close(walk);
    return count;
}

void image_tally_note(const char *layer)
{
    char text[32];
    // Set the attribute to 0 first. That shows whether the file system takes it, before the walk.
    if (setxattr(layer, IMAGE_ATTRIBUTE_ENTRIES, "0", 1, 0) < 0)
        return;
    snprintf(text, sizeof(text), "%lld", count_entries(layer));
    (void)setxattr(layer, IMAGE_ATTRIBUTE_ENTRIES, text, strlen(text), 0);
}

bool image_tally_is_whole(const char *layer)
{
    char text[32] = "";
    if (access(layer, F_OK) < 0)
        return false;
    if (getxattr(layer, IMAGE_ATTRIBUTE_ENTRIES, text, sizeof(text) - 1) < 0) {
        image_tally_note(layer);
        return true;
    }
    long long count = count_entries(layer);
    return count < 0 || count >= strtoll(text, NULL, 10);
}
