// SPDX-License-Identifier: Apache-2.0
//
// A service's volumes, bind mounts, tmpfs, secrets and configs.
//
// A bind mount assumes one machine, but a service may start on any node. So files beside the
// Compose file are uploaded, and a directory that Docker would create becomes a named volume, which
// keeps the service with its data. An uploaded directory that a service may write is copied into
// such a volume. A node's own path is writable only if the file asks for that.
//
// A stack finds its data by the names of its volumes, so the rules for them must never change.

#include <openssl/evp.h>

#include "base/check.h"
#include "compose/apps.h"

#define NODES_PATH                                                                                 \
    "For a path that all nodes have, use the long form with 'bind: {create_host_path: false}'"

enum { NAME_PART_SIZE_MAX = 20 };

// ---- named volumes ----

// "shop_pgdata-1f3a9c" for a volume that has no name in the file.
static const char *invent_name(struct compose *c, const char *path)
{
    unsigned char h[3]; // Stored volumes have it in their names, so it must never change.
    CHECK(PKCS5_PBKDF2_HMAC(path, (int)strlen(path), (const unsigned char *)"volume", 6, 1,
                            EVP_sha256(), sizeof(h), h) == 1);
    const char *hash = arena_printf(c->arena, "%02x%02x%02x", h[0], h[1], h[2]);
    return arena_printf(c->arena, "%s_%.*s-%s", c->stack->name, NAME_PART_SIZE_MAX,
                        compose_make_id(c->arena, basename(path)), hash);
}

static void use_volume(const struct translation *t, const struct json_tree *mount,
                       struct json_tree *volume)
{
    struct compose *c = t->c;
    const struct json_tree *declared =
        compose_declared(c, "volumes", json_tree_text(mount, "source"));
    const char *name = json_tree_text(declared, "name");
    if (!json_tree_has(mount, "source")) {
        if (json_tree_integer(t->app, "instances") > 1 || json_tree_has(t->app, "scheduler"))
            REFUSE(c, mount,
                   "replicas cannot have a volume each. Remove it, use 'tmpfs', or name a volume "
                   "that they share");
        name = invent_name(
            c, arena_printf(c->arena, "%s:%s", t->service->key, json_tree_text(mount, "target")));
    } else if (json_tree_is_true(declared, "external")) {
        json_tree_add(c->stack->external_volumes, json_tree_new(c->arena, JSON_TREE_TEXT, name));
    }
    compose_set_text(c, volume, "volume", name);
    compose_set_megabytes(c, volume, "size", compose_find(declared, "x-size"));
    compose_set_copy(c, volume, "subPath", compose_find(mount, "volume.subpath"));
    if (json_tree_is_true(json_tree_get(mount, "volume"), "nocopy"))
        compose_set_true(c, volume, "noCopy");
}

// ---- bind mounts ----

enum bind_kind {
    BIND_SYSTEM,     // reaches into the node's kernel or daemons
    BIND_NODE,       // the file asks for the node's path
    BIND_EMPTY,      // missing here, or an empty directory
    BIND_FILLED,     // a file, or a directory with files
    BIND_UNREADABLE, // so it may be either
};

// A path that the stack mounts.
struct bind {
    const char *path;
    const char *relative; // the same on each machine that deploys; NULL: the path is absolute
    enum bind_kind kind;
    bool is_missing, is_link, is_directory, is_written;
    bool has_sole_writer; // a service with one replica may write there
};

static bool is_system_path(const char *path)
{
    static const char *const trees[] = {"/boot",   "/dev", "/lib/modules",   "/proc",
                                        "/run",    "/sys", "/tmp/.X11-unix", "/var/lib/docker",
                                        "/var/run"};
    for (size_t i = 0; i < ARRAY_COUNT(trees); i++)
        if (compose_path_within(path, trees[i]) != NULL)
            return true;
    return strcmp(path, "/") == 0;
}

