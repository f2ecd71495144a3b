// document_revert_lists - keeps a revert of a part of a directory from changing its kind, or from
// breaking a list.

#include <stdio.h>

#include "dtkv/service/tree/document_revert_parts.h"

// The children of a list after the revert.
typedef struct {
    int64_t count;
    int64_t end;     // One more than the highest position.
    bool has_names;  // A child is not a position.
    size_t replaced; // The written children that exist both now and afterwards.
} s_tally_t;

// The position that a segment has in a list, or -1.
static int64_t s_position (dt_bytes_t segment)
{
    const char *digits = segment.data;
    int64_t number = 0;
    for (size_t i = 0; i < segment.bytes; i++) {
        if (digits[i] < '0' || digits[i] > '9' || number > INT32_MAX || (i > 0 && number == 0)) {
            return -1;
        }
        number = number * 10 + digits[i] - '0';
    }
    return number;
}

static void s_count (s_tally_t *tally, dt_bytes_t segment)
{
    const int64_t position = s_position (segment);
    tally->count++;
    tally->has_names |= position < 0;
    tally->end = position < tally->end ? tally->end : position + 1;
}

static int s_tally (service_caller_t *caller, const document_revert_directory_t *directory,
                    s_tally_t *tally)
{
    const dt_bytes_t path = document_directory (directory->prefix);
    json_t *children = directory->children;
    const dt_call_options_t options = caller->options (caller, 0);
    dt_list_t *list = dt_list_open (caller->client, path, 0, &options);
    dt_list_item_t item;
    int code;
    while ((code = dt_list_next (list, &item)) == DT_SUCCESS) {
        const json_t *written = document_map_get (children, item.name);
        tally->replaced += json_is_true (written);
        if (!written && !document_is_types (item.name) &&
            !(item.node.flags & (DT_NODE_LOCK | DT_NODE_TEMPORARY))) {
            s_count (tally, item.name);
        }
    }
    dt_list_close (&list);
    for (void *at = json_object_iter (children); at; at = json_object_iter_next (children, at)) {
        if (json_is_true (json_object_iter_value (at))) {
            s_count (tally, document_map_name (at));
        }
    }
    return code == DT_NOT_FOUND || code == DT_PARENT_NOT_DIR
               ? 0
               : caller->fail (caller, path, code, NULL);
}

// The refusal names the first child that is written, or else `%types`.
static int s_refuse (service_caller_t *caller, const document_revert_directory_t *directory,
                     const char *cause)
{
    void *first = json_object_iter (directory->children);
    dt_buffer_t path = {0};
    dt_buffer_append (&path, directory->prefix.data, directory->prefix.bytes);
    if (first) {
        dt_buffer_append (&path, json_object_iter_key (first), json_object_iter_key_len (first));
    } else {
        protocol_types_append_segment (&path, 0);
    }
    char text[256];
    (void) snprintf (text, sizeof text,
                     "cannot go back alone, because %s; revert the whole directory to an index, "
                     "or apply a new one",
                     cause);
    const int rc =
        service_refuse_at (caller, SERVICE_IN_THE_WAY, dt_bytes (path.data, path.bytes), text);
    dt_buffer_deinit (&path);
    return rc;
}

int document_revert_lists_check (service_caller_t *caller,
                                 const document_revert_directory_t *directory)
{
    if (directory->is_known && directory->was_list != directory->will_be_list) {
        return s_refuse (caller, directory,
                         directory->was_list ? "its directory was a list then, and is a map now"
                                             : "its directory was a map then, and is a list now");
    }
    if (!directory->will_be_list) {
        return 0;
    }
    s_tally_t tally = {0};
    const int rc = s_tally (caller, directory, &tally);
    if (rc != 0 ||
        (directory->is_list && tally.replaced == json_object_size (directory->children))) {
        return rc;
    }
    if (tally.has_names) {
        return s_refuse (caller, directory, "its list would have a name that is not a position");
    }
    return tally.count == tally.end ? 0 : s_refuse (caller, directory, "its list would have a gap");
}
