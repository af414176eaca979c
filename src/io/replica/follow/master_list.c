// SPDX-License-Identifier: Apache-2.0

#include "replica/follow/master_list.h"

#include <errno.h>
#include <string.h>

#include "base/arena.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/text_file.h"
#include "wire/json_tree.h"

enum { LIST_FILE_SIZE_MAX = 8192 };

bool master_list_has(const struct master_list *list, const struct address *address)
{
    for (size_t i = 0; i < list->count; i++)
        if (address_is_equal(&list->items[i], address))
            return true;
    return false;
}

void master_list_add(struct master_list *list, const struct address *address)
{
    if (list->count < MASTER_LIST_MAX && !master_list_has(list, address))
        list->items[list->count++] = *address;
}

bool master_list_has_tls(const struct master_list *list)
{
    for (size_t i = 0; i < list->count; i++)
        if (list->items[i].is_tls)
            return true;
    return false;
}

void master_list_put(const struct master_list *list, struct buf *out)
{
    for (size_t i = 0; i < list->count; i++) {
        char text[ADDRESS_TEXT_SIZE];
        buf_printf(out, "%s%s", i > 0 ? "," : "", address_text(&list->items[i], text));
    }
}

static int parse_list(const char *text, struct master_list *ret_list, struct error *err)
{
    AUTO_FREE char *copy = mem_strdup(text);
    struct master_list list = {0};
    char *rest = copy;
    for (char *item; (item = strsep(&rest, ",\n")) != NULL;) {
        struct address address;
        item = text_trim(item);
        if (item[0] == '\0')
            continue;
        if (text_starts_with(item, "zk://") || text_starts_with(item, "file://"))
            return error_set(err, -EINVAL, "A list of masters has only addresses, no %.*s URL",
                             (int)strcspn(item, ":") + 3, item);
        int r = address_parse_master(item, &address, err);
        if (r < 0)
            return r;
        if (list.count == MASTER_LIST_MAX)
            return error_set(err, -EINVAL, "The list names more than %d addresses",
                             MASTER_LIST_MAX);
        master_list_add(&list, &address);
    }
    if (list.count == 0)
        return error_set(err, -EINVAL, "Bad address '%s': the host is missing", text);
    *ret_list = list;
    return 0;
}

int master_list_parse(const char *text, struct master_list *ret_list, struct error *err)
{
    if (!text_starts_with(text, "file://"))
        return parse_list(text, ret_list, err);
    AUTO_FREE char *content = NULL;
    int r = text_file_read(text + strlen("file://"), LIST_FILE_SIZE_MAX, &content, err);
    return r < 0 ? error_wrap(err, r, "Cannot read the master's address")
                 : parse_list(content, ret_list, err);
}

// ---- views ----

bool leader_view_leads(const struct leader_view *view)
{
    return view->self[0] != '\0' && strcmp(view->self, view->leader) == 0;
}

// Ids and tags go into logs and URLs, so they are limited to the characters of UUIDs and numbers.
static bool copy_id(const char *text, size_t size, char ret_id[MASTER_ID_SIZE])
{
    static const char allowed[] =
        "0123456789-_.abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
    if (size >= MASTER_ID_SIZE || strspn(text, allowed) < size)
        return false;
    memcpy(ret_id, text, size);
    ret_id[size] = '\0';
    return true;
}

static bool copy_member(const struct json_tree *json, const char *key, char ret_id[MASTER_ID_SIZE])
{
    const char *text = json_tree_text(json, key);
    return copy_id(text, strlen(text), ret_id);
}

int leader_view_parse(const char *json, size_t size, struct leader_view *ret_view,
                      struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(1024, 0);
    struct json_tree *tree;
    struct leader_view view = {0};
    if (size > LEADER_VIEW_SIZE_MAX || json_tree_read(arena, json, size, &tree, NULL) != 0 ||
        !copy_member(tree, "self", view.self) || !copy_member(tree, "leader", view.leader) ||
        !copy_member(tree, "tag", view.tag) || view.self[0] == '\0')
        return error_set(err, -EBADMSG, "its answer is not that of a master");
    view.cluster = cluster_claim_parse(arena_printf(arena, "%s %s", json_tree_text(tree, "cluster"),
                                                    json_tree_text(tree, "former_cluster")));
    JSON_TREE_FOREACH (json_tree_get(tree, "masters"), item) {
        struct address address;
        if (item->type == JSON_TREE_TEXT &&
            address_parse(item->text, ADDRESS_PORT_MASTER, &address, NULL) == 0)
            master_list_add(&view.masters, &address);
    }
    *ret_view = view;
    return 0;
}

void leader_view_from_redirect(const struct address *sender, const char *location,
                               struct leader_view *ret_view)
{
    struct address leader;
    *ret_view = (struct leader_view){0};
    address_text(sender, ret_view->self);
    if (location != NULL && address_parse_location(location, &leader, NULL) == 0) {
        address_text(&leader, ret_view->leader);
        master_list_add(&ret_view->masters, &leader);
    }
}

int leader_view_from_header(const char *value, struct leader_view *ret_view)
{
    struct leader_view view = {0};
    size_t size = strcspn(value, " ");
    if (size == 0 || !copy_id(value, size, view.self) ||
        parse_list(value + size, &view.masters, NULL) < 0)
        return -EBADMSG;
    memcpy(view.leader, view.self, sizeof(view.leader));
    *ret_view = view;
    return 0;
}
