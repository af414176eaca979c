// SPDX-License-Identifier: Apache-2.0
//
// Relays PMI between a step's tasks on this node and srun.
//
// Tasks get a port (PMI_PORT) and not a descriptor (PMI_FD). Wrappers close descriptors, and PMI_FD
// needs PMI_SIZE, which makes programs without MPI believe that mpiexec has started them.
// Any local user can connect to the port. So a task has to name its random PMI_ID first. That id
// has only 31 bits. So after a few wrong ids, only the job's own user may connect.

#include <errno.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/text.h"
#include "slurm/pmi.h"

#define GREETING "cmd=initack pmiid="
#define PMIX_NAME "mesos-srun-" // and the task's id; a client of PMIx sends it in its first message

enum { SPARE_CLIENTS = 16, WRONG_IDS_MAX = 16, EVENTS_MAX = 64 };

struct client {
    int fd;            // It is -1 while the slot is free.
    struct task *task; // It is NULL until the client has named a valid id.
    struct buf input;
};

struct task {
    uint32_t number, id;
    struct client *client;
};

struct pmi_relay {
    struct slurm_link *link;
    int listener, epoll;
    unsigned port, wrong_ids;
    struct task *tasks;
    struct client *clients;
    size_t task_count, client_count, next_client;
};

// Adds a descriptor to the epoll set. `client` is NULL for the listener.
static bool watch(const struct pmi_relay *relay, int fd, struct client *client)
{
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = client};
    return epoll_ctl(relay->epoll, EPOLL_CTL_ADD, fd, &event) == 0;
}

// Unwatches and closes. A close alone is not enough: a child before its exec shares the socket.
static void close_watched(const struct pmi_relay *relay, int *fd)
{
    if (*fd >= 0)
        epoll_ctl(relay->epoll, EPOLL_CTL_DEL, *fd, NULL);
    fd_close_at(fd);
    *fd = -1;
}

static void close_client(struct pmi_relay *relay, struct client *client)
{
    if (client->task != NULL) {
        slurm_link_send(relay->link, SLURM_PMI, client->task->number, NULL, 0);
        client->task->client = NULL;
    }
    close_watched(relay, &client->fd);
    buf_free(&client->input);
    *client = (struct client){.fd = -1};
}

struct pmi_relay *pmi_relay_new(struct slurm_link *link, uint32_t first, size_t count)
{
    struct pmi_relay *relay = mem_alloc(sizeof(*relay));
    *relay = (struct pmi_relay){.link = link,
                                .listener = slurm_listen("127.0.0.1 0", NULL),
                                .epoll = epoll_create1(EPOLL_CLOEXEC)};
    struct sockaddr_in address = {0};
    socklen_t size = sizeof(address);
    if (relay->listener < 0 || relay->epoll < 0 || !watch(relay, relay->listener, NULL) ||
        getsockname(relay->listener, (struct sockaddr *)&address, &size) < 0)
        return pmi_relay_free(relay);
    relay->port = ntohs(address.sin_port);
    uint32_t first_id;
    CHECK(getrandom(&first_id, sizeof(first_id), 0) == sizeof(first_id));
    relay->task_count = count;
    relay->tasks = mem_calloc(count, sizeof(*relay->tasks));
    for (uint32_t i = 0; i < count; i++)
        relay->tasks[i] = (struct task){.number = first + i, .id = (first_id + i) & INT32_MAX};
    relay->client_count = count + SPARE_CLIENTS;
    relay->clients = mem_calloc(relay->client_count, sizeof(*relay->clients));
    for (size_t i = 0; i < relay->client_count; i++)
        relay->clients[i].fd = -1;
    return relay;
}

struct pmi_relay *pmi_relay_free(struct pmi_relay *relay)
{
    if (relay == NULL)
        return NULL;
    for (size_t i = 0; i < relay->client_count; i++)
        close_client(relay, &relay->clients[i]);
    fd_close_at(&relay->listener);
    fd_close_at(&relay->epoll);
    mem_free(relay->clients);
    mem_free(relay->tasks);
    mem_free(relay);
    return NULL;
}

void pmi_relay_remove_variables(struct words *variables)
{
    const char *name = words_get(variables, "PMIX_NAMESPACE");
    words_remove(variables, "PMI_PORT");
    words_remove(variables, "PMI_ID");
    if (name == NULL || !text_starts_with(name, PMIX_NAME))
        return;
    words_remove(variables, "PMIX_NAMESPACE");
    words_remove(variables, "PMIX_RANK");
    words_remove(variables, "PMIX_SERVER_URI21");
}

void pmi_relay_put_variables(const struct pmi_relay *relay, size_t index, struct words *variables)
{
    words_remove(variables, "PMI_FD"); // MPICH would prefer the variable of an outer mpiexec.
    words_putf(variables, "PMI_PORT=127.0.0.1:%u", relay->port);
    words_putf(variables, "PMI_ID=%" PRIu32, relay->tasks[index].id);
    words_putf(variables, "PMIX_NAMESPACE=" PMIX_NAME "%" PRIu32, relay->tasks[index].id);
    words_put(variables, "PMIX_RANK=0");
    // All clients know this version, and an mpirun inside the task replaces it for its ranks.
    words_putf(variables, "PMIX_SERVER_URI21=srun.0;tcp4://127.0.0.1:%u", relay->port);
}

