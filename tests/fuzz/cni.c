// SPDX-License-Identifier: Apache-2.0
//
// Any text as the configuration of a network, and as what a plugin answers. A configuration that is
// taken is taken again as it is kept, with the same plugins; what plugins are given is JSON.

#include <stdint.h>
#include <string.h>

#include "base/check.h"
#include "container/network/cni_config.h"
#include "container/network/cni_result.h"
#include "container/network/firewall.h"
#include "wire/json.h"
#include "wire/wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_json(const struct buf *text)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct json_reader *reader = json_reader_new(arena, text->data, text->size);
    enum json_token token;
    do {
        token = json_next(reader);
        CHECK(token != JSON_ERROR);
    } while (token != JSON_END);
}

static void check_config(const char *text, size_t size)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Mesos__V1__NetworkInfo info = MESOS__V1__NETWORK_INFO__INIT;
    Mesos__V1__NetworkInfo__PortMapping mapping = MESOS__V1__NETWORK_INFO__PORT_MAPPING__INIT;
    Mesos__V1__NetworkInfo__PortMapping *mappings[] = {&mapping};
    struct cni_network *network, *again;
    if (cni_config_read(text, size, arena, &network, NULL) != 0)
        return;
    info.name = arena_strdup(arena, network->name);
    info.port_mappings = mappings;
    info.n_port_mappings = size % 2;
    if (cni_config_complete(network, &info, arena, NULL, NULL) != 0 || network->count == 0)
        return;
    AUTO_BUF struct buf kept = BUF_INIT;
    cni_config_put(network, "/plugins", &kept);
    check_json(&kept);
    CHECK(cni_config_read(kept.data, kept.size, arena, &again, NULL) == 0);
    CHECK(again->count == network->count && strcmp(again->name, network->name) == 0);
    for (size_t i = 0; i < network->count; i++) {
        AUTO_BUF struct buf first = BUF_INIT;
        AUTO_BUF struct buf second = BUF_INIT;
        cni_plugin_put(&network->plugins[i], "{}", &first);
        cni_plugin_put(&again->plugins[i], "{}", &second);
        check_json(&first);
        CHECK(strcmp(first.data, second.data) == 0);
    }
}

static void check_result(const char *text, size_t size)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    Mesos__V1__NetworkInfo info = MESOS__V1__NETWORK_INFO__INIT;
    Mesos__V1__NetworkInfo same = MESOS__V1__NETWORK_INFO__INIT;
    Meseta__CniResult *result, *again;
    AUTO_BUF struct buf said = BUF_INIT;
    (void)cni_error_put(text, size, &said);
    if (cni_result_read(text, size, arena, &result, NULL) != 0)
        return;
    AUTO_BUF struct buf other = BUF_INIT;
    cni_result_put(result, "eth0", "/ns", &other);
    check_json(&other);
    CHECK(cni_result_read(other.data, other.size, arena, &again, NULL) == 0);
    cni_result_take_addresses(result, &info, arena);
    cni_result_take_addresses(again, &same, arena);
    CHECK(wire_is_equal(&info.base, &same.base));
}

// No text from a plugin gets into a rule of the firewall.
static void check_address(const char *text, size_t size)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    AUTO_BUF struct buf bridge = BUF_INIT;
    firewall_put_bridge_address(arena_strndup(arena, text, size), &bridge);
    CHECK(bridge.size > 0 && strspn(bridge.data, "0123456789.") == bridge.size);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    check_address((const char *)data, size);
    check_config((const char *)data, size);
    check_result((const char *)data, size);
    return 0;
}
