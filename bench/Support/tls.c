#include "support.h"

#include <openssl/ssl.h>
#include <string.h>

// As many as the generator may open.
#define DESCRIPTORS_MAX 20000

static SSL_CTX *context;
// The handshakes that are under way, by descriptor.
static SSL *sessions[DESCRIPTORS_MAX];

int bench_tls_greet(int descriptor) {
    if (context == NULL) {
        context = SSL_CTX_new(TLS_client_method());
        // Go clients prefer this group. OpenSSL's own choice depends on the machine's settings.
        SSL_CTX_set1_groups_list(context, "X25519");
    }
    SSL *session = descriptor >= 0 && descriptor < DESCRIPTORS_MAX ? SSL_new(context) : NULL;
    if (session == NULL) {
        return 0;
    }
    sessions[descriptor] = session;
    // The session reads from empty memory, so the handshake stops after its first message.
    SSL_set_bio(session, BIO_new(BIO_s_mem()), BIO_new_socket(descriptor, BIO_NOCLOSE));
    return SSL_get_error(session, SSL_connect(session)) == SSL_ERROR_WANT_READ;
}

int bench_tls_finish(int descriptor, const char *request) {
    SSL *session = sessions[descriptor];
    int is_sent =
        SSL_set_rfd(session, descriptor) && SSL_write(session, request, (int)strlen(request)) > 0;
    SSL_free(session);
    return is_sent;
}
