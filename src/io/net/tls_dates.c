// SPDX-License-Identifier: Apache-2.0

#include "net/tls_dates.h"

#include <time.h>

#include "net/tls_context.h"

static int64_t seconds_of(const ASN1_TIME *time)
{
    struct tm tm;
    return ASN1_TIME_to_tm(time, &tm) == 1 ? timegm(&tm) : 0;
}

bool tls_get_dates(struct tls_dates *ret_dates)
{
    SSL_CTX *context = tls_is_on() ? tls_active_context() : NULL;
    const X509 *first = context != NULL ? SSL_CTX_get0_certificate(context) : NULL;
    if (first == NULL)
        return false;
    STACK_OF(X509) *chain = NULL;
    SSL_CTX_get0_chain_certs(context, &chain);
    for (int i = 0; i < sk_X509_num(chain); i++) {
        const X509 *link = sk_X509_value(chain, i);
        if (ASN1_TIME_compare(X509_get0_notAfter(link), X509_get0_notAfter(first)) < 0)
            first = link;
    }
    const struct tls_settings *settings = tls_active_settings();
    *ret_dates = (struct tls_dates){.begins = seconds_of(X509_get0_notBefore(first)),
                                    .ends = seconds_of(X509_get0_notAfter(first))};
    if (tls_active_trust() == NULL)
        ret_dates->file =
            settings->load_keystore != NULL ? settings->keystore : settings->cert_file;
    return true;
}
