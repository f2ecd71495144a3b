// fuzz_dtkv_apply - requests of any bytes, against the model. Each leaves a line that can be read.
//
// Input: records of u8 operation, u8 session (0 none, else slot of an earlier one, high bit:
// cluster time leaps), u8 seq, u8 length, then that many bytes of payload. Operations are mapped so
// that every byte means one of the store's, reads included.

#include <jansson.h>
#include <stdint.h>

#include "base/dt_assert.h"
#include "base/dt_level.h"
#include "dtkv/core/ops/dtkv_audit.h"
#include "dtkv/core/ops/dtkv_level.h"
#include "tests/dtkv/kv_program.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/protocol_operation.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

static uint16_t s_operation (uint8_t byte)
{
    static const uint16_t operations[] = {
        PROTOCOL_PUT,          PROTOCOL_REMOVE,        PROTOCOL_MKDIR,
        PROTOCOL_BATCH_PUT,    PROTOCOL_BATCH_REMOVE,  PROTOCOL_COMPARE_AND_SET,
        PROTOCOL_SESSION_OPEN, PROTOCOL_SESSION_CLOSE, PROTOCOL_SESSION_KEEPALIVE,
        PROTOCOL_GET,          PROTOCOL_LIST,          PROTOCOL_BATCH_GET,
        PROTOCOL_MOVE,         PROTOCOL_INCREMENT,     PROTOCOL_TRANSACTION,
        PROTOCOL_PUT_TEMP,     PROTOCOL_MKDIR_TEMP,    PROTOCOL_UPDATE_TTL,
        PROTOCOL_LOCK,         PROTOCOL_UNLOCK,        PROTOCOL_LOCK_RENEW,
        PROTOCOL_GUARDED,      PROTOCOL_MOUNT,         PROTOCOL_UNMOUNT,
        PROTOCOL_RANGE_LIST,   PROTOCOL_RANGE_REMOVE,  PROTOCOL_PUT_ATTACHED,
        PROTOCOL_FORGET,       PROTOCOL_SESSION_GET,   PROTOCOL_SESSION_OPEN_AS,
    };
    uint8_t count = sizeof operations / sizeof operations[0];
    return byte < 2 * count ? operations[byte % count] : byte;
}

// The model knows neither topics nor moves of subtrees. fuzz_dtkv_topic sends those requests.
static bool s_is_modelled (const dt_entry_t *entry, const dtkv_limits_t *limits)
{
    const uint16_t operation = entry->operation;
    return dtkv_operation_validate (operation, entry->payload, entry->payload_bytes, limits) ==
               DTKV_CLIENT_REQ_ERROR ||
           (operation < PROTOCOL_SUBTREE_CANCEL &&
            dtkv_operation_level (operation, entry->payload, entry->payload_bytes) < DT_LEVEL_TOPICS);
}

static void s_take_line (dtkv_audit_t *audit, const uint8_t *line, size_t bytes)
{
    uint32_t group_id;
    uint64_t index;
    // Numbers are of 64 bits without a sign, which jansson reads as others only.
    const size_t flags = JSON_REJECT_DUPLICATES | JSON_DECODE_INT_AS_REAL;
    // An administrative entry has the line of its act before its own.
    size_t first = (size_t) ((const uint8_t *) memchr (line, '\n', bytes) - line) + 1;
    if (first < bytes) {
        json_t *act = json_loadb ((const char *) line, first, flags, NULL);
        dt_assert (json_is_string (json_object_get (act, "act")));
        dt_assert (json_number_value (json_object_get (act, "entry")) == (double) audit->known);
        json_decref (act);
        line += first;
        bytes -= first;
    }
    json_t *object = json_loadb ((const char *) line, bytes, flags, NULL);
    dt_assert (json_is_array (json_object_get (object, "paths")));
    json_decref (object);
    dt_assert (memchr (line, '\n', bytes) == line + bytes - 1);
    dt_assert (dtkv_audit_read_place (line, bytes - 1, &group_id, &index));
    dt_assert (group_id == audit->group_id);
    dt_assert (index == audit->known);
}

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    enum { RECORDS_MAX = 300 };
    dtkv_audit_t audit = {.group_id = 3, .take = s_take_line};
    dtkv_store_options_t options = {.limits = kv_program_limits (),
                                    .hash_seed = 1,
                                    .history_bytes_max = 256 * 1024,
                                    .audit = &audit};
    dtkv_store_t *store = dtkv_store_new (&options);
    kv_model_t *model = kv_model_new (&options.limits);
    uint64_t sessions[16] = {0};
    dt_entry_t entry = {.cluster_time_ms = 1, .type = DT_ENTRY_COMMAND};
    while (bytes >= 4 && entry.index < RECORDS_MAX) {
        size_t length = data[3] < bytes - 4 ? data[3] : bytes - 4;
        entry.index++;
        entry.cluster_time_ms += data[1] & 0x80 ? 700 : 1;
        entry.session_id = sessions[data[1] & 15];
        entry.session_seq = data[2] & 15;
        entry.session_ack = data[2] >> 4;
        entry.type = data[1] & 0x40 ? DT_ENTRY_CLOCK : DT_ENTRY_COMMAND;
        entry.operation = s_operation (data[0]);
        entry.payload = data + 4;
        entry.payload_bytes = (uint32_t) length;
        if (!s_is_modelled (&entry, &options.limits)) {
            break;
        }
        kv_program_read_both (store, model, entry.operation, entry.payload, length);
        // The model has no past; these two are never proposed, so no log holds them.
        bool past = entry.operation == PROTOCOL_GET_AT || entry.operation == PROTOCOL_DIFF;
        int code = past ? DTKV_CLIENT_REQ_ERROR : kv_program_apply_both (store, model, &entry);
        if (code == DTKV_SUCCESS && entry.operation == PROTOCOL_SESSION_OPEN) {
            sessions[1 + entry.index % 15] = entry.index;
        }
        if (code == DTKV_SUCCESS && entry.operation == PROTOCOL_SESSION_OPEN_AS) {
            msgpack_cursor_t cursor;
            msgpack_cursor_init (&cursor, entry.payload, entry.payload_bytes);
            (void) msgpack_cursor_array (&cursor);
            sessions[1 + entry.index % 15] = msgpack_cursor_uint (&cursor);
        }
        data += 4 + length;
        bytes -= 4 + length;
    }
    kv_program_compare (store, model);
    dtkv_store_check (store);
    dtkv_store_destroy (&store);
    kv_model_destroy (&model);
    dtkv_audit_deinit (&audit);
    return 0;
}
