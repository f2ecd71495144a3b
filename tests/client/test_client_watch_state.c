// What a watch gives its user, against real stores behind connections that break, lose messages and
// lead to nodes that restart, forget their history or are cut off.
//
// The twin is a list of all changes of all entries. A user must be given exactly those that concern
// the watch, in order, entry by entry, or be told; a state must be what the list adds up to.

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/client/coordination/client_watch_state.h"
#include "dtkv/client/wire/client_body.h"
#include "tests/dtkv/dtkv_watch_local.h"
#include "tests/client/client_fixture.h"
#include "tests/dtkv/kv_program.h"
#include "tests/dtkv/kv_request.h"
#include "transport/protocol/protocol_operation.h"

enum { NODES = 3, ENTRIES = 1500, KNOWN_MAX = 512 };

// --- the cluster ---------------------------------------------------------------------------------

typedef struct {
    uint64_t index;
    bool removed, created;
    dt_bytes_t path;    // owned
    dt_buffer_t before; // node as a reply shows it, or nil
    dt_buffer_t after;  //
} s_change_t;

typedef struct {
    dtkv_store_t *store;
    dtkv_watch_local_t *watches;
    size_t applied; // entries of the log
    bool cut;       // off from its leader
} s_node_t;

// On its way to the node, or back.
typedef struct {
    int64_t due_ms;
    client_watch_send_t send;
    int code;
    uint64_t index;
    dt_buffer_t body;
} s_message_t;

typedef struct {
    s_message_t items[4096];
    size_t first, count;
} s_line_t;

static struct {
    dt_random_t random;
    uint64_t seed;
    int64_t now_ms;
    dt_entry_t log[ENTRIES];
    size_t log_count;
    dtkv_store_t *truth;
    uint64_t copied; // of its history
    s_change_t *changes;
    size_t changes_count, changes_capacity;
    s_node_t nodes[NODES];
    // The connection.
    unsigned at;   // node
    uint8_t route; // of the present connection
    s_line_t there, back;
} world;

static struct {
    client_watch_state_t state;
    dt_watch_options_t options;
    bool ready;    // was told once
    bool in_state; // BEGIN came, END did not
    bool whole;    // `known` is the whole state
    size_t next;   // of the changes: the first not given
    uint64_t last; // index given last
    struct {
        dt_bytes_t path; // in the list of changes, or owned by nobody else
        uint64_t modify_index;
    } known[KNOWN_MAX];
    size_t known_count;
} user;

static uint64_t given, gaps, aways, states, anews, lost, pieces;

static bool s_chance (unsigned of)
{
    return dt_random_below (&world.random, of) == 0;
}

static void s_line_clear (s_line_t *line)
{
    for (; line->count; line->count--) {
        dt_buffer_deinit (&line->items[line->first++ % 4096].body);
    }
}

static s_message_t *s_line_push (s_line_t *line)
{
    ck_assert_uint_lt (line->count, 4096);
    s_message_t *message = &line->items[(line->first + line->count++) % 4096];
    *message = (s_message_t){.due_ms = world.now_ms + (int64_t) dt_random_below (&world.random, 5)};
    return message;
}

static s_message_t *s_line_pop (s_line_t *line)
{
    if (line->count == 0 || line->items[line->first % 4096].due_ms > world.now_ms) {
        return NULL;
    }
    line->count--;
    return &line->items[line->first++ % 4096];
}

static void s_copy_changes (void)
{
    const dtkv_history_t *history = dtkv_store_history (world.truth);
    for (; world.copied < history->next; world.copied++) {
        const dtkv_event_t *event = dtkv_history_at (history, world.copied);
        if (world.changes_count == world.changes_capacity) {
            world.changes_capacity = world.changes_capacity ? 2 * world.changes_capacity : 256;
            world.changes =
                dt_realloc (world.changes, world.changes_capacity * sizeof *world.changes);
        }
        s_change_t *change = &world.changes[world.changes_count++];
        *change = (s_change_t){.index = event->index,
                               .removed = event->kind == DTKV_EVENT_REMOVE,
                               .created = event->before_bytes == 0};
        size_t bytes = event->path_bytes;
        change->path = dt_bytes (bytes ? dt_memdup (event->path, bytes) : NULL, bytes);
        dtkv_image_write (&change->before, dtkv_event_before (event), event->before_bytes, true,
                          true);
        dtkv_image_write (&change->after, dtkv_event_after (event), event->after_bytes, true, true);
    }
}

