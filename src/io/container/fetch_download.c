// SPDX-License-Identifier: Apache-2.0

#include <curl/curl.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/text.h"
#include "container/fetch_steps.h"
#include "container/uri.h"
#include "net/errand_name.h"
#include "net/libcurl.h"

enum { REDIRECTS_MAX = 50, CONNECT_TIMEOUT_S = 60 };

struct transfer {
    CURL *curl;
    fetch_target_fn *target;
    void *ctx;
    int fd;   // -1 until the body begins
    int code; // our own reason for aborting, or 0
    bool was_kept_from_localhost;
    struct error *err;
};

static bool is_http(const char *uri)
{
    return text_starts_with(uri, "http");
}

static int open_target(struct transfer *transfer)
{
    curl_off_t size = -1;
    curl_easy_getinfo(transfer->curl, CURLINFO_CONTENT_LENGTH_DOWNLOAD_T, &size);
    return transfer->target(transfer->ctx, size, &transfer->fd, transfer->err);
}

static size_t on_body(char *data, size_t item_size, size_t count, void *user)
{
    struct transfer *transfer = user;
    size_t size = item_size * count;
    long status = 0;
    curl_easy_getinfo(transfer->curl, CURLINFO_RESPONSE_CODE, &status);
    if (status >= 300 && status < 600 && status != 350)
        return size; // discard the body of an error or a redirect
    if (transfer->fd < 0 && (transfer->code = open_target(transfer)) < 0)
        return 0;
    transfer->code = fetch_write(transfer->fd, data, size, transfer->err);
    return transfer->code < 0 ? 0 : size;
}

// Returns the port if the address leads to this machine's localhost, else 0. Debian gives 127.0.1.1
// to the machine's own name, and that address reaches no server on 127.0.0.1.
static unsigned find_local_port(const struct sockaddr *address)
{
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
    if (address->sa_family == AF_INET6) {
        memcpy(&v6, address, sizeof(v6));
        if (IN6_IS_ADDR_LOOPBACK(&v6.sin6_addr) || IN6_IS_ADDR_UNSPECIFIED(&v6.sin6_addr))
            return ntohs(v6.sin6_port);
        if (!IN6_IS_ADDR_V4MAPPED(&v6.sin6_addr))
            return 0;
        v4.sin_port = v6.sin6_port;
        memcpy(&v4.sin_addr, &v6.sin6_addr.s6_addr[12], sizeof(v4.sin_addr));
    } else {
        memcpy(&v4, address, sizeof(v4));
    }
    uint32_t ip = ntohl(v4.sin_addr.s_addr);
    bool is_local = ip == INADDR_ANY || (ip >> 24 == IN_LOOPBACKNET && ip != 0x7f000101);
    return is_local ? ntohs(v4.sin_port) : 0;
}

// Whether a variable such as http_proxy names this port.
static bool is_proxy_port(unsigned port)
{
    for (char **one = environ; *one != NULL; one++) {
        const char *colon = strrchr(*one, ':');
        if (strcasestr(*one, "_proxy=") != NULL && strcasestr(*one, "no_proxy=") == NULL &&
            colon != NULL && strtoul(colon + 1, NULL, 10) == port)
            return true;
    }
    return false;
}

// libcurl calls this with the resolved address of each connection, also after a redirect.
static curl_socket_t open_remote_socket(void *user, curlsocktype purpose, struct curl_sockaddr *to)
{
    (void)purpose;
    unsigned port = find_local_port(&to->addr);
    if (port == 0 || is_proxy_port(port))
        return socket(to->family, to->socktype, to->protocol);
    *(bool *)user = true;
    return CURL_SOCKET_BAD;
}

void fetch_keep_from_localhost(void *curl, bool *was_kept)
{
    curl_easy_setopt(curl, CURLOPT_OPENSOCKETFUNCTION, open_remote_socket);
    curl_easy_setopt(curl, CURLOPT_OPENSOCKETDATA, was_kept);
}

