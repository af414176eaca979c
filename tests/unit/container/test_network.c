// SPDX-License-Identifier: Apache-2.0
//
// Configurations of networks and answers of plugins, in all versions; sets of ports.

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/fd.h"
#include "base/mem.h"
#include "container/network/cni_config.h"
#include "container/network/cni_result.h"
#include "container/network/network.h"
#include "container/network/ports.h"
#include "wire/wire.h"

#define INFO(...) "\"org.apache.mesos\":{\"network_info\":{\"name\":\"net\"" __VA_ARGS__ "}}"

static struct cni_network *read_config(const char *text, struct arena *arena)
{
    struct error err = {0};
    struct cni_network *network = NULL;
    if (cni_config_read(text, strlen(text), arena, &network, &err) != 0)
        fail_msg("%s", err.text);
    return network;
}

static const char *input_of(const struct cni_network *network, size_t i, const char *previous,
                            struct arena *arena)
{
    AUTO_BUF struct buf text = BUF_INIT;
    assert_true(i < network->count);
    cni_plugin_put(&network->plugins[i], previous, &text);
    return arena_strdup(arena, text.data);
}

// A request for the network "net", with port 8080 of the host if `maps`.
static Mesos__V1__NetworkInfo *make_info(bool maps, struct arena *arena)
{
    const char *text = maps ? "{\"name\":\"net\",\"port_mappings\":[{\"host_port\":8080,"
                              "\"container_port\":80,\"protocol\":\"TCP\"}]}"
                            : "{\"name\":\"net\"}";
    ProtobufCMessage *message = NULL;
    assert_int_equal(wire_json_decode(&mesos__v1__network_info__descriptor, arena, text,
                                      strlen(text), &message, NULL),
                     0);
    return (void *)message;
}

static void test_one_plugin(void **state)
{
    (void)state;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct cni_network *network = read_config(
        "{\"name\": \"net\", \"type\": \"bridge\", \"mtu\": 1.50, \"args\": {\"a\": [1]},"
        " \"ipam\": {\"type\": \"host-local\"}, \"capabilities\": {}}",
        arena);
    bool maps = false;
    assert_string_equal(network->name, "net");
    assert_int_equal(network->count, 1);
    assert_string_equal(network->plugins[0].type, "bridge");
    assert_null(network->plugins[0].version);
    assert_int_equal(cni_config_complete(network, make_info(false, arena), arena, &maps, NULL), 0);
    assert_true(maps); // there is nothing to map
    assert_string_equal(input_of(network, 0, NULL, arena),
                        "{\"name\":\"net\",\"type\":\"bridge\",\"mtu\":1.50,\"args\":{\"a\":[1]"
                        "," INFO() "},\"ipam\":{\"type\":\"host-local\"}}");
}

static void test_a_list(void **state)
{
    (void)state;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct cni_network *network = read_config(
        "{\"cniVersion\":\"1.0.0\",\"name\":\"net\",\"plugins\":[{\"type\":\"bridge\"},{\"type\":"
        "\"portmap\",\"capabilities\":{\"portMappings\":true},\"snat\":false}]}",
        arena);
    bool maps = false;
    assert_int_equal(network->count, 2);
    assert_int_equal(cni_config_complete(network, make_info(true, arena), arena, &maps, NULL), 0);
    assert_true(maps);
    assert_string_equal(input_of(network, 1, "{\"ips\":[]}", arena),
                        "{\"type\":\"portmap\",\"snat\":false,\"args\":{" INFO(
                            ",\"port_mappings\":[{\"host_port\":8080,\"container_port\":80,"
                            "\"protocol\":\"TCP\"}]") "},\"name\":\"net\",\"cniVersion\":\"1.0.0\","
                                                      "\"runtimeConfig\":{\"portMappings\":[{"
                                                      "\"hostPort\":8080,\"containerPort\":80,"
                                                      "\"protocol\":\"tcp\"}]},\"prevResult\":{"
                                                      "\"ips\":[]}}");
    assert_null(strstr(input_of(network, 0, NULL, arena), "runtimeConfig"));
    // As it is kept, and read again.
    AUTO_BUF struct buf kept = BUF_INIT;
    cni_config_put(network, "/a:/b", &kept);
    struct cni_network *again = read_config(kept.data, arena);
    assert_string_equal(again->path, "/a:/b");
    assert_int_equal(again->count, 2);
    for (size_t i = 0; i < 2; i++) {
        assert_string_equal(again->plugins[i].version, "1.0.0");
        assert_string_equal(input_of(again, i, NULL, arena), input_of(network, i, NULL, arena));
    }
}

