// SPDX-License-Identifier: Apache-2.0

#include "container/oci/accounts.h"

#include <stdbool.h>
#include <string.h>

enum { FIELD_NAME, FIELD_ID = 2, FIELD_GID = 3, FIELD_MEMBERS = 3, FIELD_HOME = 5, FIELD_COUNT };

// Returns the text before the next `separator`, and takes both off `rest`.
static struct oci_text cut(struct oci_text *rest, char separator)
{
    const char *end = rest->size > 0 ? memchr(rest->data, separator, rest->size) : NULL;
    struct oci_text part = {rest->data, end != NULL ? (size_t)(end - rest->data) : rest->size};
    *rest = end != NULL ? (struct oci_text){end + 1, rest->size - part.size - 1}
                        : (struct oci_text){"", 0};
    return part;
}

static bool is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\r';
}

// Takes the next entry off `file`. Missing fields are empty.
static bool read_entry(struct oci_text *file, struct oci_text fields[FIELD_COUNT])
{
    while (file->size > 0) {
        struct oci_text line = cut(file, '\n');
        while (line.size > 0 && is_blank(line.data[0]))
            line = (struct oci_text){line.data + 1, line.size - 1};
        while (line.size > 0 && is_blank(line.data[line.size - 1]))
            line.size--;
        if (line.size == 0 || line.data[0] == '#')
            continue;
        for (size_t i = 0; i < FIELD_COUNT; i++)
            fields[i] = cut(&line, ':');
        return true;
    }
    return false;
}

// Parses an id. Every number that is too large gives OCI_ID_COUNT.
static bool read_id(struct oci_text text, uint32_t *ret_id)
{
    uint32_t id = 0;
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] < '0' || text.data[i] > '9')
            return false;
        id = id * 10 + (uint32_t)(text.data[i] - '0');
        id = id < OCI_ID_COUNT ? id : OCI_ID_COUNT;
    }
    if (text.size > 0)
        *ret_id = id;
    return text.size > 0;
}

static bool are_equal(struct oci_text a, struct oci_text b)
{
    return a.size == b.size && a.size > 0 && memcmp(a.data, b.data, a.size) == 0;
}

// Finds the first entry with that name or number. `*ret_id` is also set for a number without one.
static bool find_entry(struct oci_text file, struct oci_text wanted,
                       struct oci_text fields[FIELD_COUNT], uint32_t *ret_id)
{
    bool is_number = read_id(wanted, ret_id);
    uint32_t id;
    while (read_entry(&file, fields)) {
        if (read_id(fields[FIELD_ID], &id) &&
            (is_number ? id == *ret_id : are_equal(fields[FIELD_NAME], wanted))) {
            *ret_id = id;
            return true;
        }
    }
    return false;
}

static void add_group(struct oci_account *account, uint32_t gid)
{
    for (size_t i = 0; i < account->group_count; i++)
        if (account->groups[i] == gid)
            return;
    if (gid < OCI_ID_COUNT && account->group_count < OCI_GROUPS_MAX)
        account->groups[account->group_count++] = gid;
}

static void add_memberships(struct oci_account *account, struct oci_text file, struct oci_text name)
{
    struct oci_text fields[FIELD_COUNT];
    uint32_t gid;
    while (read_entry(&file, fields))
        while (fields[FIELD_MEMBERS].size > 0)
            if (are_equal(cut(&fields[FIELD_MEMBERS], ','), name) &&
                read_id(fields[FIELD_ID], &gid))
                add_group(account, gid);
}

enum oci_account_result oci_account_find(const char *wanted, struct oci_text passwd,
                                         struct oci_text group, struct oci_account *ret_account)
{
    struct oci_text rest = {wanted, strlen(wanted)}, user[FIELD_COUNT], fields[FIELD_COUNT];
    struct oci_text user_part = cut(&rest, ':'), group_part = cut(&rest, ':');
    struct oci_account account = {.home = "/"};
    if (user_part.size == 0)
        user_part = (struct oci_text){"0", 1};
    bool has_entry = find_entry(passwd, user_part, user, &account.uid);
    if (!has_entry && !read_id(user_part, &account.uid))
        return OCI_ACCOUNT_NO_USER;
    if (has_entry)
        (void)read_id(user[FIELD_GID], &account.gid);
    if (has_entry && user[FIELD_HOME].size > 0 && user[FIELD_HOME].size < sizeof(account.home))
        memcpy(account.home, user[FIELD_HOME].data, user[FIELD_HOME].size);
    if (group_part.size > 0 && !find_entry(group, group_part, fields, &account.gid) &&
        !read_id(group_part, &account.gid))
        return OCI_ACCOUNT_NO_GROUP;
    if (account.uid >= OCI_ID_COUNT || account.gid >= OCI_ID_COUNT)
        return OCI_ACCOUNT_LARGE_ID;
    add_group(&account, account.gid);
    if (has_entry && group_part.size == 0)
        add_memberships(&account, group, user[FIELD_NAME]);
    *ret_account = account;
    return OCI_ACCOUNT_FOUND;
}
