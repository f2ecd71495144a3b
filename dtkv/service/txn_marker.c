#include "dtkv/service/txn_marker.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "dtkv/client/dt_client_lock.h"
#include "transport/protocol/protocol.h"

// The sequence number, the digest, and the mark. Without results, all values have this length, so a client
// that has its marker can go on when its quota is full.
static const char s_form[] =
    "99999999999999999999 ffffffffffffffffffffffffffffffff k 999 999 99999";
enum { SEQUENCE_DIGITS = 20, DIGEST_AT = 21, KIND_AT = DIGEST_AT + TXN_DIGEST_DIGITS + 1 };

typedef struct {
    char text[2 * sizeof s_form];
} s_value_t;

static dt_bytes_t s_path (const txn_marker_t *self)
{
    return dt_bytes (self->path.data, self->path.bytes);
}

static s_value_t s_value (const txn_marker_t *self, txn_mark_t mark)
{
    s_value_t value;
    (void) snprintf (value.text, sizeof value.text, "%020" PRIu64 " %s %c %03d %03d %05d",
                     self->sequence, self->digest, mark.kind, mark.status, mark.code, mark.reason);
    return value;
}

// A marker with the same number is greater too, because it is longer. A missing one is not.
static dt_txn_t *s_if_used (const txn_marker_t *self, const s_value_t *value)
{
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_compare (txn, s_path (self),
                    &(dt_comparison_t){.what = DT_TXN_VALUE,
                                       .relation = DT_TXN_GREATER,
                                       .value = dt_bytes (value->text, SEQUENCE_DIGITS)});
    return txn;
}

static void s_put (const txn_marker_t *self, const s_value_t *value, dt_txn_t *txn)
{
    dt_txn_put_temp (txn, s_path (self), dt_text (value->text), self->ttl_ms, DT_PARENTS);
}

void txn_marker_guard (const txn_marker_t *self, txn_mark_kind_t kind, dt_txn_t *txn)
{
    if (!self) {
        return;
    }
    const s_value_t value = s_value (self, (txn_mark_t){.kind = kind});
    dt_txn_t *guard = s_if_used (self, &value);
    dt_txn_update_ttl (guard, s_path (self), 0); // This always fails: a marker has no owner.
    dt_txn_else (guard);
    dt_txn_put_temp (guard, s_path (self), dt_text (value.text), self->ttl_ms,
                     DT_PARENTS | (self->keeps_results ? PROTOCOL_FLAG_WITH_RESULTS : 0U));
    dt_txn_nested (txn, guard);
    dt_txn_destroy (&guard);
}

dt_txn_t *txn_marker_seal (const txn_marker_t *self, txn_mark_t mark)
{
    const s_value_t value = s_value (self, mark);
    dt_txn_t *txn = s_if_used (self, &value);
    dt_txn_get (txn, s_path (self), DT_META);
    dt_txn_else (txn);
    s_put (self, &value, txn);
    return txn;
}

dt_txn_t *txn_marker_end (const txn_marker_t *self, const txn_mark_t *mark)
{
    const txn_mark_t begun = {.kind = TXN_MARK_BEGUN};
    txn_marker_t previous = *self;
    previous.sequence--;
    const s_value_t before = s_value (self, begun);
    const s_value_t after = mark ? s_value (self, *mark) : s_value (&previous, begun);
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_if_value (txn, s_path (self), dt_text (before.text));
    s_put (self, &after, txn);
    return txn;
}

dt_txn_t *txn_marker_add_results (const txn_marker_t *self, txn_mark_kind_t kind,
                                  dt_bytes_t results)
{
    const s_value_t before = s_value (self, (txn_mark_t){.kind = kind});
    dt_buffer_t value = {0};
    dt_buffer_append (&value, before.text, strlen (before.text));
    dt_buffer_append (&value, results.data, results.bytes);
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_if_value (txn, s_path (self), dt_text (before.text));
    dt_txn_put_temp (txn, s_path (self), dt_bytes (value.data, value.bytes), self->ttl_ms, 0);
    dt_buffer_deinit (&value);
    return txn;
}

// Results begin as an array of two does in msgpack.
dt_bytes_t txn_marker_results (dt_bytes_t value)
{
    const size_t own = sizeof s_form - 1;
    const uint8_t *data = value.data;
    return value.bytes > own && data[own] == 0x92 ? dt_bytes (data + own, value.bytes - own)
                                                  : dt_bytes (NULL, 0);
}

dt_txn_t *txn_marker_void (dt_bytes_t path, dt_bytes_t value)
{
    s_value_t voided = {0};
    dt_assert (txn_marker_is_value (value));
    memcpy (voided.text, value.data, value.bytes - txn_marker_results (value).bytes);
    memset (voided.text + (value.bytes > TXN_DIGEST_DIGITS ? DIGEST_AT : 0), '0',
            TXN_DIGEST_DIGITS);
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_if_value (txn, path, value);
    dt_txn_put (txn, path, dt_text (voided.text), DT_KEEP_TTL);
    return txn;
}

bool txn_marker_is_void (dt_bytes_t value)
{
    static const char voided[TXN_DIGEST_DIGITS + 1] = "00000000000000000000000000000000";
    return value.bytes == TXN_DIGEST_DIGITS && memcmp (value.data, voided, value.bytes) == 0;
}

static bool s_fits (dt_bytes_t value, const char *form, size_t bytes)
{
    bool fits = value.bytes == bytes;
    for (size_t i = 0; fits && i < bytes; i++) {
        const char *allowed = form[i] == '9'   ? "0123456789"
                              : form[i] == 'f' ? "0123456789abcdef"
                              : form[i] == 'k' ? "dterb"
                                               : " ";
        fits = memchr (allowed, ((const char *) value.data)[i], strlen (allowed));
    }
    return fits;
}

txn_number_t txn_marker_read (const txn_marker_t *self, dt_bytes_t value, txn_mark_t *mark)
{
    value.bytes -= txn_marker_results (value).bytes;
    if (!s_fits (value, s_form, sizeof s_form - 1)) {
        return TXN_NOT_A_MARKER;
    }
    s_value_t found = {0};
    memcpy (found.text, value.data, value.bytes);
    const s_value_t own = s_value (self, (txn_mark_t){.kind = TXN_MARK_DONE});
    if (memcmp (found.text, own.text, SEQUENCE_DIGITS) < 0) {
        return TXN_NUMBER_FREE;
    }
    char *rest = found.text + KIND_AT + 1;
    const int status = (int) strtol (rest, &rest, 10);
    const int code = (int) strtol (rest, &rest, 10);
    const txn_mark_kind_t kind = (unsigned char) found.text[KIND_AT];
    if (kind == TXN_MARK_REFUSED && (status < 400 || status > 599)) {
        return TXN_NOT_A_MARKER;
    }
    if (memcmp (found.text, own.text, KIND_AT) != 0) {
        return TXN_NUMBER_TAKEN;
    }
    *mark = (txn_mark_t){kind, status, code, (int) strtol (rest, NULL, 10)};
    return TXN_NUMBER_OWN;
}

bool txn_marker_is_value (dt_bytes_t value)
{
    value.bytes -= txn_marker_results (value).bytes;
    return s_fits (value, s_form, sizeof s_form - 1) ||
           s_fits (value, s_form + DIGEST_AT, TXN_DIGEST_DIGITS);
}
