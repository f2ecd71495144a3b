// fuzz_console_frame - any bytes as a request of the simple ZeroMQ interface.

#include "base/dt_assert.h"
#include "dtkv/server/console/zmq/console_frame.h"
#include "dtkv/server/console/zmq/console_msgpack.h"
#include "transport/protocol/protocol_simple.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

static msgpack_slice_t s_slice (const dt_buffer_t *buffer)
{
    return (msgpack_slice_t){buffer->data, buffer->bytes};
}

static json_t *s_load (msgpack_slice_t text, json_error_t *error)
{
    return json_loadb ((const char *) text.data, text.bytes,
                       JSON_DECODE_ANY | JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, error);
}

// What msgpack has become is JSON, and is the same after a further round trip.
static void s_check_translation (msgpack_slice_t text)
{
    json_error_t error;
    json_t *json = s_load (text, &error);
    dt_assert (json || json_error_code (&error) == json_error_null_byte_in_key);
    json_decref (json);
    dt_buffer_t packed = {0}, back = {0};
    console_msgpack_from_json (&packed, text, true);
    if (!console_msgpack_to_json (&back, s_slice (&packed), true)) { // base64 adds a level.
        dt_assert (back.bytes == text.bytes);
        dt_assert (memcmp (back.data, text.data, text.bytes) == 0);
    }
    dt_buffer_deinit (&packed);
    dt_buffer_deinit (&back);
}

// The body that was found is the one that a real parser finds.
static void s_check_split (msgpack_slice_t frame, msgpack_slice_t body)
{
    json_t *whole = s_load (frame, NULL), *found = body.bytes ? s_load (body, NULL) : json_null ();
    const json_t *expected = json_object_get (whole, "body");
    dt_assert (!whole || json_equal (expected ? expected : json_null (), found));
    json_decref (whole);
    json_decref (found);
}

static void s_check_pairs (const dt_buffer_t *list)
{
    size_t texts = 0;
    for (size_t i = 0; i < list->bytes; i++) {
        texts += list->data[i] == 0;
    }
    dt_assert (texts % 2 == 0);
}

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    const msgpack_slice_t whole = {data, bytes};
    console_frame_t frame;
    http_request_t request = {0};
    service_problem_t problem;
    dt_buffer_t reply = {0};
    if (console_frame_read (&frame, whole, &request, &problem) &&
        !console_frame_read_body (&frame, &request)) {
        s_check_pairs (&request.reader.parameters);
        s_check_pairs (&request.reader.headers);
        if (!frame.is_msgpack) {
            s_check_split (whole, frame.body);
        } else if (frame.is_nested) {
            s_check_translation (s_slice (&request.body));
        }
        dt_assert (request.body.bytes <= console_frame_cost (&frame));
        console_frame_write (&frame, &(http_answer_t){.type = "text/plain", .body = request.body},
                             &reply);
    }
    (void) console_frame_refuse_native (whole, &reply);
    (void) protocol_simple_refuse (&reply, whole);
    http_reader_deinit (&request.reader);
    dt_buffer_deinit (&request.body);
    dt_buffer_deinit (&reply);
    return 0;
}
