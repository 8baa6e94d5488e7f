#ifndef COPENSSL_ISSUING_H
#define COPENSSL_ISSUING_H

#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string.h>
#include <time.h>

#include "shim.h"

// Keys and certificates go in and out as PEM texts. A result is NULL after a failure, and otherwise
// the caller's to free.

static inline char *discovery_pem_take(BIO *memory, int is_written) {
    char *bytes = NULL;
    long count = is_written ? BIO_get_mem_data(memory, &bytes) : 0;
    char *text = count > 0 ? strndup(bytes, count) : NULL;
    BIO_free(memory);
    return text;
}

static inline EVP_PKEY *discovery_pem_key(const char *text) {
    BIO *memory = BIO_new_mem_buf(text, -1);
    EVP_PKEY *key = PEM_read_bio_PrivateKey(memory, NULL, discovery_ssl_no_passphrase, NULL);
    BIO_free(memory);
    return key;
}

// The certificate of this key. A CA's file has several certificates while the CA is replaced.
static inline X509 *discovery_pem_certificate(const char *text, EVP_PKEY *key) {
    BIO *memory = BIO_new_mem_buf(text, -1);
    X509 *found = NULL;
    while (key && (found = PEM_read_bio_X509(memory, NULL, NULL, NULL))) {
        if (X509_check_private_key(found, key) == 1) break;
        X509_free(found);
    }
    BIO_free(memory);
    return found;
}

// All certificates of a text; NULL if one of them is damaged.
static inline STACK_OF(X509) *discovery_pem_all(const char *text) {
    BIO *memory = BIO_new_mem_buf(text, -1);
    STACK_OF(X509) *all = sk_X509_new_null();
    for (X509 *next; (next = PEM_read_bio_X509(memory, NULL, NULL, NULL));) sk_X509_push(all, next);
    BIO_free(memory);
    if (ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE) return all;
    sk_X509_pop_free(all, X509_free);
    return NULL;
}

// -1 if a certificate is damaged.
static inline int discovery_pem_count(const char *text) {
    STACK_OF(X509) *all = discovery_pem_all(text);
    int count = sk_X509_num(all);
    sk_X509_pop_free(all, X509_free);
    return count;
}

// Whether a certificate of the text belongs to the key; -1 if the key cannot be read.
static inline int discovery_pem_fits(const char *text, const char *key_text) {
    EVP_PKEY *key = discovery_pem_key(key_text);
    X509 *found = discovery_pem_certificate(text, key);
    int fits = key ? found != NULL : -1;
    X509_free(found);
    EVP_PKEY_free(key);
    return fits;
}

// The first certificate of the text, and then its issuers among those of `ca_text`.
static inline STACK_OF(X509) *discovery_pem_chain(const char *text, const char *ca_text,
                                                  int with_root) {
    STACK_OF(X509) *own = discovery_pem_all(text), *issuers = discovery_pem_all(ca_text);
    X509 *first = sk_X509_value(own, 0);
    STACK_OF(X509) *chain =
        first ? X509_build_chain(first, issuers, NULL, with_root, NULL, NULL) : NULL;
    sk_X509_pop_free(own, X509_free);
    sk_X509_pop_free(issuers, X509_free);
    return chain;
}

// What a node sends: its certificate, and every issuer but the root.
static inline char *discovery_chain(const char *text, const char *ca_text) {
    STACK_OF(X509) *chain = discovery_pem_chain(text, ca_text, 0);
    BIO *memory = BIO_new(BIO_s_mem());
    int ok = 1;
    for (int index = 0; index < sk_X509_num(chain); index++) {
        ok = ok && PEM_write_bio_X509(memory, sk_X509_value(chain, index));
    }
    sk_X509_pop_free(chain, X509_free);
    return discovery_pem_take(memory, ok);
}

// When the first certificate of the text ends, or one of its issuers in `ca_text` if that is
// sooner. In seconds since 1970.
static inline time_t discovery_chain_end(const char *text, const char *ca_text) {
    STACK_OF(X509) *chain = discovery_pem_chain(text, ca_text, 1);
    time_t first = 0;
    for (int index = 0; index < sk_X509_num(chain); index++) {
        struct tm fields = {0};
        ASN1_TIME_to_tm(X509_get0_notAfter(sk_X509_value(chain, index)), &fields);
        time_t end = timegm(&fields);
        if (index == 0 || end < first) first = end;
    }
    sk_X509_pop_free(chain, X509_free);
    return first;
}

// Two lines about the first certificate: its subject, and its names as "DNS:a, IP Address:b".
static inline char *discovery_describe(const char *text) {
    STACK_OF(X509) *all = discovery_pem_all(text);
    X509 *own = sk_X509_value(all, 0);
    BIO *memory = BIO_new(BIO_s_mem());
    int ok = own &&
             X509_NAME_print_ex(memory, X509_get_subject_name(own), 0, XN_FLAG_RFC2253) >= 0 &&
             BIO_puts(memory, "\n");
    int names = ok ? X509_get_ext_by_NID(own, NID_subject_alt_name, -1) : -1;
    if (names >= 0) X509V3_EXT_print(memory, X509_get_ext(own, names), 0, 0);
    sk_X509_pop_free(all, X509_free);
    return discovery_pem_take(memory, ok);
}

