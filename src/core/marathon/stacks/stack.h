// SPDX-License-Identifier: Apache-2.0
//
// A *stack* is the apps of one group that have a stack's label: its *services*. Each change of the
// stack is a numbered *release*. At most one release is *pending*, and it is the newest. The newest
// one that was applied is *active*.
//
// A release that has changed a definition or a digest has *content*. The newest such release is
// *current*, and its content is the services themselves. It gets a copy of them when it is
// replaced. It is *good* once that content has been seen ready, also by a later restart or start.

#pragma once

#include "marathon/apps/change.h"
#include "marathon/stacks/stacks.h"

enum release_action {
    ACTION_DEPLOY,
    ACTION_ROLLBACK,
    ACTION_EDIT, // a service was changed by another route
    ACTION_RESTART,
    ACTION_STOP,
    ACTION_START,
    ACTION_DELETE,
    ACTION_COUNT,
};

enum release_state { // release.c has the moves
    RELEASE_RESOLVING,
    RELEASE_WAITING,
    RELEASE_DEPLOYING,
    RELEASE_SUCCEEDED,
    RELEASE_FAILED,
    RELEASE_SUPERSEDED,
    RELEASE_REFUSED,
    RELEASE_STATE_COUNT,
};

extern const char *const release_action_names[ACTION_COUNT];
extern const char *const release_state_names[RELEASE_STATE_COUNT];

enum { WATCH_DEFAULT = -1 };

// Lists and objects are never NULL, unless their comment says so.
struct release {
    struct arena *arena; // has this struct, and all that it points to
    struct stack *stack;
    struct list link; // in its stack, the newest first
    int64_t number;
    enum release_action action;
    enum release_state state;
    int64_t version;  // ms: of its deployment, or else of its request
    int64_t begun_at; // ms: the same, or earlier if the clock was set back. Not stored
    int64_t ended_at; // ms; 0: it has not ended

    // The request, which is made again when the release is applied.
    const char *author; // the login; NULL: none
    enum marathon_rights rights;
    const char *user;    // as in struct marathon_request
    const char *query;   // may be NULL
    char *body;          // from mem_alloc; only of a pending deploy, else NULL
    const char *message; // may be NULL
    bool rolls_back;     // if it fails
    int64_t watch_ms;    // or WATCH_DEFAULT
    int64_t restores;    // of a rollback: the number of its target
    bool is_automatic;   // a rollback that the failure of the active release has caused

    struct json_tree *lookups; // image -> enum image_need
    struct json_tree *digests; // image -> what its tag stands for, by those lookups
    struct json_tree *kept;    // the ids of the services that a deploy leaves as they are
    struct json_tree *numbers; // what the services had before: id -> {instances, beforeStop}
    struct json_tree *volumes; // the names of those that a delete removes

    // What has become of it.
    const char *deployment;    // its id, or "" if that is not known; NULL: it was not applied
    bool has_changed;          // an app, in any way
    struct json_tree *changes; // [{service, change}]; a release with content has some
    bool is_good;
    bool is_excused; // another service was out since its success, so crashes fail it no more
    const char *reason, *service;          // of a failure or a refusal; may be NULL
    int64_t superseded_by, rolled_back_by; // numbers; 0: none
    struct json_tree *notes, *warnings;    // texts

    const char *content;       // as content_capture returns it; NULL: it has none, or is current
    struct json_tree *images;  // of that: name -> digest
    struct json_tree *uploads; // of that, or of a pending deploy: the secrets' names, as keys
};

struct stack {
    struct marathon *marathon;
    char *id;
    char *user;          // of its services; NULL: they name none
    char *own_volumes;   // a JSON list of the mounted ones that a deploy has not called external
    struct map services; // id -> struct app, also the removed ones that are ending
    struct list releases;
    struct lookups *lookups; // images.c; NULL: none are under way
    bool is_trimmed;         // since its releases last changed
    struct list touched;     // in the list of struct stacks
    struct timer timer;      // touches it
};

struct stacks {
    struct map by_id;
    struct list touched;
};

