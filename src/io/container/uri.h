// SPDX-License-Identifier: Apache-2.0
//
// Parses a command's URIs by Mesos' rules: the file name is everything after the last slash,
// including a query.

#pragma once

#include <stdbool.h>

#include "base/error.h"

// Finds the name of the file that a URI makes in the sandbox; it points into `uri`. -EINVAL for
// illegal characters, and for a URI without a path.
int uri_basename(const char *uri, const char **ret_name, struct error *err);
// The file name of a URL without its query and fragment: "a.tgz" for "http://h/a.tgz?sig=1". NULL
// if it has neither, or no name before them. The caller frees it.
char *uri_plain_name(const char *uri);
// The end of a link with "#sha256//BASE64", without the "#". NULL if it has no such pin.
const char *uri_find_pin(const char *uri);
// The URI for messages. A URL's login, query and fragment may be secrets, and become "***". The
// caller frees it.
char *uri_hide_secrets(const char *uri);
bool uri_stays_inside(const char *path); // it is relative, and has no ".." part
// Checks a URI's output_file: it must be relative, without "..". Fails with -EINVAL.
int uri_check_output(const char *path, struct error *err);
// Whether the scheme is http, https, ftp or ftps.
bool uri_is_net(const char *uri);
enum uri_local { URI_LOCAL = 0, URI_NOT_LOCAL = 1 };
// The local path of a file:// URI or of a plain path. Relative ones need `home` (may be NULL). The
// caller frees the path (mem_free).
int uri_local_path(const char *uri, const char *home, char **ret_path, struct error *err);
