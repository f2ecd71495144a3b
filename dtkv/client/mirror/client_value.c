// client_value - the public calls that read a view. Pure.

#include <errno.h>
#include <locale.h>
#include <math.h>
#include <stdlib.h>

#include "dtkv/client/mirror/client_view.h"
#include "transport/protocol/protocol_name.h"
#include "transport/protocol/protocol_scalar.h"

uint64_t dt_view_index (const dt_view_t *self)
{
    return self ? self->index : 0;
}

const dt_value_t *dt_view_get (const dt_view_t *self, dt_bytes_t path)
{
    const dt_value_t *value = self && self->root.entry ? &self->root : NULL;
    while (value && path.bytes) {
        value = client_entry_child (value->entry, client_tree_shift (&path));
    }
    return dt_value_type (value) == DT_VALUE_ABSENT ? NULL : value;
}

dt_value_type_t dt_value_type (const dt_value_t *self)
{
    return self ? self->type : DT_VALUE_ABSENT;
}

size_t dt_value_count (const dt_value_t *self)
{
    return self ? self->entry->item_count : 0;
}

const dt_value_t *dt_value_at (const dt_value_t *self, size_t position)
{
    return self && position < self->entry->item_count ? client_entry_item (self->entry, position)
                                                      : NULL;
}

const dt_value_t *dt_value_member (const dt_value_t *self, dt_bytes_t name)
{
    if (!self) {
        return NULL;
    }
    dt_buffer_t segment = {0};
    protocol_name_escape (&segment, name.data, name.bytes);
    const dt_value_t *found =
        client_entry_child (self->entry, dt_bytes (segment.data, segment.bytes));
    dt_buffer_deinit (&segment);
    bool has_other_spellings = name.bytes > 0 && memchr (name.data, '%', name.bytes);
    for (size_t i = 0; !found && has_other_spellings && i < self->entry->item_count; i++) {
        const dt_value_t *item = client_entry_item (self->entry, i);
        found = client_tree_compare (item->entry->name, name) == 0 ? item : NULL;
    }
    return found;
}

dt_bytes_t dt_value_name (const dt_value_t *self)
{
    return self ? self->entry->name : dt_text ("");
}

dt_bytes_t dt_value_bytes (const dt_value_t *self)
{
    return self ? self->entry->value : dt_text ("");
}

const char *dt_value_text (const dt_value_t *self)
{
    if (!self || client_entry_is_directory (self->entry)) {
        return NULL;
    }
    dt_bytes_t value = self->entry->value;
    return strlen (value.data) == value.bytes ? value.data : NULL;
}

// The plain form of a number or a boolean, or else the stored bytes.
static dt_bytes_t s_plain (const dt_value_t *self, dt_value_type_t wanted, protocol_type_t type)
{
    const dt_bytes_t text = dt_value_bytes (self);
    if (dt_value_type (self) != wanted) {
        return text;
    }
    const protocol_scalar_t plain = protocol_scalar_read (type, text.data, text.bytes);
    return dt_bytes (plain.data, plain.bytes);
}

static bool s_is_number (const dt_value_t *self)
{
    const dt_bytes_t text = dt_value_bytes (self);
    return dt_value_type (self) == DT_VALUE_NUMBER ||
           protocol_type_accepts (PROTOCOL_TYPE_NUMBER, text.data, text.bytes);
}

bool dt_value_integer (const dt_value_t *self, int64_t *result)
{
    dt_bytes_t text = s_plain (self, DT_VALUE_NUMBER, PROTOCOL_TYPE_NUMBER);
    char *end;
    errno = 0;
    long long number = strtoll (text.data, &end, 10);
    if (errno || end + strspn (end, " \t") != (const char *) text.data + text.bytes ||
        !s_is_number (self)) {
        return false;
    }
    *result = number;
    return true;
}

bool dt_value_double (const dt_value_t *self, double *result)
{
    dt_bytes_t text = s_plain (self, DT_VALUE_NUMBER, PROTOCOL_TYPE_NUMBER);
    // The application's locale may have a decimal comma.
    locale_t plain = newlocale (LC_ALL_MASK, "C", (locale_t) 0);
    if (!plain) {
        return false;
    }
    errno = 0;
    double number = strtod_l (text.data, NULL, plain);
    bool overflows = errno == ERANGE && isinf (number);
    freelocale (plain);
    if (overflows || !s_is_number (self)) {
        return false;
    }
    *result = number;
    return true;
}

bool dt_value_boolean (const dt_value_t *self, bool *result)
{
    dt_bytes_t text = s_plain (self, DT_VALUE_BOOLEAN, PROTOCOL_TYPE_BOOLEAN);
    if (!protocol_type_accepts (PROTOCOL_TYPE_BOOLEAN, text.data, text.bytes)) {
        return false;
    }
    *result = text.bytes == strlen ("true");
    return true;
}
