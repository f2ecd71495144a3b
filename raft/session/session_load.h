// session_load - reads the sessions of a snapshot stream (dtkv_record.c) into a table. Pure.

#ifndef SESSION_LOAD_H
#define SESSION_LOAD_H

#include "raft/session/dtkv_record.h"

typedef struct {
    dtkv_sessions_t *sessions;   // Borrowed.
    const dtkv_header_t *header; // Borrowed.
    bool is_checking;            // Replies are freed once they count in the digest.
    dtkv_session_t *session;     // The one that was read last.
    uint64_t seq;                // Of its last reply.
    uint32_t replies_left;       // The next records are these replies of it.
    uint64_t count;              // Of the sessions so far.
} session_load_t;

// Read the next session or reply. Returns the bytes taken, 0 if more are needed, or DT_ERR_CORRUPT.
int64_t session_load_take (session_load_t *self, const uint8_t *data, size_t bytes);

#endif // SESSION_LOAD_H
