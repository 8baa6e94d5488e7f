#ifndef CTOML_H
#define CTOML_H

// Parses TOML with toml++. Any text gives a document or an error: none ends the process.

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#pragma clang assume_nonnull begin

typedef enum __attribute__((enum_extensibility(closed))) {
    ctoml_table __attribute__((swift_name("table"))),
    ctoml_array __attribute__((swift_name("array"))),
    ctoml_string __attribute__((swift_name("string"))),
    ctoml_integer __attribute__((swift_name("integer"))),
    ctoml_float __attribute__((swift_name("float"))),
    ctoml_boolean __attribute__((swift_name("boolean"))),
    ctoml_date __attribute__((swift_name("date"))),
    ctoml_time __attribute__((swift_name("time"))),
    ctoml_date_time __attribute__((swift_name("date_time"))),
} ctoml_kind;

// UTF-8 that lives as long as its document. May hold zero bytes.
typedef struct {
    const char *start;
    size_t count;
} ctoml_text;

typedef struct {
    ctoml_kind kind;
    // Empty for the root, and for the items of an array.
    ctoml_text key;
    ctoml_text string;
    // An integer, or a boolean as 0 or 1.
    int64_t integer;
    int year, month, day;
    // How many children follow this value, each with its own children behind it. Only arrays, the
    // root and the tables of the root list theirs.
    size_t children;
} ctoml_value;

typedef struct {
    // Empty if the text is TOML.
    ctoml_text message;
    // Counted from 1; 0 if the error has no place in the text.
    uint32_t line, column;
} ctoml_error;

typedef struct ctoml_document ctoml_document;

// The caller owns the document, and frees it with ctoml_free.
ctoml_document *ctoml_parse(const char *text, size_t count);
void ctoml_free(ctoml_document *document);

ctoml_error ctoml_error_of(const ctoml_document *document);
// The values of a document without an error, depth first. Index 0 is the root.
ctoml_value ctoml_value_at(const ctoml_document *document, size_t index);

#pragma clang assume_nonnull end

#ifdef __cplusplus
}
#endif

#endif
