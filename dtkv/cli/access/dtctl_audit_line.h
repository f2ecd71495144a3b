// dtctl_audit_line - the lines of an audit file, and which of them answer a question. Pure.
//
// Their form stands in dtkv/core/ops/dtkv_audit.h and dtkv_act.h. Texts are kept as they stand in the
// line, since most lines are only compared.

#ifndef DTCTL_AUDIT_LINE_H
#define DTCTL_AUDIT_LINE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "base/dt_calendar.h"
#include "dtkv/client/dt_client_types.h"

typedef struct {
    const char *time; // DT_CALENDAR_BYTES letters
    uint64_t group;
    uint64_t index;
    uint64_t entry; // The position in the log, which is below the index once that has jumped.
    uint64_t missing_from; // 0: none is missing. Else the line has nothing but the above
    uint64_t principal;
    uint64_t session;
    uint64_t repeats; // the entry that first carried it out; 0: this one
    uint64_t code;
    dt_bytes_t name; // of the principal; no bytes: none is known
    dt_bytes_t operation;
    dt_bytes_t paths;      // what is left of the lists: read them by dtctl_audit_next
    dt_bytes_t operations; // "
    dt_bytes_t codes;      // "
    bool is_act;           // it is the line of an administrative act; index 0: it was not an entry
    dt_bytes_t key;        // of an act: first digits of the client key; no bytes: there was none
    dt_bytes_t details;    // of an act
    dt_bytes_t message;    // of a patch; no bytes: it has none
} dtctl_audit_line_t;

// A path of a line, and what was done there.
typedef struct {
    dt_bytes_t path; // text, as it stands in the line
    dt_bytes_t operation;
    dt_bytes_t request; // of which that was a part: a transaction; else the same
    uint64_t code;
} dtctl_audit_deed_t;

// What is asked for. Zeroed: everything.
typedef struct {
    char since[DT_CALENDAR_BYTES]; // a moment, or its first letters
    char until[DT_CALENDAR_BYTES]; // "; a line whose time begins so still counts
    size_t since_bytes;
    size_t until_bytes;
    bool of_group;
    uint64_t group;
    bool by_number;
    uint64_t number;       // of the principal
    dt_buffer_t name;      // or its name, as lines have it
    dt_buffer_t path;      // subtree, as lines have it; empty: all
    const char *operation; // borrowed; NULL: any
} dtctl_audit_question_t;

// Read a line without its newline. False: it is about neither an entry nor an act, or not whole.
bool dtctl_audit_line_read (dtctl_audit_line_t *self, const char *text, size_t bytes);

// Lines of version 0.2.0 hold layout controls (base/dt_escape.h) as they are. Append such a line in
// today's form, so that it compares equal. False, and nothing is appended: it has none.
bool dtctl_audit_line_update (const char *text, size_t bytes, dt_buffer_t *out);

// Read the next path. False: there is none; what was done is told all the same.
bool dtctl_audit_next (dtctl_audit_line_t *self, dtctl_audit_deed_t *deed);

// Append the bytes that a text stands for.
void dtctl_audit_text (dt_bytes_t text, dt_buffer_t *out);

void dtctl_audit_question_deinit (dtctl_audit_question_t *self);

// Ask for a subtree, or who did it: a name, or a number.
void dtctl_audit_ask_path (dtctl_audit_question_t *self, const void *path, size_t bytes);
void dtctl_audit_ask_who (dtctl_audit_question_t *self, const char *who);

// Read a moment or its beginning: 2026-01, 2026-01-31, 2026-01-31T23:59, with a blank for the T and
// without the Z, too. The length of what was written to `moment`; 0: it is none.
size_t dtctl_audit_moment (const char *text, char moment[DT_CALENDAR_BYTES]);

// Is a line (or any other) of the time that is asked for? As cheaply as can be.
bool dtctl_audit_in_time (const dtctl_audit_question_t *self, const char *text, size_t bytes);

// Does the line as a whole answer the question, and does what was done at one of its paths? The
// removal of a directory is also about all that was below it.
bool dtctl_audit_is_wanted (const dtctl_audit_question_t *self, const dtctl_audit_line_t *line);
bool dtctl_audit_concerns (const dtctl_audit_question_t *self, const dtctl_audit_deed_t *deed);

#endif // DTCTL_AUDIT_LINE_H
