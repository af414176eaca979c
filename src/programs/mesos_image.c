// SPDX-License-Identifier: Apache-2.0
//
// mesos-image pulls, lists and prunes the images in an agent's store. `mesos image` and the agent
// start it as a separate process, so that neither blocks on a registry or a disk.

#include <curl/curl.h>
#include <errno.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>

#include "api/api.h"
#include "base/arena.h"
#include "base/flags.h"
#include "base/mem.h"
#include "base/text.h"
#include "container/image/pull.h"
#include "container/image_use.h"
#include "container/user_stores.h"
#include "wire/wire.h"

struct options {
    char *docker_store_dir;
    char *docker_registry;
    char *docker_config;
    char *image_config;
    char *places;
    char *user_stores;
    int64_t stall_timeout;
    bool cached;
    bool or_stored;
    bool for_member;
    bool remote;
    bool show;
};

static const struct flag rows[] = {
    FLAG_ROW(struct options, docker_store_dir, "docker_store_dir", NULL, FLAG_TEXT,
             IMAGE_STORE_DEFAULT, 0, "The store's directory."),
    FLAG_ROW(struct options, docker_registry, "docker_registry", NULL, FLAG_TEXT,
             "https://registry-1.docker.io", 0,
             "The registry for names without one; or a directory with archives, as 'docker save' "
             "writes them: NAME.tar."),
    FLAG_ROW(struct options, docker_config, "docker_config", NULL, FLAG_TEXT, NULL, FLAG_SECRET,
             "Docker's configuration with logins for registries: JSON, or file:///path."),
    FLAG_ROW(struct options, image_config, "image_config", NULL, FLAG_TEXT, NULL, FLAG_SECRET,
             "The same for these images alone; its logins count first."),
    FLAG_ROW(struct options, places, "places", NULL, FLAG_TEXT, NULL, 0,
             "Where an agent notes which images its containers have: they are not removed."),
    FLAG_ROW(struct options, user_stores, "user_stores", NULL, FLAG_TEXT, NULL, 0,
             "An agent's work directory. A prune also removes its users' stores that no job uses."),
    FLAG_ROW(struct options, stall_timeout, "stall_timeout", NULL, FLAG_DURATION, "1mins", 0,
             "A pull in which nothing moves for so long fails."),
    FLAG_ROW(struct options, cached, "cached", NULL, FLAG_BOOL, "false", 0,
             "Pull only what is not there; else a name is asked for anew, and what is there of it "
             "kept."),
    FLAG_ROW(struct options, or_stored, "or_stored", NULL, FLAG_BOOL, "false", 0,
             "If the registry is unreachable or busy, take the image that is there."),
    FLAG_ROW(struct options, for_member, "for_member", NULL, FLAG_BOOL, "false", 0,
             "Take nothing of a private image from the store, unless the registry agrees."),
    FLAG_ROW(struct options, remote, "remote", NULL, FLAG_BOOL, "false", 0,
             "Connect to localhost only for the default registry."),
    FLAG_ROW(struct options, show, "show", NULL, FLAG_BOOL, "false", 0,
             "Print what programs need to know of each image, a line of JSON."),
};

static const struct flag_table table = {rows, ARRAY_COUNT(rows)};

// Prints exactly one line, with control characters escaped: the agent parses these lines.
static void say(const char *format, ...)
{
    AUTO_BUF struct buf text = BUF_INIT;
    AUTO_BUF struct buf line = BUF_INIT;
    va_list args;
    va_start(args, format);
    buf_vprintf(&text, format, args);
    va_end(args);
    text_put_visible(&line, text.data);
    fprintf(stderr, "%s\n", line.data);
}

// ---- the commands ----

static int show(const struct options *options, const struct image_store *store, const char *name,
                struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf line = BUF_INIT;
    Meseta__BroughtImage *image = NULL;
    int r = image_store_describe(store, name, arena, &image, err);
    if (r < 0 || !options->show)
        return r;
    wire_json_encode(&image->base, &line);
    return puts(line.data) < 0 ? error_errno(err, -errno, "Failed to write") : 0;
}

static bool is_public(const struct image_store *store, const char *name)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Meseta__StoredImage *image = NULL;
    return image_store_read(store, name, arena, &image, NULL) == 0 && !image->is_private;
}

static struct image_pull make_pull(const struct options *options, const char *name)
{
    return (struct image_pull){
        .name = name,
        .registry = options->docker_registry,
        .configs = {options->image_config, options->docker_config},
        .takes_stored = options->or_stored,
        .is_for_member = options->for_member,
        .is_remote = options->remote,
        .stall_timeout_s = options->stall_timeout / 1000000000,
        .say = say,
    };
}

static int resolve(const struct options *options, char *const *names, size_t count,
                   struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *digest = NULL;
    if (count != 1)
        return error_set(err, -EINVAL, "Which image? mesos-image resolve REGISTRY/NAME");
    const struct image_pull what = make_pull(options, names[0]);
    curl_global_init(CURL_GLOBAL_DEFAULT);
    int r = image_resolve(&what, arena, &digest, err);
    curl_global_cleanup();
    if (r == 0)
        puts(digest);
    return r;
}

