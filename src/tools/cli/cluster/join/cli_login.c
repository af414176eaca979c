// SPDX-License-Identifier: Apache-2.0
//
// `mesos login` and `logout`, which make and end the membership of a laptop (membership/laptop.h).

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "access/access.h"
#include "base/fd.h"
#include "base/text.h"
#include "cli/cluster/join/cli_join.h"
#include "cli/cluster/join/cli_login.h"
#include "cli/frame/cli_story.h"
#include "cli/frame/shared/cli_parts.h"
#include "membership/laptop.h"
#include "membership/membership.h"
#include "remote/cli_access.h"
#include "remote/cli_membership.h"

// ---- the folder ----

static const char *path_in(struct cli *cli, const char *folder, const char *name)
{
    return arena_printf(cli->arena, "%s/%s", folder, name);
}

static bool has_file(struct cli *cli, const char *folder, const char *name)
{
    return access(path_in(cli, folder, name), F_OK) == 0;
}

static int find_folder(struct cli *cli, const char **ret_folder, struct error *err)
{
    const char *named = getenv(MEMBERSHIP_VARIABLE), *home = getenv("HOME");
    if (named != NULL && named[0] == '\0')
        return error_set(err, CLI_ERROR_USAGE,
                         "An empty " MEMBERSHIP_VARIABLE " turns logins off. Unset it");
    if (named == NULL && (home == NULL || home[0] == '\0'))
        return error_set(err, CLI_ERROR_USAGE,
                         "Set HOME, or name a directory in " MEMBERSHIP_VARIABLE);
    const char *folder =
        named != NULL ? arena_strdup(cli->arena, named) : path_in(cli, home, MEMBERSHIP_IN_HOME);
    if (has_file(cli, folder, TLS_KIND_AGENT))
        return error_set(err, CLI_ERROR_USAGE,
                         "%s belongs to a machine of the cluster, whose users need no login. "
                         "Nothing was changed",
                         folder);
    *ret_folder = folder;
    return 0;
}

// The key goes first, and the roster last. So an interrupted logout can be typed again. Files of
// others stay.
static int remove_folder(struct cli *cli, const char *folder, struct error *err)
{
    static const char *const files[] = {MEMBERSHIP_AUTHORITIES, MEMBERSHIP_ROSTER};
    int r = path_remove_tree(path_in(cli, folder, TLS_KIND_PERSON), err);
    for (size_t i = 0; r == 0 && i < ARRAY_COUNT(files); i++)
        r = path_remove_tree(path_in(cli, folder, files[i]), err);
    (void)rmdir(folder);
    return r;
}

// Removes the new key, and its directories if they are empty. They may hold the user's own files.
static void remove_new_key(struct cli *cli, const char *folder)
{
    (void)unlink(path_in(cli, folder, TLS_KIND_PERSON "/" MEMBERSHIP_KEY));
    (void)rmdir(path_in(cli, folder, TLS_KIND_PERSON));
    (void)rmdir(folder);
}

// ---- login ----

struct login {
    const char *folder, *name;
    struct join_token token;
    char *key;
    bool is_key_new, may_be_admitted;
    struct pki_facts pass;
};

static int refuse_second_login(struct cli *cli, const char *folder, struct error *err)
{
    if (!has_file(cli, folder, MEMBERSHIP_ROSTER))
        return 0;
    return error_set(err, CLI_ERROR_FAILED,
                     "You are already logged in, by %s. Nothing was changed. Run `mesos logout` "
                     "first, or name a directory for another cluster in " MEMBERSHIP_VARIABLE,
                     folder);
}

static const char *find_name(struct cli *cli)
{
    char own[HOST_NAME_MAX + 1] = "";
    if (cli_has_flag(cli, "name"))
        return cli_flag_value(cli, "name");
    (void)gethostname(own, sizeof(own) - 1);
    own[strcspn(own, ".")] = '\0';
    return arena_strdup(cli->arena, own);
}

// The key is on disk before a master hears of it, so an interrupted login can be typed again.
static int find_key(struct login *login, struct error *err)
{
    int r =
        membership_read_pem(login->folder, MEMBER_KIND_PERSON, MEMBERSHIP_KEY, &login->key, err);
    if (r != -ENOENT)
        return r;
    login->is_key_new = true;
    r = pki_make_key(&login->key, err);
    return r < 0 ? r
                 : membership_write_pem(login->folder, MEMBER_KIND_PERSON, MEMBERSHIP_KEY,
                                        login->key, err);
}

static int put_request(const struct login *login, struct buf *out, struct error *err)
{
    AUTO_FREE char *request = NULL;
    struct json_writer w;
    int r = pki_make_request(login->key, NULL, 0, &request, err);
    if (r < 0)
        return r;
    json_begin(&w, out);
    json_object_open(&w);
    json_key_string(&w, "secret", login->token.secret);
    json_key_string(&w, "name", login->name);
    json_key(&w, "requests");
    json_object_open(&w);
    json_key_string(&w, TLS_KIND_PERSON, request);
    json_object_close(&w);
    json_object_close(&w);
    return 0;
}

