// SPDX-License-Identifier: Apache-2.0
//
// Names a port of MPI that a firewall blocks. An MPI program whose packets are dropped hangs for
// minutes without a word. But the kernel lists its connection as unanswered meanwhile.

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "env/clock.h"
#include "slurm/node.h"

// Linux tries a connection for two minutes, so even the longest pause misses none.
enum { PAUSE_MIN_MS = 4000, PAUSE_MAX_MS = 60000, RETRANSMITS_MIN = 2, LINE_SIZE = 256 };

// The fields of a line of /proc/net/tcp, if it is split at spaces and colons.
enum { PEER_IP = 3, PEER_PORT, STATE, RETRANSMITS = 10, UID, FIELD_COUNT };

static bool read_fields(char *line, unsigned long ret_fields[FIELD_COUNT])
{
    char *save = NULL;
    for (int i = 0; i < FIELD_COUNT; i++) {
        const char *word = strtok_r(i == 0 ? line : NULL, " :", &save);
        if (word == NULL)
            return false;
        ret_fields[i] = strtoul(word, NULL, i == UID ? 10 : 16);
    }
    return true;
}

// Returns "IP PORT" of an unanswered connection of this user to the range, or NULL.
static const char *find_unanswered(struct arena *arena, struct launch_ports ports)
{
    FILE *table = fopen("/proc/net/tcp", "re");
    if (table == NULL)
        return NULL;
    const char *found = NULL;
    unsigned long fields[FIELD_COUNT];
    for (char line[LINE_SIZE]; found == NULL && fgets(line, sizeof(line), table) != NULL;) {
        if (!read_fields(line, fields) || fields[STATE] != TCP_SYN_SENT)
            continue;
        if (fields[RETRANSMITS] < RETRANSMITS_MIN || fields[UID] != getuid() ||
            fields[PEER_PORT] < ports.first || fields[PEER_PORT] > ports.last)
            continue;
        char ip[INET_ADDRSTRLEN];
        inet_ntop(AF_INET, &(struct in_addr){(in_addr_t)fields[PEER_IP]}, ip, sizeof(ip));
        found = arena_printf(arena, "%s %lu", ip, fields[PEER_PORT]);
    }
    fclose(table);
    return found;
}

void node_firewall_expect(struct node_firewall *firewall)
{
    int64_t soon_ms = env_read_ms() + PAUSE_MIN_MS;
    firewall->pause_ms = PAUSE_MIN_MS;
    if (firewall->next_ms == 0 || firewall->next_ms > soon_ms)
        firewall->next_ms = soon_ms;
}

const char *node_firewall_look(struct node *node)
{
    struct node_firewall *firewall = &node->firewall;
    if (firewall->ports.first == 0 || firewall->has_told || env_read_ms() < firewall->next_ms)
        return NULL;
    firewall->next_ms = env_read_ms() + firewall->pause_ms;
    firewall->pause_ms =
        2 * firewall->pause_ms < PAUSE_MAX_MS ? 2 * firewall->pause_ms : PAUSE_MAX_MS;
    const char *address = find_unanswered(node->arena, firewall->ports);
    if (address == NULL)
        return NULL;
    firewall->has_told = true;
    return arena_printf(node->arena,
                        "slurmstepd-%s: warning: %s gets no response from %s. MPI needs the TCP "
                        "ports %u-%u there; a firewall may block them\n",
                        node->name, node->name, slurm_text_address(node->arena, address),
                        firewall->ports.first, firewall->ports.last);
}