static void s_apply (dtkv_store_t *store, const dt_entry_t *entry)
{
    dtkv_outcome_t outcome;
    dt_buffer_t reply = {0};
    dtkv_store_apply (store, entry, &reply, &outcome);
    dt_buffer_deinit (&reply);
}

static void s_append (kv_program_t *program)
{
    dt_entry_t *entry = &world.log[world.log_count++];
    kv_program_entry (program, entry);
    if (entry->payload_bytes) {
        entry->payload = dt_memdup (entry->payload, entry->payload_bytes);
    }
    s_apply (world.truth, entry);
    s_copy_changes ();
}

static void s_catch_up (s_node_t *node, size_t entries)
{
    for (; entries && node->applied < world.log_count; entries--) {
        s_apply (node->store, &world.log[node->applied++]);
    }
}

// A node begins: with what others have gone through, but without the history of it.
static void s_start_node (s_node_t *node)
{
    bool forgets = world.seed % 3 == 0 || s_chance (2);
    dtkv_store_options_t options = {.limits = kv_program_limits (),
                                    .hash_seed = world.seed,
                                    .history_bytes_max = forgets ? 2000 : 16 << 20};
    size_t applied = node->applied;
    node->applied = 0;
    node->store = dtkv_store_new (&options);
    s_catch_up (node, applied);
    node->watches = dtkv_watch_local_new (
        &(dtkv_watches_options_t){.watches_max = 100, .streams_max = 10}, node->store);
}

static void s_stop_node (s_node_t *node)
{
    dtkv_watch_local_destroy (&node->watches);
    dtkv_store_destroy (&node->store);
}

static void s_on_push (void *context, const dtkv_watch_client_t *client, uint64_t request_id,
                       int code, uint64_t index, const uint8_t *body, size_t bytes)
{
    (void) context;
    (void) request_id;
    if (client->data[0] != world.route) { // nobody hears it
        return;
    }
    pieces += code == 0 && body[1] == DTKV_PUSH_EVENTS_MORE;
    if (s_chance (40)) {
        lost++;
        return;
    }
    s_message_t *message = s_line_push (&world.back);
    message->send = CLIENT_WATCH_SEND_OPEN;
    message->code = code < 0 ? -code : code;
    message->index = index;
    dt_buffer_append (&message->body, body, bytes);
}

static void s_answer (s_node_t *node, const s_message_t *asked)
{
    static const uint32_t operations[] = {0, PROTOCOL_WATCH_OPEN, PROTOCOL_WATCH_ADD,
                                          PROTOCOL_WATCH_ACK};
    bool ack = asked->send == CLIENT_WATCH_SEND_ACK;
    dt_buffer_t reply = {0};
    int code;
    uint64_t index = 0;
    if (node->cut) {
        code = ack ? DT_TOO_STALE : DT_TIMEOUT;
        msgpack_write_nil (&reply);
    } else {
        if (!ack) {
            s_catch_up (node, SIZE_MAX); // linearizable
        }
        index = dtkv_store_applied_index (node->store);
        ck_assert_int_eq (
            dtkv_watch_validate (operations[asked->send], asked->body.data, asked->body.bytes), 0);
        code = dtkv_watch_local_request (node->watches, &(dtkv_watch_client_t){&world.route, 1, 0}, 1,
                                     operations[asked->send], asked->body.data, asked->body.bytes,
                                     (uint64_t) world.now_ms, &reply);
    }
    if (s_chance (300)) { // it is silent
        dt_buffer_deinit (&reply);
        return;
    }
    s_message_t *message = s_line_push (&world.back);
    message->send = asked->send;
    message->code = code;
    message->index = index;
    message->body = reply;
}

