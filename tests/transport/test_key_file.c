// Files with keys, as this house, czmq and people write them.

#include <check.h>
#include <czmq.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "tests/run_suite.h"
#include "transport/security/curve_key_read.h"
#include "transport/security/curve_zmq.h"
#include "transport/security/key_file_posix.h"

static key_file_t s_file;
static key_file_complaint_t s_why;

// A pair that ZeroMQ made, so that its public half is true.
static curve_pair_t s_pair (void)
{
    curve_pair_t pair;
    ck_assert_int_eq (curve_zmq_make_pair (&pair), 0);
    return pair;
}

static key_file_t s_new (key_file_kind_t kind)
{
    key_file_t file = {.kind = kind, .own.count = kind == KEY_FILE_CLUSTER ? 2 : 1};
    for (size_t i = 0; i < file.own.count; i++) {
        file.own.pairs[i] = s_pair ();
    }
    if (kind == KEY_FILE_CLIENT) {
        strcpy (file.name, "alice");
        strcpy (file.endpoints, "tcp://db1:9332,tcp://db2:9332");
        file.cluster_key_count = 2;
        file.cluster_keys[0] = s_pair ().public_key;
        file.cluster_keys[1] = s_pair ().public_key;
    }
    return file;
}

static char *s_text (const key_file_t *file)
{
    dt_buffer_t out = {0};
    key_file_format (file, &out);
    dt_buffer_append (&out, "", 1);
    return (char *) out.data;
}

static int s_parse (const char *text)
{
    strcpy (s_why.text, "nothing");
    return key_file_parse (&s_file, text, strlen (text), &s_why);
}

// `text` with its first `from` as `to`. The caller frees it.
static char *s_replace (const char *text, const char *from, const char *to)
{
    const char *at = strstr (text, from);
    ck_assert_msg (at, "%s", from);
    char *out = calloc (1, strlen (text) + strlen (to) + 1);
    sprintf (out, "%.*s%s%s", (int) (at - text), text, to, at + strlen (from));
    return out;
}

static void s_check_same (const key_file_t *file)
{
    ck_assert_msg (s_file.kind == file->kind, "%s", s_why.text);
    ck_assert_str_eq (s_file.name, file->name);
    ck_assert_str_eq (s_file.endpoints, file->endpoints);
    ck_assert_mem_eq (&s_file.own, &file->own, sizeof file->own);
    ck_assert_uint_eq (s_file.cluster_key_count, file->cluster_key_count);
    ck_assert_mem_eq (s_file.cluster_keys, file->cluster_keys, sizeof file->cluster_keys);
}

// --- keys ----------------------------------------------------------------------------------------

START_TEST (keys_are_written_as_libzmq_writes_them)
{
    for (int i = 0; i < 100; i++) {
        curve_pair_t pair = s_pair ();
        char text[CURVE_KEY_TEXT_BYTES], theirs[CURVE_KEY_Z85_BYTES];
        zmq_z85_encode (theirs, pair.secret_key.bytes, CURVE_KEY_BYTES);
        ck_assert_str_eq (curve_key_z85 (&pair.secret_key, text), theirs);
        curve_key_t key = {{0}};
        ck_assert_ptr_null (curve_key_read (&key, text));
        ck_assert_mem_eq (&key, &pair.secret_key, sizeof key);
        ck_assert_ptr_null (curve_key_read (&key, curve_key_text (&pair.public_key, text)));
        ck_assert_mem_eq (&key, &pair.public_key, sizeof key);
    }
}
END_TEST

