// SPDX-License-Identifier: Apache-2.0

#include "model/node_name.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>
#include <strings.h>

#include "base/buf.h"
#include "base/text.h"

#define DIGITS "0123456789"
enum { SURE_PREFIX_SIZE = 8 };

// ---- a node's names ----

const char *node_name_find(Mesos__V1__Attribute *const *attributes, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (attributes[i]->text != NULL && strcmp(attributes[i]->name, NODE_NAME_ATTRIBUTE) == 0)
            return attributes[i]->text->value;
    return NULL;
}

const char *node_name_of_agent(const Mesos__V1__AgentInfo *info)
{
    const char *name = node_name_find(info->attributes, info->n_attributes);
    return name != NULL ? name : info->hostname;
}

const char *node_name_of_offer(const Mesos__V1__Offer *offer)
{
    const char *name = node_name_find(offer->attributes, offer->n_attributes);
    return name != NULL ? name : offer->hostname;
}

struct node_names node_names_of_agent(const Mesos__V1__AgentInfo *info, const char *pid)
{
    return (struct node_names){.name = node_name_of_agent(info),
                               .hostname = info->hostname,
                               .address = pid,
                               .id = info->id != NULL ? info->id->value : NULL};
}

struct node_names node_names_of_offer(const Mesos__V1__Offer *offer)
{
    return (struct node_names){.name = node_name_of_offer(offer),
                               .hostname = offer->hostname,
                               .address = offer->url != NULL ? offer->url->address->ip : NULL,
                               .id = offer->agent_id->value};
}

static const char *name_of(const struct node_names *names)
{
    if (names->name != NULL)
        return names->name;
    return names->hostname != NULL ? names->hostname : "";
}

// ---- how well a word fits ----

// Whether `word` is the first labels of `host`. "10" is not a short form of "10.0.0.7".
static bool is_short_for(const char *word, const char *host)
{
    size_t size = strlen(word);
    if (host == NULL || strspn(word, DIGITS ".") == size)
        return false;
    return strncasecmp(word, host, size) == 0 && host[size] == '.';
}

bool node_hosts_are_same(const char *a, const char *b)
{
    if (a == NULL || b == NULL)
        return false;
    if (strchr(a, '.') == NULL && is_short_for(a, b))
        return true;
    return text_is_equal_nocase(a, b) || (strchr(b, '.') == NULL && is_short_for(b, a));
}

static bool is_address_of(const char *word, const char *address)
{
    if (address == NULL)
        return false;
    const char *at = strchr(address, '@');
    address = at != NULL ? at + 1 : address;
    if (text_is_equal_nocase(word, address))
        return true;
    bool has_brackets = address[0] == '[';
    if (!has_brackets && strchr(address, ':') != strrchr(address, ':'))
        return false; // an IPv6 address without a port
    const char *ip = address + has_brackets;
    size_t size = strcspn(ip, has_brackets ? "]" : ":");
    return strlen(word) == size && strncasecmp(word, ip, size) == 0;
}

static enum node_fit fit_id_part(const char *word, const char *id)
{
    size_t size = strlen(word), id_size = id != NULL ? strlen(id) : 0;
    if (size >= id_size)
        return NODE_FIT_NONE;
    if (id[id_size - size - 1] == '-' && strcmp(id + id_size - size, word) == 0)
        return NODE_FIT_ID_PART;
    // "…-S1" is no start of "…-S10". It is the whole id of another agent.
    bool cuts_number =
        isdigit((unsigned char)id[size - 1]) && size + strspn(id + size, DIGITS) == id_size;
    if (cuts_number || !text_starts_with(id, word))
        return NODE_FIT_NONE;
    return size >= SURE_PREFIX_SIZE ? NODE_FIT_ID_PART : NODE_FIT_GUESS;
}

static bool is_last_part_of_an_id(const char *word)
{
    return word[0] == 'S' && word[1] != '\0' && word[1 + strspn(word + 1, DIGITS)] == '\0';
}

enum node_fit node_fit_of(const char *word, const struct node_names *names)
{
    if (word[0] == '\0')
        return NODE_FIT_NONE;
    if (text_is_equal(word, names->id))
        return NODE_FIT_ID;
    // Scripts write "S3" for an agent, so a node that joins under that name does not take the word.
    bool may_be_name = !is_last_part_of_an_id(word);
    if (may_be_name && strcmp(word, name_of(names)) == 0)
        return NODE_FIT_NAME;
    if (text_is_equal(word, names->hostname))
        return NODE_FIT_HOSTNAME;
    if ((may_be_name && text_is_equal_nocase(word, names->name)) ||
        text_is_equal_nocase(word, names->hostname))
        return NODE_FIT_CAPITALS;
    if (is_address_of(word, names->address))
        return NODE_FIT_ADDRESS;
    if (may_be_name && (is_short_for(word, names->name) || is_short_for(word, names->hostname)))
        return NODE_FIT_SHORT;
    return fit_id_part(word, names->id);
}

// ---- the search ----

static bool is_candidate(const struct node_search *search, const struct node_names *names)
{
    for (size_t i = 0; i < search->count && i < NODE_CANDIDATES_MAX; i++)
        if (strcmp(name_of(&search->candidates[i]), name_of(names)) == 0)
            return true;
    return false;
}

void node_search_offer(struct node_search *search, const struct node_names *names, void *value)
{
    enum node_fit fit = node_fit_of(search->word, names);
    if (fit < search->fit || fit < (search->takes_guesses ? NODE_FIT_GUESS : NODE_FIT_ID_PART))
        return;
    if (fit > search->fit) {
        search->fit = fit;
        search->count = 0;
        search->found = value;
    }
    if (!search->wants_agent && is_candidate(search, names))
        return;
    if (search->count < NODE_CANDIDATES_MAX)
        search->candidates[search->count] = *names;
    search->count++;
}

int node_search_end(const struct node_search *search, struct error *err)
{
    const char *usual = search->wants_agent ? "agent" : "node";
    const char *noun = search->noun != NULL ? search->noun : usual;
    if (search->count == 0)
        return error_set(err, -ENOENT, "There is no %s '%s'", noun, search->word);
    if (search->count == 1)
        return 0;
    AUTO_BUF struct buf list = BUF_INIT;
    for (size_t i = 0; i < search->count && i < NODE_CANDIDATES_MAX; i++) {
        const struct node_names *one = &search->candidates[i];
        buf_puts(&list, i > 0 ? ", " : "");
        if (search->wants_agent && one->id != NULL)
            buf_printf(&list, name_of(one)[0] != '\0' ? "%s (%s)" : "%s%s", one->id, name_of(one));
        else
            buf_puts(&list, name_of(one));
    }
    if (search->count > NODE_CANDIDATES_MAX)
        buf_printf(&list, " and %zu more", search->count - NODE_CANDIDATES_MAX);
    return error_set(err, -ENOTUNIQ, "'%s' could be %zu %ss: %s", search->word, search->count, noun,
                     list.data);
}

bool node_search_has(const struct node_search *search, const struct node_names *names)
{
    return search->count > 0 && node_fit_of(search->word, names) == search->fit;
}
