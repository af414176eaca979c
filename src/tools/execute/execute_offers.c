// SPDX-License-Identifier: Apache-2.0

#include "execute/execute_offers.h"

#include "base/mem.h"

void execute_offers_want(struct execute_offers *o, Mesos__V1__Resource *const *resources,
                         size_t count)
{
    AUTO_RESOURCES struct resources *more = NULL;
    if (o->wanted == NULL)
        o->wanted = resources_new();
    if (resources_from_proto(resources, count, &more, NULL) == 0)
        resources_add(o->wanted, more);
}

void execute_offers_note(struct execute_offers *o, const Mesos__V1__Offer *offer)
{
    AUTO_RESOURCES struct resources *offered = NULL;
    size_t count = resources_count(o->wanted);
    if (resources_from_proto(offer->resources, offer->n_resources, &offered, NULL) < 0)
        return;
    if (o->largest == NULL)
        o->largest = mem_calloc(count + 1, sizeof(*o->largest));
    for (size_t i = 0; i < count; i++) {
        int64_t amount = resources_scalar(offered, resources_amount(o->wanted, i).name);
        o->largest[i] = amount > o->largest[i] ? amount : o->largest[i];
    }
}

void execute_offers_put_lack(const struct execute_offers *o, struct buf *out)
{
    for (size_t i = 0; i < resources_count(o->wanted); i++) {
        const char *name = resources_amount(o->wanted, i).name;
        int64_t amount = resources_scalar(o->wanted, name);
        if (amount > o->largest[i]) {
            buf_printf(out, "%s:%.15g, and the largest offer has %.15g", name,
                       (double)amount / 1000, (double)o->largest[i] / 1000);
            return;
        }
    }
    resources_put_text(o->wanted, out);
    buf_puts(out, ", and no single offer has all of that");
}

void execute_offers_free(struct execute_offers *o)
{
    resources_free(o->wanted);
    mem_free(o->largest);
}
