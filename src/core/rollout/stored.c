// SPDX-License-Identifier: Apache-2.0

#include "rollout/stored.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/text.h"
#include "wire/wire.h"

const char *const settings_daemon_names[SETTINGS_DAEMON_COUNT] = {"master", "marathon", "agent"};

int settings_find_daemon(const char *name)
{
    for (int i = 0; i < SETTINGS_DAEMON_COUNT; i++)
        if (text_is_equal(name, settings_daemon_names[i]))
            return i;
    return -1;
}

// ---- reading ----

static Meseta__Settings__Setting *find_setting(const Meseta__Settings__Stored *stored,
                                               const char *daemon, const char *name,
                                               const char *node)
{
    for (size_t i = 0; i < stored->n_settings; i++) {
        Meseta__Settings__Setting *one = stored->settings[i];
        if (text_is_equal(one->node, node) && strcmp(one->name, name) == 0 &&
            strcmp(one->daemon, daemon) == 0)
            return one;
    }
    return NULL;
}

static char *value_of(const Meseta__Settings__Setting *one, bool with_trials)
{
    return one->is_trial && !with_trials ? one->former : one->value;
}

// Whether the setting is for that daemon, and no setting of the node hides it.
static bool applies(const Meseta__Settings__Stored *stored, const Meseta__Settings__Setting *one,
                    enum settings_daemon daemon, const char *node, bool with_trials)
{
    if (strcmp(one->daemon, settings_daemon_names[daemon]) != 0)
        return false;
    if (one->node != NULL || node == NULL)
        return text_is_equal(one->node, node);
    const Meseta__Settings__Setting *own = find_setting(stored, one->daemon, one->name, node);
    return own == NULL || value_of(own, with_trials) == NULL;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp((*(Meseta__Settings__Values__Value *const *)a)->name,
                  (*(Meseta__Settings__Values__Value *const *)b)->name);
}

void settings_sort(Meseta__Settings__Values *values)
{
    qsort(values->values, values->n_values, sizeof(*values->values), compare_names);
}

Meseta__Settings__Values *settings_values(struct arena *arena,
                                          const Meseta__Settings__Stored *stored,
                                          enum settings_daemon daemon, const char *node,
                                          bool with_trials)
{
    Meseta__Settings__Values *all =
        WIRE_NEW(arena, Meseta__Settings__Values, meseta__settings__values);
    all->values = arena_calloc(arena, stored->n_settings + 1, sizeof(*all->values));
    for (size_t i = 0; i < stored->n_settings; i++) {
        const Meseta__Settings__Setting *one = stored->settings[i];
        if (value_of(one, with_trials) == NULL || !applies(stored, one, daemon, node, with_trials))
            continue;
        Meseta__Settings__Values__Value *value =
            WIRE_NEW(arena, Meseta__Settings__Values__Value, meseta__settings__values__value);
        value->name = one->name;
        value->value = value_of(one, with_trials);
        all->values[all->n_values++] = value;
    }
    settings_sort(all);
    const Meseta__Settings__Revision *revision = settings_revision(stored, daemon);
    if (revision != NULL) {
        all->has_revision = true;
        all->revision = revision->number;
        all->has_is_forced = all->is_forced = revision->is_forced;
    }
    return all;
}

// This is FNV-1a, over the text and its NUL.
static uint64_t add_to_digest(uint64_t digest, const char *text)
{
    do
        digest = (digest ^ (unsigned char)*text) * UINT64_C(0x100000001b3);
    while (*text++ != '\0');
    return digest;
}

uint64_t settings_digest(const Meseta__Settings__Values *values)
{
    uint64_t digest = UINT64_C(0xcbf29ce484222325);
    for (size_t i = 0; i < values->n_values; i++)
        digest =
            add_to_digest(add_to_digest(digest, values->values[i]->name), values->values[i]->value);
    return digest;
}

const char *settings_find_value(const Meseta__Settings__Values *values, const char *name)
{
    for (size_t i = 0; i < values->n_values; i++)
        if (strcmp(values->values[i]->name, name) == 0)
            return values->values[i]->value;
    return NULL;
}

static Meseta__Settings__Revision *find_revision(const Meseta__Settings__Stored *stored,
                                                 enum settings_daemon daemon)
{
    for (size_t i = 0; i < stored->n_revisions; i++)
        if (strcmp(stored->revisions[i]->daemon, settings_daemon_names[daemon]) == 0)
            return stored->revisions[i];
    return NULL;
}

const Meseta__Settings__Revision *settings_revision(const Meseta__Settings__Stored *stored,
                                                    enum settings_daemon daemon)
{
    return find_revision(stored, daemon);
}

static bool is_trial_of(const Meseta__Settings__Stored *stored,
                        const Meseta__Settings__Setting *one, enum settings_daemon daemon,
                        const char *node)
{
    return one->is_trial && applies(stored, one, daemon, node, true);
}

bool settings_has_trial(const Meseta__Settings__Stored *stored, enum settings_daemon daemon,
                        const char *node)
{
    for (size_t i = 0; i < stored->n_settings; i++)
        if (is_trial_of(stored, stored->settings[i], daemon, node))
            return true;
    return false;
}

int settings_check_size(const Meseta__Settings__Stored *stored, struct error *err)
{
    const void *bytes;
    if (stored->n_settings <= SETTINGS_COUNT_MAX &&
        wire_pack(&stored->base, &bytes) <= SETTINGS_SIZE_MAX)
        return 0;
    return error_set(err, -EINVAL,
                     "A cluster stores at most %d settings, with %d KiB in all. Unset some, or "
                     "give single nodes local flags",
                     SETTINGS_COUNT_MAX, SETTINGS_SIZE_MAX / 1024);
}

