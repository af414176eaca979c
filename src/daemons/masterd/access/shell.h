// SPDX-License-Identifier: Apache-2.0

#pragma once

#include <errno.h>
#include <string.h>

#include "access/access.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "masterd/access/secure.h"
#include "membership/locking.h"
#include "net/pki.h"
#include "rollout/rollout.h"
#include "wire/wire.h"

enum { STALLED_LOOKUPS_MAX = 3 }; // of the 4 threads for users, one stays for logins

struct master_access {
    struct master_server *server;
    struct access *core;

    // shell.c
    struct arena *founding_arena;
    const Meseta__Access__Founding *founding; // NULL: there is no such file
    struct buf newest_roster;                 // as JSON; it may not be durable yet
    struct list commits;                      // not durable yet, the oldest first
    struct timer chores;
    int64_t next_warning;
    int64_t clock_lag_ns; // the wall clock minus the monotonic one, at the last chores
    int64_t steady_since; // monotonic: the first chores, or the last jump of the wall clock

    struct last_quorum *last_quorum; // NULL outside a secure cluster

    // roster.c
    struct membership_follower follower;
    struct http_blob *roster; // the newest durable one, as JSON
    struct list waiting;      // for another roster
    struct list woken;        // to be answered
    struct env_hook wake;
    char *roster_text;                        // It is valid while `roster` is set.
    char roster_digest[PKI_FINGERPRINT_SIZE]; // It is valid while `roster` is set.
    struct list subscribers;                  // These links have the newest roster.
    struct list stale_subscribers;            // These links have yet to get it.

    // locking.c
    bool is_in_place; // the folder was made with --in-place

    // jobs.c
    struct list jobs;
    struct list queue, anonymous_queue;
    size_t job_count, anonymous_count, running_count;
    struct map jobs_by_peer; // IP address -> the number of its anonymous jobs

    // groups.c
    struct group_review *review; // NULL: none is under way
    int64_t next_review;         // monotonic; 0: this master has not led yet
    bool wants_review;           // before that time
    struct access_job *stalled_lookups[STALLED_LOOKUPS_MAX];
    size_t stalled_count;

    // logins.c
    struct map services; // address -> struct service
    size_t asked_service_count;
    uint64_t logins_round;   // counts the rounds of questions
    int64_t logins_deadline; // of the last round; monotonic

    // seats.c
    struct map standbys; // address -> struct standby; only while a new master waits for its seat
    bool is_changing_group;
    int last_group_error;
    unsigned lag_s; // for so long, a folder's roster has lacked a new master

    // settings.c and settings_change.c
    struct rollout *rollout;
    struct timer rollout_timer;
    struct list reporters;          // the requests of masters and services that wait
    struct settings_change *change; // NULL: none is being checked

    // masters.c
    bool is_making_authority;
};

// ---- shell.c ----

int64_t access_now(const struct master_access *s);           // seconds since 1970
const char *access_client_key(const struct http_request *r); // "" without a certificate
// These respond when they return false.
bool access_require_leader(struct master_access *s, struct http_request *r);
// With `is_strict`, a key that the message lacks is refused.
bool access_read_body(struct http_request *r, struct arena *arena,
                      const ProtobufCMessageDescriptor *descriptor, bool is_strict,
                      void *ret_message);
// Stores what the core has changed.
void access_commit(struct master_access *s);
// Commits, and returns the roster as JSON, for an answer by access_respond.
const struct buf *access_newest_roster(struct master_access *s);
// Commits, and responds once all changes so far are durable. It takes the bytes of `json`.
void access_respond(struct master_access *s, struct http_request *r, struct buf *json);
// Responds with an error of the core, and audits it.
void access_refuse(struct http_request *r, const char *object, const struct error *err);

// ---- jobs.c: cryptography on threads ----

// The work for one request. It takes turns on a thread and on the loop.
struct access_job;
typedef void access_step_fn(struct access_job *job);
struct access_job {
    struct master_access *shell;  // not for the thread
    struct http_request *request; // likewise; NULL for the leader's own work
    struct arena *arena;          // holds all that the thread reads
    void *state;                  // of the route, in the arena
    struct pki_authority authority;
    int result; // of the thread
    struct error err;
    struct group_lookup *lookup; // of groups.c

    // Private to jobs.c.
    struct env_work work;
    struct list link, queue_link;
    access_step_fn *on_thread, *then;
    char *peer; // only of an anonymous job
    bool is_running;
    bool is_looking_up; // it runs, but on a thread for users
    struct timer pause;
};

// Responds with 503 and returns NULL if too many wait. Anonymous jobs wait behind all others.
struct access_job *access_job_new(struct master_access *s, struct http_request *r,
                                  bool is_anonymous);
