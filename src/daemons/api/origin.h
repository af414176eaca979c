// SPDX-License-Identifier: Apache-2.0
//
// Decides which pages in a browser may change something here, or read through CORS and JSONP. The
// daemon's own pages and those in --allowed_origins may do both. A master's pages may read.

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "base/map.h"

struct api_origins {
    struct map allowed; // "https://ops.example.com", as browsers write them
    struct map names;   // of this machine, in small letters
    struct map domains; // search domains of its resolver
    struct map masters; // "10.0.0.1:5050", and ":5050" for any name of ours
};

// Starts with the host's name, and its aliases and domains from /etc. Makes no DNS lookup.
void api_origins_init(struct api_origins *o);
void api_origins_free(struct api_origins *o);
// One more name of this machine; NULL is fine.
void api_origins_add_name(struct api_origins *o, const char *name);
// "http://a.example,https://b.example:8443", or NULL.
int api_origins_allow(struct api_origins *o, const char *list, struct error *err);

// Returns 0 if a request with these headers (NULL: absent) may change something, else -EPERM with
// the reason. Clients other than browsers send neither Origin nor Sec-Fetch-Site, and are always
// allowed.
int api_origins_check(const struct api_origins *o, const char *host, const char *origin,
                      const char *fetch_site, struct error *err);

// A master of the cluster; `host` may be NULL.
void api_origins_add_master(struct api_origins *o, const char *host, uint16_t port);

// The headers that identify the requesting page; NULL if absent.
struct api_page {
    const char *host;       // Host
    const char *origin;     // from Origin, or else from Referer
    const char *fetch_site; // Sec-Fetch-Site
    const char *program;    // User-Agent
};
// Returns 0 if the page may read the response through CORS or JSONP, else -EPERM with the reason.
// `is_logged_in`: the request has a password, which the browser may have added by itself.
int api_origins_check_reader(const struct api_origins *o, const struct api_page *page,
                             bool is_logged_in, struct error *err);

// Reads these files as it would /etc/hosts and /etc/resolv.conf. Public for tests.
void api_origins_read_files(struct api_origins *o, const char *hosts, const char *resolv_conf);
