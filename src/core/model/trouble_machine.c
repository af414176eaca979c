// SPDX-License-Identifier: Apache-2.0

#include "model/trouble_machine.h"

#include <stdio.h>
#include <string.h>

#include "base/codes.h"
#include "base/text.h"

// A disk counts as full below 64 MiB or 16,384 inodes free; a small one below 1/50 of its size, or
// 16 inodes.
#define FREE_BYTES_MIN (64 << 20)
#define FREE_PART_MIN 50
#define FREE_FILES_MIN 16384
#define FREE_FILES_SMALL_MIN 16

// It is nearly full from this share on, unless the rest is still plenty. A smaller share would
// warn of an agent that keeps its old sandboxes up to the default --gc_disk_headroom.
#define NEARLY_FULL_PERCENT 95
#define PLENTY_BYTES (UINT64_C(20) << 30)
#define PLENTY_FILES 1000000

#define DAY_S INT64_C(86400)
#define CERTIFICATE_NOTICE_S (14 * DAY_S)
#define DOOR_WAIT_NS (10 * NS_PER_S) // an upgrade restarts it
#define CLOCKS_APART_MAX_NS (30 * NS_PER_S)

// ---- disks ----

enum disk_lack disk_find_lack(const struct disk_room *room, bool was_full)
{
    uint64_t bytes = room->size / FREE_PART_MIN, files = room->files / FREE_PART_MIN;
    bytes = bytes > FREE_BYTES_MIN ? FREE_BYTES_MIN : bytes;
    files = files > FREE_FILES_MIN ? FREE_FILES_MIN : files;
    files = files < FREE_FILES_SMALL_MIN ? FREE_FILES_SMALL_MIN : files;
    if (was_full) {
        bytes *= 2;
        files *= 2;
    }
    if (room->free < bytes)
        return DISK_LACKS_SPACE;
    return room->files > 0 && room->free_files < files ? DISK_LACKS_FILES : DISK_HAS_ROOM;
}

// 0 if plenty is free.
static unsigned percent_used(uint64_t used, uint64_t free, uint64_t plenty)
{
    if (used == 0 || free >= plenty)
        return 0;
    return (unsigned)(100 * (double)used / ((double)used + (double)free));
}

static void judge_disk(struct troubles *set, const struct machine_facts *f, struct instant now)
{
    struct trouble trouble = {.subject = f->subject, .values = {f->program, f->work_dir}};
    const struct disk_room *room = f->disk;
    if (f->disk_hangs) {
        trouble.kind = TROUBLE_DISK_HANGS;
        troubles_raise(set, &trouble, now);
        return;
    }
    if (f->disk_failure != NULL) {
        trouble.kind = TROUBLE_DISK_FAILS;
        trouble.values[2] = f->disk_failure;
        troubles_raise(set, &trouble, now);
        return;
    }
    if (room == NULL)
        return;
    trouble.kind = f->names_full_disk ? TROUBLE_AGENT_DISK_FULL : TROUBLE_DISK_FULL;
    if (disk_find_lack(room, troubles_is_shown(set, trouble.kind, f->subject)) != DISK_HAS_ROOM) {
        if (!f->names_full_disk)
            troubles_raise(set, &trouble, now);
        return;
    }
    uint64_t used_files = room->files > room->free_files ? room->files - room->free_files : 0;
    unsigned of_bytes = percent_used(room->used, room->free, PLENTY_BYTES);
    unsigned of_files = percent_used(used_files, room->free_files, PLENTY_FILES);
    unsigned percent = of_bytes > of_files ? of_bytes : of_files;
    bool was_shown = troubles_is_shown(set, TROUBLE_DISK_NEARLY_FULL, f->subject);
    if (percent < (was_shown ? NEARLY_FULL_PERCENT - 1 : NEARLY_FULL_PERCENT))
        return;
    char text[16];
    text_format(text, sizeof(text), "%u", percent);
    trouble.kind = TROUBLE_DISK_NEARLY_FULL;
    trouble.values[2] = text;
    troubles_raise(set, &trouble, now);
}

// ---- certificates ----