// Leaves out the removed ones. `break` does not end it.
#define SERVICES_FOREACH(s, one)                                                                   \
    MAP_FOREACH (&(s)->services, one##_entry_)                                                     \
        for (struct app *one = one##_entry_->value; one != NULL && !one->is_removed; one = NULL)
#define RELEASES_FOREACH(s, r) LIST_FOREACH (&(s)->releases, struct release, link, r)

// ---- stack.c ----
struct stack *stack_find(const struct marathon *m, const char *id); // or NULL
struct stack *stack_open(struct marathon *m, const char *id);       // makes it if need be
void stack_free(struct stack *s);
void stack_touch(struct stack *s);               // it is advanced in this step
void stack_wake_in(struct stack *s, int64_t ms); // or that much later
void stack_add_service(struct stack *s, struct app *app);
bool stack_has_services(const struct stack *s); // that are not removed
void stack_trim(struct stack *s);               // drops the releases beyond the limits
// Each of these may return NULL.
struct release *stack_newest(const struct stack *s);
struct release *stack_pending(const struct stack *s);
struct release *stack_active(const struct stack *s);
struct release *stack_current(const struct stack *s);
struct release *stack_find_release(const struct stack *s, int64_t number);

// Makes a release that is in no list yet. A `number` of 0 stands for the next one.
struct release *release_new(struct stack *s, enum release_action action, int64_t number);
void release_free(struct release *r);
void release_keep(const struct release *r); // has it written at the end of the step
bool release_has_content(const struct release *r);

// ---- content.c ----
// Returns {ID: {"definition", "version", "configured", "digest", "stepDone"}} for the services.
char *content_capture(const struct stack *s, struct arena *arena);
// Members of struct change_listener.
void stacks_list_versions(const struct marathon *m, const char *id, int64_t before,
                          struct json_tree *versions, struct arena *arena);
const char *stacks_find_content(const struct marathon *m, const char *id, int64_t version,
                                struct arena *arena);
void release_set_content(struct release *r, const char *content); // also `images` and `uploads`
void content_add_uploads(const Marathon__App *definition, struct arena *arena,
                         struct json_tree *uploads);
const char *service_digest(const struct app *app); // NULL: none is known, or it has no tag
bool service_differs(const struct app *app, const Marathon__App *definition, const char *digest);
// Whether a content, as JSON, has the service as it is now.
bool content_has(const struct json_tree *content, const struct app *app);
// Returns the release that `mesos app rollback` returns to, or NULL.
struct release *stack_find_rollback(const struct stack *s);
struct release *stack_last_good(const struct stack *s); // or NULL
// Returns the names of the files that must stay, as keys.
struct json_tree *stack_list_uploads(const struct stack *s, struct arena *arena);
// Returns the names of the mounted volumes that exist: its own, or the others.
struct json_tree *stack_list_volumes(const struct stack *s, bool are_own, struct arena *arena);
// Notes which volumes are the stack's own, after the deploy `r` was applied with that request.
void stack_claim_volumes(const struct release *r, const struct json_tree *request);

// ---- plan.c ----
bool service_has_number(const struct app *app); // it is no step, and no app on every node
struct json_tree *stack_list_numbers(const struct stack *s, struct arena *arena);
// Plans what the request asks of the stack, and makes that change unless `set->is_dry`. The caller
// sets only that member. Returns false after it has set an error response.
bool release_plan(struct rest_call *c, struct release *r, struct change_set *set);

// ---- images.c ----
enum image_need {
    IMAGE_CHECKED,   // its name is new to the stack, and must exist
    IMAGE_PERMITTED, // likewise, but it may come later
    IMAGE_WANTED,    // a service that names it starts anew; a failure keeps the digest
    IMAGE_REQUIRED,  // a failure ends the release
};
// Sets `lookups` for a deploy with that request, whose planned changes are `set`.
void images_choose(struct release *r, const struct json_tree *request,
                   const struct change_set *set);
// Starts the lookups that are missing. Returns true when all have ended, or have had their time.
bool images_look_up(const struct release *r);
// Then sets `digests`. Returns false after it has refused the release.
bool images_conclude(struct rest_call *c, struct release *r);
void images_forget(struct stack *s);

// ---- verdict.c ----
struct terms {
    int64_t since;    // the version of the change
    int64_t begun_at; // ms: when it was made, by the present clock
    int64_t watch_ms; // or WATCH_DEFAULT
    bool is_alone;    // the change is of this one service
    bool has_changed; // something
    bool may_wait;    // for another service that is starting, so its first crashes prove nothing
};
struct verdict {
    enum { VERDICT_READY, VERDICT_PENDING, VERDICT_FAILED } kind;
    const char *reason;  // of a failure; in the arena
    const char *service; // that has failed
    int64_t look_ms;     // if it is pending: it may change so much later, without a touch
};
struct verdict service_judge(struct app *app, const struct terms *terms, struct arena *arena);
struct verdict release_judge(const struct release *r, struct arena *arena);
// Whether a success of `r` shows that the current content is good.
bool release_proves(const struct release *r);
// Returns a service that has only crashed since the current content came, or NULL.
const struct app *stack_find_crashed(const struct stack *s, bool must_loop);
// Likewise, but only if that fails the active release, which has succeeded. It may excuse that.
const struct app *stack_find_late_crash(struct stack *s, bool must_loop);

// ---- release.c ----
// Makes `r` the pending release in place of another, and advances the stack.
void release_submit(struct release *r);
// Members of struct change_listener.
void stacks_note_change(struct marathon *m, const struct change_set *set,
                        const struct deployment *d);
void stacks_note_app(struct app *app);
void stacks_note_freed(struct app *app);

// ---- show.c ----
void show_release(const struct release *r, bool is_whole, struct json_writer *w);
void show_stack(struct rest_call *c, const struct stack *s, size_t releases_max,
                struct json_writer *w);
void event_release(const struct release *r);
