// SPDX-License-Identifier: Apache-2.0
//
// mesos-alert: delivers the message on standard input for a master. The variable MESETA_ALERT_TO
// has a webhook's URL, which a command line would show to all users, or a program's path. The
// master does not execute that program itself, since its loop would wait for a disk that hangs.
//
// After a failure it prints why, without any part of the URL. The caller enforces the timeout.

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/mem.h"
#include "env/machine.h"
#include "net/libcurl.h"

static int run_program(char *path)
{
    execv(path, (char *[]){path, NULL});
    fprintf(stderr, "%s\n", strerror(errno));
    return errno == ENOENT ? 127 : 126; // as a shell does
}

static size_t drop_body(char *data, size_t size, size_t count, void *)
{
    (void)data;
    return size * count;
}

static int post(const char *url)
{
    AUTO_BUF struct buf body = BUF_INIT;
    char piece[4096];
    for (size_t size; (size = fread(piece, 1, sizeof(piece), stdin)) > 0;)
        buf_append(&body, piece, size);
    CURL *curl = curl_easy_init();
    struct curl_slist *headers = curl_slist_append(NULL, "Content-Type: application/json");
    const char *authorities = getenv("SSL_CERT_FILE");
    authorities = authorities != NULL ? authorities : machine_find_authorities();
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, body.size > 0 ? body.data : "");
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, drop_body);
    curl_easy_setopt(curl, CURLOPT_USERAGENT, "Meseta");
    if (authorities != NULL)
        curl_easy_setopt(curl, CURLOPT_CAINFO, authorities);
    libcurl_allow_protocols(curl, CURLPROTO_HTTP | CURLPROTO_HTTPS, 0);
    CURLcode result = curl_easy_perform(curl);
    long status = 0;
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    curl_easy_cleanup(curl);
    curl_slist_free_all(headers);
    if (status >= 200 && status < 300)
        return EXIT_SUCCESS;
    if (result != CURLE_OK)
        fprintf(stderr, "%s\n", curl_easy_strerror(result));
    else
        fprintf(stderr, "HTTP status %ld\n", status);
    return EXIT_FAILURE;
}

int main(void)
{
    const char *given = getenv("MESETA_ALERT_TO");
    if (given == NULL) {
        fprintf(stderr, "mesos-alert is started by mesos-master only\n");
        return EXIT_FAILURE;
    }
    AUTO_FREE char *target = mem_strdup(given);
    unsetenv("MESETA_ALERT_TO");
    return target[0] == '/' ? run_program(target) : post(target);
}
