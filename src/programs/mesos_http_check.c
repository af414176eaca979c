// SPDX-License-Identifier: Apache-2.0
//
// mesos-http-check URL: requests the URL once, and prints the response's status to standard output.
// If there is no response, it prints the reason and exits with status 1. It follows redirects and
// does not verify certificates. The caller enforces the timeout.

#include <curl/curl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>

#include "net/errand_name.h"
#include "net/libcurl.h"

enum { REDIRECTS_MAX = 50 };

static size_t drop_body(char *data, size_t size, size_t count, void *)
{
    (void)data;
    return size * count;
}

static CURLcode ask(CURL *curl, const char *url, long *ret_status, char *text)
{
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, text);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, drop_body);
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_USERAGENT, ERRAND_USER_AGENT);
    curl_easy_setopt(curl, CURLOPT_PROXY, ""); // the task is on this machine
    curl_easy_setopt(curl, CURLOPT_FOLLOWLOCATION, 1L);
    curl_easy_setopt(curl, CURLOPT_MAXREDIRS, (long)REDIRECTS_MAX);
    long protocols = CURLPROTO_HTTP | CURLPROTO_HTTPS;
    libcurl_allow_protocols(curl, protocols, protocols);
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 0L);
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L);
    CURLcode result = curl_easy_perform(curl);
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, ret_status);
    // Many servers close the connection without a TLS close_notify. Their response still counts.
    bool has_answer = *ret_status >= 200 && (*ret_status < 300 || *ret_status >= 400);
    return result == CURLE_RECV_ERROR && has_answer ? CURLE_OK : result;
}

int main(int argc, char **argv)
{
    if (argc != 2) {
        fprintf(stderr, "Usage: mesos-http-check URL\n");
        return EXIT_FAILURE;
    }
    CURL *curl = curl_easy_init();
    if (curl == NULL) {
        fprintf(stderr, "libcurl does not start\n");
        return EXIT_FAILURE;
    }
    char text[CURL_ERROR_SIZE] = "";
    long status = 0;
    CURLcode result = ask(curl, argv[1], &status, text);
    curl_easy_cleanup(curl);
    if (result != CURLE_OK) {
        fprintf(stderr, "%s\n", text[0] != '\0' ? text : curl_easy_strerror(result));
        return EXIT_FAILURE;
    }
    return printf("%ld\n", status) < 0 || fflush(stdout) != 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}