static void test_a_list_without_port_mappings(void **state)
{
    (void)state;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct cni_network *network =
        read_config("{\"name\":\"net\",\"plugins\":[{\"type\":\"bridge\"}]}", arena);
    bool maps = true;
    assert_string_equal(network->plugins[0].version, "0.3.1"); // the first with lists
    assert_int_equal(cni_config_complete(network, make_info(true, arena), arena, &maps, NULL), 0);
    assert_false(maps);
}

static void test_versions(void **state)
{
    (void)state;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    static const char *const rows[][2] = {
        {"\"cniVersion\":\"0.4.0\",\"cniVersions\":[\"0.3.1\",\"1.1.0\",\"1.0.0\"]", "1.1.0"},
        {"\"cniVersion\":\"2.0.0\",\"cniVersions\":[\"1.0.0\",\"2.0.0\"]", "1.0.0"},
        {"\"cniVersion\":\"2.0.0\"", "2.0.0"}, // the plugin will say so
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        const char *text =
            arena_printf(arena, "{\"name\":\"net\",\"type\":\"bridge\",%s}", rows[i][0]);
        assert_string_equal(read_config(text, arena)->plugins[0].version, rows[i][1]);
    }
    assert_true(cni_version_number("0.4.0") > cni_version_number("0.3.1"));
    assert_true(cni_version_number("1.0.0") > cni_version_number("0.4.0"));
    assert_int_equal(cni_version_number(NULL), cni_version_number("0.1.0"));
    assert_int_equal(cni_version_number("new"), 0);
}

static void test_port_mapper_of_mesos(void **state)
{
    (void)state;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    static const char text[] = "{\"name\":\"net\",\"type\":\"mesos-cni-port-mapper\",\"chain\":"
                               "\"MESOS\",\"excludeDevices\":["
                               "\"br0\"],\"delegate\":{\"type\":\"bridge\",\"bridge\":\"br0\"}}";
    struct cni_network *network = read_config(text, arena);
    assert_int_equal(cni_config_complete(network, make_info(true, arena), arena, NULL, NULL), 0);
    assert_int_equal(network->count, 2);
    assert_string_equal(network->plugins[0].type, "bridge");
    assert_null(network->plugins[0].version);
    assert_string_equal(network->plugins[1].type, "portmap");
    assert_non_null(
        strstr(input_of(network, 1, NULL, arena), "\"conditionsV4\":[\"!\",\"-i\",\"br0\"]"));
    assert_non_null(strstr(input_of(network, 1, NULL, arena), "\"hostPort\":8080"));
    // Without ports the second one is not needed.
    network = read_config(text, arena);
    assert_int_equal(cni_config_complete(network, make_info(false, arena), arena, NULL, NULL), 0);
    assert_int_equal(network->count, 1);
}

