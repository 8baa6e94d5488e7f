// Three steps in the life of an evhttp request for which libevent has no function. They use the
// fields of event2/http_struct.h, and rely on what libevent's http.c does with each field.
#ifndef CLIBEVENT_REQUEST_H
#define CLIBEVENT_REQUEST_H

#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include <event2/buffer.h>
#include <event2/event.h>
#include <event2/http.h>
#include <event2/http_struct.h>
#include <event2/keyvalq_struct.h>

// Before you admit another release, compare its http_struct.h and http.c with those of a checked
// release, and run HTTPTests with it. The number's bytes are major, minor, patch and pre-release.
#if LIBEVENT_VERSION_NUMBER != 0x02010c00 && LIBEVENT_VERSION_NUMBER != 0x02010d00
#error "Discovery needs libevent 2.1.12 or 2.1.13: evhttp_request is unchecked in other releases."
#endif

// Frees all that evhttp has parsed, and keeps the request pending. A held poll then takes the same
// memory however long its URL and headers were. libevent's blocks are malloc's; see tuning.h.
static inline void discovery_request_trim(struct evhttp_request *request) {
    evhttp_clear_headers(request->input_headers);
    evbuffer_drain(request->input_buffer, evbuffer_get_length(request->input_buffer));
    evhttp_uri_free(request->uri_elems);
    free(request->uri);
    free(request->host_cache);
    request->uri_elems = NULL;
    request->uri = request->host_cache = NULL;
}

// Composes the reply with the output headers as they are, and then frees them. evhttp would derive
// a Connection header from the request's headers by rules of its own, so it sees none of those.
//
// `head` has `count` bytes: a status line, and further header lines, each with its CR LF. These go
// first, as one header whose value has several lines, because evhttp copies and prints each header.
static inline void discovery_request_reply(struct evhttp_request *request, int status,
                                           const char *reason, const void *head, size_t count) {
    char text[count];
    memcpy(text, head, count);
    text[count - 2] = '\0';
    struct evkeyval lines = {.key = strchr(text, '\n')};
    if (lines.key != NULL) {
        char *colon = strchr(++lines.key, ':');
        *colon = '\0';
        lines.value = colon + 2;
        TAILQ_INSERT_HEAD(request->output_headers, &lines, next);
    }
    struct evkeyvalq *received = request->input_headers;
    struct evkeyvalq none = {NULL, &none.tqh_first};
    request->input_headers = &none;
    evhttp_send_reply(request, status, reason, NULL);
    request->input_headers = received;
    if (lines.key != NULL) TAILQ_REMOVE(request->output_headers, &lines, next);
    evhttp_clear_headers(request->output_headers);
}

// Frees a request, with or without a reply, and makes its connection await the next request. The
// request must be trimmed, and the connection must have no output left.
static inline void discovery_request_end(struct evhttp_request *request) {
    // evhttp would close the connection after HTTP/1.0, and send a last chunk after chunks.
    request->minor = 1;
    request->chunked = 0;
    evhttp_send_reply_end(request);
}

#endif
