// SPDX-License-Identifier: Apache-2.0
//
// What plugins answer, in all versions of the Container Network Interface.

#pragma once

#include <stdbool.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/error.h"
#include "proto/mesos.pb-c.h"
#include "proto/network.pb-c.h"

enum { CNI_ANSWER_SIZE_MAX = 1 << 20 }; // bytes

// The answer to an ADD. -EBADMSG: it is none, or an address in it is none.
int cni_result_read(const char *text, size_t size, struct arena *arena,
                    Meseta__CniResult **ret_result, struct error *err);
// Puts its addresses in place of those that `info` asked for.
void cni_result_take_addresses(const Meseta__CniResult *result, Mesos__V1__NetworkInfo *info,
                               struct arena *arena);
// The same in version 0.4.0, for a plugin that speaks another one than the plugin before it.
void cni_result_put(const Meseta__CniResult *result, const char *interface, const char *ns,
                    struct buf *out);
// What a plugin says of its failure: "MESSAGE; DETAILS (code 11)". False: it says nothing.
bool cni_error_put(const char *text, size_t size, struct buf *out);