START_TEST (what_is_no_key_is_told_why)
{
    static const struct {
        const char *text, *why;
    } cases[] = {
        {"", "empty"},
        {"JTKVSB%%)wK0E.X)V>+}o?pNmC{O&4W4b!Ni{Lh", "truncated"},
        {"JTKVSB%%)wK0E.X)V>+}o?pNmC{O&4W4b!Ni{Lh66", "not a key"},
        {"JTKVSB%%)wK0E.X)V>+}o?pNmC{O&4W4b!Ni{Lh~", "character"},
        {"#####B%%)wK0E.X)V>+}o?pNmC{O&4W4b!Ni{Lh6", "characters is wrong"},
        {"00112233445566778899aabbccddeeff00112233445566778899aabbccddeefg", "character"},
        {"00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff0", "not a key"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        curve_key_t key;
        const char *why = curve_key_read (&key, cases[i].text);
        ck_assert_msg (why && strstr (why, cases[i].why), "%s: %s", cases[i].text, why);
    }
}
END_TEST

// --- texts ---------------------------------------------------------------------------------------

START_TEST (what_is_written_is_read_as_the_same)
{
    for (key_file_kind_t kind = KEY_FILE_CLUSTER; kind <= KEY_FILE_CLIENT; kind++) {
        key_file_t file = s_new (kind);
        char *text = s_text (&file);
        ck_assert_msg (s_parse (text) == 0, "%s", s_why.text);
        s_check_same (&file);
        ck_assert (!s_file.is_public);
        ck_assert_int_eq (key_file_check (&s_file, kind, &s_why), 0);
        free (text);
    }
}
END_TEST

START_TEST (a_public_file_shows_no_secret)
{
    key_file_t file = s_new (KEY_FILE_CLUSTER);
    char secret[CURVE_KEY_Z85_BYTES];
    file.is_public = true;
    char *text = s_text (&file);
    ck_assert_ptr_null (strstr (text, "secret-key ="));
    for (size_t i = 0; i < 2; i++) {
        ck_assert_ptr_null (strstr (text, curve_key_z85 (&file.own.pairs[i].secret_key, secret)));
    }
    ck_assert_int_eq (s_parse (text), 0);
    ck_assert (s_file.is_public);
    ck_assert_int_eq (key_file_check (&s_file, KEY_FILE_CLUSTER, &s_why), DT_ERR_INVALID);
    ck_assert_ptr_nonnull (strstr (s_why.text, "public half"));
    free (text);
}
END_TEST

static char *s_as_windows_saves (const char *text)
{
    char *out = calloc (2, strlen (text) + 4);
    char *end = stpcpy (out, "\xef\xbb\xbf");
    for (; *text; text++) {
        *end++ = *text == '\n' ? '\r' : *text;
        *end = '\n';
        end += *text == '\n';
    }
    return out;
}

static char *s_as_utf16 (const char *text, size_t *bytes)
{
    char *out = calloc (2, strlen (text) + 1);
    out[0] = '\xff', out[1] = '\xfe';
    for (*bytes = 2; *text; *bytes += 2) {
        out[*bytes] = *text++;
    }
    return out;
}

START_TEST (it_does_not_matter_how_an_editor_saves_a_file)
{
    key_file_t file = s_new (KEY_FILE_CLIENT);
    char *text = s_text (&file);
    char *windows = s_as_windows_saves (text);
    ck_assert_msg (s_parse (windows) == 0, "%s", s_why.text);
    s_check_same (&file);
    size_t bytes;
    char *wide = s_as_utf16 (text, &bytes);
    ck_assert_msg (key_file_parse (&s_file, wide, bytes, &s_why) == 0, "%s", s_why.text);
    s_check_same (&file);
    ck_assert_int_eq (key_file_parse (&s_file, wide + 2, bytes - 2, &s_why), DT_ERR_INVALID);
    ck_assert_ptr_nonnull (strstr (s_why.text, "byte order mark"));
    free (wide);
    free (windows);
    free (text);
}
END_TEST

// Without levels, in another order, with remarks, blanks and other quotes.
START_TEST (it_does_not_matter_how_people_lay_a_file_out)
{
    key_file_t file = s_new (KEY_FILE_CLUSTER);
    char keys[4][CURVE_KEY_Z85_BYTES], hex[CURVE_KEY_TEXT_BYTES], text[1024];
    for (int i = 0; i < 2; i++) {
        curve_key_z85 (&file.own.pairs[i].public_key, keys[2 * i]);
        curve_key_z85 (&file.own.pairs[i].secret_key, keys[2 * i + 1]);
    }
    snprintf (text, sizeof text,
              "\n# of Jo\ncurve-old  \nsecret-key='%s'\n\tpublic-key  =  %s # old\n\n"
              "curve\n  secret-key = \"%s\"   # mine\npublic-key = \"%s\"\n"
              "metadata\nkind = cluster\nowner = \"Jo\"\nsomething\n  public-key = none",
              keys[3], curve_key_text (&file.own.pairs[1].public_key, hex), keys[1], keys[0]);
    ck_assert_msg (s_parse (text) == 0, "%s", s_why.text);
    s_check_same (&file);
    strcat (text, "\nendpoints = ' tcp://a:1 ,\ttcp://b:1, ipc:///my dir/x ,'\n");
    ck_assert_msg (s_parse (text) == 0, "%s", s_why.text);
    ck_assert_str_eq (s_file.endpoints, "tcp://a:1,tcp://b:1,ipc:///my dir/x,");
    // Only the lines that matter, as somebody copied them.
    snprintf (text, sizeof text, "public-key = \"%s\"\nsecret-key = \"%s\"", keys[0], keys[1]);
    ck_assert_msg (s_parse (text) == 0, "%s", s_why.text);
    ck_assert_mem_eq (&s_file.own.pairs[0], &file.own.pairs[0], sizeof (curve_pair_t));
}
END_TEST

START_TEST (what_is_wrong_is_told_by_name_and_without_the_key)
{
    key_file_t file = s_new (KEY_FILE_CLUSTER);
    char secret[CURVE_KEY_Z85_BYTES], cut[CURVE_KEY_Z85_BYTES];
    curve_key_z85 (&file.own.pairs[0].secret_key, secret);
    strcpy (cut, secret);
    cut[36] = 0;
    char *text = s_text (&file);
    const struct {
        const char *from, *to, *why;
    } cases[] = {
        {secret, cut, "line 6: secret-key: it is truncated"},
        {secret, "", "secret-key: it is empty"},
        {"    secret-key = ", "    secret-key ", "line 6: "},
        {"curve\n", "other\n", "an old key pair"},
        {"curve-old", "curve", "has a different value earlier in the file"},
        {"\"cluster\"", "clutser", "kind must be cluster or client"},
        {"metadata", "metadata\ncluster-key = \"x,y\"", "cluster-key: it is truncated"},
        {"metadata", "metadata\nname = 'a\"b'", "a quote"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char *changed = s_replace (text, cases[i].from, cases[i].to);
        ck_assert_int_eq (s_parse (changed), DT_ERR_INVALID);
        ck_assert_msg (strstr (s_why.text, cases[i].why), "%zu: %s", i, s_why.text);
        ck_assert_ptr_null (strstr (s_why.text, cut));
        ck_assert_uint_eq (s_file.own.count, 0);
        free (changed);
    }
    ck_assert_int_eq (s_parse ("# nothing\n"), DT_ERR_INVALID);
    ck_assert_str_eq (s_why.text, "there is no key in it");
    ck_assert_int_eq (key_file_parse (&s_file, "\0\0", 2, &s_why), DT_ERR_INVALID);
    free (text);
}
END_TEST

START_TEST (a_key_for_something_else_is_told_by_name)
{
    key_file_t cluster = s_new (KEY_FILE_CLUSTER), client = s_new (KEY_FILE_CLIENT);
    ck_assert_int_eq (key_file_check (&cluster, KEY_FILE_CLIENT, &s_why), DT_ERR_INVALID);
    ck_assert_ptr_nonnull (strstr (s_why.text, "it is a cluster key"));
    ck_assert_int_eq (key_file_check (&client, KEY_FILE_CLUSTER, &s_why), DT_ERR_INVALID);
    ck_assert_ptr_nonnull (strstr (s_why.text, "the key of a client"));
    ck_assert_int_eq (key_file_check (&client, KEY_FILE_CLIENT, &s_why), 0);
    client.cluster_key_count = 0;
    ck_assert_int_eq (key_file_check (&client, KEY_FILE_CLIENT, &s_why), DT_ERR_INVALID);
    ck_assert_ptr_nonnull (strstr (s_why.text, "no cluster-key"));
    ck_assert_int_eq (key_file_check (&client, KEY_FILE_UNKNOWN, &s_why), 0);
}
END_TEST

// --- files ---------------------------------------------------------------------------------------

static char s_folder[] = "/tmp/test_key_file.XXXXXX";
static char s_path[sizeof s_folder + 8];

static void s_make_folder (void)
{
    ck_assert_ptr_nonnull (mkdtemp (s_folder));
    sprintf (s_path, "%s/key", s_folder);
}

static void s_remove_folder (void)
{
    unlink (s_path);
    rmdir (s_folder);
}

static void s_save (const key_file_t *file, mode_t mode)
{
    char *text = s_text (file);
    int fd = open (s_path, O_WRONLY | O_CREAT | O_TRUNC, 0600);
    ck_assert_int_ge (fd, 0);
    ck_assert_int_eq (write (fd, text, strlen (text)), (ssize_t) strlen (text));
    ck_assert_int_eq (fchmod (fd, mode), 0);
    close (fd);
    free (text);
}

START_TEST (a_file_is_read_from_the_disk)
{
    key_file_t file = s_new (KEY_FILE_CLIENT);
    s_save (&file, 0600);
    int rc = key_file_load (&s_file, s_path, KEY_FILE_CLIENT, &s_why);
    ck_assert_msg (rc == 0, "%s", s_why.text);
    s_check_same (&file);
}
END_TEST

START_TEST (a_secret_that_others_can_read_is_refused_with_the_remedy)
{
    key_file_t file = s_new (KEY_FILE_CLUSTER);
    char remedy[64];
    sprintf (remedy, "chmod 600 %s", s_path);
    static const mode_t modes[] = {0640, 0604, 0644, 0620};
    for (size_t i = 0; i < sizeof modes / sizeof *modes; i++) {
        s_save (&file, modes[i]);
        int rc = key_file_load (&s_file, s_path, KEY_FILE_CLUSTER, &s_why);
        ck_assert_int_eq (rc, DT_ERR_PERMISSION);
        ck_assert_msg (strstr (s_why.text, remedy), "%s", s_why.text);
        ck_assert_uint_eq (s_file.own.count, 0);
    }
    file.is_public = true;
    s_save (&file, 0644);
    ck_assert_int_eq (key_file_load (&s_file, s_path, KEY_FILE_UNKNOWN, &s_why), 0);
}
END_TEST

START_TEST (a_file_that_cannot_be_used_is_named)
{
    ck_assert_int_eq (key_file_load (&s_file, s_path, KEY_FILE_CLIENT, &s_why), DT_ERR_NOT_FOUND);
    ck_assert_ptr_nonnull (strstr (s_why.text, s_path));
    ck_assert_int_eq (key_file_load (&s_file, s_folder, KEY_FILE_CLIENT, &s_why),
                      DT_ERR_PERMISSION);
    ck_assert_ptr_nonnull (strstr (s_why.text, "directory"));
    key_file_t file = s_new (KEY_FILE_CLUSTER);
    file.own.pairs[1].secret_key = file.own.pairs[0].secret_key;
    s_save (&file, 0600);
    ck_assert_int_eq (key_file_load (&s_file, s_path, KEY_FILE_CLUSTER, &s_why), DT_ERR_INVALID);
    ck_assert_ptr_nonnull (strstr (s_why.text, s_path));
    ck_assert_ptr_nonnull (strstr (s_why.text, "does not match its secret-key"));
}
END_TEST

START_TEST (czmq_reads_our_files)
{
    key_file_t file = s_new (KEY_FILE_CLUSTER);
    s_save (&file, 0600);
    zcert_t *cert = zcert_load (s_path);
    ck_assert_ptr_nonnull (cert);
    ck_assert_mem_eq (zcert_public_key (cert), &file.own.pairs[0].public_key, CURVE_KEY_BYTES);
    ck_assert_mem_eq (zcert_secret_key (cert), &file.own.pairs[0].secret_key, CURVE_KEY_BYTES);
    ck_assert_str_eq (zcert_meta (cert, "kind"), "cluster");
    zcert_destroy (&cert);
}
END_TEST

START_TEST (files_of_czmq_are_read)
{
    zcert_t *cert = zcert_new ();
    zcert_set_meta (cert, "name", "%s", "bob");
    ck_assert_int_eq (zcert_save_secret (cert, s_path), 0);
    int rc = key_file_load (&s_file, s_path, KEY_FILE_CLUSTER, &s_why);
    ck_assert_msg (rc == 0, "%s", s_why.text);
    ck_assert_str_eq (s_file.name, "bob");
    ck_assert_mem_eq (&s_file.own.pairs[0].secret_key, zcert_secret_key (cert), CURVE_KEY_BYTES);
    unlink (s_path);
    ck_assert_int_eq (zcert_save_public (cert, s_path), 0);
    ck_assert_int_eq (key_file_load (&s_file, s_path, KEY_FILE_CLUSTER, &s_why), DT_ERR_INVALID);
    ck_assert_ptr_nonnull (strstr (s_why.text, "public half"));
    zcert_destroy (&cert);
}
END_TEST

int main (void)
{
    if (!curve_zmq_exists ()) {
        printf ("skipped: this libzmq cannot encrypt\n");
        return EXIT_SUCCESS;
    }
    Suite *suite = suite_create ("key_file");
    TCase *texts = tcase_create ("texts"), *files = tcase_create ("files");
    tcase_add_test (texts, keys_are_written_as_libzmq_writes_them);
    tcase_add_test (texts, what_is_no_key_is_told_why);
    tcase_add_test (texts, what_is_written_is_read_as_the_same);
    tcase_add_test (texts, a_public_file_shows_no_secret);
    tcase_add_test (texts, it_does_not_matter_how_an_editor_saves_a_file);
    tcase_add_test (texts, it_does_not_matter_how_people_lay_a_file_out);
    tcase_add_test (texts, what_is_wrong_is_told_by_name_and_without_the_key);
    tcase_add_test (texts, a_key_for_something_else_is_told_by_name);
    tcase_add_checked_fixture (files, s_make_folder, s_remove_folder);
    tcase_add_test (files, a_file_is_read_from_the_disk);
    tcase_add_test (files, a_secret_that_others_can_read_is_refused_with_the_remedy);
    tcase_add_test (files, a_file_that_cannot_be_used_is_named);
    tcase_add_test (files, czmq_reads_our_files);
    tcase_add_test (files, files_of_czmq_are_read);
    suite_add_tcase (suite, texts);
    suite_add_tcase (suite, files);
    return run_suite (suite);
}