static int take_admission(struct cli *cli, struct login *login, const struct json_tree *answer,
                          struct error *err)
{
    const char *pass = json_tree_text(json_tree_get(answer, "certificates"), TLS_KIND_PERSON);
    const char *text = cli_json_text(cli, json_tree_get(answer, "roster"));
    struct roster *roster;
    if (pki_read_certificate(pass, &login->pass, err) < 0 ||
        roster_parse(text, strlen(text), &roster, err) < 0)
        return cli_wrap(err, CLI_ERROR_FAILED, "The master's answer holds no certificate");
    int r = laptop_save(login->folder, pass, roster, err);
    roster_free(roster);
    return r < 0 ? cli_wrap(err, CLI_ERROR_FAILED, "Mend this, and type the command again") : 0;
}

// Asks a master to admit the laptop. The caller holds the directory's lock.
static int ask_for_admission(struct cli *cli, struct login *login, struct error *err)
{
    AUTO_BUF struct buf request = BUF_INIT;
    struct json_tree *answer;
    int r = refuse_second_login(cli, login->folder, err); // another command may just have ended
    if (r < 0)
        return r;
    r = find_key(login, err);
    if (r == 0)
        r = put_request(login, &request, err);
    if (r == 0)
        r = join_ask(cli, &login->token, request.data, NULL, &answer, &login->may_be_admitted, err);
    if (r == 0)
        return take_admission(cli, login, answer, err);
    if (login->may_be_admitted)
        return r;
    if (login->is_key_new) {
        remove_new_key(cli, login->folder);
        return r;
    }
    return cli_wrap(err, r, "An interrupted login has left a key, which `mesos logout` removes");
}

static int fill_folder(struct cli *cli, struct login *login, struct error *err)
{
    if (path_make_private_directory(path_in(cli, login->folder, TLS_KIND_PERSON), err) < 0)
        return err->code = CLI_ERROR_FAILED;
    AUTO_CLOSE int lock = laptop_lock(login->folder);
    if (lock < 0)
        return error_set(err, CLI_ERROR_FAILED,
                         "Cannot lock %s. Wait for the end of the other `mesos login`",
                         login->folder);
    int r = ask_for_admission(cli, login, err);
    mem_free(TAKE_PTR(login->key));
    return r;
}

int cli_login(struct cli *cli, struct error *err)
{
    struct login login = {.name = find_name(cli)};
    int r = join_read_token(cli, true, &login.token, err);
    if (r == 0)
        r = find_folder(cli, &login.folder, err);
    if (r == 0)
        r = refuse_second_login(cli, login.folder, err);
    if (r == 0)
        r = join_find_master(cli, &login.token, NULL, err);
    if (r == 0)
        r = fill_folder(cli, &login, err);
    if (r < 0)
        return r;
    cli_story_note("user", login.pass.name);
    cli_story_note("laptop", arena_strndup(cli->arena, login.pass.key, ACCESS_ID_SIZE));
    cli_story_note("membership", login.folder);
    cli_say(cli, "You are logged in as %s. This laptop has the id %.*s, and its key is in %s",
            login.pass.name, ACCESS_ID_SIZE, login.pass.key, login.folder);
    if (getenv("MESOS_MASTER") != NULL || cli->config.master != NULL)
        fputs("mesos: $MESOS_MASTER or master.address is set, so commands still ask that master. "
              "See `mesos config`\n",
              stderr);
    return 0;
}

// ---- logout ----

// Returns 0 if the cluster no longer lists the laptop.
static int tell_cluster(struct cli *cli, const char *folder, struct error *err)
{
    struct json_tree *answer;
    if (setenv(MEMBERSHIP_VARIABLE, folder, 1) < 0 || !cli_membership_choose_master(cli))
        return error_set(err, CLI_ERROR_FAILED, "its roster cannot be read");
    cli_membership_drop_login(cli);
    int r = cli_access_ask(cli, "POST", "/meseta/logout", NULL, &answer, err);
    // The removal may end the connection before the answer, or an admin has removed it before.
    return r < 0 && cli_membership_is_refused() ? 0 : r;
}

int cli_logout(struct cli *cli, struct error *err)
{
    const char *folder;
    int r = find_folder(cli, &folder, err);
    if (r < 0)
        return r;
    if (!has_file(cli, folder, TLS_KIND_PERSON) && !has_file(cli, folder, MEMBERSHIP_ROSTER))
        return error_set(err, CLI_ERROR_NOT_FOUND, "You are not logged in: %s has no key", folder);
    AUTO_FREE char *key = NULL;
    char id[PKI_FINGERPRINT_SIZE] = "ID";
    struct error why = {0};
    if (membership_read_pem(folder, MEMBER_KIND_PERSON, MEMBERSHIP_KEY, &key, &why) == 0)
        (void)pki_fingerprint(key, id, NULL);
    bool is_unlisted = key != NULL && tell_cluster(cli, folder, &why) == 0;
    int lock = laptop_lock(folder);
    r = remove_folder(cli, folder, err);
    fd_close_at(&lock);
    if (r < 0)
        return err->code = CLI_ERROR_FAILED;
    cli_story_note("key", is_unlisted ? "revoked" : "deleted");
    cli_say(cli, "You are logged out, and this laptop's key is deleted");
    if (!is_unlisted)
        fprintf(stderr,
                "mesos: The cluster may still list the laptop, so a copy of its key would work. "
                "Ask an admin for `mesos user remove USER --laptop=%.*s`. The cause: %s\n",
                ACCESS_ID_SIZE, id, cli_clean(cli->arena, why.text));
    return 0;
}
