// SPDX-License-Identifier: Apache-2.0
//
// A stranger's page could reach this daemon's API through an operator's browser in two ways. Both
// are closed here:
//   - the page posts a form to our address. The browser then says whose page it is (Origin), or at
//     least that it is another site's (Sec-Fetch-Site).
//   - the page's own name is pointed at our address after it was loaded (DNS rebinding). To the
//     browser it then is a page of ours. Therefore a name must be one that a stranger cannot own:
//     an address, the machine's own name, a short one, or one below a domain that is for private
//     use (whoever can answer for those is in our network, and needs no browser to get here). Over
//     https the browser has seen a certificate for the name, and any name will do.

#include "api/origin.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"

enum { NAME_SIZE = 256, FILE_SIZE_MAX = 16 << 20 };

// Returns the next word of a line and advances past it; NULL at the line's end.
static char *take_word(char **at)
{
    char *word = *at;
    while (isspace((unsigned char)*word))
        word++;
    char *end = word;
    while (*end != '\0' && !isspace((unsigned char)*end))
        end++;
    *at = *end != '\0' ? end + 1 : end;
    *end = '\0';
    return *word != '\0' ? word : NULL;
}

// Copies the name in lower case, without a trailing dot. Returns false if it is empty or too long.
static bool normalize(const char *name, size_t size, char ret_name[NAME_SIZE])
{
    if (size > 0 && name[size - 1] == '.')
        size--;
    if (size == 0 || size >= NAME_SIZE)
        return false;
    for (size_t i = 0; i < size; i++)
        ret_name[i] = (char)tolower((unsigned char)name[i]);
    ret_name[size] = '\0';
    return true;
}

static void add(struct map *set, const char *name)
{
    char normal[NAME_SIZE];
    if (normalize(name, strlen(name), normal))
        map_put(set, normal, set);
}

void api_origins_add_name(struct api_origins *o, const char *name)
{
    if (name != NULL)
        add(&o->names, name);
}

void api_origins_add_master(struct api_origins *o, const char *host, uint16_t port)
{
    char text[NAME_SIZE + 8];
    snprintf(text, sizeof(text), ":%u", port);
    map_put(&o->masters, text, o);
    snprintf(text, sizeof(text), "127.0.0.1:%u", port); // or a tunnel to it
    map_put(&o->masters, text, o);
    if (host == NULL)
        return;
    snprintf(text, sizeof(text), strchr(host, ':') != NULL ? "[%.250s]:%u" : "%.250s:%u", host,
             port);
    add(&o->masters, text);
}

// ---- what the machine's files say ----

// "10.0.0.1  m1.example.com m1": all are our names if one of them is.
static void read_hosts_line(struct api_origins *o, char *line)
{
    AUTO_FREE char *copy = mem_strdup(line);
    char *at = copy, normal[NAME_SIZE];
    const char *word;
    bool is_ours = false;
    take_word(&at); // the address
    while (!is_ours && (word = take_word(&at)) != NULL)
        is_ours = normalize(word, strlen(word), normal) && map_has(&o->names, normal);
    take_word(&line);
    while (is_ours && (word = take_word(&line)) != NULL)
        add(&o->names, word);
}

// "search example.com dc1.example.com"
static void read_resolver_line(struct api_origins *o, char *line)
{
    const char *word = take_word(&line);
    if (word == NULL || (strcmp(word, "search") != 0 && strcmp(word, "domain") != 0))
        return;
    while ((word = take_word(&line)) != NULL)
        add(&o->domains, word);
}

static void read_lines(struct api_origins *o, const char *path,
                       void (*read_line)(struct api_origins *o, char *line))
{
    AUTO_FREE char *text = NULL;
    if (file_read(path, FILE_SIZE_MAX, &text, NULL, NULL) < 0)
        return;
    char *rest;
    for (char *line = strtok_r(text, "\r\n", &rest); line != NULL;
         line = strtok_r(NULL, "\r\n", &rest)) {
        line[strcspn(line, "#")] = '\0';
        read_line(o, line);
    }
}

void api_origins_read_files(struct api_origins *o, const char *hosts, const char *resolv_conf)
{
    read_lines(o, hosts, read_hosts_line);
    read_lines(o, resolv_conf, read_resolver_line);
}

void api_origins_init(struct api_origins *o)
{
    *o = (struct api_origins){0};
    char name[NAME_SIZE] = "";
    if (gethostname(name, sizeof(name) - 1) == 0)
        add(&o->names, name);
    api_origins_read_files(o, "/etc/hosts", "/etc/resolv.conf");
}

void api_origins_free(struct api_origins *o)
{
    map_free(&o->masters);
    map_free(&o->allowed);
    map_free(&o->names);
    map_free(&o->domains);
}

// ---- the flag ----