static void s_run_nodes (void)
{
    for (unsigned i = 0; i < NODES; i++) {
        s_node_t *node = &world.nodes[i];
        dtkv_watches_set_led (node->watches->watches, !node->cut);
        if (!node->cut) {
            s_catch_up (node, dt_random_below (&world.random, 4));
        }
        uint64_t deadline_ms;
        dtkv_watch_local_push (node->watches, (uint64_t) world.now_ms, s_on_push, NULL, &deadline_ms);
    }
}

static void s_break_something (void)
{
    s_node_t *node = &world.nodes[dt_random_below (&world.random, NODES)];
    if (s_chance (150)) {
        s_stop_node (node);
        s_start_node (node);
        if (node == &world.nodes[world.at]) {
            client_watch_state_lost (&user.state, world.now_ms, DT_TIMEOUT);
        }
    }
    if (s_chance (node->cut ? 20 : 200)) {
        node->cut = !node->cut;
    }
    if (s_chance (user.state.wants_state ? 8 : 150)) {
        client_watch_state_lost (&user.state, world.now_ms, DT_TIMEOUT);
    }
}

// --- the user ------------------------------------------------------------------------------------

static bool s_concerns (const s_change_t *change)
{
    const dt_watch_options_t *options = &user.options;
    const char *path = change->path.data;
    size_t top = options->path.bytes, bytes = change->path.bytes;
    if ((options->filters & (change->removed ? DT_WATCH_NO_REMOVES : DT_WATCH_NO_PUTS)) ||
        bytes < top || (top && memcmp (path, options->path.data, top) != 0)) {
        return false;
    }
    if (bytes == top || options->depth == DT_WATCH_NODE) {
        return bytes == top;
    }
    size_t skip = top ? top + 1 : 0;
    return (top == 0 || path[top] == '.') &&
           (options->depth == DT_WATCH_SUBTREE || !memchr (path + skip, '.', bytes - skip));
}

static void s_compare_node (const dt_buffer_t *expected, bool has, const dt_node_t *node)
{
    msgpack_cursor_t cursor;
    dt_node_t wanted;
    msgpack_cursor_init (&cursor, expected->data, expected->bytes);
    ck_assert_int_eq (client_read_node (&cursor, &wanted, NULL), has);
    if (has) {
        bool keys_only = user.options.filters & DT_WATCH_KEYS_ONLY;
        ck_assert_uint_eq (node->flags, wanted.flags);
        ck_assert (memcmp (&node->meta, &wanted.meta, sizeof wanted.meta) == 0);
        ck_assert_uint_eq (node->value.bytes, keys_only ? 0 : wanted.value.bytes);
        ck_assert (node->value.bytes == 0 ||
                   memcmp (node->value.data, wanted.value.data, wanted.value.bytes) == 0);
    }
}

static void s_learn (const dt_watch_change_t *change)
{
    size_t at = 0;
    while (at < user.known_count &&
           (user.known[at].path.bytes != change->path.bytes ||
            memcmp (user.known[at].path.data, change->path.data, change->path.bytes) != 0)) {
        at++;
    }
    if (change->removed) {
        if (at < user.known_count) {
            free ((void *) user.known[at].path.data);
            user.known[at] = user.known[--user.known_count];
        }
        return;
    }
    if (at == user.known_count) {
        ck_assert_uint_lt (user.known_count++, KNOWN_MAX);
        user.known[at].path =
            dt_bytes (dt_memdup (change->path.data, change->path.bytes + 1), change->path.bytes);
    }
    user.known[at].modify_index = change->node.meta.modify_index;
}

static void s_forget (void)
{
    while (user.known_count) {
        free ((void *) user.known[--user.known_count].path.data);
    }
}

