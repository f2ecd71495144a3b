#include "raft/engine/node_config.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_path_posix.h"
#include "base/dt_word.h"
#include "raft/engine/node_console.h"
#include "raft/engine/node_listen.h"
#include "raft/engine/node_members.h"
#include "raft/engine/node_value.h"
#include "raft/node/raft_lanes.h"
#include "transport/protocol/protocol_endpoint.h"
#include "transport/protocol/protocol_settings.h"

enum { VALUE_BYTES_MAX = 8192 };

#define S_NUMBER(type, field, ...) SET_##field,
enum { NODE_SETTINGS (S_NUMBER) SETTINGS };

_Static_assert((int) SETTINGS <= NODE_SETTINGS_MAX, "room for all");

const int node_settings_count = SETTINGS;

#define KIB UINT64_C (1024)
#define MIB (1024 * KIB)
#define CHOICES(...) ((const char *const[]){__VA_ARGS__, NULL})

#define S_ROW(type, field, name_, kind_, ...)                                                      \
    {.offset = offsetof (node_config_t, field),                                                    \
     .bytes = sizeof (type),                                                                       \
     .is_text = _Generic((type) 0, char *: true, default: false),                                  \
     .name = name_, KIND_##kind_, __VA_ARGS__},

static const node_setting_t s_settings[SETTINGS] = {NODE_SETTINGS (S_ROW)};

int node_complain (node_complaint_t *why, const char *format, ...)
{
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (why->text, sizeof why->text, format, arguments);
    va_end (arguments);
    return DT_ERR_USAGE;
}

// DATA_DIR, as the environment has it, is data-dir.
static char s_fold (char c)
{
    return c == '_' ? '-' : (char) tolower ((unsigned char) c);
}

int node_setting_find (const char *name, size_t bytes)
{
    for (int i = 0; i < SETTINGS; i++) {
        const char *known = s_settings[i].name;
        size_t same = 0;
        while (same < bytes && known[same] && s_fold (name[same]) == known[same]) {
            same++;
        }
        if (same == bytes && !known[same]) {
            return i;
        }
    }
    return -1;
}

const char *node_setting_near (const char *name, size_t bytes)
{
    const char *names[SETTINGS + 1] = {0};
    char folded[64] = "";
    for (int i = 0; i < SETTINGS; i++) {
        names[i] = s_settings[i].name;
    }
    for (size_t i = 0; i < bytes && i + 1 < sizeof folded; i++) {
        folded[i] = s_fold (name[i]);
    }
    return dt_word_nearest (folded, names);
}

bool node_setting_is_live (int at)
{
    return s_settings[at].is_live;
}

static int s_rank_plain (const char *value)
{
    const char *const *choices = s_settings[SET_allow_plain].choices;
    int rank = 0;
    while (choices[rank] && strcmp (choices[rank], value) != 0) {
        rank++;
    }
    return rank;
}

// No request over the network may reopen a node to unencrypted connections.
int node_setting_check_change (int at, const char *running, const char *wanted,
                               node_complaint_t *why)
{
    if (at != SET_allow_plain || s_rank_plain (wanted) <= s_rank_plain (running)) {
        return 0;
    }
    return node_complain (why,
                          "allow-plain cannot be changed from %s to %s at run time, because that "
                          "would allow more: change the configuration, then restart the node",
                          running, wanted);
}

// Two lists of members as one; NULL: they name the same nodes, or are none.
static char *s_join_members (const char *first, const char *second)
{
    raft_config_t *members = dt_zalloc (1, sizeof *members);
    size_t bytes = strlen (first) + strlen (second) + 2;
    char *both = dt_malloc (bytes);
    const char *at, *why;
    snprintf (both, bytes, "%s %s", first, second);
    if (node_members_parse (both, false, members, &at, &why) != 0) {
        free (both);
        both = NULL;
    }
    free (members);
    return both;
}

int node_setting_set (node_texts_t *texts, int at, const char *value, node_source_t source,
                      node_complaint_t *why)
{
    if (strlen (value) > VALUE_BYTES_MAX) {
        return node_complain (why, "%s: the value is longer than %d bytes", s_settings[at].name,
                              VALUE_BYTES_MAX);
    }
    char *before = texts->values[at];
    char *both = NULL;
    if (before && s_settings[at].kind == KIND_MEMBERS && texts->sources[at] == source) {
        both = s_join_members (before, value);
    }
    free (before);
    texts->values[at] = both ? both : dt_strdup (value);
    texts->sources[at] = source;
    return 0;
}

// --- values --------------------------------------------------------------------------------------

static int s_compare_ids (const void *a, const void *b)
{
    uint32_t one = *(const uint32_t *) a;
    uint32_t other = *(const uint32_t *) b;
    return (one > other) - (one < other);
}

static int s_check_groups (const node_config_t *self, node_complaint_t *why)
{
    size_t bytes = self->groups_count * sizeof self->groups[0];
    uint32_t *sorted = dt_memdup (self->groups, bytes);
    qsort (sorted, self->groups_count, sizeof sorted[0], s_compare_ids);
    int rc = 0;
    for (size_t i = 1; rc == 0 && i < self->groups_count; i++) {
        if (sorted[i] == sorted[i - 1]) {
            rc = node_complain (why, "groups: %u is listed twice", sorted[i]);
        }
    }
    free (sorted);
    return rc;
}

// Add one id, or those of a range like 1-1000.
static int s_parse_group (node_config_t *self, char *part, node_complaint_t *why)
{
    const node_setting_t *setting = &s_settings[SET_groups_text];
    static const char example[] = "1 or 1,2,3 or 1-100";
    uint64_t first = 0;
    uint64_t last = 0;
    char *rest = strchr (part, '-');
    if (rest) {
        *rest++ = 0;
    }
    int rc = node_value_number (setting, part, example, &first, why);
    if (rc == 0) {
        rc = node_value_number (setting, rest ? rest : part, example, &last, why);
    }
    if (rc == 0 && last < first) {
        rc = node_complain (why, "groups: the range %s-%s ends before it begins", part, rest);
    } else if (rc == 0 && last - first >= NODE_GROUPS_MAX - self->groups_count) {
        rc = node_complain (why, "groups: a node can host at most %d groups", NODE_GROUPS_MAX);
    }
    for (uint64_t id = first; rc == 0 && id <= last; id++) {
        self->groups[self->groups_count++] = (uint32_t) id;
    }
    return rc;
}

static int s_parse_groups (node_config_t *self, const char *text, node_complaint_t *why)
{
    if (strcasecmp (text, "none") == 0) {
        return 0;
    }
    char *copy = dt_strdup (text);
    char *place = copy;
    char *part;
    int rc = 0;
    while (rc == 0 && (part = strsep (&place, ", \t"))) {
        rc = *part ? s_parse_group (self, part, why) : 0;
    }
    free (copy);
    if (rc == 0 && self->groups_count == 0) {
        rc = node_complain (
            why, "groups: '%s' lists no group; write `none` to start without groups", text);
    }
    return rc == 0 ? s_check_groups (self, why) : rc;
}

static int s_add_members (node_config_t *self, const node_texts_t *texts, int at,
                          node_complaint_t *why)
{
    const char *place = NULL;
    const char *reason = NULL;
    int rc =
        node_members_parse (texts->values[at], at == SET_observers_text, self->members, &place, &reason);
    return rc == 0 ? 0 : node_complain (why, "%s: '%.60s': %s", s_settings[at].name, place, reason);
}

// Whether other nodes and clients can be told to go there.
static bool s_is_address (const char *endpoint)
{
    size_t bytes = strlen (endpoint);
    return bytes <= RAFT_ENDPOINT_BYTES_MAX && protocol_endpoint_is_address (endpoint, bytes);
}

// The rest of such a node's settings come from the seed (node_seed.h).
static int s_convert_seed (const node_config_t *self, node_complaint_t *why)
{
    if (self->members->nodes_count > 0) {
        return node_complain (why, "seed: a node with a seed learns the members from it; remove "
                                   "either `seed`, or the settings `members` and `observers`");
    }
    if (!self->join) {
        return node_complain (why, "seed: a node with a seed always joins, but `join` is set to "
                                   "no; remove one of the two settings");
    }
    if (!*self->replicate) {
        return node_complain (why, "replicate: give this node an endpoint for other nodes, like "
                                   "tcp://127.0.0.1:9331");
    }
    if (!s_is_address (self->seed) || strcmp (self->seed, self->replicate) == 0) {
        return node_complain (why,
                              "seed: %s is not the address of another node; use the setting "
                              "`replicate` of a node that is in the cluster already",
                              self->seed);
    }
    return 0;
}

static int s_convert_advertised (node_config_t *self, const node_texts_t *texts,
                                 node_complaint_t *why)
{
    for (int i = SET_advertise_peer; i <= SET_advertise_service; i++) {
        const char *endpoint = texts->values[i];
        if (*endpoint && !s_is_address (endpoint)) {
            return node_complain (why,
                                  "%s: other machines cannot connect to %s; give a host and a "
                                  "port, like tcp://10.0.0.1:9331, in at most 95 bytes",
                                  s_settings[i].name, endpoint);
        }
        if (*endpoint && !*self->replicate) {
            return node_complain (why, "%s: a node without the setting `replicate` runs alone, and "
                                  "announces no address", s_settings[i].name);
        }
    }
    return 0;
}

// Who begins a new group: the members named, or this node alone.
static int s_convert_cluster (node_config_t *self, const node_texts_t *texts, node_complaint_t *why)
{
    self->members = dt_zalloc (1, sizeof *self->members);
    if (self->heartbeat_ms * 3 > self->election_timeout_ms) {
        return node_complain (why, "heartbeat: must be at most a third of election-time, because "
                                   "otherwise one lost heartbeat could start an election");
    }
    int rc = s_convert_advertised (self, texts, why);
    rc = rc ? rc : s_add_members (self, texts, SET_members_text, why);
    if (rc == 0) {
        rc = s_add_members (self, texts, SET_observers_text, why);
    }
    if (rc != 0) {
        return rc;
    }
    bool named = self->members->voters.count > 0;
    self->names_members = named;
    self->names_groups = texts->sources[SET_groups_text] != NODE_SOURCE_DEFAULT;
    if (*self->seed) {
        return s_convert_seed (self, why);
    }
    if (!named && self->members->observers.count > 0) {
        return node_complain (
            why, "observers: this setting requires the setting `members`, which lists the voters");
    }
    if (self->join) { // The node's own entry then only says how others reach it.
        (void) raft_node_list_remove (&self->members->voters, self->node_id);
        (void) raft_node_list_remove (&self->members->observers, self->node_id);
    }
    if (self->join && self->members->voters.count == 0) {
        return node_complain (
            why,
            "join: the setting `members` must list the nodes of the cluster that this node joins");
    }
    if ((named || self->join) && !*self->replicate) {
        return node_complain (why, "replicate: give this node an endpoint for other nodes, like "
                                   "tcp://127.0.0.1:9331");
    }
    if ((named || self->join) && self->cluster_id == 0) {
        return node_complain (
            why, "cluster-id: set the same number, other than 0, on all nodes of the cluster");
    }
    if (named && !self->join && !raft_config_is_member (self->members, self->node_id)) {
        return node_complain (
            why, "members: node %u (node-id) is not in the list; add it, or set `join` to yes",
            self->node_id);
    }
    if (!named && !self->join) {
        raft_node_info_t me = {.id = self->node_id};
        raft_node_list_add (&self->members->voters, self->node_id);
        const char *peer = *self->advertise_peer ? self->advertise_peer : self->replicate;
        const char *service = *self->advertise_service ? self->advertise_service : self->service;
        if (s_is_address (peer) && s_is_address (service)) {
            strcpy (me.peer, peer);
            strcpy (me.service, service);
            raft_config_describe (self->members, &me);
        }
    }
    return 0;
}

static int s_check_backup (const node_config_t *self, const node_texts_t *texts,
                           node_complaint_t *why)
{
    // Values are compared, and not sources, because the output of --print-config gives every setting.
    for (int i = SET_backup_every_ms; !*self->backup_dir && i <= SET_backup_encrypt_to; i++) {
        if (strcmp (texts->values[i], s_settings[i].preset) != 0) {
            return node_complain (why, "%s: no backups are taken unless backup-dir is set too",
                                  s_settings[i].name);
        }
    }
    return 0;
}

// Read one setting into its field.
static int s_read_field (node_config_t *self, node_texts_t *texts, int at, node_complaint_t *why)
{
    const node_setting_t *setting = &s_settings[at];
    uint64_t number = 0;
    int rc = node_value_read (setting, &texts->values[at], &number, why);
    if (rc != 0) {
        return rc;
    }
    void *field = (char *) self + setting->offset;
    if (setting->is_text) {
        dt_assert (!setting->is_live); // Other threads read the text without a lock.
        *(char **) field = dt_strdup (texts->values[at]);
    } else if (setting->bytes == sizeof (uint64_t)) {
        *(uint64_t *) field = number;
    } else if (setting->bytes == sizeof (uint32_t)) {
        dt_assert (setting->high <= UINT32_MAX);
        *(uint32_t *) field = (uint32_t) number;
    } else {
        dt_assert (setting->bytes == sizeof (bool));
        *(bool *) field = number != 0;
    }
    int of_groups = protocol_setting_find (setting->name, strlen (setting->name));
    if (of_groups >= 0) {
        group_settings_give (&self->presets, (group_setting_t) of_groups, number);
    }
    return 0;
}

static int s_convert (node_config_t *self, node_texts_t *texts, node_complaint_t *why)
{
    for (int i = 0; i < SETTINGS; i++) {
        int rc = s_read_field (self, texts, i, why);
        if (rc != 0) {
            return rc;
        }
    }
    const uint32_t placement = self->placement;
    if (placement >= NODE_VALUE_NUMBER) {
        self->lanes = placement - NODE_VALUE_NUMBER;
        self->placement = NODE_PLACEMENT_LANES;
    }
    if (self->segment_bytes % 4096 != 0) {
        return node_complain (why, "segment-size must be a multiple of 4KiB");
    }
    int rc = s_parse_groups (self, self->groups_text, why);
    rc = rc ? rc : s_convert_cluster (self, texts, why);
    rc = rc ? rc : s_check_backup (self, texts, why);
    return rc ? rc : node_console_check (self, why);
}

int node_setting_read (int at, char **text, node_complaint_t *why)
{
    uint64_t number;
    return node_value_read (&s_settings[at], text, &number, why);
}

void node_config_adjust (node_config_t *self, node_texts_t *texts)
{
    for (int i = 0; i < SETTINGS; i++) {
        node_complaint_t why;
        int rc = s_settings[i].is_live ? s_read_field (self, texts, i, &why) : 0;
        dt_assert (rc == 0);
    }
}

// A seed changes two defaults. They are changed in the texts, so that printed settings can be read
// again with the same meaning.
static const char *s_default (const node_texts_t *texts, int at)
{
    const char *seed = texts->values[SET_seed];
    bool has_seed = seed && seed[strspn (seed, " \t\r\n\"'")];
    if (has_seed && at == SET_join) {
        return "yes";
    }
    return has_seed && at == SET_groups_text ? "none" : s_settings[at].preset;
}

int node_config_load (node_config_t *self, node_texts_t *texts, node_complaint_t *why)
{
    *self = (node_config_t){0};
    int rc = 0;
    for (int i = 0; rc == 0 && i < SETTINGS; i++) {
        if (!texts->values[i]) {
            rc = node_setting_set (texts, i, s_default (texts, i), NODE_SOURCE_DEFAULT, why);
        }
    }
    rc = rc ? rc : s_convert (self, texts, why);
    self->resolved_data_dir = rc ? NULL : dt_path_resolve (self->data_dir);
    return rc;
}

const char *node_config_data_dir (const node_config_t *self)
{
    return self->resolved_data_dir ? self->resolved_data_dir : self->data_dir;
}

void node_config_deinit (node_config_t *self)
{
    for (int i = 0; i < SETTINGS; i++) {
        if (s_settings[i].is_text) {
            free (*(char **) ((char *) self + s_settings[i].offset));
        }
    }
    free (self->members);
    free (self->resolved_data_dir);
    *self = (node_config_t){0};
}

void node_texts_deinit (node_texts_t *self)
{
    for (int i = 0; i < SETTINGS; i++) {
        free (self->values[i]);
        self->values[i] = NULL;
    }
}

const char *node_setting_name (int at)
{
    return s_settings[at].name;
}

const char *node_setting_help (int at)
{
    return s_settings[at].help;
}

const char *node_setting_preset (int at)
{
    return s_settings[at].preset;
}
