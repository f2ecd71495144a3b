// session_machine_disk - the token that a machine on disk stores with its state (docs/design/engine.md).
//
// The token is the session machine's own part of the state. Version 1 has the words of s_word_t, then
// the stream of the store that keeps the sessions, and last a word with the hash of all before it.
// A word has 64 bits. Every version begins with its number and ends with that hash.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "raft/session/machine/session_machine_private.h"
#include "storage/node/machine_files.h"
#include "storage/storage_bytes.h"

typedef enum {
    WORD_VERSION,
    WORD_NAME, // The hash of the machine's name.
    WORD_CLUSTER,
    WORD_GROUP,
    WORD_NODE,
    WORD_INDEX, // The next four are those of raft_resume_t.
    WORD_TERM,
    WORD_CONFIG_INDEX,
    WORD_DIGEST,
    WORD_LEVEL,
    WORDS
} s_word_t;

enum {
    SESSION_TOKEN_VERSION = 1,
    WORD_BYTES = 8,
    HEAD_BYTES = WORDS * WORD_BYTES,
    PIECE_BYTES = 1024 * 1024
};

struct session_disk {
    dt_machine_disk_t hooks;
    machine_files_t files;
    storage_identity_t identity;
    const dt_env_t *env;
    dt_buffer_t directory; // Its absolute path, with a terminating zero.
    uint64_t committed;    // The index in the token that the files have; or 0.
    bool is_open;          // The application's `close` is due.
    bool is_commit_last;   // It has been neither opened nor queried since its last commit.
};

static const char s_part[] = "machine";

static const char *s_directory (const session_disk_t *disk)
{
    return (const char *) disk->directory.data;
}

static int s_fail (session_machine_t *self, const char *verb, const char *why)
{
    const session_disk_t *disk = self->disk;
    self->is_unusable = true;
    dt_log_error (disk->env, s_part,
                  "the state machine %s of group %" PRIu32 " cannot %s its state in %s: %s",
                  self->name, disk->identity.group_id, verb, s_directory (disk),
                  why ? why : "it has given no reason");
    return DT_ERR_IO;
}

static void s_words (const session_machine_t *self, uint64_t words[static WORDS])
{
    words[WORD_VERSION] = SESSION_TOKEN_VERSION;
    words[WORD_NAME] = dt_hash64 (self->name, strlen (self->name), 0);
    words[WORD_CLUSTER] = self->disk->identity.cluster_id;
    words[WORD_GROUP] = self->disk->identity.group_id;
    words[WORD_NODE] = self->disk->identity.node_id;
    words[WORD_INDEX] = session_state_log_index (self->sessions);
    words[WORD_TERM] = self->term;
    words[WORD_CONFIG_INDEX] =
        dt_planted (DT_PLANTED_TOKEN_WITHOUT_CONFIG) ? 0 : self->config_index;
    words[WORD_DIGEST] = self->machine.ops->digest (&self->machine);
    words[WORD_LEVEL] = self->level;
}

static void s_write_word (dt_buffer_t *token, uint64_t word)
{
    bytes_put_u64 (dt_buffer_reserve (token, WORD_BYTES), word);
    token->bytes += WORD_BYTES;
}

static uint64_t s_word (const dt_buffer_t *token, s_word_t word)
{
    return bytes_get_u64 (token->data + (size_t) word * WORD_BYTES);
}

// False while a snapshot is reading the sessions.
static bool s_write_token (session_machine_t *self, dt_buffer_t *token)
{
    session_saving_t *sessions = session_saving_new (self->sessions);
    if (!sessions) {
        return false;
    }
    uint64_t words[WORDS];
    s_words (self, words);
    for (size_t i = 0; i < WORDS; i++) {
        s_write_word (token, words[i]);
    }
    for (bool done = false; !done;) {
        done = session_saving_next (sessions, PIECE_BYTES, token);
    }
    session_saving_destroy (&sessions);
    s_write_word (token, dt_hash64 (token->data, token->bytes, 0));
    return true;
}

