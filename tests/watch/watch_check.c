// watch_check - were watchers of real nodes told what happened?
//
// usage: watch_check ENTRIES INDEX RECORDING...
//
// ENTRIES is what `dtutl dump log -o json` says of a node that has its whole log; they are applied
// to a store of this process, whose digest after entry INDEX is printed. A RECORDING is what one
// watcher did and was told, a line each:
//
//     open                                    a stream was opened
//     add AFTER DEPTH FILTERS INITIAL PATH    its watch; AFTER: index, INITIAL: 0 or 1, PATH: hex
//     push INDEX BODY                         a push: the reply's index, and its body in hex
//
// Exit code: 0, 1 for a finding, which is printed, 2 if something cannot be read.

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "raft/session/dtkv_config.h"
#include "tests/watch/watch_judge.h"

enum { HISTORY_BYTES = 256 << 20, WATCH_ID = 1 };

static void s_give_up (const char *file, uint64_t line, const char *why)
{
    fprintf (stderr, "watch_check: %s:%" PRIu64 ": %s\n", file, line, why);
    exit (2);
}

static FILE *s_open (const char *path)
{
    FILE *file = fopen (path, "r");
    if (!file) {
        s_give_up (path, 0, "cannot be opened");
    }
    return file;
}

// --- entries -------------------------------------------------------------------------------------

