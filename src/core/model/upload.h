// SPDX-License-Identifier: Apache-2.0
//
// What the command line, the service and the agent agree on about a job's uploaded directory
// (daemons/agentd/uploads/README.md).

#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "base/ascii.h"

#define UPLOAD_HELPER "mesos-job-files"
#define UPLOAD_DIRECTORY "project" // a task's copy, in its sandbox
#define UPLOAD_NO_MEMBER "-"       // the owner of what admins upload, or anybody in an open cluster
#define UPLOAD_TICKET_HEADER "Meseta-Ticket" // has the id when an agent pulls

// Begins the `data` of a task that needs a copy. JSON follows:
//   {"owner", "id", "copy": "INDEX.RANK", "hadCopy", "former": NODE, "home": NODE}
// A NODE is {"name", "host", "port"}, and is left out if it is down.
#define UPLOAD_ORDER_MARK "meseta-upload "

#define UPLOAD_SIZE_MAX (UINT64_C(1) << 30)         // of its files
#define UPLOAD_ARCHIVE_SIZE_MAX (UINT64_C(3) << 29) // with their headers
enum { UPLOAD_ENTRIES_MAX = 200000, UPLOAD_ID_SIZE = 32 };

static inline bool upload_is_id(const char *text)
{
    return text != NULL && ascii_is_hex(text, UPLOAD_ID_SIZE);
}