void fetch_use_certificates(void *curl)
{
    const char *file = getenv("CURL_CA_BUNDLE");
    file = file == NULL ? getenv("SSL_CERT_FILE") : file;
    if (file != NULL && file[0] != '\0')
        curl_easy_setopt(curl, CURLOPT_CAINFO, file);
    const char *directory = getenv("SSL_CERT_DIR");
    if (directory != NULL && directory[0] != '\0')
        curl_easy_setopt(curl, CURLOPT_CAPATH, directory);
}

// A link that ends in "#sha256//BASE64" names the server's key. Then no authority counts, and no
// other protocol, also after a redirect.
static CURLcode use_pin(CURL *curl, const char *uri)
{
    const char *pin = uri_find_pin(uri);
    if (pin == NULL)
        return CURLE_OK;
    libcurl_allow_protocols(curl, CURLPROTO_HTTPS, CURLPROTO_HTTPS);
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 0L);
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L);
    return curl_easy_setopt(curl, CURLOPT_PINNEDPUBLICKEY, pin);
}

static void set_options(CURL *curl, const char *uri, int64_t stall_timeout_s, char *text)
{
    curl_easy_setopt(curl, CURLOPT_URL, uri);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, text);
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_USERAGENT, ERRAND_USER_AGENT);
    curl_easy_setopt(curl, CURLOPT_FOLLOWLOCATION, 1L);
    curl_easy_setopt(curl, CURLOPT_MAXREDIRS, (long)REDIRECTS_MAX);
    // A redirect may not lead to a file of this machine.
    long protocols = CURLPROTO_HTTP | CURLPROTO_HTTPS | CURLPROTO_FTP | CURLPROTO_FTPS;
    libcurl_allow_protocols(curl, protocols, protocols);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, (long)CONNECT_TIMEOUT_S);
    if (stall_timeout_s > 0) {
        curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
        curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, (long)stall_timeout_s);
    }
    fetch_use_certificates(curl);
}

static int check_result(struct transfer *transfer, const char *uri, CURLcode result,
                        const char *text)
{
    if (transfer->code < 0)
        return error_wrap(transfer->err, transfer->code, "Error downloading resource");
    if (result != CURLE_OK && transfer->was_kept_from_localhost)
        return error_set(transfer->err, -EACCES, "The URL " FETCH_LEADS_TO_LOCALHOST);
    if (result != CURLE_OK) {
        return error_set(transfer->err, -EIO, "Error downloading resource: %s",
                         text[0] == '\0' ? curl_easy_strerror(result) : text);
    }
    long status = 0;
    curl_easy_getinfo(transfer->curl, CURLINFO_RESPONSE_CODE, &status);
    if (is_http(uri) && status != 200) {
        return error_set(transfer->err, -EIO,
                         "Error downloading resource, received HTTP return code %ld", status);
    }
    if (!is_http(uri) && status != 226) {
        return error_set(transfer->err, -EIO,
                         "Error downloading resource, received FTP return code %ld", status);
    }
    return transfer->fd >= 0 ? 0 : open_target(transfer); // the body may be empty
}

int fetch_download(const char *uri, int64_t stall_timeout_s, bool is_remote,
                   fetch_target_fn *target, void *ctx, struct error *err)
{
    struct error own = {0};
    CURL *curl = curl_easy_init();
    if (curl == NULL)
        return error_set(err, -ENOMEM, "Failed to start a transfer");
    struct transfer transfer = {
        .curl = curl,
        .target = target,
        .ctx = ctx,
        .fd = -1,
        .err = err == NULL ? &own : err,
    };
    char text[CURL_ERROR_SIZE] = "";
    set_options(curl, uri, stall_timeout_s, text);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_body);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, &transfer);
    if (is_remote)
        fetch_keep_from_localhost(curl, &transfer.was_kept_from_localhost);
    CURLcode result = use_pin(curl, uri);
    if (result == CURLE_OK)
        result = curl_easy_perform(curl);
    int code = check_result(&transfer, uri, result, text);
    curl_easy_cleanup(curl);
    return code;
}
