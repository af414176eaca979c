// SPDX-License-Identifier: Apache-2.0
//
// What an image's author controls in an OCI container. The input is either an image's configuration
// as JSON, or USER, /etc/passwd and /etc/group with a '|' between them.
// It is also read as a bundle of files.

#include <stdint.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "container/oci/accounts.h"
#include "model/file_bundle.h"
#include "model/oci_rules.h"
#include "model/validate.h"
#include "wire/wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct oci_text cut(struct oci_text *rest)
{
    const char *end = rest->size > 0 ? memchr(rest->data, '|', rest->size) : NULL;
    struct oci_text part = {rest->data, end != NULL ? (size_t)(end - rest->data) : rest->size};
    *rest = end != NULL ? (struct oci_text){end + 1, rest->size - part.size - 1}
                        : (struct oci_text){"", 0};
    return part;
}

static void find_account(struct oci_text rest)
{
    struct oci_text user = cut(&rest), passwd = cut(&rest);
    AUTO_FREE char *wanted = mem_strndup(user.size > 0 ? user.data : "", user.size);
    struct oci_account account;
    if (oci_account_find(wanted, passwd, rest, &account) != OCI_ACCOUNT_FOUND)
        return;
    CHECK(account.uid < OCI_ID_COUNT && account.groups[0] == account.gid);
    CHECK(memchr(account.home, '\0', sizeof(account.home)) != NULL);
    for (size_t i = 0; i < account.group_count; i++)
        CHECK(account.groups[i] < OCI_ID_COUNT);
}

static void read_bundle(struct oci_text text)
{
    AUTO_BUF struct buf again = BUF_INIT;
    const char *at = text.data;
    for (struct bundle_entry entry; bundle_next(&at, text.data + text.size, &entry);) {
        CHECK(entry.path[0] != '/' && strstr(entry.path, "/../") == NULL);
        bundle_put(&again, entry);
    }
    CHECK(again.size == (size_t)(at - text.data));
    CHECK(again.size == 0 || memcmp(again.data, text.data, again.size) == 0);
}

static void read_configuration(struct oci_text text)
{
    AUTO_ARENA struct arena *arena = arena_new(0, 0);
    ProtobufCMessage *message;
    if (wire_json_decode(&meseta__image_runtime__descriptor, arena, text.data, text.size, &message,
                         NULL) < 0)
        return;
    const Meseta__ImageRuntime *runtime = (const void *)message;
    const Mesos__V1__CommandInfo none = MESOS__V1__COMMAND_INFO__INIT, *command;
    int signal;
    if (oci_complete_command(runtime, &none, arena, &command, NULL) == 0)
        CHECK(command->value != NULL && command->n_arguments > 0);
    if (oci_stop_signal(runtime, &signal, NULL) == 0)
        CHECK(signal > 0 && signal <= 64);
    const Mesos__V1__HealthCheck *check = oci_health_check(runtime, arena);
    CHECK(check == NULL || validate_health_check(check, NULL) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct oci_text text = {(const char *)data, size};
    find_account(text);
    read_configuration(text);
    if (size > 0)
        read_bundle(text);
    return 0;
}
