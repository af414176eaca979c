// SPDX-License-Identifier: Apache-2.0
//
// Finds the node that each trouble concerns, and the trouble that causes it. An outage is a daemon
// that does not answer. A node's first outage, in the order of `outages`, is the cause of its other
// daemons' outages, and of the troubles that the node's loss explains. A cause has no cause itself.
// On a node without an outage, a closed port is the cause of its volumes' failed backups.

#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "model/trouble_set.h"

static const enum trouble_kind outages[] = {
    TROUBLE_AGENT_UNREACHABLE,     TROUBLE_AGENT_DISCONNECTED,   TROUBLE_AGENT_SUPERSEDED,
    TROUBLE_MASTER_DOWN,           TROUBLE_MASTER_LEFT_ELECTION, TROUBLE_SERVICE_DOWN,
    TROUBLE_SERVICE_LEFT_ELECTION,
};

bool trouble_is_outage(enum trouble_kind kind)
{
    for (size_t i = 0; i < ARRAY_COUNT(outages); i++)
        if (outages[i] == kind)
            return true;
    return false;
}

// Whether the kind's subject is a node or a daemon, and that node's loss would explain it.
static bool follows_outage(enum trouble_kind kind)
{
    return trouble_is_outage(kind) || kind == TROUBLE_MASTER_UNREPORTED ||
           kind == TROUBLE_SERVICE_STANDBY_UNREPORTED || kind == TROUBLE_BACKUP_OVERDUE ||
           kind == TROUBLE_SETTINGS_NOT_APPLIED || kind == TROUBLE_AGENT_FLAPS;
}

static void replace_text(char **place, const char *text)
{
    if (text_is_equal(*place, text))
        return;
    mem_free(*place);
    *place = text != NULL ? mem_strdup(text) : NULL;
}

struct search {
    trouble_name_node_fn *name_node;
    void *ctx;
    struct map causes; // node -> struct trouble_entry, its first outage, or else its closed port
};

static void find_node(void *ctx, struct trouble_entry *e)
{
    const struct search *s = ctx;
    const struct trouble *trouble = &e->facts;
    bool is_of_node = trouble_is_of_part(trouble->kind, "agent") ||
                      trouble_is_of_part(trouble->kind, "machine") || follows_outage(trouble->kind);
    const char *port = strrchr(trouble->subject, ':');
    e->worst = trouble_row(trouble->kind)->severity;
    e->is_urgent = e->worst == TROUBLE_IS_CRITICAL && trouble->kind != TROUBLE_APP_VOLUME_AWAY &&
                   trouble->kind != TROUBLE_APP_DOWN_AGENT_CLOSED;
    if (trouble->node != NULL || !is_of_node) {
        replace_text(&e->node, trouble->node);
    } else if (port == NULL) {
        replace_text(&e->node, trouble->subject);
    } else {
        AUTO_FREE char *host = mem_strndup(trouble->subject, (size_t)(port - trouble->subject));
        const char *name = s->name_node(s->ctx, host);
        replace_text(&e->node, name != NULL ? name : host);
    }
}

// Returns the node of the first shown trouble of that kind, or NULL.
static const char *find_first_node(const struct troubles *set, enum trouble_kind kind)
{
    LIST_FOREACH (&set->kinds[kind].shown, struct trouble_entry, by_kind, e)
        return e->node;
    return NULL;
}

static void find_cause(void *ctx, struct trouble_entry *e)
{
    const struct search *s = ctx;
    enum trouble_kind kind = e->facts.kind;
    const char *node = follows_outage(kind) || e->facts.node != NULL ? e->node : NULL;
    if (kind == TROUBLE_NO_QUORUM_MARGIN)
        node = find_first_node(e->set, TROUBLE_MASTER_DOWN);
    if (kind == TROUBLE_SERVICE_NO_MARGIN)
        node = find_first_node(e->set, TROUBLE_SERVICE_DOWN);
    struct trouble_entry *cause = node != NULL ? map_get(&s->causes, node) : NULL;
    if (cause != NULL && !trouble_is_outage(cause->facts.kind) &&
        kind != TROUBLE_VOLUME_BACKUP_FAILED)
        cause = NULL;
    // Two agents of one node are two troubles, and so are two masters.
    if (cause != NULL && trouble_is_outage(kind) &&
        trouble_is_of_part(kind, trouble_row(cause->facts.kind)->part))
        cause = NULL;
    replace_text(&e->cause, cause != NULL ? cause->id : NULL);
    if (cause == NULL || list_is_empty(&e->by_kind))
        return;
    if (e->worst < cause->worst)
        cause->worst = e->worst;
    cause->is_urgent |= e->is_urgent;
}

void troubles_find_causes(struct troubles *set, trouble_name_node_fn *name_node, void *ctx)
{
    struct search s = {.name_node = name_node, .ctx = ctx};
    troubles_walk(set, find_node, &s);
    for (size_t i = 0; i < ARRAY_COUNT(outages); i++)
        LIST_FOREACH (&set->kinds[outages[i]].shown, struct trouble_entry, by_kind, e)
            if (e->facts.user == NULL && !map_has(&s.causes, e->node))
                map_add_borrowed(&s.causes, e->node, e);
    LIST_FOREACH (&set->kinds[TROUBLE_AGENT_PORT_CLOSED].shown, struct trouble_entry, by_kind, e)
        if (!map_has(&s.causes, e->node))
            map_add_borrowed(&s.causes, e->node, e);
    troubles_walk(set, find_cause, &s);
    map_free(&s.causes);
}
