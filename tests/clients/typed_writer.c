// typed_writer - the calls of dt_client_typed.h. test_values.py describes its lines.

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "dtkv/client/dt_client_typed.h"

static dt_value_type_t s_type (const char *name)
{
    static const char *const names[] = {"",        "text", "bytes",   "number",
                                        "boolean", "null", "datetime"};
    dt_value_type_t type = DT_VALUE_ABSENT;
    while (type < DT_VALUE_MAP && strcmp (name, names[type]) != 0) {
        type++;
    }
    return type;
}

static json_t *s_list (dt_client_t *client, dt_bytes_t path, bool counts)
{
    dt_list_t *list =
        dt_list_open (client, path, 0, &(dt_call_options_t){.flags = DT_RECURSIVE | DT_KEYS_ONLY});
    dt_list_skip_types (list);
    uint64_t count = 0;
    json_t *answer = counts && dt_list_count (list, &count) == DT_SUCCESS
                         ? json_integer ((json_int_t) count)
                         : json_array ();
    for (dt_list_item_t item; dt_list_next (list, &item) == DT_SUCCESS;) {
        json_array_append_new (answer, json_stringn (item.name.data, item.name.bytes));
    }
    dt_list_close (&list);
    return answer;
}

static json_t *s_call (dt_client_t *client, json_t *line)
{
    const char *call = "", *path = "", *value = "", *type = "";
    int is_secret = 0;
    json_unpack (line, "{s:s, s:s, s?s, s?s, s?b}", "call", &call, "path", &path, "value", &value,
                 "type", &type, "secret", &is_secret);
    const dt_call_options_t options = {.flags = DT_PARENTS};
    if (strcmp (call, "put") == 0) {
        return json_boolean (dt_code_is_success (
            dt_client_put (client, dt_text (path), dt_text (value), &options, NULL)));
    }
    if (strcmp (call, "put_typed") == 0) {
        return json_boolean (dt_client_put_typed (client, dt_text (path), dt_text (value),
                                                  s_type (type), is_secret, &options,
                                                  NULL) == DT_SUCCESS);
    }
    if (strcmp (call, "mark_secret") == 0) {
        return json_boolean (dt_client_mark_secret (client, dt_text (path), NULL, NULL) ==
                             DT_SUCCESS);
    }
    return s_list (client, dt_text (path), strcmp (call, "count") == 0);
}

int main (int count, char **arguments)
{
    dt_client_options_t options;
    dt_client_t *client;
    dt_client_options_init (&options);
    options.endpoints = arguments[count - 1];
    options.connect_timeout_ms = options.timeout_ms = 60000;
    if (dt_client_open (&client, &options, NULL, 0)) {
        return 1;
    }
    for (char text[100000]; fgets (text, sizeof text, stdin);) {
        json_t *line = json_loads (text, 0, NULL), *answer = s_call (client, line);
        json_dumpf (answer, stdout, JSON_ENCODE_ANY);
        puts ("");
        json_decref (answer);
        json_decref (line);
    }
    dt_client_close (&client);
    return 0;
}