// What is known is what all changes up to an index add up to.
static void s_compare_state (uint64_t index)
{
    size_t count = 0;
    for (size_t i = 0; i < world.changes_count && world.changes[i].index <= index; i++) {
        const s_change_t *change = &world.changes[i];
        bool newer = false;
        for (size_t k = i + 1; k < world.changes_count && world.changes[k].index <= index; k++) {
            newer |=
                world.changes[k].path.bytes == change->path.bytes &&
                (change->path.bytes == 0 ||
                 memcmp (world.changes[k].path.data, change->path.data, change->path.bytes) == 0);
        }
        if (newer || change->removed || !s_concerns (change)) {
            continue;
        }
        count++;
        bool found = false;
        for (size_t k = 0; k < user.known_count; k++) {
            found |= user.known[k].path.bytes == change->path.bytes &&
                     memcmp (user.known[k].path.data, change->path.data, change->path.bytes) == 0;
        }
        ck_assert_msg (found, "seed %llu: a node of the state is missing at %llu",
                       (unsigned long long) world.seed, (unsigned long long) index);
    }
    // The root is in a state, and in no change.
    ck_assert_uint_le (user.known_count - count, user.options.path.bytes == 0);
}

// Nothing that concerns the watch was left out up to an index.
static void s_pass (uint64_t index)
{
    for (; user.next < world.changes_count && world.changes[user.next].index <= index;
         user.next++) {
        ck_assert_msg (!s_concerns (&world.changes[user.next]),
                       "seed %llu: a change of entry %llu was left out",
                       (unsigned long long) world.seed,
                       (unsigned long long) world.changes[user.next].index);
    }
}

static void s_skip_to (uint64_t index)
{
    for (user.next = 0; user.next < world.changes_count && world.changes[user.next].index <= index;
         user.next++) {
    }
}

static void s_take_changes (const dt_watch_event_t *event)
{
    bool exact = !user.in_state && !user.options.latest;
    dt_iterator_t changes = event->changes;
    uint32_t count = 0;
    if (exact) {
        s_pass (event->index - 1);
        ck_assert_uint_gt (event->index, user.last);
    }
    for (dt_watch_change_t change; dt_watch_change_next (&changes, &change); count++) {
        if (event->kind == DT_WATCH_CHANGES && exact) {
            while (user.next < world.changes_count && !s_concerns (&world.changes[user.next])) {
                user.next++;
            }
            ck_assert_uint_lt (user.next, world.changes_count);
            const s_change_t *wanted = &world.changes[user.next++];
            ck_assert_uint_eq (wanted->index, event->index);
            ck_assert_int_eq (wanted->removed, change.removed);
            bool moved = wanted->created && !change.created;
            ck_assert (change.removed || wanted->created == change.created ||
                       (moved && !(user.options.filters & DT_WATCH_PREVIOUS)));
            ck_assert_uint_eq (wanted->path.bytes, change.path.bytes);
            ck_assert (memcmp (wanted->path.data, change.path.data, change.path.bytes) == 0);
            s_compare_node (&wanted->after, change.has_node, &change.node);
            if (user.options.filters & DT_WATCH_PREVIOUS) {
                s_compare_node (&wanted->before, change.has_previous, &change.previous);
            }
        }
        s_learn (&change);
        given++;
    }
    ck_assert (!changes.malformed);
    ck_assert_uint_eq (count, event->count);
    if (exact) {
        s_pass (event->index); // the entry came whole
    }
}

static void s_connect_elsewhere (void)
{
    world.at = (world.at + 1) % NODES;
    world.route++;
    s_line_clear (&world.there);
    s_line_clear (&world.back);
}

// A new stream takes the place of the old one.
static void s_replace (bool initial, uint64_t after_index)
{
    dt_watch_options_t options = user.options;
    options.initial = initial;
    options.resume = !initial;
    options.after_index = after_index;
    client_watch_state_deinit (&user.state);
    client_watch_state_init (&user.state, &options, world.seed);
    s_connect_elsewhere ();
}

