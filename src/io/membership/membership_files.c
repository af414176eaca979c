// SPDX-License-Identifier: Apache-2.0
//
// Writes the folder of a member.

#include "membership/membership.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "wire/json_tree.h"
#include "wire/wire.h"

enum { MACHINE_SIZE_MAX = 4096 };

// Locks a private file. Whoever can open a file can hold its lock, so the directory will not do.
int membership_lock(const char *folder, int *ret_fd, struct error *err)
{
    AUTO_FREE char *path = mem_printf("%s/" MEMBERSHIP_LOCK, folder);
    AUTO_CLOSE int fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    struct stat status;
    if (fd < 0)
        return error_errno(err, -errno, "Cannot open %s", path);
    // A refused command removes the file.
    if (flock(fd, LOCK_EX | LOCK_NB) < 0 || fstat(fd, &status) < 0 || status.st_nlink == 0)
        return error_set(
            err, -EBUSY,
            "Another mesos-door, or `mesos cluster`, is using %s. Wait for its end, or stop it",
            folder);
    *ret_fd = TAKE_FD(fd);
    return 0;
}

static bool take_text(const struct json_tree *json, const char *key, char *to, size_t size)
{
    const char *text = json_tree_text(json, key);
    text_format(to, size, "%s", text);
    return text[0] != '\0' && strlen(text) < size;
}

static bool take_machine(const struct json_tree *json, struct member_machine *m)
{
    m->address_is_given = json_tree_is_true(json, "address_is_given");
    m->port = (uint16_t)json_tree_integer(json, "port");
    m->service_port = (uint16_t)json_tree_integer(json, "service_port");
    return take_text(json, "name", m->name, sizeof(m->name)) &&
           take_text(json, "address", m->address, sizeof(m->address)) &&
           member_kind_parse(json_tree_text(json, "kind"), &m->kind) &&
           m->kind != MEMBER_KIND_PERSON;
}

int membership_read_machine(const char *folder, struct member_machine *ret_machine,
                            struct error *err)
{
    AUTO_FREE char *path = mem_printf("%s/" MEMBERSHIP_MACHINE, folder);
    AUTO_FREE char *text = NULL;
    size_t size;
    int r = file_read(path, MACHINE_SIZE_MAX, &text, &size, err);
    if (r < 0)
        return r;
    struct arena *arena = arena_new(0, 0);
    struct json_tree *json;
    struct member_machine machine = {0};
    r = json_tree_read(arena, text, size, &json, err);
    if (r == 0 && !take_machine(json, &machine))
        r = error_set(err, -EINVAL, "it lacks the machine's name, address or kind");
    arena_free(arena);
    if (r < 0)
        return error_wrap(err, r, "%s is damaged", path);
    *ret_machine = machine;
    return 0;
}

static int write_public(const char *folder, const char *file, const struct buf *text,
                        struct error *err)
{
    AUTO_FREE char *path = mem_printf("%s/%s", folder, file);
    return file_replace(path, text->data, text->size, 0644, err);
}

int membership_write_machine(const char *folder, const struct member_machine *machine,
                             struct error *err)
{
    AUTO_BUF struct buf text = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &text);
    json_object_open(&w);
    json_key_string(&w, "name", machine->name);
    json_key_string(&w, "kind", member_kind_name(machine->kind));
    json_key_string(&w, "address", machine->address);
    json_key_bool(&w, "address_is_given", machine->address_is_given);
    json_key_u64(&w, "port", machine->port);
    json_key_u64(&w, "service_port", machine->service_port);
    json_object_close(&w);
    buf_putc(&text, '\n');
    return write_public(folder, MEMBERSHIP_MACHINE, &text, err);
}

int membership_write_pem(const char *folder, enum member_kind kind, const char *name,
                         const char *pem, struct error *err)
{
    AUTO_FREE char *inner = mem_printf("%s/%s", folder, member_kind_name(kind));
    AUTO_FREE char *path = mem_printf("%s/%s", inner, name);
    int r = path_make_private_directory(inner, err);
    return r < 0 ? r : file_replace(path, pem, strlen(pem), 0600, err);
}

// The file is empty, so that a full disk takes it too.
int membership_write_removal(const char *folder, struct error *err)
{
    AUTO_FREE char *path = mem_printf("%s/" MEMBERSHIP_REMOVED, folder);
    return file_replace(path, "", 0, 0644, err);
}

int membership_write_roster(const char *folder, const struct roster *roster, struct error *err)
{
    const Meseta__Roster__Roster *message = roster_message(roster);
    AUTO_BUF struct buf text = BUF_INIT;
    for (size_t i = 0; i < message->n_authorities; i++) {
        const char *pem = message->authorities[i];
        buf_printf(&text, "%s%s", pem, text_ends_with(pem, "\n") ? "" : "\n");
    }
    int r = write_public(folder, MEMBERSHIP_AUTHORITIES, &text, err);
    if (r < 0)
        return r;
    buf_clear(&text);
    wire_json_encode(&message->base, &text);
    buf_putc(&text, '\n');
    return write_public(folder, MEMBERSHIP_ROSTER, &text, err);
}
