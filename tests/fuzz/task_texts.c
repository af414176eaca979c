// SPDX-License-Identifier: Apache-2.0
//
// Any text as a task's URI, and as its options for logrotate.

#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "container/logger.h"
#include "container/uri.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO_FREE char *text = mem_strndup((const char *)data, size);
    AUTO_FREE char *shown = uri_hide_secrets(text);
    AUTO_FREE char *name = uri_plain_name(text);
    CHECK(strlen(shown) <= strlen(text) + strlen("******"));
    CHECK(name == NULL || (name[0] != '\0' && strpbrk(name, "/?#") == NULL));

    static char key[] = "CONTAINER_LOGGER_LOGROTATE_STDOUT_OPTIONS";
    Mesos__V1__Environment__Variable variable = {.name = key, .value = text}, *all = &variable;
    const Mesos__V1__Environment environment = {.n_variables = 1, .variables = &all};
    struct logger_options options = {0};
    if (logger_take_variables(&options, &environment, NULL) == 0)
        CHECK(strpbrk(text, "/{}") == NULL && strstr(text, "script") == NULL);
    return 0;
}
