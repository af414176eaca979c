// SPDX-License-Identifier: Apache-2.0
//
// Regular expressions from frameworks, in the syntax common to RE2 and PCRE. Matching takes linear
// time and bounded memory for any pattern, since PCRE2's DFA matcher never backtracks. Constructs
// that would make it recurse are rejected, as in RE2: assertions, back references, atomic groups,
// recursion, conditions and callouts.

#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "base/error.h"

struct pattern;

struct pattern_limits {
    size_t memory_max;  // bytes: of the compiled pattern, and of the matcher's work space
    size_t program_max; // steps, each about eight bytes of PCRE2's compiled code
};

// -EINVAL with the texts that Mesos has for RE2.
int pattern_new(const char *text, const struct pattern_limits *limits, struct pattern **ret_pattern,
                struct error *err);
struct pattern *pattern_free(struct pattern *pattern);
// Whether all of `text` matches. Invalid UTF-8 never matches, nor does text that exceeds the
// limits.
bool pattern_is_match(const struct pattern *pattern, const char *text);
