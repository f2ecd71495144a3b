// Reads all data through the protocol, and writes the replies as text that can be compared.
//
// A mask names the parts of a reply that are left out, because they change with time or with a restore.
// "0*5" is element 5 of every element of element 0, and "a" stands for 10.

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "dtkv/core/modules/versions/dtkv_stamps.h"
#include "tests/sim/sim_all_internal.h"

enum { SHOWN_BYTES_MAX = 60, SHOWN_LINE_MAX = 150 };

#define KEPT_REPLIES "\nbytes of kept replies: "

typedef struct {
    sim_all_t *all;
    dt_buffer_t *text;
    uint32_t group;
    const char *masks; // Separated by spaces.
    char place[MSGPACK_DEPTH_MAX + 2];
} dump_t;

// --- replies as text -----------------------------------------------------------------------------

static bool s_is_masked (const dump_t *self, size_t depth)
{
    for (const char *mask = self->masks; *mask; mask += strspn (mask, " ")) {
        const size_t bytes = strcspn (mask, " ");
        size_t same = 0;
        while (bytes == depth && same < bytes &&
               (mask[same] == '*' || mask[same] == self->place[same])) {
            same++;
        }
        if (same == bytes) {
            return true;
        }
        mask += bytes;
    }
    return false;
}

static void s_print_bytes (dt_buffer_t *text, msgpack_slice_t bytes)
{
    for (size_t i = 0; i < bytes.bytes && i < SHOWN_BYTES_MAX; i++) {
        dt_buffer_append (text, isgraph (bytes.data[i]) ? (const char *) &bytes.data[i] : "?", 1);
    }
    dt_buffer_printf (text, "#%x ",
                      bytes.bytes ? (unsigned) dt_hash64 (bytes.data, bytes.bytes, 0) : 0);
}

static void s_print (dump_t *self, msgpack_cursor_t *cursor, size_t depth)
{
    const msgpack_kind_t kind = msgpack_cursor_kind (cursor);
    if (s_is_masked (self, depth)) {
        msgpack_cursor_skip (cursor, MSGPACK_DEPTH_MAX);
    } else if (kind == MSGPACK_KIND_ARRAY) {
        const uint32_t count = msgpack_cursor_array (cursor);
        dt_buffer_printf (self->text, "%s[ ", depth == 2 ? "\n" : "");
        for (uint32_t i = 0; i < count; i++) {
            self->place[depth] = "0123456789a+"[i < 11 ? i : 11];
            s_print (self, cursor, depth + 1);
        }
        dt_buffer_printf (self->text, "] ");
    } else if (kind == MSGPACK_KIND_UINT) {
        dt_buffer_printf (self->text, "%" PRIu64 " ", msgpack_cursor_uint (cursor));
    } else if (msgpack_cursor_has_bytes (cursor)) {
        s_print_bytes (self->text, msgpack_cursor_bytes (cursor));
    } else {
        s_print_bytes (self->text, msgpack_cursor_object (cursor, MSGPACK_DEPTH_MAX));
    }
}

// Send a read and print its reply. Returns a cursor at the first element of the reply.
static msgpack_cursor_t s_read (dump_t *self, uint32_t operation, sim_fact_t about,
                                const char *rule, const char *masks)
{
    about.group = self->group;
    about.path = about.path ? about.path : "";
    msgpack_cursor_t cursor = sim_all_call (self->all, operation, about, rule);
    if (self->all->reply.code != DTKV_SUCCESS) {
        sim_fail (self->all, "group %u answers %s of '%.100s' with code %u", self->group,
                  protocol_operation_name (operation), about.path, self->all->reply.code);
    }
    msgpack_cursor_t printed = cursor;
    self->masks = masks;
    dt_buffer_printf (self->text, "\ngroup %u, %s %.100s: ", self->group,
                      protocol_operation_name (operation), about.path);
    s_print (self, &printed, 0);
    msgpack_cursor_array (&cursor);
    return cursor;
}

// --- what is read --------------------------------------------------------------------------------

// The caller frees it. NULL if the next object is nil.
static char *s_take_text (msgpack_cursor_t *cursor)
{
    if (!msgpack_cursor_has_bytes (cursor)) {
        return NULL;
    }
    const msgpack_slice_t bytes = msgpack_cursor_bytes (cursor);
    char *text = dt_zalloc (1, bytes.bytes + 1);
    return memcpy (text, bytes.data, bytes.bytes);
}

static void s_dump_keys (dump_t *self)
{
    char *after = NULL;
    do {
        msgpack_cursor_t cursor =
            s_read (self, PROTOCOL_LIST,
                    (sim_fact_t){.name = after, .a = PROTOCOL_FLAG_RECURSIVE | PROTOCOL_FLAG_META},
                    after ? "[ $ $a 0 0 $name ]" : "[ $ $a ]", "0*129");
        msgpack_cursor_skip (&cursor, MSGPACK_DEPTH_MAX);
        free (after);
        after = s_take_text (&cursor);
    } while (after);
}

