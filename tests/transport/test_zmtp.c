// ZeroMQ's protocol as a listening ROUTER and a connecting DEALER read and write it, from bytes as the RFCs have them.

#include <check.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/run_suite.h"
#include "tests/transport/zmtp_replay.h"
#include "transport/zmtp/zmtp_stream.h"

#define SIGNATURE "\xff\0\0\0\0\0\0\0\1\x7f"
#define ZEROS_16  "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"
#define NULL_3_0  "\3\0NULL" ZEROS_16 ZEROS_16 ZEROS_16
#define READY     "\4\x1c\5READY\13Socket-Type\0\0\0\6DEALER"
#define READY_REQ "\4\x27\5READY\13Socket-Type\0\0\0\3REQ\10Identity\0\0\0\1x"
#define OURS_3                                                                                     \
    SIGNATURE "\3\1NULL" ZEROS_16 ZEROS_16 ZEROS_16                                                \
              "\4\x29\5READY\13Socket-Type\0\0\0\6ROUTER\10Identity\0\0\0\0"

typedef struct {
    const char *name;
    const char *data;
    size_t bytes;
    const char *said;   // as zmtp_replay writes it
    const char *answer; // whole
    size_t answer_bytes;
} s_dialog_t;

#define DIALOG(name, data, said, answer)                                                           \
    {name, data, sizeof (data) - 1, said, answer, sizeof (answer) - 1}

static const s_dialog_t s_dialogs[] = {
    DIALOG ("DEALER of 3.0", SIGNATURE NULL_3_0 READY "\0\3one\0\0\2\0\0\0\0\0\0\0\3two",
            "3:one\n0:\n3:two\n", OURS_3),
    DIALOG ("REQ", SIGNATURE NULL_3_0 READY_REQ "\1\0\0\3ask", "/3:ask\n", OURS_3),
    DIALOG ("other numbers of frames",
            SIGNATURE NULL_3_0 READY
            "\1\3one\1\3two\0\5three\0\4good\1\0\1\0\0\1x\1\0\0\4also\1\1a\0\0\0\1b",
            "one,two,5:three\n4:good\ndropped\n/4:also\na,0:\n1:b\n", OURS_3),
    DIALOG ("an envelope before the delimiter, and one behind it",
            SIGNATURE NULL_3_0 READY "\1\2id\4\7\4PING\0\0\1\0\0\1x\1\2id\1\0\1\2no\0\1y\0\1z",
            "id,/1:x\ndropped\n1:z\n", OURS_3 "\4\5\4PONG"),
    DIALOG ("an envelope in 1.0", "\3\0me\3\1id\2\0x", "id,1:x\n", SIGNATURE),
    DIALOG ("a property in other letters",
            SIGNATURE NULL_3_0 "\4\x1c\5READY\13sOCKET-tYPE\0\0\0\6DEALER\0\1x", "1:x\n", OURS_3),
    DIALOG ("a subscriber in other letters",
            SIGNATURE NULL_3_0 "\4\x19\5READY\13socket-type\0\0\0\3SUB",
            "end: it did not send READY as a DEALER, REQ or ROUTER\n", OURS_3),
    DIALOG ("no Socket-Type", SIGNATURE NULL_3_0 "\4\6\5READY\0\1x", "1:x\n", OURS_3),
    DIALOG ("PING between the frames of a message",
            SIGNATURE NULL_3_0 READY "\1\0\4\11\4PING\0\x64hi\0\1x\4\7\4PONGhi\4\7\4PING\0\0",
            "/1:x\n", OURS_3 "\4\7\4PONGhi\4\5\4PONG"),
    DIALOG ("DEALER of 2.0", SIGNATURE "\1\5\0\2me\0\1x\1\0\0\1y", "1:x\n/1:y\n",
            SIGNATURE "\3\6\0\0"),
    DIALOG ("DEALER of 1.0", "\3\0me\2\0x\1\1\2\0y\xff\0\0\0\0\0\0\0\2\0z", "1:x\n/1:y\n1:z\n",
            SIGNATURE),
    DIALOG ("1.0 with a long identity", "\xff\0\0\0\0\0\0\0\3\0me\2\0x", "1:x\n", SIGNATURE),
    DIALOG ("a key where none is needed", SIGNATURE "\3\1CURVE", "",
            SIGNATURE "\3\1NULL" ZEROS_16 ZEROS_16 ZEROS_16),
    DIALOG ("HTTP", "GET / HTTP/1.1\r\n\r\n", "end: its first frame is not an identity\n",
            SIGNATURE),
    DIALOG ("a subscriber", SIGNATURE NULL_3_0 "\4\x19\5READY\13Socket-Type\0\0\0\3SUB",
            "end: it did not send READY as a DEALER, REQ or ROUTER\n", OURS_3),
    DIALOG ("a message before READY", SIGNATURE NULL_3_0 "\0\1x",
            "end: it sent data before completing the handshake\n", OURS_3),
    DIALOG ("ERROR", SIGNATURE NULL_3_0 "\4\7\5ERROR\0", "failed: it sent an ERROR command\n",
            OURS_3),
    DIALOG ("a frame over the limit", SIGNATURE NULL_3_0 READY "\2\0\0\0\0\0\0\3\xe9",
            "end: it sent a frame that exceeds the size limit\n", OURS_3),
    DIALOG ("a size beyond all memory",
            SIGNATURE NULL_3_0 READY "\2\xff\xff\xff\xff\xff\xff\xff\xff",
            "end: it sent a frame that exceeds the size limit\n", OURS_3),
    DIALOG ("unknown flags", SIGNATURE NULL_3_0 READY "\x40\0",
            "end: it sent a frame with unknown flags\n", OURS_3),
    DIALOG ("a property that is too long for its command",
            SIGNATURE NULL_3_0 "\4\x0c\5READY\1x\0\0\1\0",
            "end: it did not send READY as a DEALER, REQ or ROUTER\n", OURS_3),
};
enum { DIALOGS = sizeof s_dialogs / sizeof *s_dialogs };