// Raises a trouble after half of the certificate's life. mesos-door renews it after a third.
static void judge_members_certificate(struct troubles *set, const struct machine_facts *f,
                                      struct instant now)
{
    int64_t left = f->expires - now.wall / NS_PER_S;
    if (left > 0 && left > (f->expires - f->issued) / 2)
        return;
    char end[TROUBLE_TIME_SIZE];
    const struct trouble trouble = {
        .kind = left > 0 ? TROUBLE_CERTIFICATE_NOT_RENEWED : TROUBLE_CERTIFICATE_LAPSED,
        .subject = f->subject,
        .values = {f->program, trouble_time_text(f->expires, end)},
    };
    troubles_raise(set, &trouble, now);
}

// Warns before an expiry. A certificate that a program renews gets three quarters of its life.
static void judge_own_certificate(struct troubles *set, const struct machine_facts *f,
                                  struct instant now)
{
    int64_t left = f->expires - now.wall / NS_PER_S, notice = CERTIFICATE_NOTICE_S;
    if (f->was_renewed && (f->expires - f->issued) / 4 < notice)
        notice = (f->expires - f->issued) / 4;
    if (left > 0 && left > notice)
        return;
    char end[TROUBLE_TIME_SIZE];
    const struct trouble trouble = {
        .kind = left > 0 ? TROUBLE_CERTIFICATE_ENDS_SOON : TROUBLE_CERTIFICATE_ENDED,
        .subject = f->subject,
        .values = {f->program, f->certificate_file, trouble_time_text(f->expires, end), f->unit},
    };
    troubles_raise(set, &trouble, now);
}

void trouble_judge_machine(struct troubles *set, const struct machine_facts *f, struct instant now)
{
    judge_disk(set, f, now);
    char start[TROUBLE_TIME_SIZE];
    if (f->expires != 0 && f->begins > now.wall / NS_PER_S)
        troubles_raise(
            set,
            &(struct trouble){TROUBLE_CERTIFICATE_NOT_YET_VALID, f->subject,
                              .values = {f->program, trouble_time_text(f->begins, start)}},
            now);
    else if (f->expires != 0 && f->certificate_file == NULL)
        judge_members_certificate(set, f, now);
    else if (f->expires != 0)
        judge_own_certificate(set, f, now);
    if (f->lacks_door)
        troubles_raise(
            set, &(struct trouble){TROUBLE_DOOR_DOWN, f->subject, .wait_ns = DOOR_WAIT_NS}, now);
    if (f->ambiguous_flag != NULL) {
        const struct trouble trouble = {TROUBLE_KEY_REPEATED, f->subject,
                                        .values = {f->program, f->ambiguous_flag}};
        troubles_raise(set, &trouble, now);
    }
}

// ---- the rest ----

bool trouble_clocks_are_apart(int64_t apart_ns)
{
    return apart_ns <= -CLOCKS_APART_MAX_NS || apart_ns >= CLOCKS_APART_MAX_NS;
}

void trouble_judge_clock(struct troubles *set, enum trouble_kind kind, const char *subject,
                         int64_t apart_ns, int64_t wait_ns, struct instant now)
{
    if (!trouble_clocks_are_apart(apart_ns))
        return;
    char seconds[24];
    long long whole = apart_ns / NS_PER_S;
    snprintf(seconds, sizeof(seconds), "%lld", ((whole < 0 ? -whole : whole) + 5) / 10 * 10);
    const struct trouble trouble = {kind, subject,
                                    .values = {seconds, whole < 0 ? TROUBLE_CLOCK_BEHIND : "ahead"},
                                    .wait_ns = wait_ns};
    troubles_raise(set, &trouble, now);
}

void trouble_judge_obstacle(struct troubles *set, const char *host, const char *key, unsigned cause,
                            const char *obstacle, const char *work_dir, struct instant now)
{
    struct trouble trouble = {.subject = host, .key = key};
    if (obstacle != NULL && cause == CODE_DISK_FULL) {
        trouble.kind = TROUBLE_AGENT_DISK_FULL;
        trouble.values[0] = work_dir;
        troubles_raise(set, &trouble, now);
    } else if (obstacle != NULL && cause == CODE_NO_CONTAINERS) {
        trouble.kind = TROUBLE_AGENT_CANNOT_START_TASKS;
        trouble.values[0] = obstacle;
        troubles_raise(set, &trouble, now);
    }
}