static int s_sextet (char letter)
{
    static const char letters[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    const char *place = letter ? strchr (letters, letter) : NULL;
    return place ? (int) (place - letters) : -1;
}

static void s_read_base64 (const char *text, dt_buffer_t *out)
{
    uint32_t bits = 0;
    int count = 0;
    for (; s_sextet (*text) >= 0; text++) {
        bits = bits << 6 | (uint32_t) s_sextet (*text);
        count += 6;
        if (count >= 8) {
            count -= 8;
            uint8_t byte = (uint8_t) (bits >> count);
            dt_buffer_append (out, &byte, 1);
        }
    }
}

static uint64_t s_number (const json_t *object, const char *name)
{
    return (uint64_t) json_integer_value (json_object_get (object, name));
}

static uint64_t s_hex (const json_t *object, const char *name)
{
    const char *text = json_string_value (json_object_get (object, name));
    return text ? strtoull (text, NULL, 16) : 0;
}

static bool s_read_entry (const json_t *object, dt_entry_t *entry, dt_buffer_t *payload)
{
    static const char *const types[] = {"noop", "config", "command", "clock"};
    const char *kind = json_string_value (json_object_get (object, "kind"));
    if (!kind || strcmp (kind, "entry") != 0 || !json_is_true (json_object_get (object, "live"))) {
        return false;
    }
    const char *base64 = json_string_value (json_object_get (object, "payload_base64"));
    const char *type = json_string_value (json_object_get (object, "type"));
    dt_buffer_clear (payload);
    s_read_base64 (base64 ? base64 : "", payload);
    *entry = (dt_entry_t){
        .index = s_number (object, "index"),
        .term = s_number (object, "term"),
        .cluster_time_ms = s_number (object, "cluster_time_ms"),
        .wall_ms = s_number (object, "wall_ms"),
        .principal = s_hex (object, "principal"),
        .session_id = s_hex (object, "session"),
        .session_seq = s_number (object, "session_seq"),
        .session_ack = s_number (object, "session_ack"),
        .payload = payload->data,
        .payload_bytes = (uint32_t) payload->bytes,
        .operation = (uint16_t) s_number (object, "operation"),
    };
    while (entry->type < 4 && (!type || strcmp (type, types[entry->type]) != 0)) {
        entry->type++;
    }
    return entry->type < 4;
}

static uint64_t s_replay (const char *path, uint64_t digest_at, watch_truth_t *truth)
{
    FILE *file = s_open (path);
    dtkv_store_options_t options = {.limits = DTKV_LIMITS_DEFAULT,
                                    .history_bytes_max = HISTORY_BYTES};
    dtkv_store_t *store = dtkv_store_new (&options);
    dt_buffer_t payload = {0};
    dt_buffer_t reply = {0};
    dtkv_outcome_t outcome;
    uint64_t digest = 0;
    json_t *object;
    json_error_t error;
    while ((object = json_loadf (file, JSON_DISABLE_EOF_CHECK | JSON_ALLOW_NUL, &error))) {
        dt_entry_t entry;
        if (s_read_entry (object, &entry, &payload)) {
            if (entry.index != dtkv_store_applied_index (store) + 1) {
                s_give_up (path, entry.index, "this entry does not follow the one before it");
            }
            dt_buffer_clear (&reply);
            dtkv_store_apply (store, &entry, &reply, &outcome);
            dtkv_agreed_t agreed; // The group's level is part of the digest.
            if (entry.type == DT_ENTRY_CONFIG && dtkv_config_read (&entry, &agreed)) {
                dtkv_store_agree (store, &agreed);
            }
            watch_truth_take (truth, store);
            digest = entry.index == digest_at ? dtkv_store_digest (store) : digest;
        }
        json_decref (object);
    }
    if (!feof (file)) {
        s_give_up (path, truth->applied, error.text);
    }
    fclose (file);
    dt_buffer_deinit (&payload);
    dt_buffer_deinit (&reply);
    dtkv_store_destroy (&store);
    return digest;
}

// --- recordings ----------------------------------------------------------------------------------

static void s_read_hex (const char *text, dt_buffer_t *out)
{
    dt_buffer_clear (out);
    for (unsigned byte; sscanf (text, "%2x", &byte) == 1; text += 2) {
        uint8_t one = (uint8_t) byte;
        dt_buffer_append (out, &one, 1);
    }
}

typedef struct {
    watch_judge_t *judge;
    dt_buffer_t bytes; // of the line
    uint64_t resume; // where the stream before ended; 0: there was none, or its state was not whole
    bool broken;     // pushes were lost: what follows is not looked at
} s_watcher_t;

static bool s_on_add (s_watcher_t *self, const char *text)
{
    watch_wanted_t wanted = {.id = WATCH_ID};
    uint64_t after;
    int initial, at = 0;
    if (sscanf (text, "%" SCNu64 " %u %u %d %n", &after, &wanted.depth, &wanted.filters, &initial,
                &at) != 4 ||
        !at) {
        return false;
    }
    s_read_hex (text + at, &self->bytes);
    if (self->bytes.bytes >= sizeof wanted.path) {
        return false;
    }
    memcpy (wanted.path, self->bytes.data, self->bytes.bytes);
    wanted.initial = initial != 0;
    if (self->resume && !initial && after != self->resume) {
        printf ("the watcher goes on behind %" PRIu64 "; it had been told up to %" PRIu64 "\n",
                after, self->resume);
        exit (1);
    }
    watch_judge_added (self->judge, &wanted, after);
    return true;
}

static void s_on_open (s_watcher_t *self)
{
    bool live = watch_judge_standing (self->judge, WATCH_ID) == WATCH_LIVE;
    self->resume = live ? watch_judge_resume (self->judge, WATCH_ID) : 0;
    self->broken = false;
    watch_judge_opened (self->judge);
}

static bool s_on_push (s_watcher_t *self, const char *text)
{
    uint64_t index;
    int at = 0;
    if (sscanf (text, "%" SCNu64 " %n", &index, &at) != 1 || !at) {
        return false;
    }
    s_read_hex (text + at, &self->bytes);
    self->broken =
        self->broken || !watch_judge_push (self->judge, index, self->bytes.data, self->bytes.bytes);
    return true;
}

// The number of changes it was told.
static uint64_t s_judge (const char *path, const watch_truth_t *truth)
{
    FILE *file = s_open (path);
    s_watcher_t self = {.judge = watch_judge_new (truth)};
    char *line = NULL;
    size_t room = 0;
    for (uint64_t number = 1; getline (&line, &room, file) > 0; number++) {
        bool well = true;
        if (strcmp (line, "open\n") == 0) {
            s_on_open (&self);
        } else if (strncmp (line, "add ", 4) == 0) {
            well = s_on_add (&self, line + 4);
        } else {
            well = strncmp (line, "push ", 5) == 0 && s_on_push (&self, line + 5);
        }
        if (!well) {
            s_give_up (path, number, "this is no line of a recording");
        }
        if (watch_judge_failure (self.judge)) {
            printf ("%s:%" PRIu64 ": %s\n", path, number, watch_judge_failure (self.judge));
            exit (1);
        }
    }
    uint64_t told = watch_judge_told (self.judge);
    free (line);
    fclose (file);
    dt_buffer_deinit (&self.bytes);
    watch_judge_destroy (&self.judge);
    return told;
}

int main (int argc, char **argv)
{
    if (argc < 4) {
        fprintf (stderr, "usage: watch_check ENTRIES INDEX RECORDING...\n");
        return 2;
    }
    watch_truth_t truth;
    watch_truth_init (&truth);
    uint64_t digest = s_replay (argv[1], strtoull (argv[2], NULL, 10), &truth);
    uint64_t told = 0;
    for (int i = 3; i < argc; i++) {
        told += s_judge (argv[i], &truth);
    }
    printf ("entries=%" PRIu64 " changes=%zu told=%" PRIu64 " digest=%" PRIu64 "\n", truth.applied,
            truth.count, told, digest);
    watch_truth_deinit (&truth);
    return 0;
}
