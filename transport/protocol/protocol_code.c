#include "transport/protocol/protocol_code.h"

#include <string.h>

enum {
#define S_NUMBER(NAME, number, ...) S_CODE_##NAME = (number),
    PROTOCOL_CODE_TABLE (S_NUMBER)
};

#define S_CODE(NAME, number, text, exit, status, etcd, retry, advice)                              \
    [number] = {#NAME, text, advice, status, PROTOCOL_RETRY_##retry, 0},
#define S_REASON(NAME, number, CODE, text, etcd, advice)                                           \
    [number] = {#NAME, text, advice, 0, 0, S_CODE_##CODE},

static const protocol_code_t s_rows[] = {PROTOCOL_CODE_TABLE (S_CODE) DT_LIBRARY_TABLE (S_CODE)
                                             DT_REASON_TABLE (S_REASON)};

const protocol_code_t *protocol_code (int number)
{
    static const protocol_code_t none;
    return (size_t) number < sizeof s_rows / sizeof *s_rows ? &s_rows[number] : &none;
}

uint16_t protocol_take_reason (int *code)
{
    const int reason = *code;
    const int refined = protocol_code (reason)->refines;
    *code = refined ? refined : reason;
    return refined ? (uint16_t) reason : 0;
}

int protocol_why_end (dt_buffer_t *why, int code)
{
    const uint16_t reason = protocol_take_reason (&code);
    if (why) {
        dt_buffer_append (why, "", 1);
        dt_buffer_append (why, &reason, reason ? sizeof reason : 0);
    }
    return code;
}

uint16_t protocol_why_reason (const dt_buffer_t *why, int code)
{
    uint16_t reason = 0;
    const size_t text_bytes = why->bytes ? strnlen ((const char *) why->data, why->bytes) + 1 : 0;
    if (why->bytes == text_bytes + sizeof reason) {
        memcpy (&reason, why->data + text_bytes, sizeof reason);
    }
    return protocol_code (reason)->refines == code ? reason : 0;
}
