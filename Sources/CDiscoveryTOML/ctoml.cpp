#include "ctoml.h"

#include <pthread.h>

#include <algorithm>
#include <cstring>
#include <string>
#include <vector>

#include "hardened_toml.hpp"

struct ctoml_document {
    struct Value {
        ctoml_value plain;
        std::string key, string;
    };

    std::string_view text;
    std::vector<Value> values;
    std::string error;
    toml::source_position place{};
};

namespace {

// `tables`: how many levels of tables still list their children.
void flatten(std::string_view key, const toml::node &node, int tables, ctoml_document &document) {
    ctoml_document::Value value{{}, std::string(key), {}};
    ctoml_value &plain = value.plain;
    const toml::table *table = tables > 0 ? node.as_table() : nullptr;
    const toml::array *array = node.as_array();
    plain.children = table ? table->size() : array ? array->size() : 0;
    switch (node.type()) {
    case toml::node_type::none:
    case toml::node_type::table: plain.kind = ctoml_table; break;
    case toml::node_type::array: plain.kind = ctoml_array; break;
    case toml::node_type::floating_point: plain.kind = ctoml_float; break;
    case toml::node_type::time: plain.kind = ctoml_time; break;
    case toml::node_type::date_time: plain.kind = ctoml_date_time; break;
    case toml::node_type::string:
        plain.kind = ctoml_string;
        value.string = node.as_string()->get();
        break;
    case toml::node_type::integer:
        plain.kind = ctoml_integer;
        plain.integer = node.as_integer()->get();
        break;
    case toml::node_type::boolean:
        plain.kind = ctoml_boolean;
        plain.integer = node.as_boolean()->get();
        break;
    case toml::node_type::date:
        plain.kind = ctoml_date;
        plain.year = node.as_date()->get().year;
        plain.month = node.as_date()->get().month;
        plain.day = node.as_date()->get().day;
        break;
    }
    document.values.push_back(std::move(value));
    if (table) {
        for (const auto &[name, child] : *table) flatten(name.str(), child, tables - 1, document);
    } else if (array) {
        for (const toml::node &child : *array) flatten({}, child, 0, document);
    }
}

void *parse(void *context) {
    auto &document = *static_cast<ctoml_document *>(context);
    try {
        flatten({}, toml::parse(document.text), 2, document);
    } catch (const toml::parse_error &error) {
        document.error = error.description();
        document.place = error.source().begin;
    } catch (const std::exception &error) {
        document.error = error.what();
    }
    return nullptr;
}

// toml++ limits how deep values nest, but not dotted keys, and walks and frees tables recursively.
// Each level of a key has a dot, so this stack is deep enough. Only its used pages take memory.
size_t stack_bytes(std::string_view text) {
    constexpr size_t base = 8 << 20, per_level = 2048;
    return base + per_level * static_cast<size_t>(std::count(text.begin(), text.end(), '.'));
}

ctoml_text text_of(const std::string &string) { return {string.data(), string.size()}; }

} // namespace

ctoml_document *ctoml_parse(const char *text, size_t count) {
    auto *document = new ctoml_document;
    document->text = {text, count};
    pthread_attr_t attributes;
    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, stack_bytes(document->text));
    pthread_t thread;
    if (int code = pthread_create(&thread, &attributes, parse, document); code != 0) {
        document->error = std::string("no thread for the parser: ") + std::strerror(code);
    } else {
        pthread_join(thread, nullptr);
    }
    pthread_attr_destroy(&attributes);
    return document;
}

void ctoml_free(ctoml_document *document) { delete document; }

ctoml_error ctoml_error_of(const ctoml_document *document) {
    return {text_of(document->error), document->place.line, document->place.column};
}

ctoml_value ctoml_value_at(const ctoml_document *document, size_t index) {
    const ctoml_document::Value &value = document->values.at(index);
    ctoml_value plain = value.plain;
    plain.key = text_of(value.key);
    plain.string = text_of(value.string);
    return plain;
}