static bool is_empty(const struct compose_file *file)
{
    for (size_t i = 0; i < file->name_count; i++)
        if (!words_have(".gitkeep .gitignore .keep .DS_Store", file->names[i]))
            return false;
    return file->type == COMPOSE_MISSING || file->type == COMPOSE_DIRECTORY;
}

static bool must_exist(const struct json_tree *mount)
{
    return strcmp(json_tree_text(json_tree_get(mount, "bind"), "create_host_path"), "false") == 0;
}

static const char *name_of(const struct bind *bind)
{
    return bind->relative != NULL ? bind->relative : bind->path;
}

static struct bind *note_bind(struct compose *c, const struct json_tree *mount)
{
    const char *path = compose_clean_path(c->arena, "/", json_tree_text(mount, "source"));
    struct bind *bind = map_get(&c->binds, path);
    if (bind == NULL) {
        struct compose_file file = {0};
        const char *inner =
            strcmp(c->directory, "/") != 0 ? compose_path_within(path, c->directory) : NULL;
        bind = arena_zalloc(c->arena, sizeof(*bind));
        bind->path = path;
        bind->relative =
            inner != NULL ? arena_printf(c->arena, "./%s", inner) : map_get(&c->spellings, path);
        if (bind->relative == NULL && is_system_path(path))
            bind->kind = BIND_SYSTEM;
        else if (c->input->disk->stat(c->arena, path, &file, NULL) < 0)
            bind->kind = BIND_UNREADABLE;
        else
            bind->kind = is_empty(&file) ? BIND_EMPTY : BIND_FILLED;
        bind->is_missing = file.type == COMPOSE_MISSING;
        bind->is_link = file.is_link;
        bind->is_directory = file.type == COMPOSE_DIRECTORY;
        map_put(&c->binds, path, bind);
    }
    if (bind->relative == NULL && must_exist(mount))
        bind->kind = BIND_NODE;
    bind->is_written |= !json_tree_is_true(mount, "read_only");
    return bind;
}

void compose_note_binds(struct compose *c)
{
    JSON_TREE_FOREACH (c->enabled, service)
        JSON_TREE_FOREACH (json_tree_get(service, "volumes"), mount)
            if (c->binds.count > ENTRIES_MAX)
                REFUSE(c, c->model, "a stack may mount at most %d paths", ENTRIES_MAX);
            else if (strcmp(json_tree_text(mount, "type"), "bind") == 0)
                note_bind(c, mount)->has_sole_writer |=
                    !json_tree_is_true(mount, "read_only") && compose_has_one_replica(service);
}

// Nested directories share the volume of the outermost. Returns NULL if no service writes there.
static const struct bind *find_volume_root(const struct compose *c, const struct bind *root)
{
    if (root->kind != BIND_EMPTY)
        return NULL;
    MAP_FOREACH (&c->binds, one) {
        const struct bind *other = one->value;
        if (other->kind == BIND_EMPTY && compose_path_within(root->path, other->path) != NULL)
            root = other;
    }
    MAP_FOREACH (&c->binds, one) {
        const struct bind *other = one->value;
        if (other->is_written && compose_path_within(other->path, root->path) != NULL)
            return root;
    }
    return NULL;
}

// For a missing file, Docker mounts an empty directory, and the service then fails.
static bool looks_like_file(const char *path)
{
    const char *name = basename(path), *dot = strrchr(name, '.');
    return strcmp(name, "Caddyfile") == 0 ||
           (dot != NULL &&
            words_have("cfg cnf conf crt css db env htpasswd html ini js json key log pem php png "
                       "properties py sh sock sql sqlite toml txt xml yaml yml",
                       dot + 1));
}

static bool is_new_directory(const struct bind *bind, const struct json_tree *mount)
{
    return !bind->is_link && !must_exist(mount) && !looks_like_file(bind->path) &&
           !looks_like_file(json_tree_text(mount, "target"));
}