static void s_heard (const dt_watch_event_t *event)
{
    switch (event->kind) {
    case DT_WATCH_READY:
        if (!user.ready && !user.options.initial && !user.options.resume) {
            s_skip_to (event->index);
            user.last = event->index;
        }
        user.ready = true;
        break;
    case DT_WATCH_CHANGES:
    case DT_WATCH_STATE:
        s_take_changes (event);
        break;
    case DT_WATCH_STATE_BEGIN:
        s_forget ();
        user.in_state = true;
        anews++;
        break;
    case DT_WATCH_STATE_END:
        ck_assert (user.in_state);
        if (!(user.options.filters & (DT_WATCH_NO_PUTS | DT_WATCH_NO_REMOVES))) {
            s_compare_state (event->index);
        }
        user.in_state = false;
        user.whole = true;
        s_skip_to (event->index);
        states++;
        break;
    case DT_WATCH_PROGRESS:
        ck_assert_uint_gt (event->index, user.last);
        break;
    case DT_WATCH_AWAY:
        ck_assert_int_ne (event->code, 0);
        aways++;
        break;
    case DT_WATCH_GAP:
        ck_assert_uint_ge (event->index, user.last);
        ck_assert_uint_gt (event->oldest_index, event->index);
        s_replace (true, 0);
        gaps++;
        return;
    case DT_WATCH_ENDED:
        ck_abort_msg ("it ended with code %d", event->code);
    }
    if (!user.in_state && !user.options.latest && event->kind != DT_WATCH_READY) {
        s_pass (event->index);
    }
    user.last = user.in_state ? 0 : event->index > user.last ? event->index : user.last;
}

// Another program goes on where this one was.
static void s_move_on (void)
{
    if (user.state.taken == 0 || user.in_state) {
        return;
    }
    ck_assert_uint_ge (user.state.taken, user.last);
    s_replace (false, user.state.taken);
}

static void s_use (unsigned pace)
{
    dt_watch_event_t event;
    if (!s_chance (pace)) {
        return;
    }
    for (uint64_t i = dt_random_below (&world.random, 100); i > 0; i--) {
        if (!client_watch_state_take (&user.state, &event)) {
            if (s_chance (100)) {
                s_move_on ();
            }
            return;
        }
        s_heard (&event);
    }
}

// --- what client_watch_io.c does -----------------------------------------------------------------

static void s_carry (void)
{
    s_message_t *message;
    while ((message = s_line_pop (&world.there))) {
        s_answer (&world.nodes[world.at], message);
        dt_buffer_deinit (&message->body);
    }
    while ((message = s_line_pop (&world.back))) {
        dt_result_t reply = {.code = message->code,
                             .index = message->index,
                             .body = dt_bytes (message->body.data, message->body.bytes)};
        client_watch_state_reply (&user.state, world.now_ms, NODES, message->send, &reply);
        dt_buffer_deinit (&message->body);
    }
}

static void s_drive (void)
{
    if (!client_watch_state_is_served (&user.state) && user.state.stream) {
        user.state.stream = 0;
        s_connect_elsewhere ();
    }
    client_watch_send_t send;
    while ((send = client_watch_state_next (&user.state, world.now_ms, true))) {
        s_message_t *message = s_line_push (&world.there);
        message->send = send;
        client_watch_state_write (&user.state, send, &message->body);
    }
    ck_assert_int_gt (client_watch_state_due (&user.state), world.now_ms);
    client_watch_state_check (&user.state);
}

static dt_watch_options_t s_options (void)
{
    static const char *const paths[] = {"", "a", "b", "a.b"};
    bool filtered = s_chance (3);
    return (dt_watch_options_t){
        .path = dt_text (paths[dt_random_below (&world.random, 4)]),
        .depth = (dt_watch_depth_t) dt_random_below (&world.random, 3),
        .latest = s_chance (4),
        .initial = s_chance (2),
        .filters = (uint32_t) dt_random_below (&world.random, filtered ? 16 : 1),
        .progress = s_chance (2),
        .window_bytes = 4096 + (uint32_t) dt_random_below (&world.random, 20000),
        .stale_ms = 3000,
    };
}

