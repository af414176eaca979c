// SPDX-License-Identifier: Apache-2.0
//
// The dates of the certificate that this process shows.

#pragma once

#include <stdbool.h>
#include <stdint.h>

struct tls_dates {
    int64_t begins, ends; // seconds since 1970, of the one in the chain that ends first
    const char *file;     // NULL: it is that of --membership
};

bool tls_get_dates(struct tls_dates *ret_dates); // false: it shows none