static void use_volume_for_bind(struct compose *c, const struct bind *bind, const struct bind *root,
                                struct json_tree *volume)
{
    const char *name = invent_name(c, name_of(root));
    compose_set_text(c, volume, "volume", name);
    if (root != bind)
        compose_set_text(c, volume, "subPath", compose_path_within(bind->path, root->path));
    WARN(c, volume, "%s has no files here, so the volume OWNER.%s takes its place%s", name_of(root),
         name, root->relative == NULL ? ". " NODES_PATH : "");
}

static bool looks_like_database(const char *path)
{
    const char *dot = strrchr(basename(path), '.');
    return dot != NULL && words_have("db sqlite sqlite3", dot + 1);
}

// Replicas would all have to run on the node of a volume, so they get a read-only copy each.
static void use_upload(const struct translation *t, const struct bind *bind,
                       const struct json_tree *mount, struct json_tree *volume)
{
    struct compose *c = t->c;
    const char *path = name_of(bind);
    bool is_writable = !json_tree_is_true(mount, "read_only");
    compose_upload_path(c, volume, bind->path, false);
    if (!json_tree_has(volume, "secret"))
        return;
    if (bind->is_directory && bind->has_sole_writer) {
        struct json_tree *target = compose_add_object(c, t->container, "volumes", mount);
        const char *name = invent_name(c, arena_printf(c->arena, "upload:%s", path));
        compose_set_copy(c, target, "containerPath", compose_find(volume, "containerPath"));
        compose_set_text(c, target, "volume", name);
        compose_set_text(c, target, "subPath", "files");
        compose_set_text(c, target, "mode", is_writable ? "RW" : "RO");
        compose_set_true(c, volume, "copied");
        if (is_writable)
            WARN(c, mount,
                 "%s is copied into the volume OWNER.%s, so the service stays on one node, and is "
                 "down during its updates. Add :ro unless it writes there",
                 path, name);
    } else if (is_writable && !bind->is_directory && looks_like_database(path)) {
        REFUSE(c, mount, "a single file is read-only, so %s cannot be written. Mount its directory",
               path);
    } else if (is_writable) {
        WARN(c, mount,
             "the service gets a read-only copy of %s. Add :ro, or use a named volume if it "
             "writes there",
             path);
    }
}

static void use_bind(const struct translation *t, const struct json_tree *mount,
                     struct json_tree *volume)
{
    struct compose *c = t->c;
    const struct bind *bind = note_bind(c, mount), *root = find_volume_root(c, bind);
    const char *path = name_of(bind);
    bool is_nodes = bind->relative == NULL && root == NULL;
    if (!json_tree_has(mount, "source")) {
        MISTAKE(c, mount, "a bind mount needs a 'source'");
    } else if (words_have("docker.sock podman.sock", basename(path)) ||
               text_ends_with(json_tree_text(mount, "target"), "/docker.sock")) {
        REFUSE(c, mount,
               "Docker's socket is not supported, since no engine runs the stack. Remove the mount "
               "or the service. 'x-ingress' replaces a reverse proxy");
    } else if (bind->kind == BIND_SYSTEM) {
        REFUSE(c, mount,
               "a mount of the node's %s is not supported. Remove it, or run this service outside "
               "the cluster",
               path);
    } else if (bind->kind == BIND_NODE) {
        compose_set_text(c, volume, "hostPath", path);
    } else if (strcmp(path, "/etc/localtime") == 0) {
        compose_set_text(c, volume, "hostPath", path);
        compose_set_text(c, volume, "mode", "RO");
    } else if (strcmp(path, "/etc/timezone") == 0) {
        WARN(c, mount,
             "/etc/timezone is not mounted, since newer systems lack it. Set the variable TZ");
    } else if (is_nodes && !bind->is_written) {
        WARN(c, mount,
             "%s must exist on every node. To upload files, put them beside the Compose file",
             path);
        compose_set_text(c, volume, "hostPath", path);
    } else if (is_nodes) {
        REFUSE(c, mount,
               "%s is on this machine, but the service may run on any node. Use a named volume and "
               "`mesos volume import`. " NODES_PATH,
               path);
    } else if (bind->kind == BIND_EMPTY && bind->is_missing &&
               (root == NULL || !is_new_directory(bind, mount))) {
        REFUSE(c, mount,
               "%s does not exist. Put it beside the Compose file, or mount a named volume", path);
    } else if (root != NULL) {
        use_volume_for_bind(c, bind, root, volume);
    } else if (path[0] == '~' && bind->kind != BIND_EMPTY) {
        REFUSE(c, mount,
               "%s is not uploaded, since it may hold your private keys. Copy what the service "
               "needs beside the Compose file",
               path);
    } else {
        use_upload(t, bind, mount, volume);
    }
}

