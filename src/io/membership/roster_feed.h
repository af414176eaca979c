// SPDX-License-Identifier: Apache-2.0
//
// How the roster reaches a node over the node's single connection to the leader:
//
//   leader --(the agent link)--> agent --(a link on door.sock)--> door
//
// The agent opens its link with ROSTER_DIGEST_HEADER, and the leader responds with its own digest.
// The leader sends its roster on ROSTER_CHANNEL if the digests differ, and after each change.
//
// The agent passes each roster on to the door. It also sends a status on FEED_STATUS_CHANNEL, after
// each change and at least every FEED_STATUS_NS:
//
//   {"leader": "HOST:PORT", "key": FINGERPRINT}   The last roster is that of this leader.
//   {"obstacle": TEXT}                            No leader answers, and the door would find none.
//   {}                                            The door must ask the masters by itself.

#pragma once

#include "auth/roster.h"
#include "base/timer.h"
#include "net/pki.h"

#define ROSTER_DIGEST_HEADER "Meseta-Roster-Digest"
// Every master tells the version of its roster when it is asked who leads.
#define ROSTER_VERSION_HEADER "Meseta-Roster-Version"
// The agent shows the door the hash of the node's private key.
#define FEED_PROOF_HEADER "Meseta-Key-Proof"

// The link also carries the cluster's settings (settings/follow.h), if the leader's response has
// this header. The agent sends reports on SETTINGS_CHANNEL, and the leader sends values.
#define SETTINGS_HEADER "Meseta-Settings"
// Its value. Agents of 0.6.0 move to a new address only with this one.
#define SETTINGS_AND_MOVES "2"

#define ROSTER_CHANNEL UINT32_MAX
#define SETTINGS_CHANNEL (UINT32_MAX - 1)
#define FEED_STATUS_CHANNEL 1
#define FEED_STATUS_NS NS_PER_S

// Returns the roster as JSON, which the caller frees.
char *roster_encode(const struct roster *roster);
// The hash of that text. A version does not identify a roster, since a restore may repeat versions.
void roster_digest(const struct roster *roster, char ret_digest[PKI_FINGERPRINT_SIZE]);
