// SPDX-License-Identifier: Apache-2.0
//
// GET /v1/stakes?agent=ID: what the service would lose if those agents stopped. It changes nothing,
// and shows only what the outlines show.

#pragma once

struct rest_call;

void rest_stakes(struct rest_call *c);
