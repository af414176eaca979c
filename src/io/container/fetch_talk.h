// SPDX-License-Identifier: Apache-2.0
//
// The messages between mesos-fetcher and the agent: one struct per packet, over the socket that the
// child has as ORDER_REPLY_FD.

#pragma once

#include <stdint.h>

#include "base/error.h"

enum fetch_word {
    FETCH_WANTS_SPACE = 1, // child: may item `item`, of `size` bytes, go into the cache?
    FETCH_YES,             // agent: reserved
    FETCH_NO,              // agent: no room; put it into the sandbox
    FETCH_CACHED,          // child: the cache file of item `item` is complete
    FETCH_NOT_CACHED,      // child: item `item` does not go into the cache
    FETCH_FAILED,          // child: it gives up; the reason follows in the same packet
};

struct fetch_packet {
    uint32_t word;
    uint32_t item;
    uint64_t size;
};

struct fetch_failure {
    struct fetch_packet head;
    char text[ERROR_TEXT_SIZE];
};
