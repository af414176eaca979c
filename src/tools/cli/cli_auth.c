// SPDX-License-Identifier: Apache-2.0
//
// `mesos auth`: evaluates the rules of an --acls file locally, without a master.

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "auth/acls.h"
#include "base/mem.h"
#include "base/text_file.h"
#include "cli/cli_commands.h"
#include "wire/json.h"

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

static int run_auth_can_i(struct cli *cli, struct error *err)
{
    const char *principal = strcmp(cli->words[0], "-") != 0 ? cli->words[0] : NULL;
    enum action action = acls_find_kind(cli->words[1]);
    if (action == ACTION_MISSING)
        return error_set(err, CLI_ERROR_USAGE, "There is no kind of rules called '%s'",
                         cli->words[1]);
    const char *path = cli_flag_value(cli, "acls");
    if (path == NULL)
        path = "/etc/mesos-master/acls";
    AUTO_FREE char *text = NULL;
    struct acls *acls;
    if (text_file_read(path, FILE_SIZE_MAX, &text, err) < 0)
        return cli_wrap(err, CLI_ERROR_USAGE, "--acls");
    if (acls_parse(text, strlen(text), &acls, err) < 0)
        return cli_wrap(err, CLI_ERROR_USAGE, "%s", path);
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
     .summary = "Tell whether somebody may do something, and which rule decides.",
     .help = "PRINCIPAL is who asks; a dash stands for who has not logged in. KIND is a kind of "
             "rules, as run_tasks; OBJECT what it is about: a user, a role, a principal or a path. "
             "The rules are read from a file on this machine; no master is asked. Exit status 6: "
             "no.",
     .words = {ONE("PRINCIPAL", CLI_TEXT), ONE("KIND", CLI_TEXT), OPTIONAL("OBJECT", CLI_TEXT)},
     .flags = {{0, "acls", "FILE", "Unless given: /etc/mesos-master/acls.", NULL, CLI_FILE}},
     .examples = {{"auth can-i marathon run_tasks root", "before the master has these rules"},
                  {"auth can-i - view_flags --acls=new.json", "somebody without a password"}},
     .has_output = true,
     .needs_no_master = true,
     .run = run_auth_can_i},
    {0},
};
