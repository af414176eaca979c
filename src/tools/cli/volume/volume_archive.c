// SPDX-License-Identifier: Apache-2.0
//
// `mesos volume export` and `import`. The archive passes between this program and the volume's
// agent, and the service only says where the volume is.

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#include "base/mem.h"
#include "cli/volume/cli_volume.h"
#include "cli/volume/volume_transfer.h"
#include "marathon/definition/volume.h"
#include "remote/cli_progress.h"

enum { BUFFER_SIZE = 128 * 1024, TAR_NAME_SIZE = 100 };

// The agent knows that a task has the volume, and the service knows whose task that is.
static int name_users(struct cli *cli, const struct json_tree *row, int code, struct error *err)
{
    const char *users = cli_volume_users(cli, row);
    if (cli->status != 409 || users == NULL)
        return code;
    return cli_wrap(err, code,
                    "The volume '%s' is mounted by %s (`mesos app stop APP` stops an app)",
                    json_tree_text(row, "name"), users);
}

int cli_volume_run_export(struct cli *cli, struct error *err)
{
    const struct json_tree *row;
    struct address agent;
    uint64_t bytes;
    const char *moment = cli_flag_value(cli, "moment"), *total = cli_flag_value(cli, "of");
    if ((moment == NULL) != (total == NULL))
        return error_set(err, CLI_ERROR_USAGE, "Give --moment and --of together");
    if (moment == NULL && cli_has_flag(cli, "live"))
        moment = total = "1";
    int r = cli_volume_find(cli, &row, err);
    if (r == 0)
        r = cli_volume_find_agent(cli, row, &agent, err);
    if (r != 0)
        return r;
    const char *name = json_tree_text(row, "name");
    const struct cli_volume_transfer transfer = {.agent = &agent,
                                                 .id = json_tree_text(row, "id"),
                                                 .file = cli->words[1],
                                                 .is_unused = cli_volume_users(cli, row) == NULL,
                                                 .moment = moment,
                                                 .moment_total = total,
                                                 .replaces = cli_has_flag(cli, "replace")};
    struct stat file, out;
    bool takes_output = strcmp(transfer.file, "-") == 0 ||
                        (stat(transfer.file, &file) == 0 && fstat(STDOUT_FILENO, &out) == 0 &&
                         file.st_dev == out.st_dev && file.st_ino == out.st_ino);
    r = cli_volume_export(cli, &transfer, &bytes, err);
    if (r != 0)
        return name_users(cli, row, r, err);
    if (!takes_output)
        cli_done(cli, "volume", name, "exported", "Exported %s to %s (%s)", name, transfer.file,
                 cli_text_bytes(cli->arena, bytes));
    return 0;
}

// A gzip file notes its size only modulo 4 GB, so it is read to its end.
static int measure_archive(struct cli *cli, const char *path, uint64_t *ret_bytes,
                           struct error *err)
{
    struct stat there;
    bool is_input = strcmp(path, "-") == 0;
    if ((is_input ? fstat(STDIN_FILENO, &there) : stat(path, &there)) < 0 ||
        (!is_input && access(path, R_OK) < 0))
        return error_set(err, CLI_ERROR_USAGE, "Failed to open '%s': %s", path, strerror(errno));
    *ret_bytes = S_ISREG(there.st_mode) ? (uint64_t)there.st_size : 0;
    gzFile file = *ret_bytes > 0 ? gzopen(is_input ? "/proc/self/fd/0" : path, "rbe") : NULL;
    if (file == NULL)
        return 0;
    AUTO_FREE char *buffer = mem_alloc(BUFFER_SIZE);
    uint64_t bytes = 0;
    for (int got; !gzdirect(file) && (got = gzread(file, buffer, BUFFER_SIZE)) > 0;) {
        bytes += (uint64_t)got;
        cli_progress(cli, "Measuring the archive");
    }
    cli_progress_end();
    gzclose(file);
    *ret_bytes = bytes > *ret_bytes ? bytes : *ret_bytes;
    return 0;
}

// The volume gets half as much again as the archive holds, in whole GB.
static int make_for_archive(struct cli *cli, const struct json_tree **ret_row, struct error *err)
{
    const char *given = cli_flag_value(cli, "size");
    uint64_t bytes = 0;
    int r = measure_archive(cli, cli->words[1], &bytes, err);
    if (r != 0)
        return r;
    int64_t size = (int64_t)(((bytes + bytes / 2) >> 30) + 1) * 1024;
    r = given != NULL ? cli_volume_read_size(given, &size, err) : 0;
    return r != 0 ? r : cli_volume_make_sized(cli, size, ret_row, err);
}

// After a refusal the new volume is empty, and would only be in the way of the next attempt.
static int undo_creation(struct cli *cli, int code, struct error *err)
{
    struct volume_change change = {.method = "DELETE", .name = cli->words[0]};
    struct error ignored;
    int status = cli->status;
    bool is_empty = code == CLI_ERROR_USAGE || (status >= 400 && status != 409);
    if (!is_empty || cli_volume_change(cli, &change, NULL, &ignored) != 0)
        return cli_wrap(err, code, "The volume '%s' was created, but the import has failed",
                        change.name);
    return cli_wrap(err, code, "No volume was created%s",
                    status == 413 ? " (give a larger --size)" : "");
}