// Call `dump` for each item in the list with which a reply begins. The first element of an item is its path.
static void s_for_each (dump_t *self, const char *parent, msgpack_cursor_t cursor,
                        void (*dump) (dump_t *, const char *path, msgpack_cursor_t *rest))
{
    dt_buffer_t copy = {0}; // The next request replaces the reply.
    const msgpack_slice_t list = msgpack_cursor_object (&cursor, MSGPACK_DEPTH_MAX);
    dt_buffer_append (&copy, list.data, list.bytes);
    msgpack_cursor_init (&cursor, copy.data, copy.bytes);
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0; left--) {
        msgpack_cursor_t item = cursor;
        msgpack_cursor_skip (&cursor, MSGPACK_DEPTH_MAX);
        msgpack_cursor_array (&item);
        const msgpack_slice_t name = msgpack_cursor_bytes (&item);
        dt_buffer_t path = {0};
        dt_buffer_printf (&path, "%s%s%.*s%c", parent, *parent ? "." : "", (int) name.bytes,
                          (const char *) name.data, 0);
        dump (self, (const char *) path.data, &item);
        dt_buffer_deinit (&path);
    }
    dt_buffer_deinit (&copy);
}

static void s_dump_consumer (dump_t *self, const char *path, msgpack_cursor_t *rest)
{
    msgpack_cursor_t item = *rest;
    msgpack_cursor_uint (&item);
    msgpack_cursor_uint (&item);
    // A queue has one more element, which begins with a number. The next consumer begins with its name.
    if (msgpack_cursor_array (&item) > 4 && msgpack_cursor_kind (&item) == MSGPACK_KIND_UINT) {
        s_read (self, PROTOCOL_JOB_LIST, (sim_fact_t){.path = path}, "[ $ ]", "0*5");
    }
}

// Returns a hash of the group, the path, the offsets and the messages.
static uint64_t s_dump_messages (dump_t *self, const char *path, uint64_t offset, uint64_t end)
{
    uint64_t hash = dt_hash64 (path, strlen (path), dt_hash_mix (offset) + self->group);
    while (offset < end && sim_is_fine (self->all)) {
        msgpack_cursor_t cursor = s_read (
            self, PROTOCOL_TOPIC_READ, (sim_fact_t){.path = path, .a = offset}, "[ $ 0 $a ]", "0");
        for (int i = 0; i < 4; i++) {
            msgpack_cursor_uint (&cursor);
        }
        const uint32_t count = msgpack_cursor_array (&cursor);
        if (count == 0) {
            sim_fail (self->all, "'%.100s' has no message at offset %" PRIu64, path, offset);
        }
        for (uint32_t i = 0; i < count && offset < end; i++, offset++) {
            const msgpack_slice_t message = msgpack_cursor_object (&cursor, MSGPACK_DEPTH_MAX);
            hash = dt_hash64 (message.data, message.bytes, hash);
        }
    }
    return hash;
}

bool sim_all_has_dumped_messages (sim_all_t *self, sim_fact_t topic, uint64_t first, uint64_t end)
{
    dt_buffer_t text = {0};
    const uint64_t hash =
        s_dump_messages (&(dump_t){self, &text, .group = topic.group}, topic.path, first, end);
    dt_buffer_deinit (&text);
    return memmem (self->hashes.data, self->hashes.bytes, &hash, sizeof hash) != NULL;
}

static void s_dump_topic (dump_t *self, const char *path, msgpack_cursor_t *rest)
{
    msgpack_cursor_array (rest);
    if (msgpack_cursor_uint (rest) == 0) {
        return; // Its restore is not finished, so only its keys and its line in the list can be read.
    }
    const uint64_t first = msgpack_cursor_uint (rest);
    const uint64_t hash = s_dump_messages (self, path, first, msgpack_cursor_uint (rest));
    dt_buffer_append (&self->all->hashes, &hash, sizeof hash);
    s_read (self, PROTOCOL_TIMER_LIST, (sim_fact_t){.path = path}, "[ $ ]", "0*1");
    s_read (self, PROTOCOL_PRODUCER_LIST, (sim_fact_t){.path = path}, "[ $ ]", "");
    for (int i = 0; i < 3; i++) {
        msgpack_cursor_skip (rest, MSGPACK_DEPTH_MAX);
    }
    s_for_each (self, path, *rest, s_dump_consumer);
}

// With `is_part`, the group leaves out the subtrees that are mounted below the path.
static void s_dump_log (dump_t *self, const char *path, bool is_part)
{
    static const char *const rules[2][2] = {{"[ $ $a ]", "[ $ $a $name ]"},
                                            {"[ $ $a nil 1 ]", "[ $ $a $name 1 ]"}};
    sim_fact_t about = {.path = path};
    char *after = NULL;
    do {
        about.name = after;
        msgpack_cursor_t cursor =
            s_read (self, PROTOCOL_VERSIONS_LOG, about, rules[is_part][after != NULL], "");
        msgpack_cursor_skip (&cursor, MSGPACK_DEPTH_MAX);
        about.a = msgpack_cursor_uint (&cursor);
        free (after);
        after = s_take_text (&cursor);
    } while (about.a != 0);
    free (after);
}

