// SPDX-License-Identifier: Apache-2.0
//
// org.apache.mesos.state: variables that a framework keeps in ZooKeeper or in a file. Who stores a
// variable that another has changed since is told so.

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

// As Mesos keeps a variable: a message Entry {name = 1, uuid = 2, value = 3}.
void variable_put_entry(const struct variable *variable, struct buf *out);

enum state_op { STATE_FETCH, STATE_STORE, STATE_EXPUNGE, STATE_NAMES };

struct state_request {
    struct future future; // the first member
    enum state_op op;
    struct variable *variable; // FETCH: its name; STORE, EXPUNGE: as it is to be, or was
    struct uuid before;        // STORE, EXPUNGE: the uuid that it must have there
    // What came of it.
    bool is_true;     // STORE, EXPUNGE: it was as expected, and is done
    struct buf names; // NAMES: each with its NUL
};

// What is there, in a place that answers a request with it.
enum state_found {
    STATE_ANSWERED, // the request has its answer
    STATE_CHANGE,   // the expected version is there: it may be changed
};
// `entry` is a message Entry, or NULL where there is none. -EBADMSG: it is something else.
int state_find(struct state_request *request, const struct buf *entry, struct error *err);

// Where variables are. The functions are for any thread.
struct storage {
    void (*ask)(struct storage *storage, struct future *request); // takes a hold of it
    void (*close)(struct storage *storage);                       // what is not done fails
};

// `servers` as in a zk:// URL, `credentials` "user:password" or NULL.
int storage_zookeeper_open(const char *servers, const char *path, const char *credentials,
                           int64_t session_timeout_ns, struct storage **ret_storage,
                           struct error *err);
int storage_local_open(const char *path, struct storage **ret_storage, struct error *err);