// Replaces a path with spaces or backticks, which could pass for a sentence of the remedy.
static void confine_path(const char **path, const char *stand_in)
{
    if (*path == NULL || strpbrk(*path, " `") != NULL)
        *path = stand_in;
}

void trouble_confine(struct trouble *trouble, const char *daemon, const char *program,
                     const char *unit)
{
    switch (trouble->kind) {
    case TROUBLE_OTHER_CRITICAL:
    case TROUBLE_OTHER_WARNING:
    case TROUBLE_OTHER_UNKNOWN:
        trouble->subject = daemon;
        break;
    case TROUBLE_DISK_NEARLY_FULL:
    case TROUBLE_DISK_FULL:
    case TROUBLE_DISK_HANGS:
    case TROUBLE_DISK_FAILS:
        trouble->values[0] = program;
        confine_path(&trouble->values[1], TROUBLE_ANY_WORK_DIR);
        break;
    case TROUBLE_AGENT_DISK_FULL:
        confine_path(&trouble->values[0], TROUBLE_ANY_WORK_DIR);
        break;
    case TROUBLE_CERTIFICATE_ENDS_SOON:
    case TROUBLE_CERTIFICATE_ENDED:
        trouble->values[0] = program;
        confine_path(&trouble->values[1], TROUBLE_ANY_CERTIFICATE_FILE);
        trouble->values[3] = unit;
        break;
    case TROUBLE_KEY_REPEATED:
        trouble->values[0] = program;
        confine_path(&trouble->values[1], "?");
        break;
    case TROUBLE_SERVICE_DISPLACED:
        confine_path(&trouble->subject, program);
        break;
    default:
        break;
    }
}

// The kinds are numbered in the order of their lists.
#define ONE_MORE(...) +1 // NOLINT(bugprone-macro-parentheses)

bool trouble_is_of_machine(enum trouble_kind kind)
{
    return kind < 0 TROUBLE_KINDS_OF_MACHINES(ONE_MORE);
}

bool trouble_is_of_service(enum trouble_kind kind)
{
    const size_t first = 0 TROUBLE_KINDS_OF_CLUSTER(ONE_MORE);
    return kind >= first && kind < first TROUBLE_KINDS_OF_SERVICE(ONE_MORE);
}

bool trouble_is_of_any_work(enum trouble_kind kind)
{
    return trouble_is_of_service(kind) && kind != TROUBLE_AGENT_RESTS &&
           strcmp(trouble_row(kind)->part, "service") != 0;
}

bool trouble_asks_subject(enum trouble_kind kind)
{
    return strstr(trouble_row(kind)->command, "--service={0}") != NULL;
}

// Formats a time without gmtime, which reads files. Years here begin in March, so that a leap day
// is their last day, and 400 years always have the same length.
const char *trouble_time_text(int64_t seconds, char ret_text[TROUBLE_TIME_SIZE])
{
    enum { DAYS_OF_400_YEARS = 146097, DAYS_TO_1970 = 719468 };
    seconds = seconds < 0 ? 0 : seconds;
    int64_t days = seconds / DAY_S + DAYS_TO_1970, day = days % DAYS_OF_400_YEARS;
    int64_t year = (day - day / 1460 + day / 36524 - day / (DAYS_OF_400_YEARS - 1)) / 365;
    day -= 365 * year + year / 4 - year / 100;
    int64_t month = (5 * day + 2) / 153;
    day -= (153 * month + 2) / 5;
    year += days / DAYS_OF_400_YEARS * 400 + (month >= 10 ? 1 : 0);
    text_format(ret_text, TROUBLE_TIME_SIZE, "%lld-%02d-%02d %02d:%02d UTC", (long long)year,
                (int)((month + 2) % 12 + 1), (int)day + 1, (int)(seconds % DAY_S / 3600),
                (int)(seconds % 3600 / 60));
    return ret_text;
}
