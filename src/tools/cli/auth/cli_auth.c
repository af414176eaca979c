// SPDX-License-Identifier: Apache-2.0
//
// `mesos auth`: evaluates the rules of an --acls file locally, without a master.

#include <stdio.h>
#include <string.h>

#include "auth/acls.h"
#include "base/mem.h"
#include "base/settings.h"
#include "base/text.h"
#include "base/text_file.h"
#include "cli/frame/cli_commands.h"
#include "wire/json.h"
#include "wire/json_repeats.h"

enum { FILE_SIZE_MAX = 16 << 20 };

static void put_json(bool is_allowed, const struct acls_reason *reason)
{
    AUTO_BUF struct buf out = BUF_INIT;
    struct json_writer w;
    json_begin(&w, &out);
    json_object_open(&w);
    JSON_KEY_BOOL(&w, "allowed", is_allowed);
    JSON_KEY_STRING(&w, "kind", reason->kind);
    if (reason->rule > 0)
        JSON_KEY_U64(&w, "rule", reason->rule);
    json_object_close(&w);
    puts(out.data);
}

// Unlike a daemon, which only warns, this refuses rules that have no effect.
static int read_acls(struct cli *cli, const char *path, struct acls **ret_acls, struct error *err)
{
    AUTO_FREE char *text = NULL;
    if (text_starts_with(path, "file://"))
        path += strlen("file://");
    int r = text_file_read(path, FILE_SIZE_MAX, &text, err);
    // A file in /etc/mesos-master holds the flag's value, which may name the file of the rules.
    if (r == 0 && !settings_is_json(text) &&
        (text[0] == '/' || text_starts_with(text, "file://"))) {
        path = arena_strdup(cli->arena, text[0] == '/' ? text : text + strlen("file://"));
        mem_free(TAKE_PTR(text));
        r = text_file_read(path, FILE_SIZE_MAX, &text, err);
    }
    if (r < 0)
        return cli_wrap(err, CLI_ERROR_USAGE, "--acls");
    if (json_check_repeats(text, strlen(text), err) < 0 ||
        acls_parse(text, strlen(text), ret_acls, err) < 0)
        return cli_wrap(err, CLI_ERROR_USAGE, "%s", path);
    if (acls_unknown_key(*ret_acls) == NULL)
        return 0;
    error_set(
        err, CLI_ERROR_USAGE,
        "%s: '%s' is neither a kind of rules nor a part of a rule. Masters and agents ignore it",
        path, acls_unknown_key(*ret_acls));
    *ret_acls = acls_free(*ret_acls);
    return CLI_ERROR_USAGE;
}

static int run_auth_can_i(struct cli *cli, struct error *err)
{
    const char *principal = strcmp(cli->words[0], "-") != 0 ? cli->words[0] : NULL;
    enum action action = acls_find_kind(cli->words[1]);
    if (action == ACTION_MISSING)
        return error_set(err, CLI_ERROR_USAGE, "There is no kind of rules called '%s'",
                         cli->words[1]);
    const char *path = cli_flag_value(cli, "acls");
    struct acls *acls = NULL;
    int r = read_acls(cli, path != NULL ? path : "/etc/mesos-master/acls", &acls, err);
    if (r != 0)
        return r;
    struct acls_reason reason;
    const char *object = cli->word_count > 2 ? cli->words[2] : NULL;
    bool is_allowed = acls_allow(acls, principal, action, object, &reason);
    if (cli->output == CLI_JSON)
        put_json(is_allowed, &reason);
    else if (reason.rule > 0)
        printf("%s: rule %zu of %s\n", is_allowed ? "yes" : "no", reason.rule, reason.kind);
    else
        printf("%s: no rule of %s is about that, so \"permissive\" decides\n",
               is_allowed ? "yes" : "no", reason.kind);
    acls_free(acls);
    return is_allowed ? 0 : CLI_DENIED;
}

// ---- the commands ----

const struct cli_command cli_auth_commands[] = {
    {.name = "auth can-i",
     .summary = "Check whether a principal may do something, and show the rule that decides.",
     .help = "PRINCIPAL is the principal to check. Give a dash for a client that has not logged "
             "in. KIND is a kind of rule, such as run_tasks. OBJECT is the target of the action: a "
             "user, a role, a principal or a path. The command reads the rules from a local file "
             "and does not contact a master. It exits with status 6 if the action is denied, "
             "and with status 2 if the file has a misspelt kind of rules.",
     .words = {ONE("PRINCIPAL", CLI_TEXT), ONE("KIND", CLI_TEXT), OPTIONAL("OBJECT", CLI_TEXT)},
     .flags = {{0, "acls", "FILE",
                "Read the rules from this file. Default: /etc/mesos-master/acls.", NULL, CLI_FILE}},
     .examples = {{"auth can-i marathon run_tasks root",
                   "check the rules before the master loads them"},
                  {"auth can-i - view_flags --acls=new.json",
                   "check a client that has not logged in"}},
     .has_output = true,
     .needs_no_master = true,
     .run = run_auth_can_i},
    {0},
};
