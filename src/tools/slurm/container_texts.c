// SPDX-License-Identifier: Apache-2.0
//
// The notations of pyxis and enroot, and the variables of a task in an image.

#include <errno.h>
#include <linux/mount.h>
#include <string.h>

#include "base/base64.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/gpu_driver.h"
#include "container/order.h"
#include "net/launch_ports.h"
#include "slurm/container.h"
#include "wire/json.h"

#define DOCKER_SCHEME "docker://"

// ---- images and mounts ----

static bool is_file_name(const char *text)
{
    static const char *const endings[] = {".sqsh", ".sqfs", ".squashfs", ".sif"};
    for (size_t i = 0; i < ARRAY_COUNT(endings); i++)
        if (text_ends_with(text, endings[i]))
            return true;
    return text[0] == '/' || text[0] == '.' || text_starts_with(text, "~/");
}

int container_parse_image(struct arena *arena, const char *text,
                          struct container_source *ret_source, struct error *err)
{
    bool is_url = text_starts_with(text, DOCKER_SCHEME);
    if (!is_url && strstr(text, "://") != NULL)
        return error_set(err, -EINVAL,
                         "'%s' is not supported. Name an image in a registry, or a .sqsh file",
                         text);
    if (!is_url && is_file_name(text)) {
        *ret_source = (struct container_source){.path = text};
        return 0;
    }
    char *name = arena_strdup(arena, text + (is_url ? strlen(DOCKER_SCHEME) : 0));
    const char *login = NULL, *digest = strstr(name, "@sha256:");
    // A login may be a mail address.
    char *sign = memrchr(name, '@', digest != NULL ? (size_t)(digest - name) : strlen(name));
    if (sign != NULL) {
        *sign = '\0';
        login = name;
        name = sign + 1;
    }
    char *hash = strchr(name, '#');
    if (hash != NULL)
        *hash = '/';
    char *tag = strstr(name, ":sha256:"); // enroot also takes a digest for a tag
    if (tag != NULL)
        *tag = '@';
    if (name[0] == '\0' || strchr("/-", name[0]) != NULL || text_ends_with(name, "/") ||
        strpbrk(name, "# \t\n") != NULL || text_is_equal(login, ""))
        return error_set(err, -EINVAL,
                         "'%s' is neither [USER@][REGISTRY#]IMAGE[:TAG] nor the path of a file",
                         text);
    *ret_source = (struct container_source){.reference = name, .login = login};
    return 0;
}