int pmi_relay_fd(const struct pmi_relay *relay)
{
    return relay->epoll;
}

// Looks the client's socket up in the kernel's table. That is too slow for every step.
static bool is_of_own_user(const struct pmi_relay *relay, const struct sockaddr_in *peer)
{
    enum { UID_FIELD = 3 }; // after the state come the queues, the timer and the retransmissions
    char wanted[64], line[256];
    text_format(wanted, sizeof(wanted), ": %08X:%04X %08X:%04X 01 ", peer->sin_addr.s_addr,
                ntohs(peer->sin_port), htonl(INADDR_LOOPBACK), relay->port);
    FILE *table = fopen("/proc/net/tcp", "re");
    if (table == NULL)
        return false;
    char *at = NULL;
    while (at == NULL && fgets(line, sizeof(line), table) != NULL)
        at = strstr(line, wanted);
    fclose(table);
    if (at == NULL)
        return false;
    at += strlen(wanted);
    for (int i = 0; i < UID_FIELD; i++) {
        at += strcspn(at, " ");
        at += strspn(at, " ");
    }
    return *at != '\0' && strtoul(at, NULL, 10) == geteuid();
}

// Slots are used in turn, so idle connections without an id cannot keep a task out.
static void accept_client(struct pmi_relay *relay)
{
    struct sockaddr_in peer = {0};
    socklen_t size = sizeof(peer);
    int fd =
        accept4(relay->listener, (struct sockaddr *)&peer, &size, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (fd < 0) {
        if (errno == EMFILE || errno == ENFILE) // MPI_Init then fails instead of waiting forever.
            close_watched(relay, &relay->listener);
        return;
    }
    if (relay->wrong_ids == WRONG_IDS_MAX && !is_of_own_user(relay, &peer)) {
        close(fd);
        return;
    }
    struct client *client;
    do
        client = &relay->clients[relay->next_client++ % relay->client_count];
    while (client->task != NULL);
    close_client(relay, client);
    client->fd = fd;
    if (!watch(relay, fd, client))
        close_client(relay, client);
}

// `at` is where the client names its id.
static bool authenticate(struct pmi_relay *relay, struct client *client, const char *at)
{
    int64_t id;
    if (!slurm_take_number(&at, &id))
        return false;
    uint32_t index = ((uint32_t)id - relay->tasks[0].id) & INT32_MAX;
    if (index >= relay->task_count) {
        relay->wrong_ids += relay->wrong_ids < WRONG_IDS_MAX;
        return false;
    }
    struct task *task = &relay->tasks[index];
    if (task->client != NULL) // The task has started its next program.
        close_client(relay, task->client);
    task->client = client;
    client->task = task;
    return true;
}

// Reports a client of PMIx. It gets no response, so it waits for the step's end and never runs.
static bool report_pmix(struct pmi_relay *relay, struct client *client)
{
    struct buf *input = &client->input;
    const char *name = memmem(input->data, input->size, PMIX_NAME, strlen(PMIX_NAME));
    if (name == NULL || name + strlen(name) == input->data + input->size)
        return input->size < PMI_LINE_SIZE_MAX; // The name is not whole yet.
    if (!authenticate(relay, client, name + strlen(PMIX_NAME)))
        return false;
    slurm_link_send(relay->link, SLURM_PMI, client->task->number, PMI_USES_PMIX "\n",
                    strlen(PMI_USES_PMIX "\n"));
    buf_clear(input);
    return true;
}

// Returns false if the connection has to be closed.
static bool read_requests(struct pmi_relay *relay, struct client *client)
{
    char data[PMI_LINE_SIZE_MAX];
    struct buf *input = &client->input;
    ssize_t size = read(client->fd, data, sizeof(data) - input->size);
    if (size <= 0)
        return size < 0 && errno == EAGAIN;
    buf_append(input, data, (size_t)size);
    if (client->task == NULL && input->data[0] != GREETING[0])
        return report_pmix(relay, client);
    for (const char *end;
         input->size > 0 && (end = memchr(input->data, '\n', input->size)) != NULL;) {
        if (client->task == NULL && (!text_starts_with(input->data, GREETING) ||
                                     !authenticate(relay, client, input->data + strlen(GREETING))))
            return false;
        size_t line_size = (size_t)(end + 1 - input->data);
        slurm_link_send(relay->link, SLURM_PMI, client->task->number, input->data, line_size);
        buf_consume(input, line_size);
    }
    return input->size < sizeof(data);
}

void pmi_relay_run(struct pmi_relay *relay)
{
    struct epoll_event events[EVENTS_MAX];
    int count = epoll_wait(relay->epoll, events, EVENTS_MAX, 0);
    for (int i = 0; i < count; i++) {
        struct client *client = events[i].data.ptr;
        if (client == NULL)
            accept_client(relay);
        else if (client->fd >= 0 && !read_requests(relay, client))
            close_client(relay, client);
    }
}

// A client reads each response before its next request, so the socket always has room.
void pmi_relay_respond(struct pmi_relay *relay, const struct slurm_frame *frame)
{
    uint32_t index = frame->task - relay->tasks[0].number;
    struct client *client = index < relay->task_count ? relay->tasks[index].client : NULL;
    if (client != NULL &&
        send(client->fd, frame->data, frame->size, MSG_NOSIGNAL) != (ssize_t)frame->size)
        close_client(relay, client);
}
