// SPDX-License-Identifier: Apache-2.0
//
// libmesos: messages of the v1 API. Callbacks receive opaque messages. Read their fields by paths
// of names, as in Mesos' JSON, or convert a whole message to JSON or protobuf bytes. You need no
// protobuf library, and fields that a later version adds are reached in the same way.
//
// Examples of paths: "status.state", "resources[2].scalar.value". A list without an index means its
// first element. A field that is unset or unknown counts as absent.

#ifndef MESOS_MESSAGE_H
#define MESOS_MESSAGE_H

#include <stdbool.h>
#include <stddef.h>

#ifdef __cplusplus
extern "C" {
#endif

#define MESOS_API __attribute__((visibility("default")))

// A function that returns a negative code fills this in. You may always pass NULL instead.
struct mesos_error {
    int code;        // a negative errno
    char text[1024]; // one line
};

// A message, and everything read from it, is valid until the callback that received it returns.
struct mesos_message;

MESOS_API bool mesos_has(const struct mesos_message *message, const char *path);
// Returns a string, or an enum's name ("TASK_RUNNING"). NULL if it is absent or of another type.
MESOS_API const char *mesos_text(const struct mesos_message *message, const char *path);
// Returns a number, a bool or an enum's number. `otherwise` if it is absent or of another type.
MESOS_API double mesos_number(const struct mesos_message *message, const char *path,
                              double otherwise);
// Returns bytes or a string, and their size. NULL and size 0 if the field is absent.
MESOS_API const void *mesos_bytes(const struct mesos_message *message, const char *path,
                                  size_t *ret_size);
// Returns a nested message, or NULL if it is absent.
MESOS_API const struct mesos_message *mesos_child(const struct mesos_message *message,
                                                  const char *path);
// Returns the length of a list. Any other field counts as 1 if it is set, else as 0.
MESOS_API size_t mesos_count(const struct mesos_message *message, const char *path);
// Sums the scalar resources with this name ("cpus") in the message's list `resources`.
MESOS_API double mesos_resource(const struct mesos_message *message, const char *name);

// These return the whole message as Mesos' JSON or as protobuf bytes. Release it with free().
MESOS_API char *mesos_json(const struct mesos_message *message);
MESOS_API void *mesos_protobuf(const struct mesos_message *message, size_t *ret_size);

// Sets a callback for the library's log lines, such as lost connections. Levels go from 0 (debug)
// to 3 (error). By default a scheduler's warnings go to standard error; NULL turns the log off. It
// applies to the whole process. Don't call it from a callback.
MESOS_API void mesos_log(void (*sink)(void *ctx, int level, const char *text), void *ctx);

#ifdef __cplusplus
}
#endif

#endif
