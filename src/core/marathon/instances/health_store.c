// SPDX-License-Identifier: Apache-2.0
//
// The stored results of an instance's health checks. They let a new leader show at once what the
// former one knew. A result is written when it turns good or bad, not after each probe.

#include <string.h>

#include "base/utf8.h"
#include "marathon/instances/doubt.h"
#include "marathon/instances/fleet.h"

enum { CAUSE_SIZE_MAX = 300 };

void health_put(struct json_writer *w, enum health health)
{
    if (health != HEALTH_UNKNOWN)
        JSON_KEY_BOOL(w, "alive", health == HEALTH_GOOD);
}

enum health health_read(const struct json_tree *json)
{
    if (json_tree_get(json, "alive")->type != JSON_TREE_BOOL)
        return HEALTH_UNKNOWN;
    return json_tree_is_true(json, "alive") ? HEALTH_GOOD : HEALTH_BAD;
}

static void put_result(const struct check_result *result, struct json_writer *w)
{
    json_object_open(w);
    health_put(w, result->health);
    if (result->first_success != 0) {
        JSON_KEY_I64(w, "first", result->first_success);
        JSON_KEY_I64(w, "last", result->last_success);
    }
    if (result->last_failure != 0)
        JSON_KEY_I64(w, "failed", result->last_failure);
    if (result->cause != NULL) {
        JSON_KEY(w, "cause");
        json_string_n(w, result->cause,
                      utf8_whole_size(result->cause, strnlen(result->cause, CAUSE_SIZE_MAX)));
    }
    json_object_close(w);
}

void health_store(const struct instance *i, struct json_writer *w)
{
    if (i->is_condemned)
        JSON_KEY_BOOL(w, "condemned", true);
    if (health_count_checks(i) == 0)
        return;
    DOC_OPEN_ARRAY(w, "health");
    for (size_t at = 0; at < health_count_checks(i); at++) {
        struct check_result result = health_get_result(i, at);
        put_result(&result, w);
    }
    json_array_close(w);
}

void health_restore(struct instance *i, const struct json_tree *stored)
{
    const struct json_tree *list = json_tree_get(stored, "health");
    size_t at = 0;
    i->is_condemned = json_tree_is_true(stored, "condemned");
    if (list->count != health_count_checks(i))
        return;
    JSON_TREE_FOREACH (list, one) {
        struct check_result result = {
            .health = health_read(one),
            .first_success = json_tree_integer(one, "first"),
            .last_success = json_tree_integer(one, "last"),
            .last_failure = json_tree_integer(one, "failed"),
            .cause = doc_filled(json_tree_text(one, "cause")),
        };
        health_set_result(i, at++, &result);
        if (result.health == HEALTH_BAD && result.first_success != 0)
            doubt_note_kill(i->app); // the former leader may have killed another as a test
    }
}
