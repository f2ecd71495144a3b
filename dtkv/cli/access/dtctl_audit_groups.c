#include "dtkv/cli/access/dtctl_audit_groups.h"

#include <string.h>

#include "raft/session/dtkv_path.h"

enum { FIRST_GROUP = 1, AFTER_TIME = sizeof "{\"time\":\"" - 1 + DT_CALENDAR_BYTES };

typedef struct {
    uint64_t id;
    bool is_hosted;  // The files have lines of it, and no removal of its replica after them.
    bool has_path;   // The path, or a part of it, is in this group.
    bool lacks_part; // The path has been in it while it was not hosted.
} s_group_t;

void dtctl_audit_groups_deinit (dtctl_audit_groups_t *self)
{
    dt_buffer_deinit (&self->items);
}

// Find or add a group. The pointer is valid until the next call.
static s_group_t *s_group (dtctl_audit_groups_t *self, uint64_t id)
{
    const size_t count = self->items.bytes / sizeof (s_group_t);
    s_group_t *groups = (s_group_t *) self->items.data;
    size_t low = 0;
    for (size_t high = count; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (groups[middle].id < id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    if (low == count || groups[low].id != id) {
        const s_group_t added = {.id = id};
        dt_buffer_append (&self->items, &added, sizeof added);
        groups = (s_group_t *) self->items.data;
        memmove (groups + low + 1, groups + low, (count - low) * sizeof *groups);
        groups[low] = added;
    }
    return groups + low;
}

static bool s_begins (const char *text, const char *end, const char *with)
{
    return (size_t) (end - text) >= strlen (with) && memcmp (text, with, strlen (with)) == 0;
}

static uint64_t s_number (const char *at, const char *end)
{
    uint64_t number = 0;
    for (; at < end && *at >= '0' && *at <= '9' && number <= UINT32_MAX; at++) {
        number = number * 10 + (uint64_t) (*at - '0');
    }
    return number;
}

static bool s_is (const dtctl_audit_line_t *line, const char *act)
{
    return line->operation.bytes == strlen (act) &&
           memcmp (line->operation.data, act, line->operation.bytes) == 0;
}

// For the details "path P<mark>N", return N if P is at, above or below the question's path; else 0.
static uint64_t s_target (const dtctl_audit_line_t *line, const dtctl_audit_question_t *question,
                          const char *mark)
{
    if (line->details.bytes == 0) {
        return 0;
    }
    const char *text = line->details.data, *end = text + line->details.bytes;
    if (!s_begins (text, end, "path ") || s_begins (text, end, "path @")) {
        return 0; // A move that only waits in line has a path below @line.
    }
    const char *path = text + strlen ("path "), *at = end;
    while (at > path && !s_begins (at, end, mark)) {
        at--;
    }
    const size_t bytes = (size_t) (at - path);
    const dt_buffer_t *asked = &question->path;
    const uint8_t *named = (const uint8_t *) path;
    const bool is_related = dtkv_path_is_below (named, bytes, asked->data, asked->bytes) ||
                            dtkv_path_is_below (asked->data, asked->bytes, named, bytes);
    return bytes > 0 && is_related ? s_number (at + strlen (mark), end) : 0;
}

static void s_see_act (dtctl_audit_groups_t *self, const dtctl_audit_question_t *question,
                       const dtctl_audit_line_t *line)
{
    if (s_is (line, "group_remove")) {
        s_group (self, line->group)->is_hosted = false;
        return;
    }
    const bool is_move = s_is (line, "subtree_move"), is_unmount = s_is (line, "unmount");
    const uint64_t target = is_move || is_unmount || s_is (line, "mount")
                                ? s_target (line, question, is_move ? ", to group " : ", group ")
                                : 0;
    if (target == 0 || target == line->group) {
        return;
    }
    if (is_move || is_unmount) {
        s_group_t *former = s_group (self, is_move ? line->group : target);
        former->lacks_part |= is_unmount && !former->is_hosted;
        former->has_path = false;
    }
    if (!is_unmount) {
        s_group (self, target)->has_path = true;
    }
}

void dtctl_audit_groups_see (dtctl_audit_groups_t *self, const dtctl_audit_question_t *question,
                             const char *text, size_t bytes)
{
    static const char entry[] = "\",\"group\":";
    const char *end = text + bytes, *rest = bytes > AFTER_TIME ? text + AFTER_TIME : end;
    if (s_begins (rest, end, entry)) {
        s_group (self, s_number (rest + strlen (entry), end))->is_hosted = true;
    } else if (s_begins (text, end, "{\"audit\":")) { // It ends with [[GROUP,ENTRY],...].
        for (const char *at = text; (at = memchr (at, '[', (size_t) (end - at))); at++) {
            const size_t known = self->items.bytes;
            s_group_t *group = s_group (self, s_number (at + 1, end));
            group->is_hosted |= self->items.bytes > known; // It also lists groups that have left.
        }
    } else {
        dtctl_audit_question_t until = *question;
        until.since_bytes = 0;
        dtctl_audit_line_t line;
        if (dtctl_audit_in_time (&until, text, bytes) &&
            dtctl_audit_line_read (&line, text, bytes) && line.is_act && line.code == 0) {
            s_see_act (self, question, &line);
        }
    }
}

uint64_t dtctl_audit_groups_missing (dtctl_audit_groups_t *self,
                                     const dtctl_audit_question_t *question, uint64_t after)
{
    const uint64_t named = question->of_group ? question->group : FIRST_GROUP;
    const s_group_t *groups = (const s_group_t *) self->items.data;
    if (self->items.bytes == 0 || (self->items.bytes == sizeof *groups && groups->id == 0)) {
        return 0; // The node has not recorded anything yet.
    }
    (void) s_group (self, named);
    groups = (const s_group_t *) self->items.data;
    for (size_t i = 0; i < self->items.bytes / sizeof *groups; i++) {
        const s_group_t *group = &groups[i];
        const bool lacks_path = group->lacks_part || (group->has_path && !group->is_hosted);
        if (group->id > after &&
            ((group->id == named && !group->is_hosted) || (!question->of_group && lacks_path))) {
            return group->id;
        }
    }
    return 0;
}
