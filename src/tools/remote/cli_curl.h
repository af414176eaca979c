// SPDX-License-Identifier: Apache-2.0
//
// Helpers for the two files that use libcurl: cli_http.c and cli_io.c.

#pragma once

#include <curl/curl.h>

#include "base/error.h"
#include "net/address.h"

// Sets the URL (https:// if TLS is on) and the options that all requests share.
void cli_curl_set_url(CURL *curl, const struct address *address, const char *target);
// Lets later requests of the command use the handle's connections.
struct cli;
void cli_curl_share_connections(CURL *curl, const struct cli *cli);
// Sets the HTTP Basic login, unless `principal` is NULL.
void cli_curl_set_user(CURL *curl, const char *principal, const char *secret);
// Appends "name: value".
struct curl_slist *cli_curl_header(struct curl_slist *list, const char *name, const char *value);
int cli_curl_status(CURL *curl); // of the response; 0 before it arrives
// Returns CLI_ERROR_UNREACHABLE. `text` is the content of CURLOPT_ERRORBUFFER.
int cli_curl_error(CURLcode code, const char *text, const struct address *address,
                   struct error *err);
