#ifndef COPENSSL_SHIM_H
#define COPENSSL_SHIM_H

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/sha.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <string.h>

// Swift cannot import what OpenSSL defines as macros, so these calls are here.

// For both sides of a connection. Returns 0 if memory has run out.
static inline int discovery_ssl_configure(SSL_CTX *context, const char *ciphers) {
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
    return SSL_CTX_set_cipher_list(context, ciphers);
}

// Takes the end of the TCP stream for an orderly end, after which a reply can still be sent. Safe
// for a server, because each request says where it ends.
static inline void discovery_ssl_allow_bare_end(SSL *session) {
    SSL_set_options(session, SSL_OP_IGNORE_UNEXPECTED_EOF);
}

// Returns 0 if this release of OpenSSL lacks one of the groups.
static inline int discovery_ssl_set_groups(SSL_CTX *context, const char *groups) {
    return SSL_CTX_set1_groups_list(context, groups);
}

// Makes the handshake fail unless the other side has a certificate for this IP address, or for one
// of the names that this was called with. Returns 0 if memory has run out.
static inline int discovery_ssl_expect_host(SSL *session, const char *host) {
    X509_VERIFY_PARAM *expected = SSL_get0_param(session);
    if (X509_VERIFY_PARAM_set1_ip_asc(expected, host)) return 1;
    return SSL_set_tlsext_host_name(session, host) &&
           X509_VERIFY_PARAM_add1_host(expected, host, 0);
}

// Whether the certificate is for this IP address or host name.
static inline int discovery_ssl_has_host(X509 *certificate, const char *host) {
    return X509_check_ip_asc(certificate, host, 0) == 1 ||
           X509_check_host(certificate, host, 0, 0, NULL) == 1;
}

// Whether the certificate has exactly this URI, such as a SPIFFE ID, among its names.
static inline int discovery_ssl_has_uri(X509 *certificate, const char *uri) {
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    int found = 0;
    for (int index = 0; !found && index < sk_GENERAL_NAME_num(names); index++) {
        GENERAL_NAME *name = sk_GENERAL_NAME_value(names, index);
        if (name->type != GEN_URI) continue;
        ASN1_IA5STRING *text = name->d.uniformResourceIdentifier;
        found = (size_t)ASN1_STRING_length(text) == strlen(uri) &&
                !memcmp(ASN1_STRING_get0_data(text), uri, strlen(uri));
    }
    GENERAL_NAMES_free(names);
    return found;
}

// ALPN: HTTP/2 only for a client that offers nothing else that a node speaks, as one of gRPC does.
// curl and Go would send their plain requests by it. OpenSSL has checked the lengths in the list.
static inline int discovery_ssl_choose_protocol(SSL *session, const unsigned char **chosen,
                                                unsigned char *length, const unsigned char *list,
                                                unsigned int size, void *unused) {
    const unsigned char *h2 = NULL;
    for (const unsigned char *name = list; name < list + size; name += 1 + name[0]) {
        if (name[0] == 8 && !memcmp(name + 1, "http/1.", 7)) return SSL_TLSEXT_ERR_NOACK;
        if (name[0] == 2 && !memcmp(name + 1, "h2", 2)) h2 = name + 1;
    }
    if (!h2) return SSL_TLSEXT_ERR_NOACK;
    *chosen = h2;
    *length = 2;
    return SSL_TLSEXT_ERR_OK;
}

// A CRL that is missing or out of date must not lock everybody out. What it lists still counts.
// The CRL for the end of a partial chain cannot be verified, because its signer is not there.
static inline int discovery_ssl_forgive_crl(int ok, X509_STORE_CTX *store) {
    if (ok) return 1;
    int last = sk_X509_num(X509_STORE_CTX_get0_chain(store)) - 1;
    switch (X509_STORE_CTX_get_error(store)) {
    case X509_V_ERR_CRL_SIGNATURE_FAILURE:
    case X509_V_ERR_UNABLE_TO_GET_CRL_ISSUER:
        if (X509_STORE_CTX_get_error_depth(store) != last) return 0;
        break;
    case X509_V_ERR_UNABLE_TO_GET_CRL:
    case X509_V_ERR_CRL_HAS_EXPIRED:
    case X509_V_ERR_CRL_NOT_YET_VALID: break;
    default: return 0;
    }
    X509_STORE_CTX_set_error(store, X509_V_OK);
    return 1;
}

// A chain ends at a trusted intermediate only if it reaches no root, whose CRL may revoke that.
static inline int discovery_ssl_verify_chain(X509_STORE_CTX *store, void *unused) {
    X509_STORE_CTX *trial = X509_STORE_CTX_new();
    if (!trial || !X509_STORE_CTX_init(trial, X509_STORE_CTX_get0_store(store),
                                       X509_STORE_CTX_get0_cert(store),
                                       X509_STORE_CTX_get0_untrusted(store))) {
        X509_STORE_CTX_free(trial);
        return 0;
    }
    if (X509_verify_cert(trial) != 1) X509_STORE_CTX_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
    X509_STORE_CTX_free(trial);
    return X509_verify_cert(store) == 1;
}

// Trusts every certificate in the store, an intermediate too, and applies the CRLs there.
static inline void discovery_ssl_verify(SSL_CTX *context, int mode) {
    X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context),
                                X509_V_FLAG_CRL_CHECK | X509_V_FLAG_CRL_CHECK_ALL);
    SSL_CTX_set_cert_verify_callback(context, discovery_ssl_verify_chain, NULL);
    SSL_CTX_set_verify(context, mode, discovery_ssl_forgive_crl);
}

// Index 0 is the context's own certificate, and its issuers follow. NULL behind the last.
static inline X509 *discovery_ssl_chain(SSL_CTX *context, int index) {
    STACK_OF(X509) *issuers = NULL;
    if (index == 0) return SSL_CTX_get0_certificate(context);
    SSL_CTX_get0_chain_certs(context, &issuers);
    return index <= sk_X509_num(issuers) ? sk_X509_value(issuers, index - 1) : NULL;
}

static inline int discovery_ssl_no_passphrase(char *text, int size, int mode, void *asked) {
    if (asked) *(int *)asked = 1;
    return -1;
}

// Returns 1 for success, and -1 for a key with a passphrase, which OpenSSL would prompt for.
static inline int discovery_ssl_use_key(SSL_CTX *context, const char *path) {
    int asked = 0;
    SSL_CTX_set_default_passwd_cb(context, discovery_ssl_no_passphrase);
    SSL_CTX_set_default_passwd_cb_userdata(context, &asked);
    int status = SSL_CTX_use_PrivateKey_file(context, path, SSL_FILETYPE_PEM);
    SSL_CTX_set_default_passwd_cb_userdata(context, NULL);
    return asked ? -1 : status == 1;
}

#endif
