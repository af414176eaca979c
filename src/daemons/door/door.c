// SPDX-License-Identifier: Apache-2.0
//
// Starts and stops mesos-door, and keeps what its parts share: roster, certificates and leader.

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "auth/roster_address.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/text.h"
#include "door/internal.h"
#include "door/locksmith.h"
#include "net/tls_context.h"
#include "replica/follow/list_watch.h"

// A relayed connection needs two descriptors. So one user can take a quarter of them at most.
enum { CONNECTIONS_PER_USER_MAX = 1024, DESCRIPTORS_PER_CONNECTION = 8 };

// ---- the masters ----

struct address door_pick_master(const struct door *door, unsigned attempt)
{
    if (door->has_leader && attempt % 2 == 0)
        return door->leader;
    const Meseta__Roster__Roster *message = roster_message(door->roster);
    size_t index = (door->has_leader ? attempt / 2 : attempt) % message->n_masters;
    struct address address = {0};
    (void)address_parse(roster_master_address(message->masters[index]).text, ADDRESS_PORT_MASTER,
                        &address, NULL);
    return address;
}

const Meseta__Roster__Roster__Master *door_own_master(const struct door *door)
{
    return roster_find_master(door->roster, door->master_key);
}

void door_note_leader(struct door *door, const struct address *leader)
{
    char name[ADDRESS_TEXT_SIZE];
    if (!door->has_leader || !address_is_equal(leader, &door->leader))
        log_info("The master at %s leads", address_text(leader, name));
    door->has_leader = true;
    door->leader = *leader;
    relay_ports_on_leader(door->ports);
}

static void on_leader(void *ctx, const struct address *leader)
{
    struct door *door = ctx;
    door_note_leader(door, leader);
    follower_ask_again(door->follower);
}

static bool waits_for_lock(const struct door *door)
{
    return door->locksmith_address.port != 0 && roster_message(door->roster)->is_locking;
}

static void watch_masters(struct door *door)
{
    const Meseta__Roster__Roster *message = roster_message(door->roster);
    if (waits_for_lock(door)) {
        door->has_leader = true;
        door->leader = door->locksmith_address;
        return;
    }
    struct master_list masters = {0};
    for (size_t i = 0; i < message->n_masters; i++) {
        struct address address;
        if (address_parse(roster_master_address(message->masters[i]).text, ADDRESS_PORT_MASTER,
                          &address, NULL) == 0)
            master_list_add(&masters, &address);
    }
    door->watch = list_watch_free(door->watch);
    if (!door->relies_on_agent)
        door->watch = list_watch_new(door->env, &masters, on_leader, door);
}

void door_connect_anew(struct door *door)
{
    watch_masters(door);
    follower_ask_again(door->follower);
}

void door_rely_on_agent(struct door *door, bool relies)
{
    if (relies == door->relies_on_agent || (relies && waits_for_lock(door)))
        return;
    log_info("%s", relies ? "mesos-door gets the roster through the agent"
                          : "mesos-door gets the roster from the masters");
    door->relies_on_agent = relies;
    watch_masters(door);
    follower_ask_again(door->follower);
}

// ---- the roster and the certificate ----

static int make_own_trust(const struct door *door, const struct roster *roster,
                          const char *certificate, struct tls_trust **ret_trust, struct error *err)
{
    const struct tls_trust_options options = {
        .roster = roster, .certificate = certificate, .key = door->keys[door->machine.kind]};
    return tls_trust_new(&options, ret_trust, err);
}

static int make_trusts(struct door *door, const struct roster *roster, struct error *err)
{
    static const struct tls_settings settings = {.enabled = true};
    struct tls_trust *own = NULL, *bare = NULL;
    int r = make_own_trust(door, roster, door->certificates[door->machine.kind], &own, err);
    if (r == 0)
        r = tls_trust_new(&(struct tls_trust_options){.roster = roster}, &bare, err);
    if (r < 0) {
        tls_trust_release(own);
        return r;
    }
    tls_trust_release(door->own_trust);
    tls_trust_release(door->bare_trust);
    door->own_trust = own;
    door->bare_trust = bare;
    tls_use_trust(&settings, tls_trust_hold(bare)); // for the watch
    return 0;
}

