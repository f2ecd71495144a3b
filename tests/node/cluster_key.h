#ifndef CLUSTER_KEY_H
#define CLUSTER_KEY_H

#include <check.h>
#include <stdio.h>
#include <sys/stat.h>

#include "transport/security/curve_zmq.h"
#include "transport/security/key_file.h"

// A file with a cluster's key that ZeroMQ made. Returns the public key.
static inline curve_key_t cluster_key_write (const char *path)
{
    key_file_t file = {.kind = KEY_FILE_CLUSTER, .own.count = 1};
    dt_buffer_t text = {0};
    ck_assert_int_eq (curve_zmq_make_pair (&file.own.pairs[0]), 0);
    key_file_format (&file, &text);
    FILE *out = fopen (path, "w");
    ck_assert_int_eq (fchmod (fileno (out), 0600), 0);
    ck_assert_uint_eq (fwrite (text.data, 1, text.bytes, out), text.bytes);
    ck_assert_int_eq (fclose (out), 0);
    dt_buffer_deinit (&text);
    return file.own.pairs[0].public_key;
}

#endif // CLUSTER_KEY_H
