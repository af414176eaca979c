// SPDX-License-Identifier: Apache-2.0
//
// Tells executors how to reach the agent (model/contact.h): by variables at their start, and by a
// file after the agent's restart. An executor's folder in <runtime_dir>/executors may hold:
//
//   contact      the contact file; only the executor's user can read it
//   note         how the executor has connected (survivors.c); only the agent can read it
//   framework    where its framework is, if the executor asks for that
//   agent.sock   a hard link to the token socket, if the folder is mounted in the container
//
// The launch of an ordinary task makes no folder. Nothing here is synced, since a power loss ends
// the executors too.

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agentd/executors/stream.h"
#include "base/directory.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/variables.h"
#include "model/contact.h"
#include "model/find.h"
#include "net/tls.h"
#include "wire/wire.h"

#define NOTE_FILE "note"
#define FRAMEWORK_FILE "framework"
#define NEW_FILE "new" // any of the others, until it is renamed

enum { FOLDER_MODE = 0711, NOTE_SIZE_MAX = 1 << 20, FRAMEWORK_SIZE_MAX = 4096 };

// An executor that may have a folder.
struct agent_contact {
    char *token;  // of a former key, or NULL
    char *socket; // a former domain socket, or NULL
};

static struct agent_contact *get_contact(struct agent_daemon *d, const char *container_id)
{
    struct agent_contact *contact = map_get(&d->contacts, container_id);
    if (contact == NULL) {
        contact = mem_zalloc(sizeof(*contact));
        map_put(&d->contacts, container_id, contact);
    }
    return contact;
}

static void free_contact(struct agent_contact *contact)
{
    mem_free(contact->token);
    mem_free(contact->socket);
    mem_free(contact);
}

// ---- the folder ----

static char *folder_path(const struct agent_daemon *d, const char *container_id)
{
    return mem_printf("%s/" CONTACT_FOLDERS "/%s", d->runtime_dir, container_id);
}

// Creates the folder if it is missing.
static int open_folder(struct agent_daemon *d, const char *container_id, int *ret_fd,
                       struct error *err)
{
    AUTO_FREE char *path = folder_path(d, container_id);
    get_contact(d, container_id);
    int r = path_make_directories(path, FOLDER_MODE, err);
    if (r < 0)
        return r;
    AUTO_CLOSE int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 || fchmod(fd, FOLDER_MODE) < 0)
        return error_errno(err, -errno, "Failed to open '%s'", path);
    *ret_fd = TAKE_FD(fd);
    return 0;
}

// Readers see either the old or the new content.
static int put_file(int folder, const char *name, const struct buf *content, uid_t owner,
                    mode_t mode, struct error *err)
{
    unlinkat(folder, NEW_FILE, 0);
    AUTO_CLOSE int fd = openat(folder, NEW_FILE, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0400);
    errno = fd < 0 ? errno : ENOSPC; // for a short write
    if (fd < 0 || write(fd, content->data, content->size) != (ssize_t)content->size ||
        fchown(fd, owner, (gid_t)-1) < 0 || fchmod(fd, mode) < 0 ||
        renameat(folder, NEW_FILE, folder, name) < 0)
        return error_errno(err, -errno, "Failed to write the file '%s' in --runtime_dir", name);
    return 0;
}

static int link_socket(const struct agent_daemon *d, int folder, struct error *err)
{
    unlinkat(folder, NEW_FILE, 0);
    if (d->token_socket != NULL && (linkat(AT_FDCWD, d->token_socket, folder, NEW_FILE, 0) < 0 ||
                                    renameat(folder, NEW_FILE, folder, CONTACT_SOCKET) < 0))
        return error_errno(err, -errno, "Failed to link to '%s'", d->token_socket);
    return 0;
}

// The token socket as the executor sees it; NULL: it is to use the port.
static const char *find_socket(const struct agent_daemon *d, bool is_mounted)
{
    if (d->token_socket == NULL || !d->flags->daemon.tls.enabled)
        return NULL;
    return is_mounted ? CONTACT_FOLDER_INSIDE "/" CONTACT_SOCKET : d->token_socket;
}

// ---- where the framework is ----

static bool follows_framework(const struct agent_executor *e)
{
    return command_find_variable(e->info->command, CONTACT_FRAMEWORK) != NULL;
}

