// SPDX-License-Identifier: Apache-2.0

#include "remote/cli_installed.h"

#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>

#include "base/fd.h"
#include "base/mem.h"
#include "base/settings.h"
#include "base/text.h"
#include "base/text_file.h"
#include "net/address.h"

enum { FILE_SIZE_MAX = 64 * 1024 };

static const char LIST[] = "";

// The first that has a value counts. A file of a flag wins over a variable, as for the daemons.
static const struct {
    const char *file;
    const char *variable; // NULL: the file holds only the value; LIST: a value on each line
} places[] = {
    {"mesos-agent/master", NULL},       {"mesos-slave/master", NULL},
    {"mesos-master/masters", LIST},     {"mesos/masters", LIST},
    {"default/mesos-agent", "MASTER="}, {"default/mesos-slave", "MASTER="},
    {"mesos-master/zk", NULL},          {"default/mesos-master", "ZK="},
    {"mesos-marathon/master", NULL},    {"default/mesos-marathon", "MASTER="},
    {"default/mesos", "MASTER="},       {"mesos/zk", NULL},
};

// The last value that a shell script assigns. One that only a shell can work out counts as none.
static const char *find_variable(char *script, const char *variable)
{
    char *value = NULL;
    for (char *line; (line = settings_next(&script, "")) != NULL;) {
        if (text_starts_with(line, "export "))
            line = text_trim(line + strlen("export "));
        if (text_starts_with(line, variable))
            value = line + strlen(variable);
    }
    if (value == NULL || (value[0] != '\'' && strpbrk(value, "$`") != NULL))
        return NULL;
    if (value[0] == '"' || value[0] == '\'') {
        *strchrnul(value + 1, value[0]) = '\0';
        value++;
    }
    return value[0] != '\0' ? value : NULL;
}

static const char *join_lines(struct arena *arena, char *text)
{
    const char *list = NULL;
    for (const char *line; (line = settings_next(&text, "")) != NULL;)
        list = list != NULL ? arena_printf(arena, "%s,%s", list, line) : line;
    return list;
}

static const char *read_value(struct arena *arena, const char *path, const char *variable)
{
    AUTO_FREE char *content = NULL;
    int r = text_file_read(path, FILE_SIZE_MAX, &content, NULL);
    if (r == -ENOENT || r == -ENOTDIR)
        return NULL;
    if (r < 0) // whoever uses this value reads the file again, and reports why that fails
        return variable == NULL || variable == LIST ? arena_printf(arena, "file://%s", path) : NULL;
    char *text = arena_strdup(arena, content);
    if (variable == LIST)
        return join_lines(arena, text);
    return variable != NULL ? find_variable(text, variable) : settings_next(&text, "");
}

// A master without ZooKeeper is where its own flags put it.
static const char *find_single(struct arena *arena, const char *etc)
{
    const char *script = arena_printf(arena, "%s/default/mesos-master", etc);
    const char *ip = read_value(arena, arena_printf(arena, "%s/mesos-master/ip", etc), NULL);
    const char *port = read_value(arena, arena_printf(arena, "%s/mesos-master/port", etc), NULL);
    ip = ip != NULL ? ip : read_value(arena, script, "IP=");
    port = port != NULL ? port : read_value(arena, script, "PORT=");
    if (ip == NULL && port == NULL)
        return NULL;
    if (ip == NULL || strcmp(ip, "0.0.0.0") == 0)
        ip = "localhost";
    return arena_printf(arena, strchr(ip, ':') != NULL ? "[%s]:%s" : "%s:%s", ip,
                        port != NULL ? port : "5050");
}

bool cli_installed_master(struct arena *arena, const char *etc, const char **ret_master,
                          const char **ret_path)
{
    const char *master = NULL, *path = NULL;
    for (size_t i = 0; master == NULL && i < ARRAY_COUNT(places); i++) {
        path = arena_printf(arena, "%s/%s", etc, places[i].file);
        master = read_value(arena, path, places[i].variable);
    }
    if (master == NULL) {
        path = arena_printf(arena, "%s/mesos-master", etc);
        master = find_single(arena, etc);
    }
    if (master == NULL)
        return false;
    *ret_master = master;
    *ret_path = path;
    return true;
}

bool cli_default_port_is_open(void)
{
    AUTO_CLOSE int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const struct timeval patience = {.tv_sec = 1};
    const struct sockaddr_in address = {.sin_family = AF_INET,
                                        .sin_port = htons(ADDRESS_PORT_MASTER),
                                        .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    // A master whose queue of connections is full lets the attempt time out.
    return fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience)) == 0 &&
           (connect(fd, (const struct sockaddr *)&address, sizeof(address)) == 0 ||
            errno == EINPROGRESS);
}