int door_show_certificate(struct door *door, const char *certificate, struct error *err)
{
    struct tls_trust *trust;
    int r = make_own_trust(door, door->roster, certificate, &trust, err);
    if (r < 0)
        return r;
    tls_trust_release(door->own_trust);
    door->own_trust = trust;
    follower_ask_again(door->follower);
    return 0;
}

void door_note_removal(struct door *door)
{
    if (door->is_removed)
        return;
    log_error(MEMBERSHIP_REMOVED_TEXT);
    door->is_removed = true;
    saver_save(door->saver, SAVE_REMOVAL);
    follower_ask_again(door->follower); // drops the request that waits
}

int door_take_roster(struct door *door, struct roster *roster, const char *text, struct error *err)
{
    int r = make_trusts(door, roster, err);
    if (r < 0) {
        roster_free(roster);
        return r;
    }
    AUTO_FREE char *former = membership_list_masters(door->roster);
    AUTO_FREE char *masters = membership_list_masters(roster);
    bool ends_waiting = waits_for_lock(door) && !roster_message(roster)->is_locking;
    door->has_leader = door->has_leader && !ends_waiting;
    roster_replace(door->roster, roster);
    mem_free(door->roster_text);
    door->roster_text = mem_strdup(text);
    log_info("The roster has version %" PRIu64 ", and the masters %s",
             roster_message(door->roster)->version, masters);
    saver_save(door->saver, SAVE_ROSTER);
    if (strcmp(former, masters) != 0 || ends_waiting)
        watch_masters(door);
    renewer_on_roster(door->renewer);
    passes_on_roster(door->passes);
    return 0;
}

// ---- connections ----

bool door_count_connection(struct door *door, uid_t uid)
{
    char key[TEXT_U64_SIZE + 1];
    text_format(key, sizeof(key), "%u", (unsigned)uid);
    size_t *counter = map_get(&door->connection_counts, key);
    if (counter == NULL) {
        counter = mem_zalloc(sizeof(*counter));
        map_put(&door->connection_counts, key, counter);
    }
    if (*counter >= door->connections_per_user_max)
        return false;
    ++*counter;
    return true;
}

void door_uncount_connection(struct door *door, uid_t uid)
{
    char key[TEXT_U64_SIZE + 1];
    text_format(key, sizeof(key), "%u", (unsigned)uid);
    size_t *counter = map_get(&door->connection_counts, key);
    if (--*counter == 0)
        mem_free(map_remove(&door->connection_counts, key));
}

static size_t find_connection_limit(void)
{
    struct rlimit files = {0};
    (void)getrlimit(RLIMIT_NOFILE, &files);
    rlim_t share = files.rlim_cur / DESCRIPTORS_PER_CONNECTION;
    return share > 0 && share < CONNECTIONS_PER_USER_MAX ? share : CONNECTIONS_PER_USER_MAX;
}

// ---- life ----

static int lock_folder(struct door *door, struct error *err)
{
    const char *folder = door->options->membership;
    struct stat status;
    if (stat(folder, &status) < 0)
        return error_errno(err, -errno, "Failed to open '%s'", folder);
    // Files that another user writes would be closed to the daemons.
    if (status.st_uid != geteuid())
        return error_set(err, -EPERM, "Run mesos-door as the owner of %s, the user %u", folder,
                         (unsigned)status.st_uid);
    return membership_lock(folder, &door->lock_fd, err);
}

static int read_kind(struct door *door, enum member_kind kind, struct error *err)
{
    const char *folder = door->options->membership;
    struct pki_facts facts;
    int r = membership_read_key(folder, member_kind_name(kind), &door->certificates[kind],
                                &door->keys[kind], err);
    if (r < 0)
        return r;
    r = pki_read_certificate(door->certificates[kind], &facts, err);
    if (r == 0 && kind == MEMBER_KIND_MASTER)
        text_format(door->master_key, sizeof(door->master_key), "%s", facts.key);
    return r < 0
               ? error_wrap(err, r, "%s/%s/" MEMBERSHIP_CERTIFICATE, folder, member_kind_name(kind))
               : 0;
}

