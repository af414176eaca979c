// SPDX-License-Identifier: Apache-2.0
//
// A cache of resources as v0 JSON, since most tasks and agents in a large response have the same
// few sets. It has a fixed size, and lives as long as one response.

#pragma once

#include "model/resources.h"
#include "wire/json.h"

struct v0_texts;

struct v0_texts *v0_texts_new(void);
struct v0_texts *v0_texts_free(struct v0_texts *texts); // NULL is fine; returns NULL

// What v0_put_resources and v0_put_resources_full would write. Valid until the next call.
const struct buf *v0_texts_resources(struct v0_texts *texts, const struct resources *r);
const struct buf *v0_texts_resources_full(struct v0_texts *texts, const struct resources *r);