static void test_what_is_no_configuration(void **state)
{
    (void)state;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    static const char *const rows[][2] = {
        {"[]", "It is not a JSON object"},
        {"{\"type\":\"bridge\"}", "It has no 'name'"},
        {"{\"name\":\"..\",\"type\":\"bridge\"}", "'..' is no name for a network"},
        {"{\"name\":\"hosts\",\"type\":\"bridge\"}", "'hosts' is no name for a network"},
        {"{\"name\":\"a/b\",\"type\":\"bridge\"}", "'a/b' is no name for a network"},
        {"{\"name\":\"a\"}", "A plugin has no 'type'"},
        {"{\"name\":\"a\",\"type\":\"../sh\"}", "The type '../sh' of a plugin is a path"},
        {"{\"name\":\"a\",\"plugins\":[]}", "It has no plugins"},
        {"{\"name\":\"a\",\"plugins\":{}}", "'plugins' is not a list"},
        {"{\"name\":\"a\",\"plugins\":[1]}", "A plugin is not a JSON object"},
        {"{\"name\":\"a\",\"type\":\"mesos-cni-port-mapper\"}",
         "Its port mapper has no 'delegate'"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct error err = {0};
        struct cni_network *network;
        assert_true(cni_config_read(rows[i][0], strlen(rows[i][0]), arena, &network, &err) < 0);
        assert_string_equal(err.text, rows[i][1]);
    }
    struct error err = {0};
    struct cni_network *network =
        read_config("{\"name\":\"a\",\"type\":\"b\",\"args\":{\"org.apache.mesos\":{}}}", arena);
    assert_int_equal(cni_config_complete(network, make_info(false, arena), arena, NULL, &err),
                     -EINVAL);
    assert_non_null(strstr(err.text, "is reserved"));
}

static void test_repeated_keys_and_limits(void **state)
{
    (void)state;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    struct cni_network *network =
        read_config("{\"name\":\"a\",\"type\":\"x\",\"type\":\"y\"}", arena);
    assert_string_equal(network->plugins[0].type, "y");
    assert_string_equal(input_of(network, 0, NULL, arena), "{\"name\":\"a\",\"type\":\"y\"}");
    for (int beyond = 0; beyond <= 1; beyond++) {
        AUTO_BUF struct buf deep = BUF_INIT, wide = BUF_INIT;
        buf_puts(&deep, "{\"name\":\"a\",\"type\":\"b\",\"c\":");
        for (int i = 0; i < 2 * (32 + beyond); i++)
            buf_putc(&deep, i < 32 + beyond ? '[' : ']');
        buf_putc(&deep, '}');
        assert_int_equal(cni_config_read(deep.data, deep.size, arena, &network, NULL),
                         beyond ? -EINVAL : 0);
        buf_puts(&wide, "{\"name\":\"a\",\"type\":\"b\"");
        for (int i = 2; i < 256 + beyond; i++)
            buf_printf(&wide, ",\"k%d\":0", i);
        buf_putc(&wide, '}');
        assert_int_equal(cni_config_read(wide.data, wide.size, arena, &network, NULL),
                         beyond ? -E2BIG : 0);
    }
}

// ---- results ----

static const char *addresses_of(const char *text, struct arena *arena)
{
    struct error err = {0};
    Meseta__CniResult *result = NULL;
    Mesos__V1__NetworkInfo *info = make_info(false, arena);
    if (cni_result_read(text, strlen(text), arena, &result, &err) != 0)
        return arena_strdup(arena, err.text);
    cni_result_take_addresses(result, info, arena);
    AUTO_BUF struct buf all = BUF_INIT;
    for (size_t i = 0; i < info->n_ip_addresses; i++)
        buf_printf(&all, "%s%d:%s", i > 0 ? " " : "", (int)info->ip_addresses[i]->protocol,
                   info->ip_addresses[i]->ip_address);
    return arena_strdup(arena, all.data != NULL ? all.data : "");
}

static void test_results(void **state)
{
    (void)state;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    static const char *const rows[][2] = {
        {"{\"ip4\":{\"ip\":\"10.1.0.5/16\"},\"ip6\":{\"ip\":\"fd00::5/64\"},\"dns\":{}}",
         "1:10.1.0.5 2:fd00::5"},
        {"{\"cniVersion\":\"0.4.0\",\"ips\":[{\"version\":\"4\",\"address\":\"10.1.0.5/16\"}]}",
         "1:10.1.0.5"},
        // The host's end of a pair has none that is the container's.
        {"{\"cniVersion\":\"1.0.0\",\"interfaces\":[{\"name\":\"veth0\"},{\"name\":\"eth0\","
         "\"sandbox\":"
         "\"/x\"}],\"ips\":[{\"interface\":0,\"address\":\"10.1.0.1/"
         "16\"},{\"interface\":1,\"address\":"
         "\"10.1.0.5/16\"}]}",
         "1:10.1.0.5"},
        {"{\"cniVersion\":\"1.0.0\"}", ""},
        {"{\"ips\":[{\"address\":\"ten\"}]}", "'ten' is no address"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
        assert_string_equal(addresses_of(rows[i][0], arena), rows[i][1]);
    assert_non_null(strstr(addresses_of("here you are", arena), "line 1"));
}

static void test_errors_of_plugins(void **state)
{
    (void)state;
    AUTO_BUF struct buf text = BUF_INIT;
    static const char error[] = "{\"code\":11,\"msg\":\"no room\",\"details\":\"all\\ntaken\"}";
    assert_true(cni_error_put(error, strlen(error), &text));
    assert_string_equal(text.data, "no room; all\\ntaken (code 11)");
    assert_false(cni_error_put("no", 2, &text));
    assert_false(cni_error_put("{}", 2, &text));
}

// ---- name servers ----

static void test_name_servers(void **state)
{
    (void)state;
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    static const char text[] = "{\"mesos\":[{\"network_mode\":\"CNI\",\"dns\":{\"nameservers\":["
                               "\"1.1.1.1\"]}},{\"network_mode\":"
                               "\"CNI\",\"network_name\":\"net\",\"dns\":{\"nameservers\":[\"2.2.2."
                               "2\"],\"search\":[\"a.b\"]}}]}";
    ProtobufCMessage *message = NULL;
    assert_int_equal(wire_json_decode(&meseta__container_dns__descriptor, arena, text, strlen(text),
                                      &message, NULL),
                     0);
    char directory[] = "/tmp/meseta-network-XXXXXX";
    assert_non_null(mkdtemp(directory));
    struct network_names names = {.hostname = "box",
                                  .address = "10.1.0.5",
                                  .has_networks = true,
                                  .dns = MESETA__CNI_DNS__INIT};
    char *own[] = {arena_strdup(arena, "3.3.3.3"), arena_strdup(arena, "4.4.4.4\nsearch evil")};
    Meseta__CniDns told = MESETA__CNI_DNS__INIT, nothing = MESETA__CNI_DNS__INIT;
    told.nameservers = own;
    told.n_nameservers = 2;
    network_add_dns(&names.dns, &told, "net", (void *)message, arena);
    network_add_dns(&names.dns, &nothing, "net", (void *)message, arena);
    network_add_dns(&names.dns, NULL, "other", (void *)message, arena);
    network_add_dns(&names.dns, NULL, "other", NULL, arena);
    assert_int_equal(network_write_files(directory, &names, NULL), 0);
    static const char *const files[][2] = {
        {"resolv.conf", "search a.b\nnameserver 3.3.3.3\nnameserver 2.2.2.2\nnameserver 1.1.1.1\n"},
        {"hosts", "127.0.0.1 localhost\n::1 localhost ip6-localhost ip6-loopback\n10.1.0.5 box\n"},
        {"hostname", "box\n"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(files); i++) {
        AUTO_FREE char *path = mem_printf("%s/%s", directory, files[i][0]);
        AUTO_FREE char *there = NULL;
        size_t size;
        assert_int_equal(file_read(path, 4096, &there, &size, NULL), 0);
        assert_string_equal(there, files[i][1]);
    }
    assert_int_equal(path_remove_tree(directory, NULL), 0);
}

// ---- ports ----

static void test_ports(void **state)
{
    (void)state;
    struct port_set set;
    struct error err = {0};
    assert_int_equal(port_set_read("[80-81, 65535-65535]", &set, &err), 0);
    assert_int_equal(set.bits[80 / 8], 3);
    assert_int_equal(set.bits[65535 / 8], 128);
    assert_int_equal(port_set_read("[]", &set, &err), 0);
    assert_int_equal(set.bits[80 / 8], 0);
    static const char *const bad[] = {"", "80", "[80]", "[81-80]", "[1-70000]", "[1-2", "[1-2]x"};
    for (size_t i = 0; i < ARRAY_COUNT(bad); i++)
        assert_int_equal(port_set_read(bad[i], &set, &err), -EINVAL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_plugin),
        cmocka_unit_test(test_a_list),
        cmocka_unit_test(test_a_list_without_port_mappings),
        cmocka_unit_test(test_versions),
        cmocka_unit_test(test_port_mapper_of_mesos),
        cmocka_unit_test(test_what_is_no_configuration),
        cmocka_unit_test(test_repeated_keys_and_limits),
        cmocka_unit_test(test_results),
        cmocka_unit_test(test_errors_of_plugins),
        cmocka_unit_test(test_name_servers),
        cmocka_unit_test(test_ports),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