static bool mounts_path(const struct json_tree *service, const char *path)
{
    JSON_TREE_FOREACH (json_tree_get(service, "volumes"), mount)
        if (strcmp(json_tree_text(mount, "source"), path) == 0)
            return true;
    return false;
}

// On one machine, a backup service with ./data would see what a database writes to ./data/db.
static void warn_of_volumes_below(const struct translation *t, const struct json_tree *mount)
{
    MAP_FOREACH (&t->c->binds, one) {
        const struct bind *inner = one->value;
        if (inner->kind == BIND_EMPTY && inner->is_written &&
            compose_path_within(inner->path, json_tree_text(mount, "source")) != NULL &&
            !mounts_path(t->service, inner->path))
            WARN(t->c, mount,
                 "this mount will not show what is written to %s, which is a volume. Mount that "
                 "path too",
                 name_of(inner));
    }
}

// ---- tmpfs ----

static void use_tmpfs(struct compose *c, const struct json_tree *options, struct json_tree *volume)
{
    compose_set_true(c, volume, "tmpfs");
    compose_set_megabytes(c, volume, "size", compose_find(options, "size"));
    if (json_tree_has(options, "mode"))
        compose_set_text(
            c, volume, "fileMode",
            arena_printf(c->arena, "%04o", (unsigned)json_tree_integer(options, "mode")));
}

// PATH[:OPTIONS], with the options of mount(8).
static void add_short_tmpfs(const struct translation *t, const struct json_tree *given)
{
    struct compose *c = t->c;
    struct json_tree *volume = compose_add_object(c, t->container, "volumes", given);
    char *options = arena_strdup(c->arena, given->text);
    bool has_owner = false;
    compose_set_text(c, volume, "containerPath", strsep(&options, ":"));
    compose_set_true(c, volume, "tmpfs");
    for (char *value; (value = strsep(&options, ",")) != NULL;) {
        const char *name = strsep(&value, "=");
        if (value != NULL && strcmp(name, "size") == 0 && compose_parse_bytes(value, &(int64_t){0}))
            compose_set_megabytes(c, volume, "size", compose_new(c, given, JSON_TREE_TEXT, value));
        else if (value != NULL && strcmp(name, "mode") == 0)
            compose_set_text(c, volume, "fileMode",
                             value + (strlen(value) == 5 && value[0] == '0'));
        else if (words_have("uid gid", name))
            has_owner = true;
        else if (words_have("noexec noatime", name))
            WARN(c, given, "the option '%s' has no effect", name);
        else if (name[0] != '\0' && !words_have("rw exec nosuid nodev", name))
            REFUSE(c, given,
                   "this option '%s' is not supported. Write, for example, /tmp:size=64m,mode=1777",
                   name);
    }
    if (has_owner) {
        WARN(c, given,
             "'uid' and 'gid' have no effect: all users of the container can write there");
        json_tree_remove(volume, "fileMode");
    }
}

// ---- all mounts ----

static struct json_tree *new_volume(struct compose *c, const struct json_tree *at, const char *path)
{
    struct json_tree *volume = compose_new(c, at, JSON_TREE_OBJECT, NULL);
    compose_set_text(c, volume, "containerPath", path);
    return volume;
}

