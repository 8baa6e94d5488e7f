#ifndef COPENSSL_SHIM_H
#define COPENSSL_SHIM_H

#include <openssl/err.h>
#include <openssl/sha.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

// Swift cannot import what OpenSSL defines as macros, so these calls are here.

// For both sides of a connection. Returns 0 if memory has run out.
static inline int discovery_ssl_configure(SSL_CTX *context) {
    SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
    // Each connection shakes hands anew. Resuming saves little without client certificates.
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_num_tickets(context, 0);
    SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION);
    // Without buffers between two records, a held poll takes a third less memory. The bytes of a
    // reply may have moved before it is continued.
    SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    // With this mode, one call would go on for as long as a client sends records without content.
    SSL_CTX_clear_mode(context, SSL_MODE_AUTO_RETRY);
    // For TLS 1.2. Without ECDHE, a stolen key would open all traffic that was ever recorded.
    if (!SSL_CTX_set_cipher_list(context, "ECDHE+AESGCM:ECDHE+CHACHA20")) return 0;
    // The client chooses among these. Larger groups would cost tens of milliseconds.
    return SSL_CTX_set1_groups_list(context, "X25519:P-256:P-384");
}

// Makes the handshake fail unless the other side has a certificate for this name or IP address.
// Returns 0 if memory has run out.
static inline int discovery_ssl_expect_host(SSL *session, const char *host) {
    if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(session), host)) return 1;
    return SSL_set_tlsext_host_name(session, host) && SSL_set1_host(session, host);
}

#endif