static bool take_flag(const char *flag, struct container_mount *mount)
{
    static const struct {
        const char *name;
        unsigned attributes;
        bool is_flat, is_private;
    } flags[] = {
        {"ro", .attributes = MOUNT_ATTR_RDONLY},
        {"nosuid", .attributes = MOUNT_ATTR_NOSUID},
        {"nodev", .attributes = MOUNT_ATTR_NODEV},
        {"noexec", .attributes = MOUNT_ATTR_NOEXEC},
        {"bind", .is_flat = true},
        {"private", .is_private = true},
        {"rprivate", .is_private = true},
        // These name the defaults.
        {.name = "rw"},
        {.name = "rbind"},
        {.name = "slave"},
        {.name = "rslave"},
        {.name = "x-create=auto"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(flags); i++) {
        if (strcmp(flag, flags[i].name) != 0)
            continue;
        mount->attributes |= flags[i].attributes;
        mount->is_flat |= flags[i].is_flat;
        mount->is_private |= flags[i].is_private;
        return true;
    }
    return false;
}

// A relative path starts at the container's root.
static const char *clean_target(struct arena *arena, const char *path)
{
    const char *clean = "";
    char *rest = arena_strdup(arena, path);
    for (const char *part; (part = strsep(&rest, "/")) != NULL;)
        if (part[0] != '\0' && strcmp(part, ".") != 0)
            clean = arena_printf(arena, "%s/%s", clean, part);
    return clean;
}

int container_parse_mount(struct arena *arena, const char *text, struct container_mount *ret_mount,
                          struct error *err)
{
    char *rest = arena_strdup(arena, text);
    const char *source = rest;
    (void)strsep(&rest, ":");
    const char *target = rest != NULL ? strsep(&rest, ":") : source;
    bool is_tmpfs = strcmp(source, "tmpfs") == 0;
    if ((!is_tmpfs && strspn(source, "./") == 0) || strspn(target, "./") == 0 ||
        strlen(target) > 4000)
        return error_set(err, -EINVAL,
                         "--container-mounts: '%s' is not SRC[:DST[:FLAGS]]. A path starts with "
                         "'/' or '.', and SRC may also be tmpfs",
                         text);
    struct container_mount mount = {.source = is_tmpfs ? NULL : source,
                                    .target = clean_target(arena, target)};
    if (mount.target[0] == '\0')
        return error_set(err, -EINVAL, "--container-mounts: '%s' would hide the whole image", text);
    struct words flags = words_split(arena, rest, '+');
    WORDS_FOREACH (&flags, flag)
        if (!take_flag(flag, &mount))
            return error_set(err, -EINVAL,
                             "--container-mounts: the flag '%s' in '%s' is not supported; use ro, "
                             "rw, nosuid, nodev, noexec, bind or rprivate",
                             flag, text);
    *ret_mount = mount;
    return 0;
}

// ---- files ----

void container_parse_config(const char *environment, const char *rc, struct words *config)
{
    char *rest = environment != NULL ? arena_strdup(config->arena, environment) : NULL;
    for (char *line; (line = strsep(&rest, "\n")) != NULL;) {
        const char *name = strsep(&line, "=");
        if (line == NULL || name[0] == '\0' || strpbrk(name, "# \t") != NULL)
            continue;
        size_t size = strlen(line);
        bool is_quoted = size > 1 && strchr("\"'", line[0]) != NULL && line[size - 1] == line[0];
        words_addf(config, "env=%s=%.*s", name, (int)size - 2 * is_quoted, line + is_quoted);
    }
    const char *start = rc != NULL ? strstr(rc, "\ncd \"") : NULL;
    const char *end = start != NULL ? strpbrk(start += strlen("\ncd \""), "\"\n") : NULL;
    if (end != NULL && *end == '"' && end > start)
        words_addf(config, "workdir=%.*s", (int)(end - start), start);
}

static struct words split_netrc(struct arena *arena, const char *text)
{
    struct words tokens = {.arena = arena};
    for (const char *at = text; *(at += strspn(at, " \t\r\n")) != '\0';) {
        size_t size = strcspn(at, *at == '#' ? "\n" : " \t\r\n");
        const char *end = text_starts_with(at, "$(") ? memrchr(at, ')', strcspn(at, "\n")) : NULL;
        if (end != NULL)
            size = (size_t)(end + 1 - at);
        if (*at != '#')
            words_add(&tokens, arena_strndup(arena, at, size));
        at += size;
    }
    return tokens;
}

const char *container_parse_credentials(struct arena *arena, const char *text, const char *login,
                                        container_expand_fn *expand, const void *ctx)
{
    struct words tokens = split_netrc(arena, text), machines = {.arena = arena};
    const char *machine = NULL, *user = NULL, *password = NULL;
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &out);
    json_object_open(&w);
    for (size_t i = 0; i + 1 < tokens.count; i += 2) {
        const char *key = tokens.items[i], *value = tokens.items[i + 1];
        if (strcmp(key, "machine") == 0) {
            machine = text_ends_with(value, "docker.io") ? "https://index.docker.io/v1/" : value;
            user = password = NULL;
        }
        user = strcmp(key, "login") == 0 ? value : user;
        password = strcmp(key, "password") == 0 ? value : password;
        if (machine == NULL || user == NULL || password == NULL || words_has(&machines, machine) ||
            (login != NULL && strcmp(login, user) != 0))
            continue;
        const char *pair = arena_printf(arena, "%s:%s", user, expand(ctx, machine, password));
        AUTO_BUF struct buf basic = BUF_INIT;
        base64_encode(pair, strlen(pair), &basic);
        words_add(&machines, machine);
        json_key(&w, machine);
        json_object_open(&w);
        JSON_KEY_STRING(&w, "auth", basic.data);
        json_object_close(&w);
    }
    json_object_close(&w);
    return machines.count > 0 ? arena_strdup(arena, out.data) : NULL;
}

// Returns the third field of an entry.
static const char *find_id(struct arena *arena, const char *entry)
{
    for (int i = 0; i < 2; i++) {
        entry += strcspn(entry, ":");
        entry += *entry == ':';
    }
    return arena_strndup(arena, entry, strcspn(entry, ":"));
}

