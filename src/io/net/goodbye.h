// SPDX-License-Identifier: Apache-2.0
//
// How a server learns whether a relay's client has left, or the relay itself. The relay promises
// a goodbye by a header. When its client leaves, it sends an empty line before it closes. So a
// relay that stops or crashes needs to send nothing.

#pragma once

#include <stdbool.h>

#define GOODBYE_HEADER "Meseta-Says-Goodbye"

struct http_client;
struct http_stream;

// Call it right before http_client_free(). A goodbye that cannot be sent at once is lost.
void http_client_say_goodbye(struct http_client *c);
// For a stream's on_close: whether its request has promised a goodbye, and none has come.
bool http_stream_lacks_goodbye(const struct http_stream *s);
