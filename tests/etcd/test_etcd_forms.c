// What surrounds messages: gRPC's prefixes, limits and texts, JSON, paths.

#include <check.h>
#include <string.h>

#include "base/dt_random.h"
#include "dtkv/etcd/rpc/etcd_arena.h"
#include "dtkv/etcd/rpc/etcd_grpc.h"
#include "dtkv/etcd/rpc/etcd_json.h"
#include "dtkv/etcd/rpc/etcd_router.h"
#include "dtkv/etcd/rpc/etcd_shape.h"
#include "dtkv/service/etcd/proto/etcdserverpb.pb-c.h"
#include "tests/etcd/fake_methods.h"
#include "tests/run_suite.h"

static const char *s_end_text (dt_buffer_t *text)
{
    dt_buffer_append (text, "", 1);
    return (const char *) text->data;
}

// --- gRPC ----------------------------------------------------------------------------------------

START_TEST (time_limits_are_read_in_any_unit)
{
    static const struct {
        const char *text;
        int64_t ms;
    } rows[] = {
        {"4989136u", 4990},
        {"5010m", 5010},
        {"5S", 5000},
        {"1n", 1},
        {"0m", 0},
        {"2M", 120000},
        {"99999999H", INT64_C (359999996400000)},
        {"5", -1},
        {"S", -1},
        {"", -1},
        {"5s", -1},
        {"-5S", -1},
        {"123456789S", -1},
        {"1 S", -1},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        ck_assert_int_eq (etcd_grpc_timeout_ms (rows[i].text, strlen (rows[i].text)), rows[i].ms);
    }
}
END_TEST

START_TEST (texts_are_percent_encoded)
{
    dt_buffer_t text = {0};
    etcd_grpc_write_text (&text, "50% of \xc3\xa9t\xc3\xa9\n~");
    ck_assert_str_eq (s_end_text (&text), "50%25 of %C3%A9t%C3%A9%0A~");
    dt_buffer_deinit (&text);
}
END_TEST

START_TEST (prefixes_lead_back_to_lengths)
{
    static const uint32_t lengths[] = {0, 1, 255, 256, 65536, 16777216, UINT32_MAX};
    for (size_t i = 0; i < sizeof lengths / sizeof *lengths; i++) {
        uint8_t prefix[ETCD_GRPC_PREFIX_BYTES];
        bool compressed = true;
        etcd_grpc_write_prefix (prefix, lengths[i]);
        ck_assert_uint_eq (etcd_grpc_read_prefix (prefix, &compressed), lengths[i]);
        ck_assert (!compressed);
    }
    ck_assert (etcd_grpc_is_type ("application/grpc+proto", 22));
    ck_assert (!etcd_grpc_is_type ("application/grpc-web", 20));
}
END_TEST

// --- JSON ----------------------------------------------------------------------------------------

// Read a text as one message and write it again. NULL: it cannot be read; `why` has the reason then.
static const char *s_reread (const ProtobufCMessageDescriptor *type, const char *text,
                             dt_buffer_t *out, char why[ETCD_JSON_WHY_BYTES])
{
    etcd_json_t json = {.at = text, .end = text + strlen (text)};
    dt_buffer_t wire = {0};
    dt_buffer_clear (out);
    bool good = etcd_json_read (&json, type, &wire);
    if (good) {
        ProtobufCMessage *message = protobuf_c_message_unpack (type, NULL, wire.bytes, wire.data);
        ck_assert_ptr_nonnull (message);
        etcd_json_write (out, message);
        protobuf_c_message_free_unpacked (message, NULL);
    }
    dt_buffer_deinit (&wire);
    strcpy (why, good ? "" : json.why);
    return good ? s_end_text (out) : NULL;
}