const char *container_put_account(struct arena *arena, const char *text, const char *entry)
{
    AUTO_BUF struct buf out = BUF_INIT;
    const char *id = find_id(arena, entry);
    char *rest = arena_strdup(arena, text);
    for (const char *line; (line = strsep(&rest, "\n")) != NULL;)
        if (line[0] != '\0' && strncmp(line, entry, strcspn(entry, ":") + 1) != 0 &&
            strcmp(find_id(arena, line), id) != 0)
            buf_printf(&out, "%s\n", line);
    buf_printf(&out, "%s\n", entry);
    return arena_strdup(arena, out.data);
}

// ---- variables ----

static void put_default(struct words *v, const char *name, const char *value)
{
    if (value != NULL && words_get(v, name) == NULL)
        words_putf(v, "%s=%s", name, value);
}

static void append_directory(struct words *v, const char *name, const char *directory)
{
    const char *list = words_get(v, name);
    struct words parts = words_split(v->arena, list, ':');
    if (parts.count == 0)
        words_putf(v, "%s=%s", name, directory);
    else if (!words_has(&parts, directory))
        words_putf(v, "%s=%s:%s", name, list, directory);
}

// Scripts for NVIDIA's PyTorch images count on these, for torch.distributed's "env://".
static void put_pytorch(struct words *v)
{
    struct words hosts = {0};
    const char *list = words_get(v, "SLURM_STEP_NODELIST");
    if (words_get(v, "PYTORCH_VERSION") == NULL || list == NULL ||
        slurm_hosts_parse(v->arena, list, &hosts, NULL) < 0 || hosts.count == 0)
        return;
    struct launch_ports ports = {0};
    if (launch_ports_parse(words_get(v, LAUNCH_PORTS_VARIABLE), &ports, NULL) < 0 ||
        ports.first == 0)
        (void)launch_ports_parse(NULL, &ports, NULL);
    // All nodes must compute the same port, and steps that run together need different ones.
    uint64_t mixed = (uint64_t)words_get_number(v, "SLURM_JOB_ID") * 101 +
                     (uint64_t)words_get_number(v, "SLURM_STEP_ID");
    unsigned port = ports.first + (unsigned)(mixed % (ports.last - ports.first + 1U));
    put_default(v, "MASTER_ADDR", hosts.items[0]);
    put_default(v, "MASTER_PORT", arena_printf(v->arena, "%u", port));
    put_default(v, "WORLD_SIZE", words_get(v, "SLURM_STEP_NUM_TASKS"));
    put_default(v, "RANK", words_get(v, "SLURM_PROCID"));
    put_default(v, "LOCAL_RANK", words_get(v, "SLURM_LOCALID"));
    if (words_get_number(v, "SLURM_STEP_NUM_TASKS") > (int64_t)hosts.count)
        put_default(v, "OMP_NUM_THREADS", "1");
}

struct words container_make_environment(const struct words *request, const struct words *config,
                                        const struct words *of_job)
{
    struct arena *arena = of_job->arena;
    struct words v = {.arena = arena}, of_image = words_select(config, "env");
    // The image may lack the node's locales and directories.
    struct words dropped = words_split(arena, "LANG LANGUAGE LC_ALL PATH", ' ');
    struct words kept = words_split(arena, words_get(request, "keep"), ',');
    // Only the job knows which GPUs are its own.
    words_add(&kept, "CUDA_VISIBLE_DEVICES");
    words_add(&kept, "NVIDIA_VISIBLE_DEVICES");
    WORDS_FOREACH (of_job, pair)
        words_add(&v, pair);
    WORDS_FOREACH (&dropped, name)
        words_remove(&v, name);
    WORDS_FOREACH (&of_image, pair)
        if (strchr(pair, '=') != NULL)
            words_put(&v, pair);
    WORDS_FOREACH (&kept, name)
        if (words_get(of_job, name) != NULL)
            words_putf(&v, "%s=%s", name, words_get(of_job, name));
    put_default(&v, "PATH", ORDER_PATH_DEFAULT);
    if (words_get(config, "driver") != NULL) {
        append_directory(&v, "PATH", GPU_DRIVER_DIRECTORY "/bin");
        append_directory(&v, "LD_LIBRARY_PATH", GPU_DRIVER_DIRECTORY "/lib64");
    }
    if (words_get(config, "compat") != NULL)
        words_putf(&v, "LD_LIBRARY_PATH=" GPU_COMPAT_DIRECTORY ":%s",
                   words_get(&v, "LD_LIBRARY_PATH"));
    // The layout of PMIx's shared memory changes between versions, and the image has its own.
    if (words_get(&v, "PMIX_RANK") != NULL)
        put_default(&v, "PMIX_MCA_gds", "hash");
    put_pytorch(&v);
    return v;
}