static int read_folder(struct door *door, struct error *err)
{
    const char *folder = door->options->membership;
    int r = membership_read_roster(folder, &door->roster, err);
    if (r == -ENOENT)
        return error_set(
            err, r,
            "%s is no member's directory. Run `mesos cluster init` or `mesos cluster join` first",
            folder);
    if (r == 0)
        r = lock_folder(door, err);
    if (r == 0)
        r = membership_read_machine(folder, &door->machine, err);
    if (r == 0)
        r = read_kind(door, MEMBER_KIND_AGENT, err);
    if (r == 0 && door->machine.kind == MEMBER_KIND_MASTER)
        r = read_kind(door, MEMBER_KIND_MASTER, err);
    if (r == 0 && locking_is_in_place(folder))
        r = locking_read_locksmith(folder, &door->locksmith_address, err);
    if (r == 0 && chdir(folder) < 0)
        r = error_errno(err, -errno, "Failed to enter '%s'", folder);
    return r < 0 ? r : make_trusts(door, door->roster, err);
}

int door_new(struct env *env, const struct door_options *options, struct door **ret_door,
             struct error *err)
{
    struct door *door = mem_zalloc(sizeof(*door));
    door->env = env;
    door->options = options;
    door->lock_fd = -1;
    door->connections_per_user_max = find_connection_limit();
    int r = read_folder(door, err);
    if (r == 0)
        r = door_socket_open(door, err);
    if (r < 0) {
        door_free(door);
        return r;
    }
    log_info("This is mesos-door on %s, at %s", door->machine.name, door->machine.address);
    door->locksmith = locksmith_new(env, &door->locksmith_address);
    door->is_removed = membership_has_removal(DOOR_FOLDER);
    if (door->is_removed)
        log_error(MEMBERSHIP_REMOVED_TEXT);
    door->saver = saver_new(door);
    door->passes = passes_new(door);
    door->follower = follower_new(door);
    door->renewer = renewer_new(door);
    if (door->machine.kind == MEMBER_KIND_MASTER)
        door->lookout = lookout_new(door);
    door->announcer = restore_announcer_new(door);
    door->ports = relay_ports_new(door);
    watch_masters(door);
    *ret_door = door;
    return 0;
}

void door_free(struct door *door)
{
    agent_feed_free(TAKE_PTR(door->feed));
    door_socket_close(door);
    if (door->saver != NULL) {
        locksmith_free(door->locksmith);
        list_watch_free(door->watch);
        relay_ports_free(door->ports);
        restore_announcer_free(door->announcer);
        lookout_free(door->lookout);
        renewer_free(door->renewer);
        follower_free(door->follower);
        passes_free(door->passes);
        saver_free(door->saver);
    }
    for (enum member_kind kind = 0; kind < MEMBER_KIND_PERSON; kind++) {
        mem_free(door->keys[kind]);
        mem_free(door->certificates[kind]);
    }
    map_free(&door->connection_counts);
    tls_trust_release(door->own_trust);
    tls_trust_release(door->bare_trust);
    roster_free(door->roster);
    mem_free(door->roster_text);
    fd_close_at(&door->lock_fd);
    mem_free(door);
}

// Tells systemd the door's state. It is ready once it listens, since the masters may start later.
enum service_state door_describe(void *ctx, struct buf *out)
{
    const struct door *door = ctx;
    const char *const troubles[] = {
        door->is_removed ? MEMBERSHIP_REMOVED_TEXT : NULL,
        locksmith_trouble(door->locksmith),
        saver_trouble(door->saver),
        renewer_trouble(door->renewer),
        follower_trouble(door->follower),
        relay_ports_trouble(door->ports),
        waits_for_lock(door) ? "This machine stays open until `mesos cluster lock`" : NULL,
    };
    for (size_t i = 0; i < ARRAY_COUNT(troubles); i++) {
        if (troubles[i] != NULL) {
            text_put_visible(out, troubles[i]);
            return SERVICE_SERVES;
        }
    }
    buf_puts(out, door->has_leader ? "Follows the roster" : "Waits for a leading master");
    return SERVICE_SERVES;
}