static int pull_one(const struct options *options, const struct image_store *store,
                    const char *name, struct error *err)
{
    const struct image_pull what = make_pull(options, name);
    if (options->cached)
        (void)image_store_add_pinned(store, name, NULL); // otherwise it is pulled
    bool may_reuse = options->cached && (!options->for_member || is_public(store, name));
    if (may_reuse && show(options, store, name, NULL) == 0)
        return 0;
    int r = image_pull(store, &what, err);
    if (r < 0)
        return r;
    say("Pulled the image '%s'", name);
    return options->show ? show(options, store, name, err) : 0;
}

static int pull(const struct options *options, char *const *names, size_t count, struct error *err)
{
    struct image_store store;
    if (count == 0)
        return error_set(err, -EINVAL, "Which image? mesos-image pull NAME ...");
    int r = image_store_open(&store, options->docker_store_dir, err);
    if (r < 0)
        return r;
    if (options->places != NULL)
        r = image_store_add_agent(&store, options->places, err);
    curl_global_init(CURL_GLOBAL_DEFAULT);
    for (size_t i = 0; i < count && r == 0; i++)
        r = pull_one(options, &store, names[i], err);
    curl_global_cleanup();
    image_store_close(&store);
    return r;
}

static void put_listed(const struct options *options, const struct image_store *store,
                       const Meseta__StoredImage *image)
{
    AUTO_BUF struct buf text = BUF_INIT;
    size_t containers = image_store_count_uses(store, image);
    if (options->show) {
        struct json_writer w;
        json_begin(&w, &text);
        json_object_open(&w);
        JSON_KEY_STRING(&w, "name", image->name);
        JSON_KEY_STRING(&w, "config", image->config);
        JSON_KEY_U64(&w, "layers", image->n_layers);
        JSON_KEY_I64(&w, "size", image->size);
        JSON_KEY_U64(&w, "containers", containers);
        json_object_close(&w);
        puts(text.data);
        return;
    }
    text_put_visible(&text, image->name);
    printf("%-40s  %3zu layers  %8.1f MB  %zu containers\n", text.data, image->n_layers,
           (double)image->size / 1e6, containers);
}

static int list(const struct options *options, char *const *names, size_t count, struct error *err)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct image_store store;
    Meseta__StoredImage **images;
    (void)names;
    if (count > 0)
        return error_set(err, -EINVAL, "'list' takes no names");
    int r = image_store_open(&store, options->docker_store_dir, err);
    if (r < 0)
        return r;
    r = image_store_list(&store, arena, &images, &count, err);
    for (size_t i = 0; i < count && r == 0; i++)
        put_listed(options, &store, images[i]);
    image_store_close(&store);
    return r;
}

static int prune(const struct options *options, char *const *names, size_t count, struct error *err)
{
    struct image_store store;
    int r = image_store_open(&store, options->docker_store_dir, err);
    if (r < 0)
        return r;
    r = image_store_prune(&store, (const char *const *)names, count, err);
    image_store_close(&store);
    return r == 0 && options->user_stores != NULL ? user_stores_prune(options->user_stores, err)
                                                  : r;
}

static const struct {
    const char *name;
    int (*run)(const struct options *options, char *const *names, size_t count, struct error *err);
    const char *help;
} commands[] = {
    {"pull", pull, "pull NAME ...    brings images into the store"},
    {"resolve", resolve, "resolve NAME     prints the digest that a tag has in its registry"},
    {"list", list, "list             shows what is there"},
    {"prune", prune,
     "prune [NAME ...] removes all images but these and those that containers have"},
};

static int run(const struct options *options, char *const *words, size_t count, struct error *err)
{
    for (size_t i = 0; count > 0 && i < ARRAY_COUNT(commands); i++)
        if (strcmp(words[0], commands[i].name) == 0)
            return commands[i].run(options, words + 1, count - 1, err);
    return error_set(err, -EINVAL, "Expecting pull, list, prune or resolve; --help says more");
}

int main(int argc, char **argv)
{
    struct options options = {0};
    struct error err = {0};
    int r = flags_parse(&table, 1, &options, argc, argv, NULL, "MESOS_", NULL, &err);
    if (r == FLAGS_HELP) {
        AUTO_BUF struct buf help = BUF_INIT;
        flags_put_help(&table, 1, "mesos-image COMMAND", &help);
        buf_puts(&help, "\nCommands:\n");
        for (size_t i = 0; i < ARRAY_COUNT(commands); i++)
            buf_printf(&help, "  %s\n", commands[i].help);
        fputs(help.data, stdout);
        return EXIT_SUCCESS;
    }
    if (r == FLAGS_VERSION) {
        fputs(VERSION_LINE, stdout);
        return EXIT_SUCCESS;
    }
    char **words = mem_calloc((size_t)argc, sizeof(*words));
    size_t count = 0;
    for (int i = 1; i < argc; i++)
        if (!text_starts_with(argv[i], "--"))
            words[count++] = argv[i];
    bool is_of_agent = r == 0 && options.places != NULL;
    if (is_of_agent)
        signal(SIGHUP, SIG_IGN); // a reload may signal the agent's whole systemd unit
    if (r == 0) {
        r = run(&options, words, count, &err);
        if (r == 0 && fflush(stdout) != 0)
            r = error_errno(&err, -errno, "Failed to write");
        flags_free(&table, 1, &options);
    }
    mem_free(words);
    if (r < 0)
        say("%s", err.text);
    if (r == -EACCES && is_of_agent)
        return EX_NOPERM;
    if (r == -ENOPKG && is_of_agent)
        return EX_NOINPUT;
    return r == -EHOSTDOWN && is_of_agent ? EX_TEMPFAIL : r < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}
