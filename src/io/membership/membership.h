// SPDX-License-Identifier: Apache-2.0
//
// The directory that makes a node or a laptop a member of a secure cluster, and the daemon that
// runs with it (--membership). `mesos cluster` creates the directory, and mesos-door renews it.
//
//   roster.json, ca.pem, machine.json, door.sock, lock, removed
//   KIND/key.pem, KIND/cert.pem      for each kind that this member has (TLS_KIND_...)

#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "auth/roster.h"
#include "base/error.h"
#include "base/list.h"
#include "net/pki.h"
#include "net/tls_trust.h"

struct env;

#define MEMBERSHIP_VARIABLE "MESOS_MEMBERSHIP"
#define MEMBERSHIP_OF_PACKAGE "/var/lib/mesos-member"
#define MEMBERSHIP_IN_HOME ".mesos/membership"

#define MEMBERSHIP_ROSTER "roster.json"
#define MEMBERSHIP_AUTHORITIES "ca.pem"
#define MEMBERSHIP_MACHINE "machine.json"
#define MEMBERSHIP_LOCK "lock"
#define MEMBERSHIP_DOOR "door.sock"
#define MEMBERSHIP_KEY "key.pem"          // in the folder of a kind
#define MEMBERSHIP_CERTIFICATE "cert.pem" // likewise
#define MEMBERSHIP_FOUNDING "master/founding.json"
#define MEMBERSHIP_REMOVED "removed" // the door makes it, and only a person takes it away

#define MEMBERSHIP_REMOVED_TEXT                                                                    \
    "This machine was removed from the cluster. To bring it back, run `mesos cluster leave` "      \
    "here, and join with a new token"

// ---- the folder (membership.c); these functions block ----

// The folder that a client program uses: the variable's, else the home's, else the package's. The
// last two count only if they have a roster. NULL: there is none, or the variable is empty. The
// caller frees it.
char *membership_find(char *const environment[]);
// -ENOENT: the folder is no member's.
int membership_read_roster(const char *folder, struct roster **ret_roster, struct error *err);
bool membership_has_removal(const char *folder); // the machine has learnt that it was removed
// Whether this process can read the key of that kind.
bool membership_has_key(const char *folder, const char *kind);
// `name` is MEMBERSHIP_KEY or MEMBERSHIP_CERTIFICATE. The caller frees the text.
int membership_read_pem(const char *folder, enum member_kind kind, const char *name, char **ret_pem,
                        struct error *err);
// Reads the certificate and the key of that kind, as PEM. The caller frees both.
int membership_read_key(const char *folder, const char *kind, char **ret_certificate,
                        char **ret_key, struct error *err);
// Makes a trust in the roster's masters that shows the certificate of `kind`, or none for NULL.
int membership_read_trust(const char *folder, const struct roster *roster, const char *kind,
                          struct tls_trust **ret_trust, struct error *err);
// A number that changes with the roster's file, with a removal, and with the files of `kind`, which
// may be NULL.
uint64_t membership_stamp(const char *folder, const char *kind);
// Returns "m1:5050,m2:5050", or the same for the services, which may be "". The caller frees it.
char *membership_list_masters(const struct roster *roster);
char *membership_list_services(const struct roster *roster);

// ---- for those who write the folder (membership_files.c); these functions block ----

// How this machine was set up.
struct member_machine {
    char name[PKI_NAME_SIZE];
    enum member_kind kind;       // a master machine is an agent too
    char address[PKI_HOST_SIZE]; // by which the others reach it
    bool address_is_given;       // by an operator, so it never changes by itself
    uint16_t port, service_port; // of its master and service; 0 on an agent machine
};

// Makes this process the folder's only writer, until it closes the descriptor. -EBUSY: another is.
int membership_lock(const char *folder, int *ret_fd, struct error *err);
int membership_read_machine(const char *folder, struct member_machine *ret_machine,
                            struct error *err);
// Each file is replaced in one step.
[[nodiscard]] int membership_write_machine(const char *folder, const struct member_machine *machine,
                                           struct error *err);
[[nodiscard]] int membership_write_pem(const char *folder, enum member_kind kind, const char *name,
                                       const char *pem, struct error *err);
[[nodiscard]] int membership_write_removal(const char *folder, struct error *err);
// Writes the authorities, and then the roster.
[[nodiscard]] int membership_write_roster(const char *folder, const struct roster *roster,
                                          struct error *err);

// ---- the membership of a daemon (membership_daemon.c); only for its loop ----

// Reads the folder, and turns TLS on for all connections of the process, with the key of `kind`.
// From then on a thread looks for changed files twice a second. `settings` must stay valid, and
// gives versions and ciphers.
int membership_start(struct env *env, const char *folder, const char *kind,
                     const struct tls_settings *settings, struct error *err);
void membership_stop(void); // before env_free; harmless without a start

// The newest roster. The pointer stays the same until the stop. NULL: this daemon is no member.
const struct roster *membership_roster(void);
const char *membership_folder(void); // NULL likewise
// Whether the folder has told of this machine's removal. That lasts, and the followers hear of it.
bool membership_is_removed(void);
// The roster's entry of this machine. NULL: it is no master, or no longer one.
const Meseta__Roster__Roster__Master *membership_own_master(void);
// Whether the roster in the folder lists this master's key, so that a restart would know it.
bool membership_folder_lists_master(const char *key);
// For the leading master: its newest roster, as JSON, counts at once for its gate, its links and
// its TLS. The file is ignored from then on, since it can only lag behind.
int membership_take_roster(const char *text, size_t size, struct error *err);

// `run` is called after each change of the roster, also from inside membership_take_roster.
struct membership_follower {
    struct list link;
    void (*run)(struct membership_follower *follower);
};
void membership_follow(struct membership_follower *follower);   // does nothing for no member
void membership_unfollow(struct membership_follower *follower); // harmless for a zeroed one
