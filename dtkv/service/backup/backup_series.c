#include "dtkv/service/backup/backup_series.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>

#include "base/dt_env_muted.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_moment_posix.h"
#include "dtkv/service/backup/backup_dir.h"

// --- reading the directory -----------------------------------------------------------------------

static void s_add (backup_series_t *self, const char *name)
{
    dt_buffer_t path = {0};
    dt_buffer_printf (&path, "%s%s%s%c", self->path, *name ? "/" : "", name, 0);
    self->items = dt_realloc (self->items, (self->count + 1) * sizeof *self->items);
    backup_series_item_t *item = &self->items[self->count++];
    *item = (backup_series_item_t){.path = (char *) path.data};
    (void) backup_store_parse_name (name, &item->name);
}

static int s_take_name (void *context, const char *file, const backup_name_t *name)
{
    (void) name;
    backup_series_t *self = context;
    if (!backup_store_parse_name (file, &(backup_store_name_t){0})) {
        return 0;
    }
    s_add (self, file);
    if (!backup_dir_is_managed (self->items[self->count - 1].path)) {
        free (self->items[--self->count].path); // Retention leaves a directory with other files.
    }
    return 0;
}

static void s_list (backup_series_t *self, const char *path)
{
    *self = (backup_series_t){.path = path};
    if (!backup_dir_is_managed (path)) {
        (void) backup_dir_each (path, s_take_name, self);
    }
}

static void s_inspect (backup_series_item_t *item, const dt_env_t *env)
{
    backup_dir_t dir;
    backup_manifest_t manifest = {0};
    backup_why_t why = {"its directory cannot be read"};
    int rc = backup_dir_open (&dir, item->path, env);
    rc = rc ? rc : backup_dir_read_manifest (&dir, &manifest, &why);
    backup_dir_close (&dir);
    if (rc != 0) {
        item->rc =
            backup_why (&item->fault, rc, "%s/" BACKUP_MANIFEST_NAME ": %s", item->path, why.text);
        return;
    }
    backup_log_t log;
    backup_log_open (&log, item->path, &manifest);
    backup_log_list_spans (&log, &item->spans);
    item->cluster_id = manifest.cluster_id;
    item->finished_ms = manifest.finished_ms;
    item->is_empty = manifest.is_empty;
    item->rc = log.rc;
    item->fault = log.fault;
    backup_log_close (&log);
    backup_manifest_deinit (&manifest);
}

bool backup_series_is (const char *path)
{
    backup_series_t series;
    s_list (&series, path);
    const bool is = series.count > 0;
    backup_series_close (&series);
    return is;
}

void backup_series_open (backup_series_t *self, const char *path, const dt_env_t *env)
{
    s_list (self, path);
    if (self->count == 0) {
        s_add (self, "");
    }
    dt_env_t muted;
    dt_env_muted_init (&muted, env);
    for (size_t i = 0; i < self->count; i++) {
        s_inspect (&self->items[i], &muted);
    }
}

void backup_series_close (backup_series_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        free (self->items[i].path);
        dt_buffer_deinit (&self->items[i].spans);
    }
    free (self->items);
    *self = (backup_series_t){0};
}

// --- spans ---------------------------------------------------------------------------------------

static backup_span_t *s_spans (const dt_buffer_t *spans, size_t *count)
{
    *count = spans->bytes / sizeof (backup_span_t);
    return (backup_span_t *) (void *) spans->data;
}

static int s_compare_spans (const void *one, const void *other)
{
    const backup_span_t *a = one, *b = other;
    return (a->from_ms > b->from_ms) - (a->from_ms < b->from_ms);
}

void backup_series_list_spans (const backup_series_t *self, dt_buffer_t *spans)
{
    for (size_t i = 0; i < self->count; i++) {
        dt_buffer_append (spans, self->items[i].spans.data, self->items[i].spans.bytes);
    }
    size_t count, joined = 0;
    backup_span_t *list = s_spans (spans, &count);
    if (count > 0) {
        qsort (list, count, sizeof *list, s_compare_spans);
    }
    for (size_t i = 0; i < count; i++) {
        if (joined > 0 && list[i].from_ms <= list[joined - 1].to_ms + 1) {
            list[joined - 1].to_ms = MAX (list[joined - 1].to_ms, list[i].to_ms);
        } else {
            list[joined++] = list[i];
        }
    }
    spans->bytes = joined * sizeof *list;
}

static bool s_covers (const backup_series_item_t *item, uint64_t time_ms)
{
    size_t count;
    const backup_span_t *list = s_spans (&item->spans, &count);
    bool covers = false;
    for (size_t i = 0; i < count; i++) {
        covers |= list[i].from_ms <= time_ms && time_ms <= list[i].to_ms;
    }
    return covers;
}

static uint64_t s_reach_ms (const backup_series_item_t *item)
{
    size_t count;
    const backup_span_t *list = s_spans (&item->spans, &count);
    return count > 0 ? list[count - 1].to_ms : 0;
}

void backup_series_warn_of_log (const char *path, const dt_env_t *env)
{
    backup_series_t series;
    backup_series_open (&series, path, env);
    if (s_reach_ms (series.items) > series.items->finished_ms) {
        char time[DT_MOMENT_TEXT_BYTES];
        dt_moment_write (s_reach_ms (series.items), time);
        dt_log_warn (env, BACKUP_LOG_PART,
                     "this restores only the backup %s, without the log that was shipped after "
                     "it. To include that log, run the same command with --until %s",
                     path, time);
    }
    backup_series_close (&series);
}

// --- choosing ------------------------------------------------------------------------------------

