// SPDX-License-Identifier: Apache-2.0
//
// The trust is kept until the folder's files change, or half of the pass's time is over. Nobody
// tells a laptop of changes, so it keeps its trust only for seconds. A loop never waits here: the
// transport asks for the trust on the thread of a handshake.

#include "membership/membership_client.h"

#include <errno.h>
#include <pthread.h>
#include <time.h>
#include <unistd.h>

#include "auth/roster_address.h"
#include "base/host.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/variables.h"
#include "env/clock.h"
#include "membership/door_pass.h"
#include "membership/laptop.h"
#include "membership/membership.h"
#include "net/tls_context.h"

enum { LAPTOP_KEPT_S = 5, ELECTION_S = 15, ELECTION_PAUSE_US = 250 * 1000 };

// Set once, under start_lock.
static pthread_mutex_t start_lock = PTHREAD_MUTEX_INITIALIZER;
static char *_Atomic used_folder;
static atomic_bool may_lack_pass;

static pthread_mutex_t trust_lock = PTHREAD_MUTEX_INITIALIZER;
static struct {
    struct tls_trust *trust;
    uint64_t stamp;
    int64_t renew_at, expires; // seconds since 1970
} kept;
static struct {
    bool is_one;
    struct tls_trust *trust; // NULL: see `err`
    struct error err;
    int64_t until; // by read_boot_clock
} of_laptop;

// ---- whose addresses they are ----

static int find_list(char *const environment[], char *(*list)(const struct roster *roster),
                     char **ret_list, struct error *err)
{
    AUTO_FREE char *folder = membership_find(environment);
    struct roster *roster = NULL;
    int r = folder != NULL ? membership_read_roster(folder, &roster, err) : 0;
    *ret_list = roster != NULL ? list(roster) : NULL;
    roster_free(roster);
    return r;
}

int membership_find_masters(char *const environment[], char **ret_list, struct error *err)
{
    return find_list(environment, membership_list_masters, ret_list, err);
}

int membership_find_services(char *const environment[], char **ret_list, struct error *err)
{
    return find_list(environment, membership_list_services, ret_list, err);
}

char *const *membership_make_defaults(struct arena *arena, char *const environment[])
{
    AUTO_FREE char *masters = NULL;
    if (membership_find_masters(environment, &masters, NULL) < 0 || masters == NULL)
        return NULL;
    char **defaults = arena_calloc(arena, 2, sizeof(*defaults));
    defaults[0] = arena_printf(arena, "MESOS_MASTER=%s", masters);
    return defaults;
}

// `listed` is the master's address or its service's, and may be "".
static bool means(const struct address *given, const Meseta__Roster__Roster__Master *master,
                  const char *listed, bool is_on_master)
{
    struct address own;
    if (address_parse(listed, ADDRESS_PORT_MASTER, &own, NULL) < 0 || own.port != given->port)
        return false;
    if (text_is_equal_nocase(given->host, own.host))
        return true;
    if (host_is_loopback(given->host))
        return is_on_master; // elsewhere it is another program, such as mesos-local
    for (size_t i = 0; i < master->n_hosts; i++)
        if (text_is_equal_nocase(given->host, master->hosts[i]))
            return true;
    return text_is_equal_nocase(given->host, master->name);
}

static bool has_address(const char *folder, const struct roster *roster,
                        const struct address *addresses, size_t count)
{
    const Meseta__Roster__Roster *message = roster_message(roster);
    AUTO_FREE char *path = mem_printf("%s/" TLS_KIND_MASTER, folder);
    bool is_on_master = access(path, F_OK) == 0;
    for (size_t i = 0; i < message->n_masters; i++) {
        const Meseta__Roster__Roster__Master *master = message->masters[i];
        for (size_t k = 0; k < count; k++)
            if (means(&addresses[k], master, roster_master_address(master).text, is_on_master) ||
                means(&addresses[k], master, roster_service_address(master).text, is_on_master))
                return true;
    }
    return false;
}

int membership_start_client(char *const environment[], const struct address *addresses,
                            size_t count, bool has_login, struct error *err)
{
    if (tls_is_on() && !membership_is_used())
        return 0; // a daemon, or a program that has chosen other settings
    AUTO_FREE char *folder = membership_find(environment);
    bool is_named = variables_get(environment, MEMBERSHIP_VARIABLE) != NULL;
    if (folder == NULL || (count == 0 && !is_named))
        return 0;
    struct roster *roster;
    int r = membership_read_roster(folder, &roster, err);
    if (r < 0)
        return is_named ? r : 0; // a damaged folder must not keep anybody from other clusters
    bool is_ours = count == 0 || has_address(folder, roster, addresses, count);
    roster_free(roster);
    if (!is_ours)
        return 0;
    pthread_mutex_lock(&start_lock);
    may_lack_pass = may_lack_pass || has_login;
    if (used_folder == NULL && (r = tls_use_trust_finder(membership_get_trust, err)) == 0)
        used_folder = TAKE_PTR(folder);
    pthread_mutex_unlock(&start_lock);
    return r < 0 ? r : 1;
}