// Lets the job end when its client goes away.
void access_job_follow_client(struct access_job *job);
// `then` runs on the loop. It must run the job again, or end it.
void access_job_run(struct access_job *job, access_step_fn *on_thread, access_step_fn *then);
// The same for a step that asks the name service. If that hangs, no other job waits for it.
void access_job_look_up(struct access_job *job, access_step_fn *on_thread, access_step_fn *then);
void access_job_pause(struct access_job *job, int64_t pause_ns, access_step_fn *then);
// Frees the job, and returns its request for the response.
struct http_request *access_job_end(struct access_job *job);
void access_job_refuse(struct access_job *job, const char *object); // ends it with its `err`
void access_jobs_free(struct master_access *s);

// ---- groups.c ----

// Looks up the user's groups, and enrolls her. `then` finds the result of access_enroll, or an
// earlier error, in the job.
void access_job_enroll(struct access_job *job, const char *user, access_step_fn *then);
void access_tend_groups(struct master_access *s); // reviews the enrolled users; once a second
void access_groups_free(struct master_access *s);

// ---- logins.c ----

// Asks all services for their logins, unless that is under way. Returns the number of the round.
uint64_t access_logins_ask(struct master_access *s);
bool access_logins_are_in(const struct master_access *s, uint64_t round);
// Returns -EEXIST for the name of a login, and -EAGAIN if there are logins that no service has
// told.
int access_logins_check(const struct master_access *s, const char *name, struct error *err);
void access_logins_free(struct master_access *s);

// ---- roster.c ----

void access_roster_open(struct master_access *s);
void access_roster_free(struct master_access *s);

// ---- removals.c ----

void access_put_signed_roster(struct master_access *s, struct buf *out); // as JSON
// For a new leader whose registry is older than its own roster.
void access_repeat_own_removals(struct master_access *s);
// For a new leader, which must not wait for the agents of nodes that the restore has removed.
void access_give_up_removed_agents(struct master_access *s);

// ---- seats.c ----

bool access_takes_masters(const struct master_access *s);
bool access_has_seat(const struct master_access *s, const char *address); // in the masters' group
void access_tend_seats(struct master_access *s); // adds a new master to the group; once a second
void access_seats_free(struct master_access *s);
// Refuses a renewal that would take a master away from an address at which it answers.
int access_check_move(const struct master_access *s, const char *key, const struct pki_hosts *hosts,
                      struct error *err);
// For a new leader, before it takes the stored roster: records where it has reached the masters.
// After `mesos cluster readdress` or a restore, the registry has addresses that would end its
// quorum.
void access_note_addresses(struct master_access *s);

// ---- settings.c ----

void access_settings_open(struct master_access *s);
void access_settings_free(struct master_access *s);
void access_settings_load(struct master_access *s); // gives the core's record to the rollout
void access_settings_store(void *ctx, const Meseta__Settings__Stored *stored); // and commits
void access_settings_tend(struct master_access *s);                            // once a second
void access_settings_judge(const struct master_access *s, struct instant now);
// These two write members of an open object, and no secret.
void access_settings_put(struct master_access *s, struct json_writer *w);
void access_settings_put_one(struct json_writer *w, const Meseta__Settings__Setting *one);
// Writes an object with the values for each daemon of a new machine.
void access_settings_put_first(struct master_access *s, struct json_writer *w, const char *node,
                               bool is_master, bool is_older);

// ---- settings_change.c ----

// Checks and stores the wish's `changes`, and responds. The wish lives in the request's arena.
void access_begin_change(struct master_access *s, struct http_request *r,
                         const Meseta__Access__Settings *wish);
void access_cancel_change(struct master_access *s);

// ---- site.c ----

// For the request of a new master. If its "settings" lack some of the site's, it responds with 412
// and their list, and returns false. A request without that key passes.
bool access_require_settings(struct master_access *s, struct http_request *r);
// Whether the settings or the local flags of mesos-marathon give it logins with passwords.
bool access_services_have_logins(const struct master_access *s);

// ---- masters.c ----

void access_tend_authority(struct master_access *s); // replaces an old one
void access_remove_master(struct master_access *s, struct http_request *r, const char *name);
void access_remove_by_key(struct master_access *s, struct http_request *r, const char *key);
void access_replace(void *ctx, struct http_request *r);

// ---- locking.c ----

void access_locking_open(struct master_access *s);

// ---- admin.c ----

void access_put_cluster_settings(struct master_access *s, struct json_writer *w); // its members
void access_respond_settings(struct master_access *s, struct http_request *r);
void access_finish_removal_by_key(struct master_access *s, struct http_request *r, const char *key,
                                  const Meseta__Access__Authority *next);
void access_finish_removal(struct master_access *s, struct http_request *r, const char *name,
                           const Meseta__Access__Authority *next);

extern const struct api_route access_roster_routes[], access_issue_routes[], access_admin_routes[];
extern const struct api_route access_settings_routes[], access_removal_routes[];

// last_quorum.c: answers the news of a restore. Making it reads a file, and adds the route.
struct last_quorum *last_quorum_new(struct master_server *server);
void last_quorum_free(struct last_quorum *q); // NULL is fine