#define ROUTER_READY "\4\x1c\5READY\13Socket-Type\0\0\0\6ROUTER"
#define OPENING      SIGNATURE "\3"
#define DEALERS_3    OPENING "\1NULL" ZEROS_16 ZEROS_16 ZEROS_16 READY
#define ZEROS_47     ZEROS_16 ZEROS_16 "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"
#define NO_NODE      "end: its ZMTP greeting is older than any that a Dongting node sends\n"

// What a DEALER hears.
static const s_dialog_t s_answers[] = {
    DIALOG ("a node", OURS_3 "\0\3one\2\0\0\0\0\0\0\0\3two", "3:one\n3:two\n", DEALERS_3),
    DIALOG ("one that asks whether it is there",
            SIGNATURE NULL_3_0 ROUTER_READY "\4\11\4PING\0\0hi\0\1x", "1:x\n",
            DEALERS_3 "\4\7\4PONGhi"),
    DIALOG ("a property in other letters",
            SIGNATURE NULL_3_0 "\4\x1c\5READY\13SOCKET-TYPE\0\0\0\6ROUTER\0\1x", "1:x\n",
            DEALERS_3),
    DIALOG ("no Socket-Type", SIGNATURE NULL_3_0 "\4\6\5READY\0\1x", "1:x\n", DEALERS_3),
    DIALOG ("an envelope, which it never sent", OURS_3 "\1\2id\0\1x", "dropped\n", DEALERS_3),
    DIALOG ("half a greeting gets no mechanism", SIGNATURE "\3\1NULL" ZEROS_16, "", OPENING),
    DIALOG ("one that encrypts", SIGNATURE "\3\1CURVE" ZEROS_47,
            "encrypted: it requests a security mechanism other than NULL\n", OPENING),
    DIALOG ("an unknown mechanism", SIGNATURE "\3\1CURVED" ZEROS_47,
            "end: it requests a security mechanism other than NULL\n", OPENING),
    DIALOG ("one that does not let it in",
            SIGNATURE NULL_3_0 "\4\12\5ERROR\3"
                               "400",
            "refused: it sent an ERROR command\n", DEALERS_3),
    DIALOG ("one that cannot say",
            SIGNATURE NULL_3_0 "\4\12\5ERROR\3"
                               "500",
            "failed: it sent an ERROR command\n", DEALERS_3),
    DIALOG ("an ERROR without a reason", SIGNATURE NULL_3_0 "\4\6\5ERROR",
            "failed: it sent an ERROR command\n", DEALERS_3),
    DIALOG ("REQ", SIGNATURE NULL_3_0 READY_REQ,
            "end: it did not send READY as a DEALER, REQ or ROUTER\n", DEALERS_3),
    DIALOG ("2.0", SIGNATURE "\1\6\0\0", NO_NODE, OPENING),
    DIALOG ("1.0", "\xff\0\0\0\0\0\0\0\3\0me", NO_NODE, OPENING),
    DIALOG ("HTTP", "HTTP/1.1 400 Bad Request\r\n\r\n", NO_NODE, OPENING),
};
enum { ANSWERS = sizeof s_answers / sizeof *s_answers };

static void s_check (zmtp_replay_side_t *side, const s_dialog_t *dialog, size_t first, size_t step)
{
    dt_buffer_t said = {0}, answer = {0};
    zmtp_replay (side, (const uint8_t *) dialog->data, dialog->bytes, first, step, &said, &answer);
    dt_buffer_append (&said, "", 1);
    ck_assert_msg (strcmp ((const char *) said.data, dialog->said) == 0, "%s, cut at %zu: %s",
                   dialog->name, first, (const char *) said.data);
    ck_assert_msg (answer.bytes == dialog->answer_bytes &&
                       memcmp (answer.data, dialog->answer, answer.bytes) == 0,
                   "%s, cut at %zu: another answer", dialog->name, first);
    dt_buffer_deinit (&said);
    dt_buffer_deinit (&answer);
}

