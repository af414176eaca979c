// SPDX-License-Identifier: Apache-2.0
//
// Apps whose number of instances follows a load figure.

#pragma once

#include "marathon/placement/yield.h"

struct change;

extern const struct yielder autoscale_yielder;

void autoscale_follow(struct app *app); // call when the definition has changed
void autoscale_end(struct app *app);
void autoscale_keep_number(const struct app *app, struct change *change);
// Returns the last load that was read for the instance's host (`loadByHost`), or 0.
double autoscale_load_of(const struct instance *i);
void show_autoscale(const struct app *app, struct json_writer *w); // key and value, or nothing
