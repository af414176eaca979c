// SPDX-License-Identifier: Apache-2.0

#include "client/contact.h"

#include <errno.h>
#include <libgen.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/fd.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/variables.h"
#include "model/contact.h"
#include "net/tls.h"

// NULL: there is no contact file.
static char **read_file(const struct executor_environment *e, struct arena *arena)
{
    if (e->contact_folder == NULL)
        return NULL;
    return variables_read(arena, arena_printf(arena, "%s/" CONTACT_FILE, e->contact_folder),
                          CONTACT_SIZE_MAX);
}

static char *make_authorization(const struct executor_environment *e, char *const *file)
{
    const char *token = file != NULL ? variables_get(file, CONTACT_TOKEN_VARIABLE) : e->token;
    return token != NULL ? mem_printf("Bearer %s", token) : NULL;
}

// An agent of Apache Mesos has no token socket, and a user may be unable to reach it.
static bool is_served(const char *path)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    if (strlen(path) >= sizeof(address.sun_path))
        return false;
    memcpy(address.sun_path, path, strlen(path) + 1);
    AUTO_CLOSE int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    return fd >= 0 && (connect(fd, (const struct sockaddr *)&address, sizeof(address)) == 0 ||
                       errno == EAGAIN);
}

static struct address find_address(const struct executor_environment *e, char *const *file)
{
    struct address address = file != NULL ? e->agent : e->agent_api;
    const char *domain_socket = variables_get(file, "MESOS_DOMAIN_SOCKET");
    const char *endpoint = variables_get(file, "MESOS_AGENT_ENDPOINT");
    if (domain_socket != NULL)
        address_of_socket(domain_socket, &address, NULL);
    else if (endpoint != NULL)
        address_parse(endpoint, ADDRESS_PORT_AGENT, &address, NULL);
    if (address.host[0] == '/')
        return address;
    const char *token_socket =
        file != NULL ? variables_get(file, CONTACT_SOCKET_VARIABLE) : e->token_socket;
    address.is_plain =
        file != NULL && variables_get(file, TLS_EXECUTOR_PREFIX "SSL_ENABLED") == NULL;
    struct error err;
    if (token_socket != NULL && is_served(token_socket)) {
        address_of_socket(token_socket, &address, NULL);
    } else if (e->token_socket != NULL && !address.is_plain &&
               tls_start_client(environ, false, &err) < 0) {
        log_warning("Waiting for the agent's socket, because its port needs TLS: %s", err.text);
        address_of_socket(token_socket != NULL ? token_socket : e->token_socket, &address, NULL);
    }
    return address;
}

void executor_contact_read(const struct executor_environment *e, struct executor_contact *ret)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    char *const *file = read_file(e, arena);
    ret->address = find_address(e, file);
    ret->authorization = make_authorization(e, file);
}

void executor_contact_free(struct executor_contact *contact)
{
    mem_free(TAKE_PTR(contact->authorization));
}

bool executor_contact_is_stale(const struct executor_environment *e,
                               const struct executor_contact *contact)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_FREE char *authorization = make_authorization(e, read_file(e, arena));
    return authorization != NULL && !text_is_equal(authorization, contact->authorization);
}

bool executor_contact_is_readable(const struct executor_environment *e)
{
    if (e->contact_folder == NULL || e->sandbox == NULL)
        return false;
    // The agent gives the file to the sandbox's owner, and may not have made the folder yet.
    struct stat sandbox;
    AUTO_FREE char *path = mem_strdup(e->contact_folder);
    return (geteuid() == 0 || (stat(e->sandbox, &sandbox) == 0 && sandbox.st_uid == geteuid())) &&
           access(dirname(path), X_OK) == 0;
}
