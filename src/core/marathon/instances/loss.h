// SPDX-License-Identifier: Apache-2.0
//
// A service that has lost its state cannot know what is missing. So the loss is a trouble until an
// admin accepts it, or an earlier backup replaces the state. It decides no task's fate.

#pragma once

#include <stdbool.h>

struct findings;
struct marathon;
struct rest_call;

void loss_note(struct marathon *m);          // call it after marathon_take_over
bool loss_is_open(const struct marathon *m); // it is not accepted yet
bool loss_find_trouble(struct findings *f);  // a findings_fn
void rest_loss(struct rest_call *c);         // /v2/loss
