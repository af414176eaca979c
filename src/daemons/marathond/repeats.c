// SPDX-License-Identifier: Apache-2.0
//
// Remembers the answers to changes that had an Idempotency-Key, so that a repeat changes nothing.
// A browser repeats even a POST by itself, if the connection closes before the answer.

#include <string.h>

#include "base/mem.h"
#include "marathond/internal.h"

enum { REPEATS_MAX = 1000, REPEATS_SIZE_MAX = 16 << 20 };

struct kept_answer {
    char *name;
    struct marathon_answer answer;
};

struct repeats {
    struct kept_answer ring[REPEATS_MAX];
    size_t first, count;
    size_t size; // of all names and bodies
};

const char *repeats_name(struct http_request *r, const char *login)
{
    const char *key = http_get_header(r, "Idempotency-Key");
    if (key == NULL || key[0] == '\0')
        return NULL;
    return arena_printf(http_arena(r), "%s\n%s %s\n%s", key, http_method(r), http_raw_target(r),
                        login != NULL ? login : "");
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

static struct kept_answer *repeat_at(struct repeats *all, size_t i)
{
    return &all->ring[(all->first + i) % REPEATS_MAX];
}

bool repeats_find(struct marathon_server *server, const char *name,
                  struct marathon_answer *ret_answer)
{
    struct repeats *all = server->repeats;
    for (size_t i = 0; all != NULL && i < all->count; i++) {
        const struct kept_answer *one = repeat_at(all, i);
        if (one->answer.status != 0 && strcmp(one->name, name) == 0) {
            copy_answer(ret_answer, &one->answer);
            return true;
        }
    }
    return false;
}

static void drop_oldest(struct repeats *all)
{
    struct kept_answer *one = repeat_at(all, 0);
    all->size -= strlen(one->name) + one->answer.body.size;
    mem_free(one->name);
    marathon_answer_free(&one->answer);
    all->first = (all->first + 1) % REPEATS_MAX;
    all->count--;
}

void repeats_keep(struct marathon_server *server, const char *name,
                  const struct marathon_answer *answer)
{
    if (answer->status >= 300 || answer->is_provisional)
        return;
    if (server->repeats == NULL)
        server->repeats = mem_zalloc(sizeof(*server->repeats));
    struct repeats *all = server->repeats;
    all->size += strlen(name) + answer->body.size;
    while (all->count == REPEATS_MAX || (all->count > 0 && all->size > REPEATS_SIZE_MAX))
        drop_oldest(all);
    struct kept_answer *one = repeat_at(all, all->count++);
    one->name = mem_strdup(name);
    copy_answer(&one->answer, answer);
    one->answer.run = answer->run;
}

void repeats_forget_run(struct marathon_server *server, uint64_t run)
{
    struct repeats *all = server->repeats;
    for (size_t i = 0; all != NULL && i < all->count; i++)
        if (repeat_at(all, i)->answer.run == run)
            repeat_at(all, i)->answer.status = 0;
}

void repeats_free(struct marathon_server *server)
{
    while (server->repeats != NULL && server->repeats->count > 0)
        drop_oldest(server->repeats);
    mem_free(server->repeats);
    server->repeats = NULL;
}
