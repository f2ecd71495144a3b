// What a client's author is told: the element that is wrong, by its name, and what it should be.

#include <check.h>
#include <string.h>

#include "tests/run_suite.h"
#include "transport/protocol/protocol_explain.h"
#include "transport/protocol/protocol_operation.h"

#define HEX(text) {(const uint8_t *) (text), sizeof (text) - 1}

// A transaction whose only operation is another one, of so many bytes.
#define NEST(bytes) "\x92\x90\x91\x92\x59\xc4" bytes

typedef struct {
    uint32_t operation;
    msgpack_slice_t body;
    const char *text; // with which the explanation begins; NULL: there is none
} case_t;

static const case_t s_bodies[] = {
    {PROTOCOL_GET, HEX ("\x91\xa1p"), NULL},
    {PROTOCOL_GET, HEX ("\x92\xc4\x01p\xc0"), NULL}, // nil in place of an optional one
    {PROTOCOL_GET, HEX ("\xc0"), "`path` is missing; get takes [ path, flags ? ]"},
    {PROTOCOL_GET, HEX ("\x91\x07"), "`path` is a number, but must be text or bytes"},
    {PROTOCOL_GET,
     HEX ("\x92\xa1p\xa1"
          "1"),
     "`flags` is text or bytes, but must be a whole number"},
    {PROTOCOL_GET, HEX ("\x92\xa1p\xff"), "`flags` is negative, but must be a whole number"},
    {PROTOCOL_GET, HEX ("\x92\xa1p\xce\x00\x01\x00\x00"),
     "`flags` is 65536, but must be at most 65535"},
    {PROTOCOL_PUT, HEX ("\x92\xa1p\xc0"), "`value` is nil, but must be text or bytes"},
    {PROTOCOL_PUT, HEX ("\x94\xa1p\xa1v\x00\x05"),
     "there are more elements than this node expects"},
    {PROTOCOL_PUT, HEX ("\x95\xa1p\xa1v\x00\xc0\x00"), NULL}, // they say nothing
    {PROTOCOL_UPDATE_TTL, HEX ("\x92\xa1p\xca\0\0\0\0"),
     "`ttl-ms` is a float, but must be a whole number"},
    {PROTOCOL_INCREMENT, HEX ("\x92\xa1p\xff"), NULL},
    {PROTOCOL_BATCH_GET, HEX ("\x91\xa1p"), "an element is text or bytes, but must be an array"},
    {PROTOCOL_BATCH_GET, HEX ("\x91\x92\xa1p\x01"), "`path` is a number"},
    {PROTOCOL_BATCH_PUT, HEX ("\x91\x92\x92\xa1p\xa1v\x91\xa1p"), "`value` is missing"},
    {PROTOCOL_BATCH_PUT, HEX ("\x91\x91\x93\xa1p\xa1v\x05"), "there are more elements"},
    {PROTOCOL_COMPARE_AND_SET, HEX ("\x94\xa1p\x00\x05\xa1v"),
     "`expected` is a number, but must be text"},
    {PROTOCOL_COMPARE_AND_SET,
     HEX ("\x94\xa1p\x01\xa1"
          "5\xa1v"),
     "`expected` is text or bytes"},
    {PROTOCOL_COMPARE_AND_SET, HEX ("\x94\xa1p\x00\xc0\xc0"), NULL},
    {PROTOCOL_TRANSACTION, HEX ("\x92\x91\x93\x04\xa1p\x05\x90"), "`operand` is a number"},
    {PROTOCOL_TRANSACTION, HEX ("\x92\x91\x93\x00\xa1p\x05\x90"),
     "a condition of kind 0 (exists) or 1 (absent)"},
    {PROTOCOL_TRANSACTION, HEX ("\x92\x91\x93\x00\xa1p\xc0\x90"), NULL},
    {PROTOCOL_TRANSACTION, HEX ("\x92\x90\x91\x92\x06\x92\xa1p\x05"), "`value` is a number"},
    {PROTOCOL_TRANSACTION, HEX ("\x92\x90\x91\x92\x06\x80"),
     "`body` is a map, but must be an array"},
    {PROTOCOL_TRANSACTION, HEX (NEST ("\x11") NEST ("\x0a") NEST ("\x03") "\x92\x90\x90"), NULL},
    {PROTOCOL_TRANSACTION,
     HEX (NEST ("\x18") NEST ("\x11") NEST ("\x0a") NEST ("\x03") "\x92\x90\x90"),
     "transactions can be nested at most 3 levels deep"},
    {PROTOCOL_TRANSACTION, HEX (NEST ("\x09") "\x92\x90\x91\x92\x06\x92\xa1p\x05"),
     "`value` is a number"},
    {PROTOCOL_TRANSACTION, HEX ("\x92\x90\x91\x92\x5e\x90"),
     "guarded cannot be part of a transaction"},
    {PROTOCOL_GUARDED, HEX ("\x93\x91\x92\xa1l\xc3\x06\x90"), "`token` is true or false"},
    {PROTOCOL_GUARDED, HEX ("\x93\x91\x92\xa1l\x05\x06\x91\xa1p"), "`value` is missing"},
    {PROTOCOL_WATCH_ADD, HEX ("\x92\x03\x91\x93\x01\xa1p\x81\x04\x01"), "`initial` is a number"},
    {PROTOCOL_WATCH_ADD, HEX ("\x92\x03\x91\x93\x01\xa1p\x81\x01\x03"),
     "`depth` is 3, but must be at most 2"},
    {PROTOCOL_WATCH_ADD, HEX ("\x92\x03\x91\x93\x01\xa1p\x81\xa4note\x01"),
     "`watch-options`: a map key is the text 'note'; map keys are numbers, but you may also send "
     "a key as a string of digits or as its name"},
    {PROTOCOL_WATCH_ADD,
     HEX ("\x92\x03\x91\x93\x01\xa1p\x82\x01\x01\xa1"
          "1\x01"),
     "`watch-options`: a map key appears twice"},
    {PROTOCOL_WATCH_OPEN, HEX ("\xc0"), NULL},
    {PROTOCOL_WATCH_OPEN, HEX ("\x92\x00\x01"), NULL}, // flags of a later version, in their place
    {PROTOCOL_SESSION_LIST, HEX ("\x91\xa1p"),
     "`after` is text or bytes, but must be a whole number"},
    {PROTOCOL_SESSION_OPEN_AS, HEX ("\x93\x01\x01\xc3"), NULL},
    {PROTOCOL_SESSION_OPEN_AS, HEX ("\x93\x01\x01\x07"), "`shared` is a number"},
    {PROTOCOL_GROUP_REMOVE, HEX ("\xc0"), NULL},
    {PROTOCOL_GROUP_REMOVE, HEX ("\x90"), NULL},
    {PROTOCOL_GROUP_REMOVE, HEX ("\x92\x01\x07"), NULL},
    {PROTOCOL_GROUP_REMOVE, HEX ("\x91\x07"), "`remove-flags` is 7, but must be at most 1"},
    {PROTOCOL_GROUP_RESTART, HEX ("\x91\x07"),
     "this operation takes no arguments; group_restart takes nil"},
    {PROTOCOL_CONFIG_SET, HEX ("\x92\x92\xa1n\x01\x92\xa1m\xc0"), NULL},
    {250, HEX ("\x91\x07"), NULL},
};