static int s_commit (dt_machine_t *machine)
{
    session_machine_t *self = (session_machine_t *) machine;
    session_disk_t *disk = self->disk;
    const uint64_t index = session_state_log_index (self->sessions);
    dt_buffer_t token = {0};
    if (self->is_unusable) {
        return DT_ERR_IO;
    }
    dt_assert (disk->is_open);
    dt_assert (index >= disk->committed);
    if (index == disk->committed && disk->is_commit_last) {
        return 0;
    }
    if (!s_write_token (self, &token)) {
        return DT_ERR_BUSY;
    }
    int rc = disk->hooks.commit (self->inner, token.data, token.bytes);
    dt_buffer_deinit (&token);
    if (rc != 0) {
        return s_fail (self, "commit", dt_machine_failure ());
    }
    disk->committed = index;
    disk->is_commit_last = true;
    rc = machine_files_finish (&disk->files);
    return rc ? s_fail (self, "commit", dt_error_text (rc)) : 0;
}

void session_disk_note_query (session_disk_t *disk)
{
    disk->is_commit_last = false;
}

void session_disk_fail_query (session_machine_t *self)
{
    (void) s_fail (self, "read", dt_machine_failure ());
    dt_log_error (
        self->disk->env, s_part,
        "if the files are damaged, stop the node and empty %s; the next start rebuilds them",
        s_directory (self->disk));
}

static void s_close (dt_machine_t *machine)
{
    session_machine_t *self = (session_machine_t *) machine;
    self->is_unusable = true;
    if (self->disk->is_open) {
        self->disk->is_open = false;
        self->disk->hooks.close (self->inner);
    }
}

static int s_open_files (session_machine_t *self, dt_buffer_t *token)
{
    session_disk_t *disk = self->disk;
    dt_assert (!disk->is_open);
    const int rc = machine_files_open (&disk->files);
    if (rc != 0) {
        return s_fail (self, "open", dt_error_text (rc));
    }
    disk->is_open = true;
    disk->committed = 0;
    disk->is_commit_last = false;
    if (disk->hooks.open (self->inner, s_directory (disk), token) != 0) {
        return s_fail (self, "open", dt_machine_failure ());
    }
    if (token->bytes > 0 && disk->files.is_unfinished) {
        return s_fail (self, "open",
                       "`open` returned a token although the directory was empty; a machine must "
                       "keep all its state there");
    }
    self->is_unusable = false;
    return 0;
}

// `rc` is the result of giving up the old files.
static int s_open_empty (session_machine_t *self, int rc)
{
    dt_buffer_t token = {0};
    rc = rc ? s_fail (self, "replace", dt_error_text (rc)) : s_open_files (self, &token);
    dt_buffer_deinit (&token);
    return rc;
}

int session_disk_clear (session_machine_t *self)
{
    s_close (&self->machine);
    return s_open_empty (self, machine_files_abandon (&self->disk->files));
}

// The files may be the only good copy of the data, so they are not deleted.
static int s_set_aside (session_machine_t *self, const char *why)
{
    session_disk_t *disk = self->disk;
    dt_log_warn (disk->env, s_part,
                 "group %" PRIu32
                 " rebuilds its state from snapshots and the log, because %s. The old files are "
                 "kept in %s/.old; delete them when the group is healthy",
                 disk->identity.group_id, why, s_directory (disk));
    s_close (&self->machine);
    session_machine_adopt (self, session_state_new (&self->options));
    return s_open_empty (self, machine_files_set_aside (&disk->files));
}

static int s_start_over (dt_machine_t *machine)
{
    return s_set_aside (
        (session_machine_t *) machine,
        "the state machine's files do not continue the newest snapshot and the log");
}

static bool s_is_whole (const dt_buffer_t *token)
{
    return token->bytes >= HEAD_BYTES + WORD_BYTES &&
           bytes_get_u64 (token->data + token->bytes - WORD_BYTES) ==
               dt_hash64 (token->data, token->bytes - WORD_BYTES, 0);
}