char *membership_find_laptops_user(char *const environment[], const struct address *addresses,
                                   size_t count)
{
    AUTO_FREE char *folder = membership_find(environment), *certificate = NULL;
    struct pki_facts facts;
    struct roster *roster;
    if (folder == NULL || !membership_has_key(folder, TLS_KIND_PERSON) ||
        membership_read_pem(folder, MEMBER_KIND_PERSON, MEMBERSHIP_CERTIFICATE, &certificate,
                            NULL) < 0 ||
        pki_read_certificate(certificate, &facts, NULL) < 0 ||
        membership_read_roster(folder, &roster, NULL) < 0)
        return NULL;
    char *user = has_address(folder, roster, addresses, count)
                     ? mem_strdup(roster_find_standing(roster, facts.name).user)
                     : NULL;
    roster_free(roster);
    return user;
}

bool membership_is_used(void)
{
    return used_folder != NULL;
}

// ---- who this is ----

static int trust_with_pass(const char *folder, const struct roster *roster,
                           struct tls_trust **ret_trust, int64_t *ret_expires, struct error *err)
{
    struct door_pass pass = {0};
    int r = door_pass_ask(folder, &pass, err);
    if (r < 0 && !may_lack_pass)
        return r;
    struct tls_trust_options options = {
        .roster = roster, .certificate = pass.certificate, .key = pass.key};
    r = tls_trust_new(&options, ret_trust, err);
    *ret_expires = pass.expires;
    door_pass_free(&pass);
    return r;
}

static int renew(const char *folder, const char *kind, int64_t now, struct error *err)
{
    struct roster *roster;
    struct tls_trust *trust;
    int64_t expires = INT64_MAX;
    if (membership_has_removal(folder)) // its roster may name other removed masters
        return error_set(err, -EACCES, MEMBERSHIP_REMOVED_TEXT);
    int r = membership_read_roster(folder, &roster, err);
    if (r < 0)
        return r;
    r = kind != NULL ? membership_read_trust(folder, roster, kind, &trust, err)
                     : trust_with_pass(folder, roster, &trust, &expires, err);
    roster_free(roster);
    if (r < 0)
        return r;
    tls_trust_release(kept.trust);
    kept.trust = trust;
    kept.expires = expires;
    kept.renew_at = expires > now ? now + (expires - now) / 2 : now;
    return 0;
}

static int get_machines_trust(const char *folder, struct tls_trust **ret_trust, struct error *err)
{
    const char *kind = membership_has_key(folder, TLS_KIND_MASTER) ? TLS_KIND_MASTER : NULL;
    uint64_t stamp = membership_stamp(folder, kind);
    int64_t now = time(NULL);
    int r = 0;
    if (kept.trust == NULL || kept.stamp != stamp || now > kept.renew_at)
        r = renew(folder, kind, now, err);
    if (r == 0)
        kept.stamp = stamp;
    if (r == -EAGAIN && kept.trust != NULL && now < kept.expires)
        r = 0; // the former pass is still good
    if (r == 0)
        *ret_trust = tls_trust_hold(kept.trust);
    return r;
}

// Reads a clock that goes on while the laptop sleeps, and that nobody sets.
static int64_t read_boot_clock(void)
{
    return env_read_clock(CLOCK_BOOTTIME);
}

// A failure is kept for a moment too. Otherwise each waiting handshake would wait for the masters.
static int get_laptops_trust(const char *folder, struct tls_trust **ret_trust, struct error *err)
{
    if (read_boot_clock() >= of_laptop.until) {
        of_laptop.trust = tls_trust_release(of_laptop.trust);
        int r = laptop_get_trust(folder, &of_laptop.trust, &of_laptop.err);
        of_laptop.until =
            read_boot_clock() + (r == 0 ? time_from_s(LAPTOP_KEPT_S) : ELECTION_PAUSE_US * 1000LL);
    }
    if (of_laptop.trust == NULL)
        return error_set(err, of_laptop.err.code, "%s", of_laptop.err.text);
    *ret_trust = tls_trust_hold(of_laptop.trust);
    return 0;
}

// -EINPROGRESS: see laptop_get_trust.
static int get_trust(bool anew, struct tls_trust **ret_trust, struct error *err)
{
    pthread_mutex_lock(&start_lock);
    const char *folder = used_folder;
    pthread_mutex_unlock(&start_lock);
    pthread_mutex_lock(&trust_lock);
    if (anew)
        kept.renew_at = of_laptop.until = 0;
    // After a logout the folder is gone, and the program must not take it for a machine's.
    of_laptop.is_one = of_laptop.is_one || membership_has_key(folder, TLS_KIND_PERSON);
    int r = of_laptop.is_one ? get_laptops_trust(folder, ret_trust, err)
                             : get_machines_trust(folder, ret_trust, err);
    pthread_mutex_unlock(&trust_lock);
    return r;
}

static int tell_result(int r, struct error *err)
{
    if (r != -EINPROGRESS)
        return r;
    if (err != NULL)
        err->code = -EAGAIN;
    return -EAGAIN;
}

int membership_get_trust(struct tls_trust **ret_trust, struct error *err)
{
    return tell_result(get_trust(false, ret_trust, err), err);
}

static int check(bool anew, struct error *err)
{
    struct tls_trust *trust = NULL;
    int r = membership_is_used() ? get_trust(anew, &trust, err) : 0;
    tls_trust_release(trust);
    return r;
}

// A door waits for an election by itself. A laptop does it here.
int membership_check_client(struct error *err)
{
    int64_t deadline = read_boot_clock() + time_from_s(ELECTION_S);
    int r = check(false, err);
    while (r == -EINPROGRESS && read_boot_clock() < deadline) {
        usleep(ELECTION_PAUSE_US);
        r = check(true, err);
    }
    return tell_result(r, err);
}

int membership_check_anew(struct error *err)
{
    return tell_result(check(true, err), err);
}