// Tasks may write beyond a volume's size, so its own export may not fit. The volume then grows to
// the archive's size, and the import is repeated. A pipe cannot be read again.
static int import_growing(struct cli *cli, const struct json_tree *row,
                          const struct cli_volume_transfer *transfer, uint64_t *ret_bytes,
                          struct error *err)
{
    struct error ignored;
    uint64_t bytes = 0;
    bool is_input = strcmp(transfer->file, "-") == 0;
    off_t start = is_input ? lseek(STDIN_FILENO, 0, SEEK_CUR) : 0;
    int r = cli_volume_import(cli, transfer, ret_bytes, err);
    if (r == 0 || cli->status != 413 || measure_archive(cli, transfer->file, &bytes, &ignored) != 0)
        return r;
    int64_t before = json_tree_integer(row, "size"), size = (int64_t)(bytes >> 20) + 1;
    if (size <= before || (is_input && lseek(STDIN_FILENO, start, SEEK_SET) < 0))
        return r;
    const char *shown = cli_text_megabytes(cli->arena, (double)size);
    if ((r = cli_volume_set_size(cli, row, size, err)) != 0)
        return cli_wrap(err, r, "The archive needs a volume of %s", shown);
    if ((r = cli_volume_import(cli, transfer, ret_bytes, err)) == 0)
        cli_say(cli, "The volume %s has grown to %s", json_tree_text(row, "name"), shown);
    else if (cli->status == 400) // the archive is bad, so the volume has its former content
        cli_volume_undo_growth(cli, row);
    return r;
}

// Tells the service, so that the one-time steps that use the volume run again.
static int announce_import(struct cli *cli, const struct json_tree *row, struct error *err)
{
    struct volume_change change = {
        .method = "POST", .name = json_tree_text(row, "id"), .verb = "/replace"};
    return cli_volume_change(cli, &change, NULL, err);
}

static int check_flags_of_new(struct cli *cli, const struct json_tree *row, struct error *err)
{
    static const char *const flags[] = {"size", "node", "user"};
    for (size_t i = 0; i < ARRAY_COUNT(flags); i++)
        if (cli_has_flag(cli, flags[i]))
            return error_set(err, CLI_ERROR_USAGE,
                             "--%s is for a new volume, but '%s' exists. Leave the flag out",
                             flags[i], json_tree_text(row, "name"));
    return 0;
}

// `tar -cf FILE DIRECTORY` puts everything one level deeper than most people want.
static void warn_of_nesting(struct cli *cli, const char *path, const char *volume)
{
    char first[TAR_NAME_SIZE + 1] = "";
    struct stat there;
    gzFile file = strcmp(path, "-") != 0 && stat(path, &there) == 0 && S_ISREG(there.st_mode)
                      ? gzopen(path, "rbe")
                      : NULL;
    if (file == NULL)
        return;
    (void)gzread(file, first, TAR_NAME_SIZE);
    gzclose(file);
    const char *slash = strchr(first, '/');
    if (first[0] != '.' && slash != NULL && slash[1] == '\0')
        fprintf(stderr,
                "Note: the archive's directory %s is now a directory inside the volume. For its "
                "content alone: tar -C DIRECTORY -cf - . | mesos volume import --replace %s -\n",
                cli_clean(cli->arena, first), cli_clean(cli->arena, volume));
}

int cli_volume_run_import(struct cli *cli, struct error *err)
{
    const struct json_tree *rows, *row;
    struct address agent;
    uint64_t bytes;
    int r = cli_volume_read_rows(cli, &rows, err);
    if (r != 0)
        return r;
    r = cli_volume_match(cli, rows, &row, err);
    bool is_new = r == CLI_ERROR_NOT_FOUND && volume_name_is_valid(cli->words[0]);
    if (is_new)
        r = make_for_archive(cli, &row, err);
    else if (r == 0)
        r = check_flags_of_new(cli, row, err);
    if (r == 0)
        r = cli_volume_find_agent(cli, row, &agent, err);
    if (r == 0 && !is_new && cli_has_flag(cli, "replace"))
        r = announce_import(cli, row, err);
    if (r != 0)
        return r;
    const char *name = json_tree_text(row, "name");
    const struct cli_volume_transfer transfer = {.agent = &agent,
                                                 .id = json_tree_text(row, "id"),
                                                 .file = cli->words[1],
                                                 .is_unused = cli_volume_users(cli, row) == NULL,
                                                 .replaces =
                                                     !is_new && cli_has_flag(cli, "replace")};
    r = is_new ? cli_volume_import(cli, &transfer, &bytes, err)
               : import_growing(cli, row, &transfer, &bytes, err);
    if (r != 0)
        return is_new ? undo_creation(cli, r, err) : name_users(cli, row, r, err);
    if (is_new)
        cli_say(cli, "Created the volume %s of %s on %s", name,
                cli_text_megabytes(cli->arena, json_tree_number(row, "size")),
                json_tree_text(row, "node"));
    cli_done(cli, "volume", name, "imported", "Imported %s into %s",
             cli_text_bytes(cli->arena, bytes), name);
    warn_of_nesting(cli, transfer.file, name);
    return 0;
}
