// SPDX-License-Identifier: Apache-2.0
//
// The offers that an app could not use in its last round, for /v2/queue?embed=lastUnusedOffers.
// Many apps may refuse the same offer, so they share its JSON text.

#include "marathon/instances/fleet.h"
#include "marathon/instances/queue.h"

enum { UNUSED_MAX = 100 }; // per app

struct offer_text {
    size_t users;
    char *json;
};

struct unused_offer {
    struct offer_text *text;
    enum why why;
};

// ---- an offer as JSON ----

static void put_ranges(struct json_writer *w, const Mesos__V1__Value__Ranges *ranges)
{
    DOC_OPEN_ARRAY(w, "ranges");
    for (size_t i = 0; i < ranges->n_range; i++) {
        json_object_open(w);
        JSON_KEY_U64(w, "begin", ranges->range[i]->begin);
        JSON_KEY_U64(w, "end", ranges->range[i]->end);
        json_object_close(w);
    }
    json_array_close(w);
}

static void put_value(struct json_writer *w, const Mesos__V1__Value__Scalar *scalar,
                      const Mesos__V1__Value__Ranges *ranges, const Mesos__V1__Value__Set *set)
{
    if (scalar != NULL)
        JSON_KEY_DOUBLE(w, "scalar", scalar->value);
    if (ranges != NULL)
        put_ranges(w, ranges);
    if (set != NULL)
        doc_put_texts(w, "set", set->item, set->n_item);
}

static void put_offer(struct json_writer *w, const Mesos__V1__Offer *offer)
{
    json_object_open(w);
    JSON_KEY_STRING(w, "id", offer->id->value);
    JSON_KEY_STRING(w, "hostname", offer->hostname);
    JSON_KEY_STRING(w, "agentId", offer->agent_id->value);
    DOC_OPEN_ARRAY(w, "resources");
    for (size_t i = 0; i < offer->n_resources; i++) {
        const Mesos__V1__Resource *r = offer->resources[i];
        const char *role =
            r->n_reservations > 0 ? r->reservations[r->n_reservations - 1]->role : r->role;
        json_object_open(w);
        JSON_KEY_STRING(w, "name", r->name);
        JSON_KEY_STRING(w, "role", role != NULL ? role : "*");
        put_value(w, r->scalar, r->ranges, r->set);
        json_object_close(w);
    }
    json_array_close(w);
    DOC_OPEN_ARRAY(w, "attributes");
    for (size_t i = 0; i < offer->n_attributes; i++) {
        const Mesos__V1__Attribute *a = offer->attributes[i];
        json_object_open(w);
        JSON_KEY_STRING(w, "name", a->name);
        if (a->text != NULL)
            JSON_KEY_STRING(w, "text", a->text->value);
        put_value(w, a->scalar, a->ranges, a->set);
        json_object_close(w);
    }
    json_array_close(w);
    json_object_close(w);
}

struct offer_text *offer_text_drop(struct offer_text *text)
{
    if (text != NULL && --text->users == 0) {
        mem_free(text->json);
        mem_free(text);
    }
    return NULL;
}

// ---- an app's unused offers ----

void unused_note(struct app *app, const Mesos__V1__Offer *offer, struct offer_text **text,
                 enum why why)
{
    if (why == WHY_NOT || app->unused_count == UNUSED_MAX || !app->owner->shows_unused_offers)
        return;
    if (*text == NULL) {
        AUTO_BUF struct buf json = BUF_INIT;
        struct json_writer w;
        json_begin(&w, &json);
        put_offer(&w, offer);
        *text = mem_zalloc(sizeof(**text));
        (*text)->users = 1;
        (*text)->json = buf_take(&json);
    }
    (*text)->users++;
    if (app->unused == NULL)
        app->unused = mem_calloc(UNUSED_MAX, sizeof(*app->unused));
    app->unused[app->unused_count++] = (struct unused_offer){.text = *text, .why = why};
}

void unused_clear(struct app *app)
{
    for (size_t i = 0; i < app->unused_count; i++)
        offer_text_drop(app->unused[i].text);
    mem_free(TAKE_PTR(app->unused));
    app->unused_count = 0;
}

static const char *const why_names[WHY_COUNT] = {
    [WHY_ROLE] = "UnfulfilledRole",
    [WHY_CONSTRAINT] = "UnfulfilledConstraint",
    [WHY_RESERVATION] = "NoCorrespondingReservationFound",
    [WHY_MAINTENANCE] = "AgentMaintenance",
    [WHY_CPUS] = "InsufficientCpus",
    [WHY_MEMORY] = "InsufficientMemory",
    [WHY_DISK] = "InsufficientDisk",
    [WHY_GPUS] = "InsufficientGpus",
    [WHY_PORTS] = "InsufficientPorts",
    [WHY_SCARCE] = "DeclinedScarceResources",
};

const char *why_name(enum why why)
{
    return why_names[why];
}

void show_unused(const struct app *app, struct json_writer *w)
{
    DOC_OPEN_ARRAY(w, "lastUnusedOffers");
    for (size_t i = 0; i < app->unused_count; i++) {
        const struct unused_offer *one = &app->unused[i];
        json_object_open(w);
        DOC_KEY_RAW(w, "offer", one->text->json);
        DOC_OPEN_ARRAY(w, "reason");
        json_string(w, why_name(one->why));
        json_array_close(w);
        show_time(w, "timestamp", app->last_unused_at);
        json_object_close(w);
    }
    json_array_close(w);
}