START_TEST (json_is_read_as_clients_write_it)
{
    static const struct {
        const ProtobufCMessageDescriptor *type;
        const char *in, *out;
    } rows[] = {
        {&etcdserverpb__range_request__descriptor,
         "{\"key\":\"Zm9v\",\"limit\":\"5\",\"sortOrder\":\"DESCEND\",\"sort_target\":1,"
         "\"serializable\":true,\"strange\":[{\"a\":-1.5e3},null,\"x\"],\"revision\":null}",
         "{\"key\":\"Zm9v\",\"limit\":\"5\",\"sort_order\":\"DESCEND\",\"sort_target\":\"VERSION\","
         "\"serializable\":true}"},
        {&etcdserverpb__range_request__descriptor, " { \"limit\" : -7 , \"key\" : \"\\/w==\" } ",
         "{\"key\":\"/w==\",\"limit\":\"-7\"}"},
        {&etcdserverpb__txn_request__descriptor,
         "{\"success\":[{\"requestPut\":{\"key\":\"Zm9v\"}},{\"request_range\":{}}]}",
         "{\"success\":[{\"request_put\":{\"key\":\"Zm9v\"}},{\"request_range\":{}}]}"},
        {&etcdserverpb__compare__descriptor, "{\"version\":0,\"target\":\"VERSION\"}",
         "{\"version\":\"0\"}"},
        {&etcdserverpb__member__descriptor,
         "{\"ID\":\"18446744073709551615\",\"name\":\"\\u00e9\\ud83d\\ude00\\n\",\"clientURLs\":["
         "\"a\","
         "\"\"]}",
         "{\"ID\":\"18446744073709551615\",\"name\":\"\xc3\xa9\xf0\x9f\x98\x80\\u000a\","
         "\"clientURLs\":"
         "[\"a\",\"\"]}"},
        {&etcdserverpb__lease_grant_request__descriptor, "{\"TTL\":-9223372036854775808}",
         "{\"TTL\":\"-9223372036854775808\"}"},
        {&etcdserverpb__member__descriptor, "{\"ID\":18446744073709551615}",
         "{\"ID\":\"18446744073709551615\"}"},
        {&etcdserverpb__range_request__descriptor,
         "{\"limit\":1,\"\\u0000\":\"\\u0000\",\"limit\":2}", "{\"limit\":\"2\"}"},
        {&etcdserverpb__status_request__descriptor, "{}", "{}"},
        {&etcdserverpb__lease_grant_request__descriptor, "{\"TTL\":-5.0,\"ID\":1.5e+3}",
         "{\"TTL\":\"-5\",\"ID\":\"1500\"}"},
        {&etcdserverpb__txn_request__descriptor,
         "{\"compare\":{ },\"success\":[{\"request_range\":[]}]}",
         "{\"success\":[{\"request_range\":{}}]}"},
    };
    dt_buffer_t out = {0};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        char why[ETCD_JSON_WHY_BYTES];
        const char *text = s_reread (rows[i].type, rows[i].in, &out, why);
        ck_assert_str_eq (why, "");
        ck_assert_str_eq (text, rows[i].out);
    }
    dt_buffer_deinit (&out);
}
END_TEST

START_TEST (json_that_is_wrong_is_refused_with_a_reason)
{
    static const char *const rows[][2] = {
        {"{\"key\":", "unexpected EOF"},
        {"{\"key\":\"Zm9", "unexpected EOF"},
        {"{\"key\":\"Zm9vY\"}", "illegal base64 data in key"},
        {"{\"key\":\"Zg=\"}", "illegal base64 data in key"},
        {"{\"key\":\"Zm 9v\"}", "illegal base64 data in key"},
        {"{\"key\":\"Zg==\\nZg==\"}", "illegal base64 data in key"},
        {"{\"limit\":9007199254740993.0}", "cannot read '9007199254740993.0' as an integer"},
        {"{\"limit\":0x1e}", "cannot read '0x1e' as an integer"},
        {"{\"limit\":1.5}", "cannot read '1.5' as an integer"},
        {"{\"limit\":9223372036854775808}", "cannot read '9223372036854775808' as an integer"},
        {"{\"limit\":\"\"}", "invalid character '}' looking for beginning of value"},
        {"{\"serializable\":1}", "cannot read a value as a boolean"},
        {"{\"sort_order\":\"UP\"}",
         "unknown value \"UP\" for enum etcdserverpb.RangeRequest.SortOrder"},
        {"[1]", "invalid character '[' looking for beginning of an object"},
        {"{\"key\":nil}", "invalid character '}' looking for beginning of value"},
        {"{\"key\" \"\"}", "invalid character '\"' looking for ':' after a name"},
        {"", "unexpected EOF"},
    };
    dt_buffer_t out = {0};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        char why[ETCD_JSON_WHY_BYTES];
        ck_assert_ptr_null (
            s_reread (&etcdserverpb__range_request__descriptor, rows[i][0], &out, why));
        ck_assert_str_eq (why, rows[i][1]);
    }
    char deep[2048] = "{\"x\":";
    memset (deep + 5, '[', 2000);
    char why[ETCD_JSON_WHY_BYTES];
    ck_assert_ptr_null (s_reread (&etcdserverpb__range_request__descriptor, deep, &out, why));
    ck_assert_str_eq (why, "exceeded max depth");
    dt_buffer_deinit (&out);
}
END_TEST