// A failure leaves the task with what it knew before, so it is only logged.
static void put_framework(struct agent_daemon *d, const struct agent_executor *e)
{
    const Mesos__V1__Labels *labels = e->framework->info->labels;
    for (size_t i = 0; labels != NULL && i < labels->n_labels; i++) {
        const Mesos__V1__Label *label = labels->labels[i];
        if (strcmp(label->key, CONTACT_FRAMEWORK) != 0 || label->value == NULL)
            continue;
        AUTO_BUF struct buf file = BUF_INIT;
        AUTO_CLOSE int fd = -1;
        struct error err;
        buf_printf(&file, "%.*s\n", FRAMEWORK_SIZE_MAX, label->value);
        if (open_folder(d, e->container_id, &fd, &err) < 0 ||
            put_file(fd, FRAMEWORK_FILE, &file, geteuid(), 0444, &err) < 0)
            log_error("Executor '%s' cannot be told where its framework is: %s", e->id, err.text);
        return;
    }
}

void agent_contacts_follow(struct agent_daemon *d, const Mesos__V1__FrameworkID *id)
{
    struct agent_framework *f = id != NULL ? map_get(&d->agent->frameworks, id->value) : NULL;
    if (f == NULL)
        return;
    MAP_FOREACH (&f->executors, entry) {
        const struct agent_executor *e = entry->value;
        if (map_has(&d->contacts, e->container_id) && follows_framework(e))
            put_framework(d, e);
    }
}

// ---- at an executor's start ----

// A NULL `value` removes the variable.
static void set_variable(struct container_spec *spec, const char *name, const char *value)
{
    size_t count = variables_count(spec->environment), kept = 0, size = strlen(name);
    char **all = arena_calloc(spec->arena, count + 2, sizeof(*all));
    for (size_t i = 0; i < count; i++)
        if (strncmp(spec->environment[i], name, size) != 0 || spec->environment[i][size] != '=')
            all[kept++] = spec->environment[i];
    if (value != NULL)
        all[kept] = arena_printf(spec->arena, "%s=%s", name, value);
    spec->environment = all;
}

// The Docker engine mounts the folder as a volume. For our own images, docker_runtime.c does it.
static void add_volume(struct container_spec *spec, const char *folder)
{
    Mesos__V1__ContainerInfo *info = WIRE_COPY(spec->arena, Mesos__V1__ContainerInfo, spec->info);
    Mesos__V1__Volume **volumes = arena_calloc(spec->arena, info->n_volumes + 1, sizeof(*volumes));
    for (size_t i = 0; i < info->n_volumes; i++)
        volumes[i] = info->volumes[i];
    Mesos__V1__Volume *volume = WIRE_NEW(spec->arena, Mesos__V1__Volume, mesos__v1__volume);
    volume->mode = MESOS__V1__VOLUME__MODE__RO;
    volume->host_path = arena_strdup(spec->arena, folder);
    volume->container_path = arena_strdup(spec->arena, CONTACT_FOLDER_INSIDE);
    volumes[info->n_volumes++] = volume;
    info->volumes = volumes;
    spec->info = info;
}

int agent_contacts_add(struct agent_daemon *d, struct container_spec *spec, struct error *err)
{
    struct agent_executor *e = map_get(&d->agent->containers, spec->id);
    e->caller.uses_token = agent_executor_is_built_in(e);
    const Mesos__V1__ContainerInfo *info =
        spec->info != NULL ? spec->info : containerizer_default_info(d->containerizer);
    bool has_root = spec->is_docker ? !spec->is_command_task : container_image_of(info) != NULL;
    has_root &= container_oci_of(info) == NULL; // that executor stays outside
    bool has_folder = (spec->outlives_agent || d->flags->daemon.tls.enabled) &&
                      (!has_root || d->token_socket != NULL);
    AUTO_FREE char *folder = folder_path(d, spec->id);
    const char *seen = has_root ? CONTACT_FOLDER_INSIDE : folder;
    set_variable(spec, CONTACT_TOKEN_VARIABLE, agent_tokens_make(d, e, spec->arena));
    set_variable(spec, CONTACT_VARIABLE, has_folder ? seen : NULL);
    set_variable(spec, CONTACT_SOCKET_VARIABLE, find_socket(d, has_root));
    if (has_root && spec->info == NULL) // the core does not know of the default image
        set_variable(spec, "MESOS_DOMAIN_SOCKET", NULL);
    if (follows_framework(e) && (!has_root || has_folder)) {
        put_framework(d, e);
        set_variable(spec, CONTACT_FRAMEWORK_FILE_VARIABLE,
                     arena_printf(spec->arena, "%s/" FRAMEWORK_FILE, seen));
    }
    if (!has_root || !has_folder)
        return 0;
    if (spec->is_docker)
        add_volume(spec, folder);
    AUTO_CLOSE int fd = -1;
    int r = open_folder(d, spec->id, &fd, err);
    return r < 0 ? r : link_socket(d, fd, err);
}

// ---- after the agent's restart ----

