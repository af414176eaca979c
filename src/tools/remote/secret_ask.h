// SPDX-License-Identifier: Apache-2.0
//
// Requests for stored secrets (model/stored_secret.h).

#pragma once

#include "remote/remote.h"

// An `owner` of NULL is the caller. `ret_is_changed` may be NULL.
int cli_secret_set(struct cli *cli, const char *owner, const char *name, const void *data,
                   size_t size, bool *ret_is_changed, struct error *err);
// Asks for a name that begins with `stem`. Equal data gets the same name while it is stored.
int cli_secret_name_upload(struct cli *cli, const char *owner, const char *stem, const void *data,
                           size_t size, const char **ret_name, struct error *err);
int cli_secret_remove(struct cli *cli, const char *owner, const char *name, struct error *err);
// Returns [{"owner", "name", "updated", "updated_by"}], sorted by owner and name. Here an `owner`
// of NULL means all owners for which the caller acts.
int cli_secret_list(struct cli *cli, const char *owner, struct json_tree **ret_list,
                    struct error *err);
