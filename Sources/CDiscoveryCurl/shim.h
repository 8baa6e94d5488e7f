#include <curl/curl.h>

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

// The HTTP status, or 0 before a response has begun.
static inline long discovery_curl_status(CURL *easy) {
    long status = 0;
    curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
    return status;
}