// Random values for every field that comes up, as protobuf.
static void s_draw (dt_random_t *random, const ProtobufCMessageDescriptor *type, int level,
                    dt_buffer_t *out)
{
    for (unsigned i = 0; i < type->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &type->fields[i];
        uint64_t times =
            dt_random_below (random, field->label == PROTOBUF_C_LABEL_REPEATED ? 4 : 2);
        for (; times > 0; times--) {
            dt_buffer_t value = {0};
            uint8_t kind = 2;
            if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
                if (level == 0) {
                    break;
                }
                s_draw (random, field->descriptor, level - 1, &value);
            } else if (field->type == PROTOBUF_C_TYPE_BYTES ||
                       field->type == PROTOBUF_C_TYPE_STRING) {
                for (uint64_t left = dt_random_below (random, 9); left > 0; left--) {
                    uint64_t most = field->type == PROTOBUF_C_TYPE_BYTES ? 256 : 127;
                    dt_buffer_append (
                        &value, &(uint8_t){(uint8_t) (1 + dt_random_below (random, most))}, 1);
                }
            } else {
                kind = 0;
            }
            dt_buffer_append (out, &(uint8_t){(uint8_t) (field->id << 3 | kind)}, 1);
            dt_buffer_append (out,
                              &(uint8_t){kind ? (uint8_t) (value.bytes | 128)
                                              : (uint8_t) dt_random_below (random, 2)},
                              1);
            if (kind) {
                dt_buffer_append (out, &(uint8_t){(uint8_t) (value.bytes >> 7)}, 1);
                dt_buffer_append (out, value.data, value.bytes);
            }
            dt_buffer_deinit (&value);
        }
    }
}

START_TEST (messages_come_back_from_json)
{
    static const ProtobufCMessageDescriptor *const types[] = {
        &etcdserverpb__watch_response__descriptor,
        &etcdserverpb__txn_response__descriptor,
        &etcdserverpb__range_request__descriptor,
        &etcdserverpb__member_list_response__descriptor,
        &etcdserverpb__lease_time_to_live_response__descriptor,
    };
    dt_random_t random;
    dt_random_init (&random, (uint64_t) _i);
    for (int round = 0; round < 200; round++) {
        const ProtobufCMessageDescriptor *type =
            types[dt_random_below (&random, sizeof types / sizeof *types)];
        dt_buffer_t wire = {0}, json = {0}, again = {0};
        s_draw (&random, type, 2, &wire);
        ProtobufCMessage *message = protobuf_c_message_unpack (type, NULL, wire.bytes, wire.data);
        ck_assert_ptr_nonnull (message);
        etcd_json_write (&json, message);
        etcd_json_t reader = {.at = (char *) json.data, .end = (char *) json.data + json.bytes};
        ck_assert_msg (etcd_json_read (&reader, type, &again), "%s", reader.why);
        ck_assert (!etcd_json_has_more (&reader));
        ProtobufCMessage *back = protobuf_c_message_unpack (type, NULL, again.bytes, again.data);
        ck_assert_ptr_nonnull (back);
        size_t bytes = protobuf_c_message_get_packed_size (message);
        ck_assert_uint_eq (protobuf_c_message_get_packed_size (back), bytes);
        dt_buffer_clear (&wire);
        dt_buffer_clear (&again);
        uint8_t *one = dt_buffer_reserve (&wire, bytes + 1);
        uint8_t *other = dt_buffer_reserve (&again, bytes + 1);
        protobuf_c_message_pack (message, one);
        protobuf_c_message_pack (back, other);
        ck_assert (one && other && memcmp (one, other, bytes) == 0);
        protobuf_c_message_free_unpacked (message, NULL);
        protobuf_c_message_free_unpacked (back, NULL);
        dt_buffer_deinit (&wire);
        dt_buffer_deinit (&json);
        dt_buffer_deinit (&again);
    }
}
END_TEST

// --- messages ------------------------------------------------------------------------------------

