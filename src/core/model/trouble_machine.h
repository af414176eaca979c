// SPDX-License-Identifier: Apache-2.0
//
// The rules by which any daemon judges its own machine: its disk, its certificate and its clock.
// daemons/api/checkup.h gathers the facts.

#pragma once

#include "model/trouble.h"

// How an agent's obstacles begin.
#define OBSTACLE_OF_DISK "The disk of the agent's work directory "
#define OBSTACLE_OF_CONTAINERS "No container can be started: "

// What a master of any release answers an agent whose absence is planned.
#define REFUSAL_OF_MAINTENANCE "its machine is DOWN for maintenance"

#define TROUBLE_ANY_CERTIFICATE_FILE "SSL_CERT_FILE"

// Blocks that are reserved for root count neither as used nor as free, as in `df`.
struct disk_room {
    uint64_t size, used, free;  // bytes
    uint64_t files, free_files; // 0: the file system has no fixed number
};

enum disk_lack { DISK_HAS_ROOM, DISK_LACKS_SPACE, DISK_LACKS_FILES };
// A disk that `was_full` stays so until twice as much is free.
enum disk_lack disk_find_lack(const struct disk_room *room, bool was_full);

struct machine_facts {
    const char *subject; // the daemon, as people name it: "n1", "m1:5050"
    const char *program; // "mesos-agent"
    const char *unit;    // of systemd: "mesos-slave"

    const char *work_dir;
    const struct disk_room *disk; // NULL: not known
    const char *disk_failure;     // NULL: none
    bool disk_hangs;
    bool names_full_disk; // an agent: its obstacle says that the disk is full

    const char *certificate_file;    // NULL: mesos-door renews it
    int64_t begins, issued, expires; // seconds since 1970; `expires` is 0 without a certificate
    bool was_renewed;                // this process has seen it replaced by one that ends later
    bool lacks_door;
    const char *ambiguous_flag; // its JSON has a repeated key; NULL: there is none
};

void trouble_judge_machine(struct troubles *set, const struct machine_facts *facts,
                           struct instant now);
// `apart_ns` is the clock of `subject` minus that of the leading master. The measurement must have
// been repeated within `wait_ns`, since a late message looks like a clock that is off.
// The trouble's values are the seconds, and "ahead" or TROUBLE_CLOCK_BEHIND.
#define TROUBLE_CLOCK_BEHIND "behind"
void trouble_judge_clock(struct troubles *set, enum trouble_kind kind, const char *subject,
                         int64_t apart_ns, int64_t wait_ns, struct instant now);
bool trouble_clocks_are_apart(int64_t apart_ns);
// Raises the trouble that an agent's obstacle is, if it is one. `obstacle` may be NULL.
void trouble_judge_obstacle(struct troubles *set, const char *host, const char *key, unsigned cause,
                            const char *obstacle, const char *work_dir, struct instant now);
// Whether any daemon may report this kind of its own machine.
bool trouble_is_of_machine(enum trouble_kind kind);
// Keeps a reporter's words out of the remedy and the command of a trouble of its machine. `daemon`
// is what the reporter is known to be.
void trouble_confine(struct trouble *trouble, const char *daemon, const char *program,
                     const char *unit);
// Whether only the service finds this kind.
bool trouble_is_of_service(enum trouble_kind kind);
// Whether the service's trouble may concern anybody's work if it names no user. Masters and
// services then show it only to those who see all work.
bool trouble_is_of_any_work(enum trouble_kind kind);
// Whether its command takes the subject as an address, and so sends a login there.
bool trouble_asks_subject(enum trouble_kind kind);

enum { TROUBLE_TIME_SIZE = 40 };
// Writes "2026-12-30 08:00 UTC", and returns it.
const char *trouble_time_text(int64_t seconds, char ret_text[TROUBLE_TIME_SIZE]);
