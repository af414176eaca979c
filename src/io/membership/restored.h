// SPDX-License-Identifier: Apache-2.0
//
// After `mesos cluster restore`, the surviving machines know only lost masters. So the door of the
// restored master tells each of them the new masters:
//
//   its door --(POST RESTORED_PATH, with the saved master's key)--> agent or master --> its door
//
// The body is a roster without accounts. A machine takes it only from a master of its own roster,
// which could also hand it any newer roster. It then knows that key no more. A lost master that
// returns is told too, finds itself missing, and counts as removed. A machine whose cluster is
// alive answers 409: an agent while it is registered, a master by masterd/access/last_quorum.c.
//
// Before that, the door GETs the machine's own roster from the same path, and POSTs it to its
// leader at RESTORED_REMOVALS_PATH. So the removals since the backup are repeated before the
// machine returns, and loses that roster. A machine that joins brings its former rosters there too.

#pragma once

#define DEFAULT_BACKUP_DIR "/var/backups/meseta" // of the master's --backup_dir

#define RESTORED_PATH "/meseta/restored"
#define RESTORED_REMOVALS_PATH "/meseta/removals"
#define RESTORED_AGE_HEADER "Meseta-Restore-Age" // seconds since the restore; clocks may differ

// In the membership directory of the restored master, until all have answered.
#define RESTORED_FOLDER "former"
#define RESTORED_KEY RESTORED_FOLDER "/key.pem"
#define RESTORED_CERTIFICATE RESTORED_FOLDER "/cert.pem"
// A line with the time at which the door gives up, and a line HOST:PORT for each machine.
#define RESTORED_NODES RESTORED_FOLDER "/nodes"

enum { RESTORED_PATIENCE_S = 30 * 24 * 3600, RESTORED_BODY_SIZE_MAX = 32 * 1024 };
