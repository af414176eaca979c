// SPDX-License-Identifier: Apache-2.0
//
// Says why mesos-execute is still waiting: it compares what its tasks ask for with the offers.

#pragma once

#include "base/buf.h"
#include "model/resources.h"

struct execute_offers {
    struct resources *wanted;
    int64_t *largest; // for each entry of `wanted`: the most of its name in one offer; NULL before
                      // the first
};

// Adds to what one offer must have. Call it before the first execute_offers_note.
void execute_offers_want(struct execute_offers *o, Mesos__V1__Resource *const *resources,
                         size_t count);
void execute_offers_note(struct execute_offers *o, const Mesos__V1__Offer *offer);
// Appends "cpus:50, and the largest offer has 2". Call it only after an offer.
void execute_offers_put_lack(const struct execute_offers *o, struct buf *out);
void execute_offers_free(struct execute_offers *o);
