// SPDX-License-Identifier: Apache-2.0
//
// Reads from the membership directory whether the cluster is being locked in place.

#include "membership/locking.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"

bool locking_is_in_place(const char *folder)
{
    AUTO_FREE char *path = mem_printf("%s/" LOCKING_FILE, folder);
    return folder[0] != '\0' && access(path, F_OK) == 0;
}

// An unreadable directory counts as not waiting, so its daemons refuse to start and never run open.
bool locking_is_waiting(const char *folder)
{
    struct roster *roster;
    if (!locking_is_in_place(folder) || membership_read_roster(folder, &roster, NULL) < 0)
        return false;
    bool is_locking = roster_message(roster)->is_locking;
    roster_free(roster);
    return is_locking;
}

int locking_read_locksmith(const char *folder, struct address *ret_address, struct error *err)
{
    AUTO_FREE char *path = mem_printf("%s/" LOCKING_FILE, folder), *text = NULL;
    size_t size;
    int r = file_read(path, ADDRESS_TEXT_SIZE, &text, &size, err);
    if (r == 0 && (r = address_parse(text_trim(text), 0, ret_address, err)) < 0)
        return error_wrap(err, r, "%s is damaged", path);
    return r;
}

const char *locking_own_address(void)
{
    return getenv(LOCKING_VARIABLE);
}