static inline char *discovery_new_key(void) {
    EVP_PKEY *key = EVP_EC_gen("P-256");
    BIO *memory = BIO_new(BIO_s_mem());
    int is_written = key && PEM_write_bio_PrivateKey(memory, key, NULL, NULL, 0, NULL, NULL);
    EVP_PKEY_free(key);
    return discovery_pem_take(memory, is_written);
}

static inline int discovery_extend(X509 *made, X509 *issuer, int kind, const char *value) {
    X509V3_CTX context = {0};
    X509V3_set_ctx(&context, issuer, made, NULL, NULL, 0);
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, &context, kind, value);
    int is_added = extension && X509_add_ext(made, extension, -1);
    X509_EXTENSION_free(extension);
    return is_added;
}

// With `host`, such as "IP:10.0.0.1,DNS:a.example", a node's certificate. Without, the certificate
// of a new CA. Strict clients demand each of these extensions.
static inline char *discovery_issue(const char *key_text, const char *name, const char *host,
                                    int days, const char *ca_text, const char *ca_key_text) {
    EVP_PKEY *key = discovery_pem_key(key_text), *ca_key = discovery_pem_key(ca_key_text);
    X509 *made = X509_new(), *ca = discovery_pem_certificate(ca_text, ca_key);
    X509 *issuer = host ? ca : made;
    X509_NAME *subject = X509_NAME_new();
    BIGNUM *serial = BN_new();
    BIO *memory = BIO_new(BIO_s_mem());
    int ok = key && made && issuer && subject && serial &&
             X509_set_version(made, X509_VERSION_3) &&
             BN_rand(serial, 127, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) &&
             BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(made)) &&
             // The clock of a node may be behind.
             X509_gmtime_adj(X509_getm_notBefore(made), -86400) &&
             X509_time_adj_ex(X509_getm_notAfter(made), days, 0, NULL) &&
             X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8,
                                        (const unsigned char *)name, -1, -1, 0) &&
             X509_set_subject_name(made, subject) &&
             X509_set_issuer_name(made, X509_get_subject_name(issuer)) &&
             X509_set_pubkey(made, key) &&
             discovery_extend(made, issuer, NID_subject_key_identifier, "hash");
    if (host) {
        ok = ok && discovery_extend(made, ca, NID_basic_constraints, "critical,CA:FALSE") &&
             discovery_extend(made, ca, NID_key_usage, "critical,digitalSignature") &&
             discovery_extend(made, ca, NID_ext_key_usage, "serverAuth,clientAuth") &&
             discovery_extend(made, ca, NID_authority_key_identifier, "keyid,issuer") &&
             discovery_extend(made, ca, NID_subject_alt_name, host);
    } else {
        ok = ok && discovery_extend(made, made, NID_basic_constraints, "critical,CA:TRUE") &&
             discovery_extend(made, made, NID_key_usage, "critical,keyCertSign,cRLSign");
    }
    ok = ok && X509_sign(made, ca_key, NULL) && PEM_write_bio_X509(memory, made);
    X509_NAME_free(subject);
    BN_free(serial);
    X509_free(made);
    X509_free(ca);
    EVP_PKEY_free(key);
    EVP_PKEY_free(ca_key);
    return discovery_pem_take(memory, ok);
}

// Returns X509_V_OK if a client that trusts the file `ca_text` accepts the chain in `text` for this
// host. With `ca_key_text`, only the CA of that key is trusted. `flags`: X509_V_FLAG_*.
static inline int discovery_judge(const char *text, const char *host, const char *ca_text,
                                  const char *ca_key_text, unsigned long flags) {
    EVP_PKEY *ca_key = discovery_pem_key(ca_key_text);
    STACK_OF(X509) *chain = discovery_pem_all(text), *all = discovery_pem_all(ca_text);
    X509 *own = sk_X509_value(chain, 0);
    X509_STORE *store = X509_STORE_new();
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    for (int index = 0; store && index < sk_X509_num(all); index++) {
        X509 *ca = sk_X509_value(all, index);
        if (!ca_key || X509_check_private_key(ca, ca_key) == 1) X509_STORE_add_cert(store, ca);
    }
    int verdict = X509_V_ERR_UNSPECIFIED;
    if (own && store && check && X509_STORE_CTX_init(check, store, own, chain)) {
        X509_STORE_CTX_set_flags(check, flags);
        X509_STORE_CTX_set_purpose(check, X509_PURPOSE_SSL_SERVER);
        // Debian's OpenSSL refuses shorter keys and SHA-1.
        X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(check), 2);
        if (X509_verify_cert(check) != 1) {
            verdict = X509_STORE_CTX_get_error(check);
        } else {
            verdict = discovery_ssl_has_host(own, host) ? X509_V_OK : X509_V_ERR_HOSTNAME_MISMATCH;
        }
    }
    X509_STORE_CTX_free(check);
    X509_STORE_free(store);
    sk_X509_pop_free(chain, X509_free);
    sk_X509_pop_free(all, X509_free);
    EVP_PKEY_free(ca_key);
    return verdict;
}

#endif
