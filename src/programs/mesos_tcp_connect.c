// SPDX-License-Identifier: Apache-2.0
//
// mesos-tcp-connect --ip=IP --port=PORT: exits with status 0 if it can connect there, else with 1.
// Apache Mesos' executors run it for each TCP check, from the directory of their helpers. They keep
// running when our package replaces Mesos' package, so it has to be there. Our executors don't use
// it. The caller enforces the timeout.

#include <arpa/inet.h>
#include <errno.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

int main(int argc, char *argv[])
{
    const char *ip = "";
    long port = 0;
    for (int i = 1; i < argc; i++)
        if (strncmp(argv[i], "--ip=", strlen("--ip=")) == 0)
            ip = argv[i] + strlen("--ip=");
        else if (strncmp(argv[i], "--port=", strlen("--port=")) == 0)
            port = strtol(argv[i] + strlen("--port="), NULL, 10);
    struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = v4.sin_port};
    bool is_v4 = inet_pton(AF_INET, ip, &v4.sin_addr) == 1;
    if (port < 1 || port > UINT16_MAX || (!is_v4 && inet_pton(AF_INET6, ip, &v6.sin6_addr) != 1)) {
        fputs("Usage: mesos-tcp-connect --ip=IP --port=PORT\n", stderr);
        return EXIT_FAILURE;
    }
    int fd = socket(is_v4 ? AF_INET : AF_INET6, SOCK_STREAM, 0);
    if (fd < 0 || (is_v4 ? connect(fd, (const struct sockaddr *)&v4, sizeof(v4))
                         : connect(fd, (const struct sockaddr *)&v6, sizeof(v6))) < 0) {
        fprintf(stderr, "Failed to connect to %s at port %ld: %s\n", ip, port, strerror(errno));
        return EXIT_FAILURE;
    }
    return EXIT_SUCCESS;
}
