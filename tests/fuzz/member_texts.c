// SPDX-License-Identifier: Apache-2.0
//
// The small texts of a secure cluster: the header Meseta-For, machine.json, a caller's cgroup, and
// the dashboard's address and cookie.

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "access/sessions.h"
#include "api/identity.h"
#include "base/check.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "door/caller.h"
#include "membership/membership.h"
#include "net/browser_request.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char roster_text[] =
    "{\"version\":1,\"authorities\":[\"a\"],\"masters\":[{\"name\":\"m1\",\"key\":\"k1\","
    "\"address\":\"m1:5050\"}],\"accounts\":[{\"name\":\"ann\",\"role\":\"member\"},{\"name\":"
    "\"ada\",\"role\":\"admin\"}]}";

// Only a master names a client. Neither a login of a file nor an agent's word makes an admin.
static void check_client(const char *value)
{
    struct roster *roster;
    CHECK(roster_parse(roster_text, strlen(roster_text), &roster, NULL) == 0);
    struct acls *acls = acls_new();
    acls_set_roster(acls, roster);
    struct identities *all = identities_new(roster, acls);
    AUTO_FREE struct tls_peer *peer = mem_zalloc(sizeof(*peer) + 1);
    peer->kind = TLS_KIND_MASTER;
    CHECK(identities_by_master(all, peer, value, NULL) == NULL);
    text_format(peer->key, sizeof(peer->key), "k1");
    const struct principal *who = identities_by_master(all, peer, value, NULL);
    enum rank rank = who != NULL ? roster_find_standing(roster, who->name).rank : RANK_NONE;
    if (who != NULL)
        CHECK((rank == RANK_UNLISTED) == text_ends_with(value, IDENTITY_OF_FILE));
    if (text_ends_with(value, IDENTITY_OF_AGENT))
        CHECK(rank != RANK_ADMIN);
    identities_free(all);
    acls_free(acls);
    roster_free(roster);
}

static void check_machine(const uint8_t *data, size_t size)
{
    const char *base = getenv("TMPDIR");
    AUTO_FREE char *folder = mem_printf("%s/meseta-fuzz-XXXXXX", base != NULL ? base : "/tmp");
    CHECK(mkdtemp(folder) != NULL);
    AUTO_FREE char *path = mem_printf("%s/" MEMBERSHIP_MACHINE, folder);
    CHECK(file_write(path, data, size, NULL) == 0);
    struct member_machine machine;
    int r = membership_read_machine(folder, &machine, NULL);
    CHECK(path_remove_tree(folder, NULL) == 0);
    if (r == 0)
        CHECK(machine.name[0] != '\0' && machine.address[0] != '\0' &&
              machine.kind != MEMBER_KIND_PERSON);
}

// A container stays one, whatever cgroups it makes below its own.
static void check_cgroup(const char *path)
{
    AUTO_FREE char *below = mem_printf("/system.slice/docker-1.scope/%s", path);
    CHECK(caller_path_is_shared(below, "/system.slice/mesos-door.service"));
    CHECK(!caller_path_is_shared(path, path));
    (void)caller_path_is_shared(path, "/system.slice/mesos-door.service");
}

static void check_url(const char *url)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *host = access_parse_dashboard_url(arena, url);
    if (host != NULL)
        CHECK(host[0] != '\0' && strpbrk(host, "/?#@\\ ") == NULL);
}

static void check_cookie(const char *header)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    const char *value = browser_find_cookie(arena, header, "meseta-7050=");
    if (value != NULL)
        CHECK(strchr(value, ';') == NULL &&
              strstr(header, arena_printf(arena, "meseta-7050=%s", value)) != NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_FREE char *text = mem_strndup((const char *)data, size);
    check_client(text);
    if (text[0] == '{')
        check_machine(data, size);
    check_cgroup(text);
    check_url(text);
    check_cookie(text);
    return 0;
}
