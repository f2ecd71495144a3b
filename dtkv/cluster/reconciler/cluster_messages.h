// cluster_messages - what the cluster actors of different nodes say to each other. Pure.
//
//     message      body                                      reply
//     GREET        [ stamp, wants-copy, introduction,        welcome
//                    wants-offer ]
//     POLL         [ stamp, term, boot-id, since, is-fresh,  [ stamp, report, token, rules,
//                    base, news, wants-proof,                  confirms-rules ]
//                    are-rules-current ]
//     INTRODUCE    [ is-trusted, introduction ]              none
//     FORWARD      [ asked-by, operation, body, created-ms ] that of the operation
//     PROVE        [ token ]                                 none
//     OFFER        the sender's copy (cluster_wire.h)        none
//     DISMISS      that of GREET, with only the stamp        none
//
//     stamp        [ generation, founding-id, created-ms, version ]
//     welcome      [ directory-id, takes-requests, stamp, reconciler, hosted-generation, copy,
//                    is-offer-lost ]
//
// `introduction` and `report` (cluster_report.h), `copy` (cluster_wire.h), `news`, `rules` and
// `body` are bins, which may be empty. Later versions may append elements to any array.

#ifndef CLUSTER_MESSAGES_H
#define CLUSTER_MESSAGES_H

#include "dtkv/cluster/catalog/cluster_wire.h"
#include "dtkv/cluster/reconciler/cluster_trust.h"
#include "transport/protocol/msgpack_codec.h"

typedef enum {
    CLUSTER_GREET = 1,     // From any node to any other, to find the catalog and the reconciler.
    CLUSTER_POLL = 2,      // From the reconciler. It updates the copy and fetches the report.
    CLUSTER_INTRODUCE = 3, // To the reconciler, about a node that has greeted the sender.
    CLUSTER_FORWARD = 4,   // To the reconciler, with the request of a client.

    // To the reconciler. Only the sender of a call proves its node key, and the sender of a reply
    // does not. So a node sends a secret token in a call, and repeats it in its replies to polls.
    CLUSTER_PROVE = 5,

    CLUSTER_QUOTAS = 6, // Between the leaders of groups: see quota_sync_internal.h.

    // To a node whose greeting has asked for it. For the same reason, a node that knows the node key
    // of another one takes that node's copy only from a call.
    CLUSTER_OFFER = 7,

    // To a removed node that has introduced itself. A reply would not prove the sender's node key.
    CLUSTER_DISMISS = 8,

    CLUSTER_MOVE_STEP =
        9, // To the leader of a group, with a step of a subtree's move (dtkv_step.h).

    CLUSTER_HOME = 10, // To the leader of a group: see home_internal.h.

    CLUSTER_CROSS = 11, // To the leader of a group, or to a coordinator: see cross_links.c.
} cluster_message_t;

typedef struct {
    cluster_stamp_t stamp; // Of the sender's copy.
    bool wants_copy;       // If the receiver's copy supersedes it.
    msgpack_slice_t introduction;
    bool wants_offer; // The copy must come in an OFFER, before the welcome.
} cluster_greeting_t;

typedef struct {
    uint64_t directory_id;
    bool takes_requests;        // It trusts the greeter, and has finished starting.
    cluster_stamp_t stamp;      // Of its copy.
    uint32_t reconciler;        // The one that it hears from; 0 if there is none.
    uint32_t hosted_generation; // The highest of which it has a replica; 0 if there is none.
    msgpack_slice_t copy;       // Only a trusted greeter gets it.
    bool is_offer_lost;         // It has sent the OFFER that was wanted, and got no answer.
} cluster_welcome_t;

typedef struct {
    cluster_stamp_t stamp; // Of the reconciler's catalog.
    uint64_t term;         // Its term in the catalog group.
    uint64_t boot_id;      // These two name the report that the reconciler has from the receiver.
    uint64_t since;
    bool is_fresh;        // The receiver must look at its replicas again before it answers.
    uint64_t base;        // The version that `news` applies to. With 0, `news` is a whole catalog.
    msgpack_slice_t news; // Otherwise it is a run of records; see cluster_news_add.
    bool wants_proof;     // The receiver must send PROVE before it answers.
    bool are_rules_current; // The rules group's leader has lately confirmed the catalog's rules.
} cluster_poll_t;

typedef struct {
    cluster_stamp_t stamp;  // Of the node's copy, after the poll.
    msgpack_slice_t report; // Empty if the node follows another catalog or a later reconciler.
    uint64_t token;         // As in PROVE.
    msgpack_slice_t rules;  // Access rules that the copy lacks (dtkv_rules.h); usually empty.
    bool confirms_rules;    // The node leads the rules group, and the copy has its newest rules.
} cluster_polled_t;

typedef struct {
    bool is_trusted; // The sender trusts the node that it introduces.
    msgpack_slice_t introduction;
} cluster_introduce_t;

typedef struct {
    char asked_by[CLUSTER_NAME_BYTES];
    uint32_t operation;
    msgpack_slice_t body;
    uint64_t created_ms; // Of the sender's copy. All generations of one catalog have the same.
} cluster_forward_t;

// Write or read a whole message. They return 0, or DT_ERR_MALFORMED from a reader.
int cluster_greeting_codec (msgpack_codec_t codec, cluster_greeting_t *self);
int cluster_welcome_codec (msgpack_codec_t codec, cluster_welcome_t *self);
int cluster_poll_codec (msgpack_codec_t codec, cluster_poll_t *self);
int cluster_polled_codec (msgpack_codec_t codec, cluster_polled_t *self);
int cluster_introduce_codec (msgpack_codec_t codec, cluster_introduce_t *self);
int cluster_forward_codec (msgpack_codec_t codec, cluster_forward_t *self);

// A record of cluster_wire_diff. `value.data` is NULL if the record was removed.
typedef struct {
    char name[CLUSTER_NAME_BYTES];
    msgpack_slice_t value;
} cluster_record_t;

// Append a record to the dt_buffer_t `news`, as a name followed by a bin or nil. Runs of records can
// be concatenated. This is a cluster_record_fn.
void cluster_news_add (void *news, const char *name, const void *value, size_t bytes);

// Read the next record. False at the end, and if the cursor has failed.
bool cluster_news_next (msgpack_cursor_t *cursor, cluster_record_t *record);

// Apply a run of records. On failure, some of them may have been applied.
int cluster_news_apply (cluster_catalog_t *catalog, msgpack_slice_t news);

// Apply the body of cluster_set. Returns 0, or DT_ERR_MALFORMED or DT_ERR_BAD_CHANGE with a reason in
// `why`. On failure, the settings are unchanged.
int cluster_settings_apply (cluster_settings_t *self, msgpack_slice_t body,
                            char why[CLUSTER_TEXT_BYTES]);

// The group that the body of a cluster_set asks to abandon; 0 if it is not such a request.
uint32_t cluster_abandon_read (msgpack_slice_t body);

#endif // CLUSTER_MESSAGES_H
