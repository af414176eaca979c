// SPDX-License-Identifier: Apache-2.0
//
// Recognizes typos of the standard resource names. Any name is allowed, so "cpu:2" would silently
// be a resource that no task asks for.

#include <string.h>

#include "base/text.h"
#include "model/resources.h"

const char *resource_name_meant(const char *name)
{
    static const char *const standard[] = {"cpus", "mem", "disk", "gpus", "ports"};
    static const struct {
        const char *name, *meant;
    } near[] = {
        {"cpu", "cpus"}, {"core", "cpus"},  {"cores", "cpus"}, {"memory", "mem"}, {"mems", "mem"},
        {"ram", "mem"},  {"disks", "disk"}, {"gpu", "gpus"},   {"port", "ports"},
    };
    for (size_t i = 0; i < sizeof(standard) / sizeof(standard[0]); i++)
        if (text_is_equal_nocase(name, standard[i]))
            return strcmp(name, standard[i]) == 0 ? NULL : standard[i];
    for (size_t i = 0; i < sizeof(near) / sizeof(near[0]); i++)
        if (text_is_equal_nocase(name, near[i].name))
            return near[i].meant;
    return NULL;
}