// A volume that has got no source has a finding already.
static void keep_volume(const struct translation *t, struct json_tree *volume)
{
    if (volume->count > 1)
        json_tree_add(compose_member(t->c, t->container, "volumes", JSON_TREE_ARRAY), volume);
}

static void add_mount(const struct translation *t, const struct json_tree *mount)
{
    const char *type = json_tree_text(mount, "type"), *target = json_tree_text(mount, "target");
    struct json_tree *volume = new_volume(t->c, mount, target);
    if (target[0] != '/' || target[1] == '\0')
        REFUSE(t->c, mount,
               "a mount needs an absolute path in the container, as in data:/var/lib/data");
    else if (strcmp(type, "volume") == 0)
        use_volume(t, mount, volume);
    else if (strcmp(type, "bind") == 0 && t->c->binds.count <= ENTRIES_MAX + 1)
        use_bind(t, mount, volume);
    else if (strcmp(type, "tmpfs") == 0)
        use_tmpfs(t->c, json_tree_get(mount, "tmpfs"), volume);
    JSON_TREE_FOREACH (mount, one)
        if (words_have("volume bind tmpfs", one->key) && strcmp(one->key, type) != 0 &&
            one->count > 0)
            WARN(t->c, one, "'%s' has no effect on a mount of the type %s", one->key, type);
    if (json_tree_has(volume, "directory") || json_tree_has(volume, "hostPath"))
        warn_of_volumes_below(t, mount);
    keep_volume(t, volume);
    if (json_tree_is_true(mount, "read_only") && !json_tree_has(volume, "secret"))
        compose_set_text(t->c, volume, "mode", "RO");
}

static void add_grant(const struct translation *t, const struct json_tree *grant, bool is_secret)
{
    struct compose *c = t->c;
    const char *source = json_tree_text(grant, "source");
    const char *target = json_tree_has(grant, "target") ? json_tree_text(grant, "target") : source;
    const struct json_tree *declared =
        compose_declared(c, is_secret ? "secrets" : "configs", source);
    if (declared->type == JSON_TREE_NULL)
        return;
    struct json_tree *volume = new_volume(
        c, declared, compose_clean_path(c->arena, is_secret ? "/run/secrets" : "/", target));
    const char *variable = json_tree_get(declared, "environment")->text;
    const char *text = variable != NULL ? map_get(&c->variables, variable)
                                        : json_tree_get(declared, "content")->text;
    if (json_tree_is_true(declared, "external")) {
        compose_set_copy(c, volume, "secret", compose_find(declared, "name"));
        compose_need_secret(c, json_tree_text(declared, "name"));
    } else if (json_tree_has(declared, "file")) {
        compose_upload_path(c, volume, json_tree_text(declared, "file"), is_secret);
    } else if (text != NULL) {
        compose_upload_text(c, volume, text);
    } else if (variable != NULL) {
        REFUSE(c, declared,
               "the variable %s is not set. Set it, or use `mesos secret set` and 'external: true'",
               variable);
    } else {
        MISTAKE(c, declared,
                "'%s' needs 'file', 'environment' or 'content', or 'external: true' for a value of "
                "`mesos secret set`",
                source);
    }
    keep_volume(t, volume);
    if (!json_tree_has(grant, "uid") && !json_tree_has(grant, "gid"))
        compose_set_copy(c, volume, "fileMode", compose_find(grant, "mode"));
}

void compose_add_mounts(const struct translation *t)
{
    JSON_TREE_FOREACH (json_tree_get(t->service, "volumes"), one)
        add_mount(t, one);
    JSON_TREE_FOREACH (json_tree_get(t->service, "tmpfs"), one)
        add_short_tmpfs(t, one);
    JSON_TREE_FOREACH (json_tree_get(t->service, "secrets"), one)
        add_grant(t, one, true);
    JSON_TREE_FOREACH (json_tree_get(t->service, "configs"), one)
        add_grant(t, one, false);
}
