// SPDX-License-Identifier: Apache-2.0

#include "container/uri.h"

#include <errno.h>
#include <stddef.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"

char *uri_hide_secrets(const char *uri)
{
    const char *host = strstr(uri, "://");
    if (host == NULL)
        return mem_strdup(uri);
    host += strlen("://");
    size_t size = strcspn(host, "/?#");
    const char *login_end = memrchr(host, '@', size), *colon = memchr(host, ':', size);
    // What is no port after a colon is a password with an unescaped "/", "?" or "#".
    if (login_end == NULL && colon != NULL && host[0] != '[' &&
        colon + 1 + strspn(colon + 1, "0123456789") != host + size)
        login_end = strrchr(host, '@');
    const char *rest = login_end != NULL ? login_end : host;
    size = strcspn(rest, "?#");
    return mem_printf("%.*s%s%.*s%s", (int)(host - uri), uri, login_end != NULL ? "***" : "",
                      (int)size + (rest[size] != '\0'), rest, rest[size] != '\0' ? "***" : "");
}

static int refuse(const char *uri, const char *why, struct error *err)
{
    AUTO_FREE char *shown = uri_hide_secrets(uri);
    return error_set(err, -EINVAL, "%s: %s", why, shown);
}

int uri_basename(const char *uri, const char **ret_name, struct error *err)
{
    if (strpbrk(uri, "\\'") != NULL)
        return refuse(uri, "Illegal characters in URI", err);
    const char *path = strstr(uri, "://");
    if (path != NULL && path > uri + 1) {
        path += 3;
        const char *slash = strchr(path, '/');
        if (slash == NULL || slash[1] == '\0')
            return refuse(uri, "Malformed URI (missing path)", err);
    } else {
        path = uri;
    }
    const char *slash = strrchr(path, '/');
    const char *name = slash == NULL ? path : slash + 1;
    if (name[0] == '\0' || strcmp(name, ".") == 0 || strcmp(name, "..") == 0)
        return refuse(uri, "Malformed URI (no file name)", err);
    *ret_name = name;
    return 0;
}

char *uri_plain_name(const char *uri)
{
    size_t size = strcspn(uri, "?#");
    AUTO_FREE char *plain = mem_strndup(uri, size);
    const char *name;
    bool has_name = uri[size] != '\0' && uri_is_net(uri + strspn(uri, " \t\r\n")) &&
                    uri_basename(plain, &name, NULL) == 0;
    return has_name ? mem_strdup(name) : NULL;
}

const char *uri_find_pin(const char *uri)
{
    const char *fragment = strchr(uri, '#');
    return fragment != NULL && text_starts_with(fragment, "#sha256//") ? fragment + 1 : NULL;
}

bool uri_stays_inside(const char *path)
{
    return path[0] != '/' && strcmp(path, "..") != 0 && !text_starts_with(path, "../") &&
           strstr(path, "/../") == NULL && !text_ends_with(path, "/..");
}

int uri_check_output(const char *path, struct error *err)
{
    if (path[0] == '\0')
        return error_set(err, -EINVAL, "URI output file path is empty");
    if (!uri_stays_inside(path) || text_ends_with(path, "/"))
        return error_set(err, -EINVAL, "URI output file must be within the sandbox directory");
    return 0;
}

bool uri_is_net(const char *uri)
{
    return text_starts_with(uri, "http://") || text_starts_with(uri, "https://") ||
           text_starts_with(uri, "ftp://") || text_starts_with(uri, "ftps://");
}

int uri_local_path(const char *uri, const char *home, char **ret_path, struct error *err)
{
    const char *path = uri;
    bool is_file = text_starts_with(uri, "file://");
    if (is_file) {
        path += strlen("file://");
        if (text_starts_with(path, "localhost/"))
            path += strlen("localhost");
    } else if (strstr(uri, "://") != NULL) {
        return URI_NOT_LOCAL;
    }
    if (path[0] == '/') {
        *ret_path = mem_strdup(path);
        return URI_LOCAL;
    }
    if (is_file)
        return error_set(err, -EINVAL, "File URI only supports absolute paths");
    if (home == NULL || home[0] == '\0') {
        return error_set(err, -EINVAL,
                         "A relative path was passed for the resource but the Mesos framework home "
                         "was not specified. Please either provide this config option or avoid "
                         "using a relative path");
    }
    *ret_path = mem_printf("%s/%s", home, path);
    return URI_LOCAL;
}