static int s_load_sessions (session_machine_t *self, const dt_buffer_t *token)
{
    session_state_t *store;
    session_loading_t *restore = session_loading_new (&self->options);
    int rc = session_loading_feed (restore, token->data + HEAD_BYTES,
                                   token->bytes - HEAD_BYTES - WORD_BYTES);
    rc = rc ? rc : session_loading_finish (restore, &store);
    session_loading_destroy (&restore);
    if (rc == 0) {
        session_machine_adopt (self, store);
        session_machine_tell_level (&self->machine, (uint32_t) s_word (token, WORD_LEVEL));
        self->term = s_word (token, WORD_TERM);
        self->config_index = s_word (token, WORD_CONFIG_INDEX);
    }
    return rc;
}

static int s_resume (session_machine_t *self, const dt_buffer_t *token, raft_resume_t *found)
{
    uint64_t own[WORDS];
    s_words (self, own);
    if (!s_is_whole (token)) {
        return s_fail (self, "open",
                       "the files there have no valid token, so they are damaged or another "
                       "program's; move them away to have the state rebuilt");
    }
    if (s_word (token, WORD_VERSION) != SESSION_TOKEN_VERSION ||
        s_word (token, WORD_NAME) != own[WORD_NAME]) {
        return s_fail (self, "open",
                       "a newer version or another state machine wrote it; start that program");
    }
    self->disk->committed = s_word (token, WORD_INDEX);
    for (s_word_t word = WORD_CLUSTER; word <= WORD_NODE; word++) {
        if (s_word (token, word) != own[word]) {
            return s_set_aside (self, "the state machine's files belong to another replica");
        }
    }
    const int rc = s_load_sessions (self, token);
    if (rc != 0) {
        return s_fail (self, "open", dt_error_text (rc));
    }
    s_words (self, own);
    if (s_word (token, WORD_DIGEST) != own[WORD_DIGEST]) {
        return s_set_aside (self,
                            "the state machine's digest differs from that of its last commit");
    }
    *found = (raft_resume_t){own[WORD_INDEX], self->term, self->config_index, own[WORD_DIGEST]};
    return 0;
}

static int s_open (dt_machine_t *machine, raft_resume_t *found)
{
    session_machine_t *self = (session_machine_t *) machine;
    dt_buffer_t token = {0};
    *found = (raft_resume_t){0};
    int rc = s_open_files (self, &token);
    if (rc == 0 && !self->disk->files.is_unfinished) {
        rc = s_resume (self, &token, found);
    }
    dt_buffer_deinit (&token);
    return rc;
}

static bool s_is_on_disk (const dt_machine_t *machine)
{
    return session_machine_is (machine) && ((const session_machine_t *) machine)->disk;
}

const raft_disk_ops_t session_machine_disk_ops = {
    .is_on_disk = s_is_on_disk,
    .open = s_open,
    .start_over = s_start_over,
    .commit = s_commit,
    .close = s_close,
};

void session_machine_use_disk (dt_machine_t *machine, const dt_machine_disk_t *hooks)
{
    session_machine_t *self = (session_machine_t *) machine;
    self->disk = dt_zalloc (1, sizeof *self->disk);
    self->disk->hooks = *hooks;
    self->is_unusable = true;
}

void session_machine_locate (dt_machine_t *machine, const session_location_t *location)
{
    session_disk_t *disk = ((session_machine_t *) machine)->disk;
    disk->identity = location->identity;
    disk->env = location->env;
    disk->files.vfs = location->vfs;
    (void) snprintf (disk->files.parent, sizeof disk->files.parent, "%s", location->parent);
    dt_buffer_printf (&disk->directory, "%s/%s/machine", location->root, location->parent);
    dt_buffer_append (&disk->directory, "", 1);
}

void session_disk_destroy (session_machine_t *self)
{
    if (self->disk) {
        s_close (&self->machine);
        dt_buffer_deinit (&self->disk->directory);
        free (self->disk);
    }
}
