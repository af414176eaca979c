// SPDX-License-Identifier: Apache-2.0
//
// Probes the mesos-marathon that a program's relays use, since a paused or cut-off service closes
// no connection by itself. It also turns the relays to the leading service.

#pragma once

#include "net/member_relay.h"

struct service_probe;

// `on_lost` should call member_relay_on_lost_service for each relay. The map must stay valid.
struct service_probe *service_probe_new(struct relay_map *map,
                                        void (*on_lost)(void *ctx, const struct address *service),
                                        void *ctx);
struct service_probe *service_probe_free(struct service_probe *probe); // NULL is fine; returns NULL
