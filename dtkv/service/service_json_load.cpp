// simdjson reads a body about ten times as fast as jansson. It cannot say where an error is, so jansson gets
// every text that simdjson refuses, or on which the two might disagree (docs/design/network.md).

#include <simdjson.h>

#include <string_view>

extern "C" {
#include "dtkv/service/service_json.h"
}

namespace {

namespace dom = simdjson::dom;

constexpr size_t BYTES_MIN = 512;
constexpr size_t BYTES_MAX = 2 << 20; // The parser reserves 14 times the text.
constexpr size_t DEPTH_MAX = 32;

json_t *s_convert (dom::element element, bool allows_nul);

// These return nullptr to leave the text to jansson.
json_t *s_array (dom::array items, bool allows_nul)
{
    json_t *array = json_array ();
    for (const dom::element item : items) {
        if (json_array_append_new (array, s_convert (item, allows_nul)) != 0) {
            json_decref (array);
            return nullptr;
        }
    }
    return array;
}

json_t *s_object (dom::object fields, bool allows_nul)
{
    json_t *object = json_object ();
    for (const auto [name, value] : fields) {
        const size_t count = json_object_size (object);
        if (name.contains ('\0') ||
            json_object_setn_new_nocheck (object, name.data (), name.size (),
                                          s_convert (value, allows_nul)) != 0 ||
            json_object_size (object) == count) {
            json_decref (object);
            return nullptr;
        }
    }
    return object;
}

json_t *s_string (std::string_view text, bool allows_nul)
{
    return allows_nul || !text.contains ('\0') ? json_stringn_nocheck (text.data (), text.size ())
                                               : nullptr;
}

json_t *s_convert (dom::element element, bool allows_nul)
{
    switch (element.type ()) {
    case dom::element_type::ARRAY:
        return s_array (element.get_array ().value_unsafe (), allows_nul);
    case dom::element_type::OBJECT:
        return s_object (element.get_object ().value_unsafe (), allows_nul);
    case dom::element_type::STRING:
        return s_string (element.get_string ().value_unsafe (), allows_nul);
    case dom::element_type::INT64:
        return json_integer (element.get_int64 ().value_unsafe ());
    case dom::element_type::DOUBLE:
        return json_real (element.get_double ().value_unsafe ());
    case dom::element_type::BOOL:
        return json_boolean (element.get_bool ().value_unsafe ());
    case dom::element_type::NULL_VALUE:
        return json_null ();
    default:
        return nullptr;
    }
}

} // namespace

json_t *service_json_load (const void *text, size_t bytes, size_t flags, json_error_t *error)
{
    const char *data = bytes > 0 ? static_cast<const char *> (text) : "";
    json_t *json = nullptr;
    if (bytes >= BYTES_MIN && bytes <= BYTES_MAX && (*data == '[' || *data == '{')) {
        dom::parser parser;
        dom::element root;
        if (parser.allocate (bytes, DEPTH_MAX) == simdjson::SUCCESS &&
            parser.parse (data, bytes).get (root) == simdjson::SUCCESS) {
            json = s_convert (root, (flags & JSON_ALLOW_NUL) != 0);
        }
    }
    return json ? json : json_loadb (data, bytes, flags, error);
}
