// key_file - the files that hold secret keys: a cluster's, which makes a process a node of it, and
// a client's. Pure: text to keys and back. Files are read by key_file_posix.h.
//
// ZPL (base/dt_zpl.h), laid out as czmq's zcert does it, so that other tools find the first pair:
//
//     metadata                              metadata
//         kind = "cluster"                      kind = "client"
//         rotation-step = "announced"           name = "alice"
//     curve                                     cluster-key = "KEY,KEY"
//         public-key = "KEY"                    endpoints = "tcp://db1:9332,tcp://db2:9332"
//         secret-key = "KEY"                curve
//     curve-old                                 public-key = "KEY"
//         public-key = "KEY"                    secret-key = "KEY"
//         secret-key = "KEY"
//
// `rotation-step`, `curve-old` and the second cluster-key are there while the cluster key is being
// changed. `curve` is the new pair at every step. Version 0.2.0 ignores `rotation-step`, like any
// line that it does not know. Everything in the metadata may be missing, as in files that zcert made.
// A public file has no secret-key.

#ifndef KEY_FILE_H
#define KEY_FILE_H

#include <stdbool.h>

#include "base/dt_buffer.h"
#include "transport/security/curve_key.h"

enum {
    KEY_FILE_BYTES_MAX = 16 * 1024,
    KEY_FILE_NAME_BYTES = 256, // with the zero; zcert reads no longer ones
    KEY_FILE_ENDPOINTS_BYTES = 2048,
};

typedef enum {
    KEY_FILE_UNKNOWN, // the file does not say; where one is wanted: any
    KEY_FILE_CLUSTER,
    KEY_FILE_CLIENT,
} key_file_kind_t;

// How far a change of the cluster key has come. In both steps nodes accept both pairs.
//
//     one pair --rotate--> ANNOUNCED --rotate --switch--> SWITCHED --rotate --finish--> one pair
typedef enum {
    KEY_FILE_NO_STEP,   // the file has one pair, or version 0.2.0 wrote it
    KEY_FILE_ANNOUNCED, // nodes still present the old pair
    KEY_FILE_SWITCHED,  // nodes present the new pair
} key_file_step_t;

typedef struct {
    key_file_kind_t kind;
    char name[KEY_FILE_NAME_BYTES]; // whose key it is; "": not said
    curve_keyring_t own;            // the newest first; a client has one. Secrets are zero in
    bool is_public;                 // a file that has none
    curve_key_t cluster_keys[CURVE_KEYRING_PAIRS]; // of a client: public keys, to be tried in order
    size_t cluster_key_count;
    char endpoints[KEY_FILE_ENDPOINTS_BYTES]; // of a client, joined by commas; "": not said
    key_file_step_t step;                     // only a file with two pairs has one
} key_file_t;

// The name of a step, as files and dtctl spell it; "" for KEY_FILE_NO_STEP.
const char *key_file_step_name (key_file_step_t step);

// What is wrong with a file, with the remedy. Shows no secret.
typedef struct {
    char text[1024];
} key_file_complaint_t;

// Write down a complaint. Returns DT_ERR_INVALID.
int key_file_complain (key_file_complaint_t *why, const char *format, ...)
    __attribute__ ((format (printf, 2, 3)));

// Read the bytes of a file, in any encoding that dt_text.h knows. DT_ERR_INVALID: *why says what is
// wrong; then *self holds no keys.
int key_file_parse (key_file_t *self, const void *data, size_t bytes, key_file_complaint_t *why);

// Can a file do what it is wanted for? A cluster's needs its secret; a client's, too, and the key of
// the cluster. DT_ERR_INVALID: *why says what it is instead.
int key_file_check (const key_file_t *self, key_file_kind_t wanted, key_file_complaint_t *why);

// Append the text of a file. Who asks for secrets wipes the buffer, which does not grow meanwhile.
void key_file_format (const key_file_t *self, dt_buffer_t *out);

// Overwrite the keys.
void key_file_wipe (key_file_t *self);

#endif // KEY_FILE_H
