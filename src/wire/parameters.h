// SPDX-License-Identifier: Apache-2.0
//
// Tells a mistyped query parameter from a tag. Scripts add tags such as "build=123" for their
// access logs, and Mesos and Marathon ignore them. But ignoring "dryrun=true" would carry out a
// request that was meant as a preview.

#pragma once

#include <stdbool.h>

// Returns whether an unknown parameter resembles a name in `known`, or seems to ask for a preview
// or for one host. `text` is "name" or "name=value", decoded. `known` has spaces between its names.
bool parameter_resembles(const char *text, const char *known);
