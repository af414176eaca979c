// SPDX-License-Identifier: Apache-2.0
//
// What daemons share for their troubles (model/trouble.h): a look at their own machine, the answer
// of /troubles, and the metrics.

#pragma once

#include <sys/statvfs.h>

#include "api/api.h"
#include "env/env.h"
#include "model/trouble_machine.h"

struct checkup;

struct checkup_options {
    struct env *env;
    const char *program, *unit; // constants; see struct machine_facts
    const char *work_dir;       // copied; NULL: the daemon has no disk
    bool watches_door;          // one daemon of a machine does
};

// A thread looks at the disk every second.
struct checkup *checkup_new(const struct checkup_options *options);
struct checkup *checkup_free(struct checkup *checkup); // NULL is fine; returns NULL
// Raises what is wrong with the disk, the certificate and the door. Call it in each survey.
void checkup_raise(struct checkup *checkup, struct troubles *set, const char *subject,
                   bool names_full_disk);
// From now on, its troubles name the flags in the place of their paths, or no longer.
void checkup_hide_paths(struct checkup *checkup, bool hides);
// Whether a client without a login can read /flags now.
bool checkup_are_flags_open(const struct api_router *router);
// disk/…, tls/… and troubles/….
void checkup_put_metrics(const struct checkup *checkup, const struct troubles *set,
                         struct api_metric_sink *sink);

struct disk_room checkup_room_of(const struct statvfs *fs);

// Reads the parameter `limit`; 0 if there is none.
int checkup_read_limit(struct http_request *r, size_t *ret_limit, struct error *err);
// Responds with the troubles that the client may see. It takes the parameter `limit`.
void checkup_respond(struct http_request *r, const struct troubles *set);
