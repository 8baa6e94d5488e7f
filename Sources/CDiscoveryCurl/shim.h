#include <curl/curl.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#if LIBCURL_VERSION_NUM < 0x075700
#error "Without the trait Integrations, DiscoveryClient needs libcurl 7.87 or later."
#endif

// Swift cannot call variadic functions, so each type of value has a wrapper.

static inline CURLcode discovery_curl_set_number(CURL *easy, CURLoption option, long value) {
    return curl_easy_setopt(easy, option, value);
}

static inline CURLcode discovery_curl_set_pointer(CURL *easy, CURLoption option, const void *to) {
    return curl_easy_setopt(easy, option, to);
}

static inline CURLcode discovery_curl_set_callback(
    CURL *easy, CURLoption option, curl_write_callback callback) {
    return curl_easy_setopt(easy, option, callback);
}

static inline CURLMcode discovery_curl_multi_set(CURLM *multi, CURLMoption option, long value) {
    return curl_multi_setopt(multi, option, value);
}

static inline int discovery_curl_mark_socket(void *context, curl_socket_t socket, curlsocktype _) {
    return fcntl(socket, F_SETFD, FD_CLOEXEC) == 0 ? CURL_SOCKOPT_OK : CURL_SOCKOPT_ERROR;
}

// A child process that inherited a connection would keep it open.
static inline void discovery_curl_close_on_exec(CURL *easy) {
    curl_easy_setopt(easy, CURLOPT_SOCKOPTFUNCTION, discovery_curl_mark_socket);
}

// With a folder of CAs beside the bundle, as on Debian, libcurl parses the bundle for each new
// connection, and all transfers wait meanwhile. Without the folder, it caches the bundle.
static inline void discovery_curl_cache_cas(CURL *easy, long seconds) {
    char *bundle = NULL;
    curl_easy_getinfo(easy, CURLINFO_CAINFO, &bundle);
    if (bundle) curl_easy_setopt(easy, CURLOPT_CAPATH, NULL);
    curl_easy_setopt(easy, CURLOPT_CA_CACHE_TIMEOUT, seconds);
}

// The HTTP status, or 0 before a response has begun.
static inline long discovery_curl_status(CURL *easy) {
    long status = 0;
    curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
    return status;
}