static void s_run (uint64_t seed)
{
    memset (&world, 0, sizeof world);
    memset (&user, 0, sizeof user);
    world.seed = seed;
    world.now_ms = 1000;
    dt_random_init (&world.random, seed);
    dtkv_store_options_t options = {
        .limits = kv_program_limits (), .hash_seed = seed, .history_bytes_max = 256 << 20};
    world.truth = dtkv_store_new (&options);
    for (int i = 0; i < NODES; i++) {
        s_start_node (&world.nodes[i]);
    }
    kv_program_t program;
    kv_model_t *model = kv_model_new (&options.limits);
    kv_program_init (&program, seed, model);
    program.names = 3;
    user.options = s_options ();
    if (seed > 60) { // Most entries with several changes are larger than this.
        user.options.window_bytes = 16 + user.options.window_bytes % 100;
    }
    client_watch_state_init (&user.state, &user.options, seed);
    unsigned pace = s_chance (4) ? 60 : 3;
    while (world.log_count < ENTRIES) {
        world.now_ms += (int64_t) dt_random_below (&world.random, s_chance (50) ? 2000 : 10);
        if (s_chance (2)) {
            s_append (&program);
        }
        s_run_nodes ();
        s_break_something ();
        s_carry ();
        s_drive ();
        s_use (pace);
    }
    // Nothing breaks any more: everything comes.
    for (int i = 0; i < NODES; i++) {
        world.nodes[i].cut = false;
    }
    uint64_t end = world.log[ENTRIES - 1].index;
    for (int i = 0; i < 100000 && (user.state.taken < end || user.in_state); i++) {
        world.now_ms += 5;
        s_run_nodes ();
        s_carry ();
        s_drive ();
        s_use (1);
    }
    ck_assert_msg (user.state.taken == end, "seed %llu: stuck at %llu", (unsigned long long) seed,
                   (unsigned long long) user.state.taken);
    if (!user.options.latest) {
        s_pass (end);
    }
    if (user.whole && !(user.options.filters & (DT_WATCH_NO_PUTS | DT_WATCH_NO_REMOVES))) {
        s_compare_state (end);
    }
    // End.
    kv_program_deinit (&program);
    kv_model_destroy (&model);
    client_watch_state_deinit (&user.state);
    s_forget ();
    s_line_clear (&world.there);
    s_line_clear (&world.back);
    for (int i = 0; i < NODES; i++) {
        s_stop_node (&world.nodes[i]);
    }
    dtkv_store_destroy (&world.truth);
    for (size_t i = 0; i < world.changes_count; i++) {
        free ((void *) world.changes[i].path.data);
        dt_buffer_deinit (&world.changes[i].before);
        dt_buffer_deinit (&world.changes[i].after);
    }
    free (world.changes);
    for (size_t i = 0; i < world.log_count; i++) {
        if (world.log[i].payload_bytes) {
            free ((void *) world.log[i].payload);
        }
    }
}

START_TEST (nothing_is_lost_and_nothing_comes_twice_whatever_breaks)
{
    for (uint64_t seed = 1; seed <= 90; seed++) {
        s_run (seed);
    }
    ck_assert_uint_gt (given, 5000);
    ck_assert_uint_gt (aways, 100);
    ck_assert_uint_gt (states, 20);
    ck_assert_uint_gt (anews, states);
    ck_assert_uint_gt (gaps, 0);
    ck_assert_uint_gt (lost, 50);
    ck_assert_uint_gt (pieces, 50);
}
END_TEST

int main (void)
{
    const TTest *const tests[] = {
        nothing_is_lost_and_nothing_comes_twice_whatever_breaks,
    };
    return fixture_run ("client_watch_state", tests, sizeof tests / sizeof tests[0]);
}