static void put_variable(struct buf *out, const char *name, const char *value)
{
    if (value != NULL)
        buf_printf(out, "%s=%s%c", name, value, '\0');
}

int agent_contacts_renew(struct agent_daemon *d, const struct agent_executor *e, struct error *err)
{
    AUTO_CLOSE int fd = -1;
    int r = open_folder(d, e->container_id, &fd, err);
    if (r < 0)
        return r;
    bool is_mounted = faccessat(fd, CONTACT_SOCKET, F_OK, 0) == 0;
    if (is_mounted && (r = link_socket(d, fd, err)) < 0)
        return r;
    struct stat sandbox;
    if (stat(e->directory, &sandbox) < 0)
        sandbox.st_uid = geteuid();
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf file = BUF_INIT;
    put_variable(&file, CONTACT_TOKEN_VARIABLE, agent_tokens_make(d, e, arena));
    put_variable(&file, CONTACT_SOCKET_VARIABLE, find_socket(d, is_mounted));
    put_variable(&file, "MESOS_DOMAIN_SOCKET", is_mounted ? NULL : d->domain_socket);
    put_variable(&file, "MESOS_AGENT_ENDPOINT",
                 d->is_address_known ? strchr(d->agent->pid, '@') + 1 : NULL);
    const struct tls_settings *tls = &d->flags->daemon.tls;
    put_variable(&file, TLS_EXECUTOR_PREFIX "SSL_ENABLED",
                 tls->enabled && !tls->is_plain_locally ? "true" : NULL);
    return put_file(fd, CONTACT_FILE, &file, sandbox.st_uid, 0400, err);
}

void agent_contacts_keep(struct agent_daemon *d, const struct agent_executor *e, const char *token,
                         const char *socket)
{
    struct agent_contact *contact = get_contact(d, e->container_id);
    contact->socket = mem_strdup(socket);
    if (token == NULL || agent_tokens_is_of(d, token, e) || map_has(&d->kept_tokens, token))
        return;
    // The text may come from the executor, so it must not name any other.
    map_put(&d->kept_tokens, token, contact);
    if (!agent_tokens_is_of(d, token, e)) {
        map_remove(&d->kept_tokens, token);
        return;
    }
    contact->token = mem_strdup(token);
    log_info("Executor '%s' of framework %s keeps its token of a former key until it ends", e->id,
             e->framework->id);
}

int agent_contacts_write_note(struct agent_daemon *d, const char *container_id,
                              const struct buf *note, struct error *err)
{
    AUTO_CLOSE int fd = -1;
    int r = open_folder(d, container_id, &fd, err);
    return r < 0 ? r : put_file(fd, NOTE_FILE, note, geteuid(), 0400, err);
}

char **agent_contacts_read_note(const struct agent_daemon *d, const char *container_id,
                                struct arena *arena)
{
    AUTO_FREE char *folder = folder_path(d, container_id);
    return variables_read(arena, arena_printf(arena, "%s/" NOTE_FILE, folder), NOTE_SIZE_MAX);
}

// ---- the end ----

static void remove_folder(const struct agent_daemon *d, const char *container_id)
{
    AUTO_FREE char *folder = folder_path(d, container_id);
    struct error err;
    if (path_remove_tree(folder, &err) < 0)
        log_warning("%s", err.text);
}

static bool is_socket_needed(const struct agent_daemon *d, const char *path)
{
    MAP_FOREACH (&d->contacts, entry) {
        if (text_is_equal(((const struct agent_contact *)entry->value)->socket, path))
            return true;
    }
    return false;
}

void agent_contacts_forget(struct agent_daemon *d, const char *container_id)
{
    struct agent_contact *contact = map_remove(&d->contacts, container_id);
    if (contact == NULL)
        return;
    remove_folder(d, container_id);
    if (contact->token != NULL)
        map_remove(&d->kept_tokens, contact->token);
    if (contact->socket != NULL && !is_socket_needed(d, contact->socket))
        unlink(contact->socket); // nobody can connect any more
    free_contact(contact);
}

void agent_contacts_sweep(struct agent_daemon *d)
{
    AUTO_FREE char *path = folder_path(d, "");
    AUTO_DIR DIR *stream = opendir(path);
    DIRECTORY_FOREACH (stream, entry) {
        const char *name = entry->d_name;
        if (map_has(&d->agent->containers, name))
            get_contact(d, name);
        else if (strchr(name, '.') == NULL)
            remove_folder(d, name);
    }
}

void agent_contacts_free(struct agent_daemon *d)
{
    MAP_FOREACH (&d->contacts, entry) {
        free_contact(entry->value);
    }
    map_free(&d->contacts);
    map_free(&d->kept_tokens);
}
