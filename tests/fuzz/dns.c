// SPDX-License-Identifier: Apache-2.0
//
// Any bytes as a DNS query to a service with running tasks. The response fits, repeats the query's
// id and question, and is never taken for a query.

#include <stdint.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "marathon/apps/apps.h"
#include "marathon/names/names.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void ignore_write(void *ctx, const struct marathon_item *items, size_t count)
{
    (void)ctx, (void)items, (void)count;
}

static bool is_heard(void *ctx)
{
    (void)ctx;
    return false;
}

// The app /shop/web, with 40 instances.
static struct marathon *make_service(void)
{
    static const struct marathon_effects effects = {.apply = ignore_write, .is_heard = is_heard};
    static const char body[] = "{\"id\":\"/shop/web\",\"cmd\":\"run\",\"portDefinitions\":[{"
                               "\"name\":\"http\",\"protocol\":\"udp,tcp\"}]}";
    struct marathon_request request = {
        .method = "POST", .path = "/v2/apps", .body = body, .size = sizeof(body) - 1, .client = ""};
    struct marathon_answer answer = {0};
    struct marathon_options options;
    struct instant now = {.wall = NS_PER_S};
    marathon_options_init(&options);
    struct marathon *m = marathon_new(&options, &effects, NULL);
    CHECK(marathon_begin_names(m, "mesos", "marathon", 5, NULL) == 0);
    CHECK(marathon_recover(m, NULL, 0, now, NULL) == 0);
    marathon_request(m, &request, &answer, now);
    CHECK(answer.status == 201);
    marathon_answer_free(&answer);
    for (int n = 0; n < 40; n++) {
        struct instance *i = instance_add(app_find(m, "/shop/web"));
        i->agent_id = mem_printf("id-S%d", n);
        i->host = mem_printf(n % 4 == 0 ? "fd00::%d" : "10.0.0.%d", n);
        i->configured_at = i->app->current.configured_at;
        i->ports = mem_dup(&(int32_t){31000 + n}, sizeof(*i->ports));
        i->port_count = 1;
        instance_set_state(m, i, INSTANCE_RUNNING);
    }
    return m;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct names_hosts hosts = {"10.0.1.1", "10.0.1.2", 8080, 5050};
    static struct marathon *service;
    if (service == NULL)
        service = make_service();
    for (int is_udp = 0; is_udp < 2; is_udp++) {
        AUTO_BUF struct buf out = BUF_INIT;
        struct dns_query query;
        if (!dns_read(data, size, is_udp, "mesos", &query))
            return 0;
        if (query.code == DNS_NOERROR)
            names_answer(service, &hosts, &query, &out);
        else
            dns_respond_empty(&query, query.code, &out);
        CHECK(out.size <= query.size_max && (!is_udp || out.size <= DNS_UDP_SIZE_MAX));
        CHECK(dns_is_answer(&out) == (query.code == DNS_NOERROR));
        CHECK(query.code == DNS_NOERROR || out.size <= size); // a refusal amplifies nothing
        CHECK(memcmp(out.data, data, 2) == 0);
        CHECK(memcmp(out.data + DNS_HEADER_SIZE, data + DNS_HEADER_SIZE, query.question_size) == 0);
        CHECK(!dns_read(out.data, out.size, is_udp, "mesos", &query));
    }
    return 0;
}
