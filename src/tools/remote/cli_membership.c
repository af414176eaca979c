// SPDX-License-Identifier: Apache-2.0
//
// Decides whether the commands speak to a secure cluster as its member, or with Mesos' TLS
// settings.

#include "remote/cli_membership.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/mem.h"
#include "env/machine.h"
#include "membership/membership.h"
#include "membership/membership_client.h"
#include "remote/cli_race.h"
#include "replica/follow/master_list.h"

static bool has_login;

bool cli_membership_choose_master(struct cli *cli)
{
    AUTO_FREE char *masters = NULL;
    if (membership_find_masters(environ, &masters, NULL) < 0 || masters == NULL)
        return false;
    cli->master = arena_strdup(cli->arena, masters);
    cli->master_source = CLI_FROM_ROSTER;
    return true;
}

void cli_membership_note_login(const struct cli *cli)
{
    has_login = cli->config.principal != NULL || cli->config.service_principal != NULL ||
                getenv("MARATHON_HTTP_CREDENTIALS") != NULL;
}

void cli_membership_drop_login(struct cli *cli)
{
    cli->config.principal = cli->config.secret = NULL;
    has_login = false;
}

int cli_membership_start(const struct address *addresses, size_t count, struct error *err)
{
    int r = membership_start_client(environ, addresses, count, has_login, err);
    if (r < 0)
        return err->code = CLI_ERROR_USAGE;
    return r;
}

int cli_membership_check(struct error *err)
{
    int r = membership_check_client(err);
    if (r == -EAGAIN)
        return err->code = CLI_ERROR_UNREACHABLE;
    if (r < 0 && r != CLI_ERROR_DENIED)
        return err->code = CLI_ERROR_FAILED;
    return r;
}

bool cli_membership_is_refused(void)
{
    struct error err;
    return membership_check_anew(&err) == -EACCES;
}

bool cli_membership_explain_cut(struct error *err)
{
    struct error why;
    if (membership_check_anew(&why) != -EACCES)
        return false;
    error_set(err, CLI_ERROR_DENIED, "The cluster has ended the connection: %s", why.text);
    return true;
}

// Returns false outside a job, on a laptop, and on a master, whose refusal is about the user.
static bool find_door_of_job(struct address *ret_door)
{
    AUTO_FREE char *folder = membership_find(environ);
    struct member_machine machine;
    if (cli_membership_task() == NULL || folder == NULL ||
        membership_read_machine(folder, &machine, NULL) < 0 || machine.kind != MEMBER_KIND_AGENT)
        return false;
    static int place = -1; // the directory's path may be too long for a socket's address
    if (place < 0)
        place = open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
    AUTO_FREE char *path = mem_printf("/proc/self/fd/%d/" MEMBERSHIP_DOOR, place);
    return address_of_socket(path, ret_door, NULL) == 0;
}

const char *cli_membership_task(void)
{
    return getenv("MESOS_JOB_ID") != NULL ? getenv("MESOS_TASK_ID") : NULL;
}

const char *cli_membership_user(struct cli *cli)
{
    const char *given = cli->service != NULL ? cli->service : cli->master;
    struct master_list list;
    AUTO_FREE char *name = NULL;
    if (!has_login && master_list_parse(given, &list, NULL) == 0)
        name = membership_find_laptops_user(environ, list.items, list.count);
    if (name == NULL)
        name = machine_user_name();
    return arena_strdup(cli->arena, name);
}

int cli_membership_find_service(struct cli *cli, struct address *ret_service, struct error *err)
{
    AUTO_FREE char *services = NULL;
    struct master_list list;
    if (master_list_parse(cli->master, &list, NULL) < 0)
        return 0;
    int r = cli_membership_start(list.items, list.count, err);
    if (r <= 0)
        return r;
    r = cli_membership_check(err); // a laptop may get a newer roster
    if (r == CLI_ERROR_DENIED && find_door_of_job(ret_service))
        return 1;
    if (r < 0)
        return r;
    if (membership_find_services(environ, &services, NULL) < 0 || services == NULL ||
        master_list_parse(services, &list, NULL) < 0)
        return 0;
    if (cli_race_services(cli, &list, ret_service, err) < 0)
        return cli_wrap(err, CLI_ERROR_UNREACHABLE, "Cannot reach a service (%s, from %s)",
                        services, CLI_FROM_ROSTER);
    return 1;
}