START_TEST (transactions_nest_so_deep_and_no_deeper)
{
    for (int levels = 1; levels < 60; levels++) {
        dt_buffer_t wire = {0}, outer = {0};
        for (int i = 1; i < levels; i++) { // a transaction has operations (2), one can have one (4)
            dt_buffer_clear (&outer);
            dt_buffer_append (&outer, &(uint8_t){i % 2 ? 4 << 3 | 2 : 2 << 3 | 2}, 1);
            dt_buffer_append (&outer, (uint8_t[]){(uint8_t) (wire.bytes | 128), 0}, 2);
            outer.data[2] = (uint8_t) (wire.bytes >> 7);
            dt_buffer_append (&outer, wire.data, wire.bytes);
            dt_buffer_t kept = wire;
            wire = outer;
            outer = kept;
        }
        const ProtobufCMessageDescriptor *type = levels % 2 ? &etcdserverpb__txn_request__descriptor
                                                            : &etcdserverpb__request_op__descriptor;
        ck_assert_int_eq (etcd_shape_of (type, wire.data, wire.bytes),
                          levels <= ETCD_SHAPE_LEVELS_MAX ? ETCD_SHAPE_GOOD : ETCD_SHAPE_TOO_DEEP);
        ck_assert (etcd_shape_needs_check (type));
        dt_buffer_deinit (&wire);
        dt_buffer_deinit (&outer);
    }
}
END_TEST

START_TEST (an_arena_gives_what_is_asked_up_to_its_limit)
{
    etcd_arena_t arena;
    etcd_arena_init (&arena);
    for (int round = 0; round < 3; round++) {
        for (size_t bytes = 1; bytes < 200000; bytes = bytes * 3 + 1) {
            char *taken = etcd_arena_take (&arena, bytes);
            ck_assert_ptr_nonnull (taken);
            memset (taken, 1, bytes);
        }
        etcd_arena_clear (&arena);
        ck_assert_uint_eq (arena.more_bytes, 0);
    }
    ck_assert_ptr_null (etcd_arena_take (&arena, (size_t) ETCD_ARENA_BYTES_MAX + 1));
    ck_assert_ptr_null (etcd_arena_take (&arena, SIZE_MAX));
    etcd_arena_deinit (&arena);
}
END_TEST

// --- paths ---------------------------------------------------------------------------------------

static const char *s_find_json (const etcd_router_t *router, const char *path)
{
    const etcd_route_t *route = etcd_router_find_json (router, path, strlen (path));
    return route ? route->method->path : "";
}

START_TEST (paths_lead_to_methods)
{
    etcd_router_t *router = etcd_router_new (fake_tables);
    const etcd_route_t *range = etcd_router_find (router, "/etcdserverpb.KV/Range", 22);
    const etcd_route_t *txn = etcd_router_find (router, "/etcdserverpb.KV/Txn", 20);
    ck_assert (range && !range->needs_check);
    ck_assert (txn && txn->needs_check);
    ck_assert_ptr_null (etcd_router_find (router, "/v3/kv/range", 12));
    ck_assert_str_eq (s_find_json (router, "/v3/kv/range"), "/etcdserverpb.KV/Range");
    ck_assert_str_eq (s_find_json (router, "/v3beta/kv/range"), "/etcdserverpb.KV/Range");
    ck_assert_str_eq (s_find_json (router, "/v3/kv/lease/grant"), "/etcdserverpb.Lease/LeaseGrant");
    ck_assert_str_eq (s_find_json (router, "/v3/strange"), "");
    ck_assert_str_eq (s_find_json (router, "/etcdserverpb.KV/Range"), "");
    ck_assert (etcd_router_has_service (router, "/etcdserverpb.KV/Strange", 24));
    ck_assert (!etcd_router_has_service (router, "/etcdserverpb.K/Strange", 23));
    etcd_router_destroy (&router);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("etcd_forms");
    TCase *tcase = tcase_create ("forms");
    tcase_add_test (tcase, time_limits_are_read_in_any_unit);
    tcase_add_test (tcase, texts_are_percent_encoded);
    tcase_add_test (tcase, prefixes_lead_back_to_lengths);
    tcase_add_test (tcase, json_is_read_as_clients_write_it);
    tcase_add_test (tcase, json_that_is_wrong_is_refused_with_a_reason);
    tcase_add_loop_test (tcase, messages_come_back_from_json, 0, 10);
    tcase_add_test (tcase, transactions_nest_so_deep_and_no_deeper);
    tcase_add_test (tcase, an_arena_gives_what_is_asked_up_to_its_limit);
    tcase_add_test (tcase, paths_lead_to_methods);
    suite_add_tcase (suite, tcase);
    return run_suite (suite);
}
