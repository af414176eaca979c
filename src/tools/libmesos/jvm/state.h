// SPDX-License-Identifier: Apache-2.0
//
// org.apache.mesos.state: variables that a framework keeps in ZooKeeper or in a file. Storing a
// variable fails if somebody else changed it since it was fetched.

#pragma once

#include <stdbool.h>

#include "base/buf.h"
#include "base/error.h"
#include "base/uuid.h"
#include "libmesos/jvm/future.h"

struct variable {
    char *name;
    struct uuid uuid; // changes with each value that is stored
    struct buf value;
};

struct variable *variable_new(const char *name, const struct uuid *uuid, const void *value,
                              size_t size);
struct variable *variable_free(struct variable *variable); // NULL is fine

// Encodes a variable in Mesos' format: the message Entry {name = 1, uuid = 2, value = 3}.
void variable_put_entry(const struct variable *variable, struct buf *out);

enum state_op { STATE_FETCH, STATE_STORE, STATE_EXPUNGE, STATE_NAMES };

struct state_request {
    struct future future; // the first member
    enum state_op op;
    struct variable *variable; // FETCH: name and result; STORE: the new one; EXPUNGE: the old
    struct uuid before;        // STORE, EXPUNGE: the uuid that must be stored
    // The result.
    bool is_true;     // STORE, EXPUNGE: the uuid matched, and it is done
    struct buf names; // NAMES: each with its NUL
};

// The result of state_find.
enum state_found {
    STATE_ANSWERED, // the request has its answer
    STATE_CHANGE,   // the uuid matches: the backend must make the change
};
// Compares a request with the stored Entry, or NULL if there is none. -EBADMSG if it is malformed.
int state_find(struct state_request *request, const struct buf *entry, struct error *err);

// A backend for variables. Any thread may call these functions.
struct storage {
    // takes a reference to the request
    void (*ask)(struct storage *storage, struct future *request);
    void (*close)(struct storage *storage); // pending requests fail
};

// `servers` as in a zk:// URL, `credentials` "user:password" or NULL.
int storage_zookeeper_open(const char *servers, const char *path, const char *credentials,
                           int64_t session_timeout_ns, struct storage **ret_storage,
                           struct error *err);
int storage_local_open(const char *path, struct storage **ret_storage, struct error *err);
