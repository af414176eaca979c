// SPDX-License-Identifier: Apache-2.0
//
// Writes a container's /etc/hosts, /etc/hostname and /etc/resolv.conf.

#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/fd.h"
#include "base/mem.h"
#include "container/network/network.h"
#include "container/network/resolv_conf.h"

enum { FILE_SIZE_MAX = 1 << 20 };

// A container's network cannot reach systemd's resolver on the host's loopback. This file lists the
// name servers behind it.
#define SYSTEMD_FILE "/run/systemd/resolve/resolv.conf"

// ---- resolv.conf ----

// Appends strings to a list, skipping empty ones and those with a line break.
static void add_texts(char ***all, size_t *count, char *const *more, size_t more_count,
                      struct arena *arena)
{
    char **joined = arena_calloc(arena, *count + more_count + 1, sizeof(*joined));
    for (size_t i = 0; i < *count; i++)
        joined[i] = (*all)[i];
    for (size_t i = 0; i < more_count; i++)
        if (more[i][0] != '\0' && strpbrk(more[i], "\r\n") == NULL)
            joined[(*count)++] = more[i];
    *all = joined;
}

static const Meseta__CniDns *find_default(const Meseta__ContainerDns *defaults, const char *network)
{
    const Meseta__CniDns *others = NULL;
    for (size_t i = 0; defaults != NULL && i < defaults->n_mesos; i++) {
        const Meseta__ContainerDns__OfMesos *one = defaults->mesos[i];
        if (one->network_name == NULL)
            others = one->dns;
        else if (strcmp(one->network_name, network) == 0)
            return one->dns;
    }
    return others;
}

void network_add_dns(Meseta__CniDns *all, const Meseta__CniDns *told, const char *network,
                     const Meseta__ContainerDns *defaults, struct arena *arena)
{
    // Some plugins answer with an empty object.
    const Meseta__CniDns *dns =
        told != NULL && told->n_nameservers > 0 ? told : find_default(defaults, network);
    if (dns == NULL)
        return;
    add_texts(&all->nameservers, &all->n_nameservers, dns->nameservers, dns->n_nameservers, arena);
    add_texts(&all->search, &all->n_search, dns->search, dns->n_search, arena);
    add_texts(&all->options, &all->n_options, dns->options, dns->n_options, arena);
    if (dns->domain != NULL && dns->domain[0] != '\0' && strpbrk(dns->domain, "\r\n") == NULL)
        all->domain = dns->domain;
}

static void put_line(struct buf *out, const char *key, char *const *texts, size_t count)
{
    if (count == 0)
        return;
    buf_puts(out, key);
    for (size_t i = 0; i < count; i++)
        buf_printf(out, " %s", texts[i]);
    buf_putc(out, '\n');
}

// Whether all name servers are on the loopback device.
static bool is_local_only(const char *text)
{
    size_t servers = 0;
    for (const char *line = text; line != NULL;) {
        char first[4] = "";
        if (sscanf(line, "nameserver %3[0-9:]", first) == 1) {
            servers++;
            if (strcmp(first, "127") != 0)
                return false;
        }
        line = strchr(line, '\n');
        line = line != NULL ? line + 1 : NULL;
    }
    return servers > 0;
}

// Returns the host's resolv.conf, or "" if it has none.
static char *read_host_resolvers(bool has_networks)
{
    char *text = NULL;
    char *behind = NULL;
    size_t size;
    if (file_read("/etc/resolv.conf", FILE_SIZE_MAX, &text, &size, NULL) < 0)
        return mem_strdup("");
    if (has_networks && is_local_only(text) &&
        file_read(SYSTEMD_FILE, FILE_SIZE_MAX, &behind, &size, NULL) == 0) {
        mem_free(text);
        return behind;
    }
    return text;
}

// ---- hosts ----

static void put_hosts(const struct network_names *names, struct buf *out)
{
    if (names->has_networks) {
        buf_puts(out, "127.0.0.1 localhost\n::1 localhost ip6-localhost ip6-loopback\n");
        if (names->address != NULL)
            buf_printf(out, "%s %s\n", names->address, names->hostname);
        return;
    }
    AUTO_FREE char *host = NULL;
    size_t size;
    if (file_read("/etc/hosts", FILE_SIZE_MAX, &host, &size, NULL) == 0)
        buf_puts(out, host);
    if (out->size > 0 && out->data[out->size - 1] != '\n')
        buf_putc(out, '\n');
    buf_printf(out, "127.0.1.1 %s\n", names->hostname);
}

static int write_one(const char *folder, const char *name, const struct buf *text,
                     struct error *err)
{
    AUTO_FREE char *path = mem_printf("%s/%s", folder, name);
    return file_write(path, text->data != NULL ? text->data : "", text->size, err);
}

int network_write_files(const char *folder, const struct network_names *names, struct error *err)
{
    AUTO_BUF struct buf hosts = BUF_INIT;
    AUTO_BUF struct buf hostname = BUF_INIT;
    AUTO_BUF struct buf resolvers = BUF_INIT;
    put_hosts(names, &hosts);
    buf_printf(&hostname, "%s\n", names->hostname);
    if (names->dns.n_nameservers > 0) {
        const Meseta__CniDns *dns = &names->dns;
        if (dns->domain != NULL)
            buf_printf(&resolvers, "domain %s\n", dns->domain);
        put_line(&resolvers, "search", dns->search, dns->n_search);
        put_line(&resolvers, "options", dns->options, dns->n_options);
        for (size_t i = 0; i < dns->n_nameservers; i++)
            buf_printf(&resolvers, "nameserver %s\n", dns->nameservers[i]);
    } else {
        AUTO_FREE char *host = read_host_resolvers(names->has_networks);
        if (names->name_server != NULL)
            network_put_resolvers(host, names->name_server, &resolvers);
        else
            buf_puts(&resolvers, host);
    }
    int r = write_one(folder, "hosts", &hosts, err);
    if (r == 0)
        r = write_one(folder, "hostname", &hostname, err);
    return r == 0 ? write_one(folder, "resolv.conf", &resolvers, err) : r;
}