// ---- changing ----

// Returns a copy of a list of pointers, with room for one more.
static void *grow_list(struct arena *arena, const void *list, size_t count)
{
    void *copy = arena_calloc(arena, count + 1, sizeof(void *));
    return count > 0 ? memcpy(copy, list, count * sizeof(void *)) : copy;
}

static void end_trial(Meseta__Settings__Setting *one)
{
    one->has_is_trial = one->is_trial = false;
    one->former = NULL;
}

static void drop_unset(Meseta__Settings__Stored *stored)
{
    size_t kept = 0;
    for (size_t i = 0; i < stored->n_settings; i++)
        if (stored->settings[i]->value != NULL || stored->settings[i]->is_trial)
            stored->settings[kept++] = stored->settings[i];
    stored->n_settings = kept;
}

void settings_change(struct arena *arena, Meseta__Settings__Stored *stored,
                     const Meseta__Settings__Setting *change)
{
    Meseta__Settings__Setting *one =
        find_setting(stored, change->daemon, change->name, change->node);
    char *confirmed = one != NULL ? value_of(one, false) : NULL;
    if (one == NULL) {
        one = WIRE_COPY(arena, Meseta__Settings__Setting, change);
        stored->settings = grow_list(arena, stored->settings, stored->n_settings);
        stored->settings[stored->n_settings++] = one;
    }
    one->value = arena_strdup(arena, change->value);
    one->has_is_trial = one->is_trial = true;
    one->former = confirmed;
    if (text_is_equal(one->value, confirmed))
        end_trial(one);
    drop_unset(stored);
}

Meseta__Settings__Revision *settings_revise(struct arena *arena, Meseta__Settings__Stored *stored,
                                            enum settings_daemon daemon, int64_t now_ms)
{
    Meseta__Settings__Revision *revision = find_revision(stored, daemon);
    if (revision == NULL) {
        revision = WIRE_NEW(arena, Meseta__Settings__Revision, meseta__settings__revision);
        revision->daemon = arena_strdup(arena, settings_daemon_names[daemon]);
        stored->revisions = grow_list(arena, stored->revisions, stored->n_revisions);
        stored->revisions[stored->n_revisions++] = revision;
    }
    // The number follows the clock, so that a restored registry does not repeat a number.
    if (++revision->number < (uint64_t)now_ms)
        revision->number = (uint64_t)now_ms;
    revision->has_is_forced = revision->is_forced = false;
    revision->rejection = NULL;
    return revision;
}

static bool is_listed(const char *list, const char *name)
{
    for (const char *at = list; at != NULL && *at != '\0'; at += strspn(at, ", ")) {
        size_t size = strcspn(at, ", ");
        if (size == strlen(name) && memcmp(at, name, size) == 0)
            return true;
        at += size;
    }
    return false;
}

bool settings_confirm(Meseta__Settings__Stored *stored, enum settings_daemon daemon,
                      const char *node, const char *local)
{
    bool has_changed = false;
    for (size_t i = 0; i < stored->n_settings; i++) {
        Meseta__Settings__Setting *one = stored->settings[i];
        if (!is_trial_of(stored, one, daemon, node) || is_listed(local, one->name))
            continue;
        end_trial(one);
        has_changed = true;
    }
    drop_unset(stored);
    return has_changed;
}

// Rolls the same setting back for the other kinds of daemon, whose values may have to agree.
static void take_back_namesakes(Meseta__Settings__Stored *stored,
                                const Meseta__Settings__Setting *failed)
{
    for (enum settings_daemon daemon = 0; daemon < SETTINGS_DAEMON_COUNT; daemon++) {
        Meseta__Settings__Setting *one =
            find_setting(stored, settings_daemon_names[daemon], failed->name, failed->node);
        if (one != NULL && one != failed && one->is_trial &&
            text_is_equal(one->value, failed->value)) {
            one->value = one->former;
            end_trial(one);
        }
    }
}

void settings_take_back(struct arena *arena, Meseta__Settings__Stored *stored,
                        enum settings_daemon daemon, const char *node, const char *why,
                        int64_t now_ms)
{
    AUTO_BUF struct buf names = BUF_INIT;
    // A node's setting that is taken back may uncover another trial, which has not failed.
    bool *has_failed = arena_calloc(arena, stored->n_settings + 1, sizeof(bool));
    for (size_t i = 0; i < stored->n_settings; i++)
        has_failed[i] = is_trial_of(stored, stored->settings[i], daemon, node);
    for (size_t i = 0; i < stored->n_settings; i++) {
        Meseta__Settings__Setting *one = stored->settings[i];
        if (!has_failed[i])
            continue;
        buf_printf(&names, "%s%s", names.size > 0 ? ", " : "", one->name);
        take_back_namesakes(stored, one);
        one->value = one->former;
        end_trial(one);
    }
    drop_unset(stored);
    Meseta__Settings__Revision__Rejection *rejection = WIRE_NEW(
        arena, Meseta__Settings__Revision__Rejection, meseta__settings__revision__rejection);
    rejection->names = arena_strdup(arena, names.size > 0 ? names.data : "");
    rejection->node = arena_strdup(arena, node);
    rejection->why = arena_strdup(arena, why);
    settings_revise(arena, stored, daemon, now_ms)->rejection = rejection;
}

void settings_drop_node(Meseta__Settings__Stored *stored, const char *node)
{
    for (size_t i = 0; i < stored->n_settings; i++) {
        if (text_is_equal(stored->settings[i]->node, node)) {
            stored->settings[i]->value = NULL;
            end_trial(stored->settings[i]);
        }
    }
    drop_unset(stored);
}