static void s_check_all_cuts (zmtp_replay_side_t *side, const s_dialog_t *dialog)
{
    for (size_t first = 0; first <= dialog->bytes; first++) {
        s_check (side, dialog, first, dialog->bytes + 1);
    }
    s_check (side, dialog, 1, 1);
}

START_TEST (a_dialog_is_read_wherever_it_is_cut)
{
    s_check_all_cuts (zmtp_init, &s_dialogs[_i]);
}
END_TEST

START_TEST (a_dealer_reads_a_port_wherever_it_is_cut)
{
    s_check_all_cuts (zmtp_init_dealer, &s_answers[_i]);
}
END_TEST

START_TEST (what_is_written_is_read_again)
{
    static const size_t sizes[] = {0, 1, 253, 254, 255, 256, 257, 1000};
    static const uint8_t zeros[1000];
    for (int old = 0; old < 2; old++) {
        for (size_t i = 0; i < 2 * sizeof sizes / sizeof *sizes; i++) {
            zmtp_t zmtp = {.stage = ZMTP_TRAFFIC, .old_frames = old, .frame_bytes_max = 1000};
            dt_buffer_t written = {0}, answer = {0};
            zmtp_item_t item;
            size_t bytes = sizes[i / 2];
            uint8_t *header = dt_buffer_reserve (&written, ZMTP_HEADER_BYTES_MAX);
            written.bytes = zmtp_put_header (&zmtp, header, i % 2, bytes);
            ck_assert_uint_le (written.bytes, ZMTP_HEADER_BYTES_MAX);
            dt_buffer_append (&written, zeros, bytes);
            size_t at = 0;
            do {
                ck_assert_int_eq (
                    zmtp_next (&zmtp, written.data + at, written.bytes - at, &item, &answer), 1);
                at += item.taken;
            } while (item.kind == ZMTP_NOTHING);
            ck_assert_int_eq (item.kind, ZMTP_MESSAGE);
            ck_assert_uint_eq (item.bytes, bytes);
            ck_assert_int_eq (item.delimiter, i % 2);
            ck_assert_uint_eq (at, written.bytes);
            dt_buffer_deinit (&written);
            dt_buffer_deinit (&answer);
        }
    }
}
END_TEST

START_TEST (an_envelope_is_written_in_the_framing_of_the_client)
{
    const zmtp_t zmtp = {.old_frames = _i};
    uint8_t prefix[ZMTP_PREFIX_BYTES_MAX];
    ck_assert_uint_eq (zmtp_put_envelope (&zmtp, prefix, (const uint8_t *) "\2id\1x", 5), 7);
    ck_assert_mem_eq (prefix, _i ? "\3\1id\2\1x" : "\1\2id\1\1x", 7);
}
END_TEST

START_TEST (a_ping_says_how_long_the_client_may_be_silent)
{
    zmtp_t zmtp = {.stage = ZMTP_TRAFFIC, .frame_bytes_max = 1000};
    dt_buffer_t answer = {0};
    zmtp_item_t item;
    ck_assert_int_eq (zmtp_next (&zmtp, (const uint8_t *) "\4\7\4PING\1\2", 9, &item, &answer), 1);
    ck_assert_uint_eq (zmtp.patience_ms, 25800);
    dt_buffer_deinit (&answer);
}
END_TEST

START_TEST (the_other_side_learns_of_a_write_that_failed)
{
    enum { BYTES = 4096 };
    int ends[2];
    ck_assert_int_eq (socketpair (AF_UNIX, SOCK_STREAM, 0, ends), 0);
    zmtp_stream_t stream = {.fd = ends[0]};
    // The kernel cannot read it, and says so as it does of its own lack of memory: the connection stays.
    dt_buffer_t body = {mmap (NULL, BYTES, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0), BYTES,
                        BYTES};
    zmtp_stream_send (&stream, (const uint8_t *) "", 0, &body);
    ck_assert (stream.broken);
    ck_assert_int_eq (recv (ends[1], &(char){0}, 1, MSG_DONTWAIT), 0);
    munmap (body.data, BYTES);
    zmtp_stream_deinit (&stream);
    close (ends[1]);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("zmtp");
    TCase *tests = tcase_create ("zmtp");
    tcase_add_loop_test (tests, a_dialog_is_read_wherever_it_is_cut, 0, DIALOGS);
    tcase_add_loop_test (tests, a_dealer_reads_a_port_wherever_it_is_cut, 0, ANSWERS);
    tcase_add_test (tests, what_is_written_is_read_again);
    tcase_add_loop_test (tests, an_envelope_is_written_in_the_framing_of_the_client, 0, 2);
    tcase_add_test (tests, a_ping_says_how_long_the_client_may_be_silent);
    tcase_add_test (tests, the_other_side_learns_of_a_write_that_failed);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