START_TEST (a_body_is_explained_by_the_first_thing_that_is_wrong)
{
    const case_t *each = &s_bodies[_i];
    dt_buffer_t why = {0};
    bool wrong = protocol_explain_body (&why, each->operation, each->body, true);
    ck_assert_msg (wrong == (each->text != NULL), "%d: %s", _i, wrong ? (char *) why.data : "-");
    ck_assert_msg (!wrong || !strncmp ((char *) why.data, each->text, strlen (each->text)),
                   "%d: %s", _i, (char *) why.data);
    dt_buffer_deinit (&why);
}
END_TEST

#define STRICT "\x81\x04\xc3"

static const case_t s_frames[] = {
    {0, HEX (""), "there is no request in the message"},
    {0, HEX ("\x81\x01\x05"), "there is no request in the message"},
    {0, HEX ("\xa1x"), "`request` is text or bytes, but must be an array"},
    {0, HEX ("\x95\x01\x06\x00\x00\x92\xa1p\xa5v"), "a request is truncated"},
    {0, HEX ("\x95\x01\x06\x00\x00\xd4\x01\x00"), "a request is truncated"},
    {0, HEX ("\x94\x01\x06\x00\x00"), "`body` is missing; a request has the form [ id, operation"},
    {0, HEX ("\x95\xca\0\0\0\0\x06\x00\x00\x90"), "`id` is a float, but must be a whole number"},
    {0, HEX ("\x95\x01\xa3put\x00\x00\x90"), "`operation` is text or bytes"},
    {0, HEX ("\x95\x01\x06\xc0\x00\x90"), "`group` is nil"},
    {0, HEX ("\x95\x01\x06\x00\x00\x80"), "`body` is a map, but must be an array"},
    {0, HEX ("\x96\x01\x06\x00\x00\x90\x91\x05"), "`options` is an array, but must be a map"},
    {0, HEX ("\x96\x01\x06\x00\x00\x90\x81\x01\xc0"),
     "`session-seq` is nil, but must be a whole number"},
    {0, HEX ("\x96\x01\x06\x00\x00\x90\x81\x05\x03"), "`read-mode` is 3, but must be at most 2"},
    {0, HEX (STRICT "\x96\x01\x06\x00\x00\x90\x81\xa3seq\x05"),
     "`options`: a map key is the text 'seq'"},
    {0, HEX (STRICT "\x96\x01\x06\x00\x00\x90\x81\xc3\x05"),
     "`options`: a map key is true or false"},
    {0, HEX (STRICT "\x96\x01\x06\x00\x00\x90\x81\x09\x01"), "`want-stages` is a number"},
    // Without strict checking the unknown key is not what is wrong.
    {0, HEX ("\x96\x01\x06\x00\x00\x90\x82\xa1x\x05\x05\x03"), "`read-mode` is 3"},
    {0, HEX (STRICT "\x96\x01\x06\x00\x00\x90\x81\x01\x05"), "session-seq needs a session-id"},
    {0, HEX ("\x81\x02\xcb\0\0\0\0\0\0\0\0\x95\x01\x06\x00\x00\x90"), "`session-id` is a float"},
    {0, HEX ("\x82\xa7session\x05\x04\xc3\x95\x01\x06\x00\x00\x90"),
     "`header`: a map key is the text 'session'"},
};