// The last backup that the same node has taken.
static const backup_series_item_t *s_last_of_owner (const backup_series_t *self,
                                                    const backup_series_item_t *item)
{
    for (size_t i = 0; i < self->count; i++) {
        const backup_series_item_t *other = &self->items[i];
        if (strcmp (other->name.owner, item->name.owner) == 0 &&
            other->name.sequence > item->name.sequence) {
            item = other;
        }
    }
    return item;
}

static int s_refuse_latest (const backup_series_item_t *item, int rc, const char *cause,
                            const dt_env_t *env)
{
    char time[DT_MOMENT_TEXT_BYTES];
    dt_moment_write (s_reach_ms (item), time);
    dt_log_error (env, BACKUP_LOG_PART, "%s. Choose a moment, such as --until %s", cause, time);
    return rc;
}

// A node that has lost its disk, or was started by mistake, may have begun a new series of nothing.
static const backup_series_item_t *s_find_other_data (const backup_series_t *self,
                                                      const backup_series_item_t *latest)
{
    const backup_series_item_t *found = NULL;
    for (size_t i = 0; latest->is_empty && i < self->count; i++) {
        const backup_series_item_t *item = &self->items[i];
        if (!item->is_empty && s_reach_ms (item) > (found ? s_reach_ms (found) : 0)) {
            found = item;
        }
    }
    return found;
}

// A backup that seems younger than its successor was taken by a clock that was ahead.
static int s_find_latest (const backup_series_t *self, const dt_env_t *env,
                          const backup_series_item_t **item_p)
{
    const backup_series_item_t *latest = NULL, *faulty = NULL;
    for (size_t i = 0; i < self->count; i++) {
        const backup_series_item_t *item = &self->items[i], *last = s_last_of_owner (self, item);
        if ((last->finished_ms >= item->finished_ms || last->spans.bytes == 0) &&
            s_reach_ms (item) > (latest ? s_reach_ms (latest) : 0)) {
            latest = item;
        }
    }
    for (size_t i = 0; i < self->count; i++) {
        const backup_series_item_t *item = &self->items[i];
        const bool may_be_later = !latest || item == latest ||
                                  (item == s_last_of_owner (self, item) && item > latest) ||
                                  item == s_last_of_owner (self, latest);
        faulty = item->rc != 0 && may_be_later ? item : faulty;
    }
    if (!latest) {
        const backup_series_item_t *last = &self->items[self->count - 1];
        dt_log_error (env, BACKUP_LOG_PART, "%s",
                      last->rc ? last->fault.text : "no backup has a valid time");
        return last->rc ? last->rc : DT_ERR_CORRUPT;
    }
    const backup_series_item_t *other = s_find_other_data (self, latest);
    *item_p = latest;
    return faulty  ? s_refuse_latest (latest, faulty->rc, faulty->fault.text, env)
           : other ? s_refuse_latest (other, DT_ERR_INVALID,
                                      "the newest backup is of an empty cluster, but older ones "
                                      "have data",
                                      env)
                   : 0;
}

static int s_refuse_time (const backup_series_t *self, uint64_t time_ms, const dt_env_t *env)
{
    const backup_series_item_t *before = NULL;
    for (size_t i = 0; i < self->count; i++) {
        before = self->items[i].finished_ms <= time_ms ? &self->items[i] : before;
    }
    const int rc = before && before->rc ? before->rc : DT_ERR_INVALID;
    dt_buffer_t spans = {0}, text = {0};
    char time[DT_MOMENT_TEXT_BYTES];
    size_t count, next = 0;
    backup_series_list_spans (self, &spans);
    const backup_span_t *list = s_spans (&spans, &count);
    while (next < count && list[next].from_ms < time_ms) {
        next++;
    }
    dt_moment_write (time_ms, time);
    dt_buffer_printf (&text, "%s cannot restore %s", self->path, time);
    if (before && before->rc) {
        dt_buffer_printf (&text, ": %s", before->fault.text);
    }
    if (next > 0) {
        dt_moment_write (list[next - 1].to_ms, time);
        dt_buffer_printf (&text, ". The latest moment%s is --until %s",
                          next < count ? " before that" : "", time);
    }
    if (next < count) {
        dt_moment_write (list[next].from_ms, time);
        dt_buffer_printf (&text, ". The earliest moment%s is --until %s",
                          next > 0 ? " after it" : "", time);
    }
    dt_log_error (env, BACKUP_LOG_PART, "%.*s", (int) text.bytes, (const char *) text.data);
    dt_buffer_deinit (&spans);
    dt_buffer_deinit (&text);
    return rc;
}

int backup_series_choose (const backup_series_t *self, uint64_t *time_ms, const dt_env_t *env,
                          const backup_series_item_t **item_p)
{
    const backup_series_item_t *best = NULL;
    if (*time_ms == 0) {
        const int rc = s_find_latest (self, env, &best);
        if (rc != 0) {
            return rc;
        }
        *time_ms = s_reach_ms (best);
    }
    for (size_t i = 0; i < self->count; i++) {
        const backup_series_item_t *item = &self->items[i];
        if (!s_covers (item, *time_ms)) {
            continue;
        }
        if (best && best->cluster_id != item->cluster_id) {
            dt_log_error (env, BACKUP_LOG_PART,
                          "%s and %s are of different clusters at that moment; name one of them, "
                          "and give --until",
                          best->path, item->path);
            return DT_ERR_INVALID;
        }
        best = !best || item->finished_ms > best->finished_ms ? item : best;
    }
    *item_p = best;
    return best ? 0 : s_refuse_time (self, *time_ms, env);
}