// The list shows a part under the path of the whole subtree, so the paths come from the leader's store.
static void s_dump_versions (dump_t *self)
{
    s_read (self, PROTOCOL_VERSIONS_LIST, (sim_fact_t){0}, "[ $ ]", "");
    const sim_cluster_t *cluster = self->all->cluster;
    raft_status_t status;
    if (!sim_cluster_leader (cluster, self->group, &status)) {
        sim_fail (self->all, "group %u has no leader for its dump", self->group);
        return;
    }
    const dtkv_tree_t *tree =
        dtkv_store_tree (sim_node_store (cluster->nodes[status.leader - 1].node, self->group));
    dt_buffer_t paths = {
        0}; // Each begins with 1 if it has stamps, or else 0, and ends with a zero byte.
    dtkv_scope_t scope;
    for (bool has = dtkv_scope_first (tree->versions, (const uint8_t *) "", 0, &scope); has;
         has = dtkv_scope_next (tree->versions, 0, &scope)) {
        dt_buffer_printf (&paths, "%d%.*s%c", dtkv_scope_has_stamps (&scope),
                          (int) scope.path_bytes, (const char *) scope.path, 0);
    }
    for (size_t at = 0; at < paths.bytes; at += strlen ((const char *) paths.data + at) + 1) {
        s_dump_log (self, (const char *) paths.data + at + 1, paths.data[at] == '1');
    }
    dt_buffer_deinit (&paths);
}

// The size of a session's replies gets a line of its own.
static void s_dump_sessions (dump_t *self)
{
    msgpack_cursor_t cursor = s_read (self, PROTOCOL_SESSION_LIST, (sim_fact_t){0}, "[ ]", "0");
    self->masks = "";
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0; left--) {
        const uint32_t count = msgpack_cursor_array (&cursor);
        uint64_t kept = 0;
        dt_buffer_printf (self->text, "\nsession ");
        for (uint32_t i = 0; i < count; i++) {
            if (i == 2) { // The time that it has left.
                (void) msgpack_cursor_uint (&cursor);
            } else if (i == 4) {
                kept = msgpack_cursor_uint (&cursor);
            } else if (!msgpack_cursor_take_nil (&cursor)) {
                s_print (self, &cursor, 0);
            }
        }
        if (kept > 0) {
            dt_buffer_printf (self->text, KEPT_REPLIES "%" PRIu64, kept);
        }
    }
}

void sim_all_compare_restored (sim_all_t *self, const dt_buffer_t *before)
{
    dt_buffer_t expected = {0};
    const char *rest = (const char *) before->data;
    for (const char *line; (line = strstr (rest, KEPT_REPLIES)); rest = strchr (line + 1, '\n')) {
        dt_buffer_append (&expected, rest, (size_t) (line - rest));
    }
    dt_buffer_append (&expected, rest, strlen (rest) + 1);
    sim_all_compare (self, &expected, "a restore");
    dt_buffer_deinit (&expected);
}

void sim_all_dump (sim_all_t *self, dt_buffer_t *text)
{
    dt_buffer_clear (&self->hashes);
    for (dump_t dump = {self, text, .group = 1}; dump.group <= self->groups_count; dump.group++) {
        const sim_fact_t root = {0};
        s_dump_keys (&dump);
        s_dump_sessions (&dump);
        s_for_each (
            &dump, "",
            s_read (&dump, PROTOCOL_TOPIC_LIST, root, "[ $ ]", "0*10 0*16*30 0*16*39 0*16*3a"),
            s_dump_topic);
        s_dump_versions (&dump);
    }
    dt_buffer_append (text, "\n", 2);
}

void sim_all_compare (sim_all_t *self, const dt_buffer_t *before, const char *event)
{
    dt_buffer_t after = {0};
    sim_all_dump (self, &after);
    const char *was = (const char *) before->data;
    const char *is = (const char *) after.data;
    size_t bytes = strcspn (was, "\n") + 1;
    for (; *was && strncmp (was, is, bytes) == 0; bytes = strcspn (was, "\n") + 1) {
        was += bytes;
        is += bytes;
    }
    if (*was || *is) {
        const size_t new_bytes = strcspn (is, "\n");
        sim_fail (self, "after %s, '%.*s' reads '%.*s'", event,
                  (int) (bytes <= SHOWN_LINE_MAX ? bytes - 1 : SHOWN_LINE_MAX), was,
                  (int) (new_bytes < SHOWN_LINE_MAX ? new_bytes : SHOWN_LINE_MAX), is);
    }
    dt_buffer_deinit (&after);
}