START_TEST (a_refused_request_is_explained)
{
    const case_t *each = &s_frames[_i];
    protocol_frame_t frame;
    protocol_request_t request;
    dt_buffer_t why = {0};
    protocol_frame_init (&frame, each->body.data, each->body.bytes);
    ck_assert_int_eq (protocol_frame_next (&frame, &request), DT_ERR_MALFORMED);
    protocol_explain_request (&why, &frame);
    ck_assert_msg (!strncmp ((char *) why.data, each->text, strlen (each->text)), "%d: %s", _i,
                   (char *) why.data);
    dt_buffer_deinit (&why);
}
END_TEST

START_TEST (the_refusals_of_a_frame_are_explained_only_up_to_a_number_of_elements)
{
    const protocol_request_t request = {.operation = PROTOCOL_BATCH_GET,
                                        .body = HEX ("\x91\x92\xa1p\x01")};
    uint32_t elements = PROTOCOL_EXPLAINED_MAX - 5; // The request has three.
    dt_buffer_t out = {0};
    ck_assert (protocol_explain_refusal (&out, &request, true, &elements));
    dt_buffer_clear (&out);
    ck_assert (!protocol_explain_refusal (&out, &request, true, &elements));
    ck_assert_uint_eq (out.bytes, 0);
    ck_assert_uint_eq (elements, PROTOCOL_EXPLAINED_MAX);
    dt_buffer_deinit (&out);
}
END_TEST

static Suite *s_suite (void)
{
    Suite *suite = suite_create ("protocol_explain");
    TCase *tests = tcase_create ("protocol_explain");
    tcase_add_loop_test (tests, a_body_is_explained_by_the_first_thing_that_is_wrong, 0,
                         sizeof s_bodies / sizeof *s_bodies);
    tcase_add_loop_test (tests, a_refused_request_is_explained, 0,
                         sizeof s_frames / sizeof *s_frames);
    tcase_add_test (tests, the_refusals_of_a_frame_are_explained_only_up_to_a_number_of_elements);
    suite_add_tcase (suite, tests);
    return suite;
}

int main (void)
{
    return run_suite (s_suite ());
}
