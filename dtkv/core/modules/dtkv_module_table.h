// dtkv_module_table - the modules of the store. Nothing is registered at run time.
//
// The module NAME has the folder NAME, the row dtkv_NAME_module (dtkv_module.h), and the state
// `struct dtkv_NAME *NAME` in the tree. Add a new one at the end of both lists.

#ifndef DTKV_MODULE_TABLE_H
#define DTKV_MODULE_TABLE_H

// The order for entries, and for all else that does not name the other list. It decides results, so it is
// FROZEN: topics append their messages before a move notes what has changed, and versions record what
// both have done.
#define DTKV_ENTRY_ORDER(X, ...)                                                                   \
    X (quotas, __VA_ARGS__)                                                                        \
    X (tracks, __VA_ARGS__)                                                                        \
    X (cross, __VA_ARGS__)                                                                         \
    X (topics, __VA_ARGS__)                                                                        \
    X (migration, __VA_ARGS__)                                                                     \
    X (versions, __VA_ARGS__)

// The order in snapshots and in the pages of a move. It is a part of those formats, so it is FROZEN too.
#define DTKV_SAVING_ORDER(X, ...)                                                                  \
    X (quotas, __VA_ARGS__)                                                                        \
    X (tracks, __VA_ARGS__)                                                                        \
    X (cross, __VA_ARGS__)                                                                         \
    X (versions, __VA_ARGS__)                                                                      \
    X (topics, __VA_ARGS__)                                                                        \
    X (migration, __VA_ARGS__)

// The first byte of a module's records, in snapshots and in pages. The store has 1 to 3 (dtkv_record.h).
// The numbers are stored, so add new ones at the end.
enum {
    DTKV_RECORD_TOPIC = 4,
    DTKV_RECORD_QUEUE,
    DTKV_RECORD_JOB,
    DTKV_RECORD_ROW,   // Of versions. It is the last kind that version 10 has.
    DTKV_RECORD_TEAMS, // The store's own, after those of all modules (dtkv_teams_stream.h).
};

#define DTKV_MODULE_ID(name, ...)    DTKV_MODULE_##name,
#define DTKV_MODULE_STATE(name, ...) struct dtkv_##name *name; // NOLINT(bugprone-macro-parentheses)

typedef enum { DTKV_ENTRY_ORDER (DTKV_MODULE_ID, ) DTKV_MODULES } dtkv_module_id_t;

#endif // DTKV_MODULE_TABLE_H
