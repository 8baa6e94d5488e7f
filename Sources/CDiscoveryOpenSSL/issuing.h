#ifndef COPENSSL_ISSUING_H
#define COPENSSL_ISSUING_H

#include <openssl/ec.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string.h>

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

// With `host`, such as "IP:10.0.0.1", a node's certificate, followed by its issuer unless that is a
// root. Without, the certificate of a new CA. Strict clients demand each of these extensions.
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
    ok = ok && X509_sign(made, ca_key, NULL) && PEM_write_bio_X509(memory, made) &&
         (!host || X509_self_signed(ca, 0) == 1 || PEM_write_bio_X509(memory, ca));
    X509_NAME_free(subject);
    BN_free(serial);
    X509_free(made);
    X509_free(ca);
    EVP_PKEY_free(key);
    EVP_PKEY_free(ca_key);
    return discovery_pem_take(memory, ok);
}

// Returns X509_V_OK if the certificate belongs to the key, and a client that trusts the file
// `ca_text` accepts it for this host. With `ca_key_text`, only the CA of that key is trusted.
static inline int discovery_judge(const char *text, const char *key_text, const char *host,
                                  const char *ca_text, const char *ca_key_text) {
    EVP_PKEY *key = discovery_pem_key(key_text), *ca_key = discovery_pem_key(ca_key_text);
    X509 *own = discovery_pem_certificate(text, key), *ca;
    X509_STORE *store = X509_STORE_new();
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    BIO *memory = BIO_new_mem_buf(ca_text, -1);
    while (store && (ca = PEM_read_bio_X509(memory, NULL, NULL, NULL))) {
        if (!ca_key || X509_check_private_key(ca, ca_key) == 1) X509_STORE_add_cert(store, ca);
        X509_free(ca);
    }
    int verdict = X509_V_ERR_UNSPECIFIED;
    if (own && store && check && X509_STORE_CTX_init(check, store, own, NULL)) {
        X509_STORE_CTX_set_flags(check, X509_V_FLAG_PARTIAL_CHAIN);
        X509_STORE_CTX_set_purpose(check, X509_PURPOSE_SSL_SERVER);
        if (X509_verify_cert(check) != 1) {
            verdict = X509_STORE_CTX_get_error(check);
        } else {
            verdict = discovery_ssl_has_host(own, host) ? X509_V_OK : X509_V_ERR_HOSTNAME_MISMATCH;
        }
    }
    BIO_free(memory);
    X509_STORE_CTX_free(check);
    X509_STORE_free(store);
    X509_free(own);
    EVP_PKEY_free(key);
    EVP_PKEY_free(ca_key);
    return verdict;
}

// Whether the first certificate of the text ends within so many days.
static inline int discovery_ends_within(const char *text, int days) {
    BIO *memory = BIO_new_mem_buf(text, -1);
    X509 *own = PEM_read_bio_X509(memory, NULL, NULL, NULL);
    time_t limit = time(NULL) + (time_t)days * 86400;
    int ends = !own || ASN1_TIME_cmp_time_t(X509_get0_notAfter(own), limit) <= 0;
    X509_free(own);
    BIO_free(memory);
    return ends;
}

#endif
