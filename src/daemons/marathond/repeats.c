// SPDX-License-Identifier: Apache-2.0
//
// Remembers the answers to changes that had an Idempotency-Key, so that a repeat changes nothing.
// A browser repeats even a POST by itself, if the connection closes before the answer.

#include <string.h>

#include "base/mem.h"
#include "marathond/internal.h"

// An answer weighs its size, but at least so much that 1,000 fit.
enum { WEIGHT_MAX = 16 << 20, WEIGHT_MIN = WEIGHT_MAX / 1000 };

struct kept_answer {
    struct list link;
    char *name;
    size_t weight;
    struct marathon_answer answer;
};

// What is kept for one login. It is never empty.
struct share {
    struct list link;
    char *login;
    struct list answers; // the oldest first
    size_t weight;
};

struct repeats {
    struct list shares;
    size_t weight;
};

const char *repeats_name(struct http_request *r)
{
    const char *key = http_get_header(r, "Idempotency-Key");
    if (key == NULL || key[0] == '\0')
        return NULL;
    return arena_printf(http_arena(r), "%s\n%s %s", key, http_method(r), http_raw_target(r));
}

static void copy_answer(struct marathon_answer *to, const struct marathon_answer *from)
{
    *to = (struct marathon_answer){.status = from->status, .is_text = from->is_text};
    memcpy(to->deployment, from->deployment, sizeof(to->deployment));
    if (from->body.size > 0)
        buf_append(&to->body, from->body.data, from->body.size);
    if (from->location != NULL)
        to->location = mem_strdup(from->location);
    if (from->warning != NULL)
        to->warning = mem_strdup(from->warning);
}

static struct share *find_share(struct repeats *all, const char *login)
{
    if (all == NULL)
        return NULL;
    LIST_FOREACH (&all->shares, struct share, link, share)
        if (strcmp(share->login, login != NULL ? login : "") == 0)
            return share;
    return NULL;
}

bool repeats_find(struct marathon_server *server, const char *login, const char *name,
                  struct held_answer *held)
{
    struct share *share = find_share(server->repeats, login);
    if (share == NULL)
        return false;
    LIST_FOREACH (&share->answers, struct kept_answer, link, one) {
        if (one->answer.status != 0 && strcmp(one->name, name) == 0) {
            copy_answer(&held->answer, &one->answer);
            held->repeated_run = one->answer.run;
            return true;
        }
    }
    return false;
}

// Drops the oldest answer of the login that holds most, so that nobody pushes out another's few.
static void drop_one(struct repeats *all)
{
    struct share *most = LIST_ENTRY(all->shares.next, struct share, link);
    LIST_FOREACH (&all->shares, struct share, link, share)
        if (share->weight > most->weight)
            most = share;
    struct kept_answer *one = LIST_ENTRY(most->answers.next, struct kept_answer, link);
    all->weight -= one->weight;
    most->weight -= one->weight;
    list_remove(&one->link);
    mem_free(one->name);
    marathon_answer_free(&one->answer);
    mem_free(one);
    if (most->weight == 0) {
        list_remove(&most->link);
        mem_free(most->login);
        mem_free(most);
    }
}

static size_t weigh_answer(const char *name, const struct marathon_answer *answer)
{
    size_t size = strlen(name) + answer->body.size;
    size += answer->location != NULL ? strlen(answer->location) : 0;
    size += answer->warning != NULL ? strlen(answer->warning) : 0;
    return size > WEIGHT_MIN ? size : WEIGHT_MIN;
}

void repeats_keep(struct marathon_server *server, const char *login, const char *name,
                  const struct marathon_answer *answer)
{
    size_t weight = weigh_answer(name, answer);
    if (answer->status >= 300 || answer->is_provisional || weight > WEIGHT_MAX)
        return;
    if (server->repeats == NULL) {
        server->repeats = mem_zalloc(sizeof(*server->repeats));
        list_init(&server->repeats->shares);
    }
    struct repeats *all = server->repeats;
    struct share *share = find_share(all, login);
    if (share == NULL) {
        share = mem_zalloc(sizeof(*share));
        share->login = mem_strdup(login != NULL ? login : "");
        list_init(&share->answers);
        list_append(&all->shares, &share->link);
    }
    struct kept_answer *one = mem_zalloc(sizeof(*one));
    one->name = mem_strdup(name);
    one->weight = weight;
    copy_answer(&one->answer, answer);
    one->answer.run = answer->run;
    list_append(&share->answers, &one->link);
    share->weight += weight;
    all->weight += weight;
    while (all->weight > WEIGHT_MAX)
        drop_one(all);
}

void repeats_forget_run(struct marathon_server *server, uint64_t run)
{
    if (server->repeats == NULL)
        return;
    LIST_FOREACH (&server->repeats->shares, struct share, link, share) {
        LIST_FOREACH (&share->answers, struct kept_answer, link, one)
            if (one->answer.run == run)
                one->answer.status = 0;
    }
}

void repeats_free(struct marathon_server *server)
{
    while (server->repeats != NULL && server->repeats->weight > 0)
        drop_one(server->repeats);
    mem_free(server->repeats);
    server->repeats = NULL;
}
