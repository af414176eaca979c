// SPDX-License-Identifier: Apache-2.0
//
// `mesos config`, which shows and edits the configuration file.

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/config/cli_config_command.h"
#include "remote/cli_config.h"

enum { FILE_MODE = 0600, FOLDER_MODE = 0700 };

static void put_value(const struct toml_entry *entry, struct buf *out)
{
    if (entry->type != TOML_LIST) {
        buf_puts(out, entry->text);
        return;
    }
    for (size_t i = 0; i < entry->item_count; i++)
        buf_printf(out, "%s%s", i > 0 ? "," : "", entry->items[i]);
}

static int show(struct cli *cli, const struct toml *toml)
{
    static const struct cli_column columns[] = {{"KEY", 0}, {"VALUE", 0}};
    struct cli_table *table = cli_table_new(cli, columns, ARRAY_COUNT(columns));
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &out);
    json_object_open(&w);
    for (size_t i = 0; i < cli_config_key_count; i++) {
        const struct cli_config_key *key = &cli_config_keys[i];
        const struct toml_entry *entry = toml_get(toml, key->name);
        if (entry == NULL)
            continue;
        AUTO_BUF struct buf value = BUF_INIT;
        if (key->is_secret)
            buf_puts(&value, "***");
        else
            put_value(entry, &value);
        json_key_string(&w, key->name, value.data);
        cli_table_add(table, key->name);
        cli_table_add(table, value.data);
    }
    json_object_close(&w);
    if (cli->output == CLI_JSON) {
        cli_print("%s\n", out.data);
        return 0;
    }
    cli_field(cli, "File",
              cli->config.exists ? cli->config.path
                                 : arena_printf(cli->arena, "%s (not there)",
                                                cli->config.path != NULL ? cli->config.path : "-"));
    cli_field(cli, "Master", cli_master_shown(cli));
    cli_field(cli, "Master from", cli->master_source);
    if (toml->count > 0) {
        cli_print("\n");
        cli_table_print(table);
    }
    return 0;
}

// Converts the user's text to a TOML value of the key's type.
static int make_value(const struct cli_config_key *key, const char *text, struct buf *out,
                      struct error *err)
{
    int64_t number;
    switch (key->type) {
    case TOML_TEXT:
        toml_put_string(text, out);
        return 0;
    case TOML_NUMBER:
        if (text_parse_i64(text, &number, NULL) < 0)
            return error_set(err, -EINVAL, "%s must be a whole number, not '%s'", key->name, text);
        buf_put_i64(out, number);
        return 0;
    case TOML_BOOL:
        if (strcmp(text, "true") != 0 && strcmp(text, "false") != 0)
            return error_set(err, -EINVAL, "%s must be true or false, not '%s'", key->name, text);
        buf_puts(out, text);
        return 0;
    case TOML_LIST:
        break;
    }
    AUTO_FREE char *copy = mem_strdup(text);
    char *rest = copy;
    buf_putc(out, '[');
    for (char *item; (item = strsep(&rest, ",")) != NULL;) {
        toml_put_string(text_trim(item), out);
        buf_puts(out, rest != NULL ? ", " : "");
    }
    buf_putc(out, ']');
    return 0;
}

static int change(struct cli *cli, const struct toml *toml, const char *text,
                  const struct cli_config_key *key, const char *value, struct error *err)
{
    const char *path = cli->config.path;
    if (path == NULL)
        return error_set(err, -EINVAL, "There is no home directory: set MESOS_CLI_CONFIG");
    AUTO_BUF struct buf made = BUF_INIT;
    AUTO_BUF struct buf out = BUF_INIT;
    int r = value != NULL ? make_value(key, value, &made, err) : 0;
    if (r != 0)
        return r;
    toml_put_changed(toml, text, strlen(text), key->name, value != NULL ? made.data : NULL, &out);
    struct cli_config config = cli->config;
    r = cli_config_read_text(cli->arena, out.size > 0 ? out.data : "", out.size, &config, err);
    // master.zookeeper needs two keys, which are set one after the other: allow the state between.
    if (r < 0 && !text_starts_with(key->name, "master.zookeeper."))
        return r;
    char real[PATH_MAX]; // if the file is a symbolic link, replace its target
    if (realpath(path, real) != NULL)
        path = real;
    const char *slash = strrchr(path, '/');
    r = 0;
    if (slash != NULL && slash != path)
        r = path_make_directories(arena_strndup(cli->arena, path, (size_t)(slash - path)),
                                  FOLDER_MODE, err);
    if (r == 0)
        r = file_replace(path, out.size > 0 ? out.data : "", out.size, FILE_MODE, err);
    return r < 0 ? cli_wrap(err, CLI_ERROR_FAILED, "Cannot write the configuration") : 0;
}

int cli_config_run(struct cli *cli, struct error *err)
{
    const char *name = cli->words[0];
    const char *value = name != NULL ? cli->words[1] : NULL;
    bool unsets = cli_has_flag(cli, "unset");
    const char *text;
    bool exists;
    struct toml toml;
    int r = cli_config_read_file(cli->arena, cli->config.path, &text, &exists, err);
    if (r != 0)
        return r;
    r = toml_parse(cli->arena, text, strlen(text), &toml, err);
    if (r != 0)
        return error_wrap(err, r, "Bad configuration in %s", cli->config.path);
    if (name == NULL)
        return unsets ? error_set(err, CLI_ERROR_USAGE, "--unset wants a KEY") : show(cli, &toml);
    const struct cli_config_key *key = cli_config_find_key(name);
    if (key == NULL) {
        return error_set(err, CLI_ERROR_USAGE,
                         "There is no setting '%s'; `mesos help config` lists them", name);
    }
    if (value != NULL && unsets)
        return error_set(err, CLI_ERROR_USAGE, "--unset takes no VALUE");
    if (value != NULL || unsets)
        return change(cli, &toml, text, key, value, err);
    const struct toml_entry *entry = toml_get(&toml, name);
    if (entry == NULL) {
        return error_set(err, CLI_ERROR_NOT_FOUND, "'%s' is not set in %s", name,
                         cli->config.path != NULL ? cli->config.path : "any file");
    }
    AUTO_BUF struct buf out = BUF_INIT;
    put_value(entry, &out);
    buf_putc(&out, '\n');
    cli_write(out.data, out.size);
    return 0;
}