// Returns what follows "http://" or "https://", or NULL if the text is not such an origin.
static const char *find_authority(const char *origin)
{
    const char *at = strstr(origin, "://");
    if (at == NULL ||
        (strncasecmp(origin, "http:", 5) != 0 && strncasecmp(origin, "https:", 6) != 0))
        return NULL;
    at += 3;
    return *at != '\0' && strpbrk(at, "/?#@ ") == NULL ? at : NULL;
}

int api_origins_allow(struct api_origins *o, const char *list, struct error *err)
{
    AUTO_FREE char *copy = mem_strdup(list != NULL ? list : "");
    char *rest;
    for (char *one = strtok_r(copy, ",\n", &rest); one != NULL;
         one = strtok_r(NULL, ",\n", &rest)) {
        one = text_trim(one);
        if (text_ends_with(one, "/") && !text_ends_with(one, "//"))
            one[strlen(one) - 1] = '\0'; // as it is copied from a browser
        if (*one == '\0')
            continue;
        if (find_authority(one) == NULL)
            return error_set(err, -EINVAL,
                             "Flag 'allowed_origins': '%s' is not of the form "
                             "http://name:port or https://name:port",
                             one);
        add(&o->allowed, one);
    }
    return 0;
}

// ---- a request ----

static bool is_address(const char *host)
{
    struct in_addr v4;
    return host[0] == '[' || inet_pton(AF_INET, host, &v4) == 1;
}

// Domains that nobody can own on the Internet: those of RFC 6761 and RFC 6762, and ICANN's for
// private use.
static bool is_private(const char *name)
{
    static const char *const ends[] = {".localhost", ".local", ".internal", ".home.arpa"};
    for (size_t i = 0; i < ARRAY_COUNT(ends); i++)
        if (text_ends_with(name, ends[i]))
            return true;
    return false;
}

// Whether "name:port" has a name that no stranger can have.
static bool is_ours(const struct api_origins *o, const char *authority)
{
    char name[NAME_SIZE];
    if (!normalize(authority, strcspn(authority, ":"), name) || is_address(name))
        return false;
    const char *dot = strchr(name, '.');
    return dot == NULL || is_private(name) || map_has(&o->names, name) ||
           map_has(&o->domains, dot + 1);
}

// Whether the host in `authority` can only be this daemon, or a proxy in front of it.
static bool is_own(const struct api_origins *o, const char *authority)
{
    char address[NAME_SIZE];
    return authority[0] == '[' || is_ours(o, authority) ||
           (normalize(authority, strcspn(authority, ":"), address) && is_address(address));
}

int api_origins_check(const struct api_origins *o, const char *host, const char *origin,
                      const char *fetch_site, struct error *err)
{
    char normal[NAME_SIZE];
    if (origin == NULL && fetch_site == NULL)
        return 0;
    if (origin != NULL && normalize(origin, strlen(origin), normal) && map_has(&o->allowed, normal))
        return 0;
    const char *authority = origin != NULL ? find_authority(origin) : NULL;
    bool is_same = fetch_site != NULL
                       ? strcmp(fetch_site, "same-origin") == 0 || strcmp(fetch_site, "none") == 0
                       : authority != NULL && host != NULL && strcasecmp(authority, host) == 0;
    if (!is_same)
        return error_set(
            err, -EPERM,
            "A page of another site (%.100s) may neither change nor read anything here. "
            "If it is yours, name it in --allowed_origins",
            origin != NULL ? origin : fetch_site);
    // Browsers send fetch_site only over https, and to the machine that they run on.
    bool is_proven =
        fetch_site != NULL && (authority == NULL || strncasecmp(origin, "https:", 6) == 0);
    if (is_proven || (authority != NULL && is_own(o, authority)))
        return 0;
    return error_set(err, -EPERM,
                     "This daemon does not know that it is called '%.100s', and so a page there "
                     "may change nothing. If the name is right, set --allowed_origins=%.100s",
                     authority, origin);
}

// Mesos' page fetches data straight from agents. Such a page is recognized by a master's address,
// or by a master's port on a name that no stranger can own.
static bool is_master(const struct api_origins *o, const char *authority)
{
    char normal[NAME_SIZE];
    const char *port = strrchr(authority, ':');
    return port != NULL && normalize(authority, strlen(authority), normal) &&
           (map_has(&o->masters, normal) || (map_has(&o->masters, port) && is_ours(o, authority)));
}

int api_origins_check_reader(const struct api_origins *o, const struct api_page *page,
                             bool is_logged_in, struct error *err)
{
    const char *authority = page->origin != NULL ? find_authority(page->origin) : NULL;
    if (authority != NULL && is_master(o, authority))
        return 0;
    if (page->origin != NULL || page->fetch_site != NULL)
        return api_origins_check(o, page->host, page->origin, page->fetch_site, err);
    // Browsers name the requesting page, unless that page forbids it.
    bool is_browser = page->program != NULL && text_starts_with(page->program, "Mozilla/");
    return is_browser || is_logged_in ? error_set(err, -EPERM, "It is not said whose page asks")
                                      : 0;
}
