// SPDX-License-Identifier: Apache-2.0
//
// Which pages in a browser may change something here, or read what browsers hand to any page: the
// daemon's own, and those that a flag names. Pages of a master may read.

#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "base/map.h"

struct api_origins {
    struct map allowed; // "https://ops.example.com", as browsers write them
    struct map names;   // of this machine, in small letters
    struct map domains; // in which its short names are completed
    struct map masters; // "10.0.0.1:5050", and ":5050" for any name of ours
};

// This machine's own name, and what its files say of it. Nothing is looked up.
void api_origins_init(struct api_origins *o);
void api_origins_free(struct api_origins *o);
// One more name of this machine; NULL is fine.
void api_origins_add_name(struct api_origins *o, const char *name);
// "http://a.example,https://b.example:8443", or NULL.
int api_origins_allow(struct api_origins *o, const char *list, struct error *err);

// 0 if a request with these headers (NULL: it has none) may change something; else -EPERM and the
// reason. Programs other than browsers send neither Origin nor Sec-Fetch-Site, and may always.
int api_origins_check(const struct api_origins *o, const char *host, const char *origin,
                      const char *fetch_site, struct error *err);

// A master of the cluster; `host` may be NULL.
void api_origins_add_master(struct api_origins *o, const char *host, uint16_t port);

// What a browser says of the page that asks; NULL: nothing.
struct api_page {
    const char *host;       // that it asks
    const char *origin;     // the page's: of Origin, or else of Referer
    const char *fetch_site; // Sec-Fetch-Site
    const char *program;    // User-Agent
};
// 0 if it may read the answer, though browsers would hand that to any page; else -EPERM and the
// reason. `is_logged_in`: with a password, which the browser may have sent by itself.
int api_origins_check_reader(const struct api_origins *o, const struct api_page *page,
                             bool is_logged_in, struct error *err);

// The same from files of the caller's instead of /etc/hosts and /etc/resolv.conf, for tests.
void api_origins_read_files(struct api_origins *o, const char *hosts, const char *resolv_conf);
