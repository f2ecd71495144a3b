#include "raft/core/raft_config.h"

#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_hash.h"
#include "base/dt_level.h"

enum {
    CONFIG_FORMAT = 2,
    CONFIG_FORMAT_SETTINGS = 3,   // only where there are some: older versions read the rest
    CONFIG_FORMAT_LEVEL = 4,      // only where there is one: who does not read it must not go on
    CONFIG_FORMAT_KEYS = 5,       // only where there are some, and a level that knows them
    CONFIG_FORMAT_SUCCESSORS = 6, // the same
    CONFIG_FLAG_AUTO_COMMIT = 1,
    CONFIG_LISTS = 4,
    SETTINGS_MAX = 32, // that have a bit
};

// The four lists in the order of their bytes.
static void s_lists (const raft_config_t *config, const raft_node_list_t *lists[CONFIG_LISTS])
{
    lists[0] = &config->voters;
    lists[1] = &config->observers;
    lists[2] = &config->next_voters;
    lists[3] = &config->next_observers;
}

// Where an id is, or where it would go.
static uint32_t s_place (const raft_node_list_t *self, raft_node_id_t id)
{
    uint32_t place = 0;
    while (place < self->count && self->ids[place] < id) {
        place++;
    }
    return place;
}

bool raft_node_list_has (const raft_node_list_t *self, raft_node_id_t id)
{
    uint32_t place = s_place (self, id);
    return place < self->count && self->ids[place] == id;
}

bool raft_node_list_add (raft_node_list_t *self, raft_node_id_t id)
{
    if (id == 0 || self->count == RAFT_CONFIG_NODES_MAX || raft_node_list_has (self, id)) {
        return false;
    }
    uint32_t place = s_place (self, id);
    memmove (&self->ids[place + 1], &self->ids[place], (self->count - place) * sizeof self->ids[0]);
    self->ids[place] = id;
    self->count++;
    return true;
}

bool raft_node_list_remove (raft_node_list_t *self, raft_node_id_t id)
{
    uint32_t place = s_place (self, id);
    if (place == self->count || self->ids[place] != id) {
        return false;
    }
    self->count--;
    memmove (&self->ids[place], &self->ids[place + 1], (self->count - place) * sizeof self->ids[0]);
    self->ids[self->count] = 0;
    return true;
}

bool raft_node_list_equal (const raft_node_list_t *self, const raft_node_list_t *other)
{
    return self->count == other->count &&
           memcmp (self->ids, other->ids, self->count * sizeof self->ids[0]) == 0;
}

raft_config_t raft_config_sole (raft_node_id_t voter)
{
    raft_config_t config;
    memset (&config, 0, sizeof config);
    bool added = raft_node_list_add (&config.voters, voter);
    dt_assert (added);
    return config;
}

static bool s_list_is_valid (const raft_node_list_t *list)
{
    if (list->count > RAFT_CONFIG_NODES_MAX) {
        return false;
    }
    raft_node_id_t last = 0;
    for (uint32_t i = 0; i < list->count; i++) {
        if (list->ids[i] <= last) {
            return false;
        }
        last = list->ids[i];
    }
    return true;
}

static bool s_lists_meet (const raft_node_list_t *one, const raft_node_list_t *other)
{
    for (uint32_t i = 0; i < one->count; i++) {
        if (raft_node_list_has (other, one->ids[i])) {
            return true;
        }
    }
    return false;
}

static bool s_node_is_valid (const raft_node_info_t *node)
{
    return node->id != 0 && memchr (node->peer, 0, sizeof node->peer) != NULL &&
           memchr (node->service, 0, sizeof node->service) != NULL;
}

// It observes, and whose place it is to take is still there.
static bool s_successor_is_valid (const raft_config_t *self, const raft_node_info_t *node)
{
    return node->succeeds == 0 ||
           (!raft_config_is_voter (self, node->id) && raft_config_is_member (self, node->succeeds));
}

// Nodes ascending, each a member.
static bool s_nodes_are_valid (const raft_config_t *self)
{
    if (self->nodes_count > RAFT_CONFIG_NODES_MAX) {
        return false;
    }
    raft_node_id_t last = 0;
    for (uint32_t i = 0; i < self->nodes_count; i++) {
        const raft_node_info_t *node = &self->nodes[i];
        if (!s_node_is_valid (node) || node->id <= last ||
            !raft_config_is_member (self, node->id) || !s_successor_is_valid (self, node)) {
            return false;
        }
        last = node->id;
    }
    return true;
}

static bool s_has_successors (const raft_config_t *self)
{
    uint32_t i = 0;
    while (i < self->nodes_count && self->nodes[i].succeeds == 0) {
        i++;
    }
    return i < self->nodes_count;
}

static bool s_has_keys (const raft_config_t *self)
{
    uint32_t i = 0;
    while (i < self->nodes_count && !curve_key_is_set (&self->nodes[i].key)) {
        i++;
    }
    return i < self->nodes_count;
}

int raft_config_validate (const raft_config_t *self)
{
    const raft_node_list_t *lists[CONFIG_LISTS];
    s_lists (self, lists);
    for (int i = 0; i < CONFIG_LISTS; i++) {
        if (!s_list_is_valid (lists[i])) {
            return DT_ERR_INVALID;
        }
    }
    bool valid =
        self->voters.count > 0 && !s_lists_meet (&self->voters, &self->observers) &&
        !s_lists_meet (&self->next_voters, &self->next_observers) &&
        (self->next_voters.count > 0 || (self->next_observers.count == 0 && !self->auto_commit)) &&
        s_nodes_are_valid (self) && group_settings_are_valid (&self->settings) &&
        self->level != DT_LEVEL_FIRST &&
        (!s_has_keys (self) || self->level >= DT_LEVEL_NODE_KEYS) &&
        (!s_has_successors (self) || self->level >= DT_LEVEL_SUCCESSORS);
    return valid ? 0 : DT_ERR_INVALID;
}

bool raft_config_is_joint (const raft_config_t *self)
{
    return self->next_voters.count > 0;
}

bool raft_config_is_voter (const raft_config_t *self, raft_node_id_t id)
{
    return raft_node_list_has (&self->voters, id) || raft_node_list_has (&self->next_voters, id);
}

bool raft_config_is_member (const raft_config_t *self, raft_node_id_t id)
{
    return raft_config_is_voter (self, id) || raft_node_list_has (&self->observers, id) ||
           raft_node_list_has (&self->next_observers, id);
}

bool raft_config_is_sole_voter (const raft_config_t *self, raft_node_id_t id)
{
    if (self->voters.count != 1 || self->voters.ids[0] != id) {
        return false;
    }
    return !raft_config_is_joint (self) ||
           (self->next_voters.count == 1 && self->next_voters.ids[0] == id);
}

const raft_node_info_t *raft_config_node (const raft_config_t *self, raft_node_id_t id)
{
    for (uint32_t i = 0; i < self->nodes_count; i++) {
        if (self->nodes[i].id == id) {
            return &self->nodes[i];
        }
    }
    return NULL;
}

bool raft_config_describe (raft_config_t *self, const raft_node_info_t *node)
{
    uint32_t place = 0;
    while (place < self->nodes_count && self->nodes[place].id < node->id) {
        place++;
    }
    if (!s_node_is_valid (node)) {
        return false;
    }
    if (place == self->nodes_count || self->nodes[place].id != node->id) {
        if (self->nodes_count == RAFT_CONFIG_NODES_MAX) {
            return false;
        }
        memmove (&self->nodes[place + 1], &self->nodes[place],
                 (self->nodes_count - place) * sizeof self->nodes[0]);
        self->nodes_count++;
    }
    self->nodes[place] = *node;
    return true;
}

void raft_config_forget_strangers (raft_config_t *self)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < self->nodes_count; i++) {
        if (raft_config_is_member (self, self->nodes[i].id)) {
            self->nodes[kept++] = self->nodes[i];
        }
    }
    self->nodes_count = kept;
    for (uint32_t i = 0; i < kept; i++) {
        raft_node_info_t *node = &self->nodes[i];
        if (raft_config_is_voter (self, node->id)) {
            node->succeeds = 0;
        } else if (node->succeeds && !raft_config_is_member (self, node->succeeds)) {
            node->succeeds = node->id;
        }
    }
}

void raft_config_raise (raft_config_t *self, uint32_t level)
{
    if (level > DT_LEVEL_FIRST && level > self->level) {
        self->level = level;
    }
}

void raft_config_raise_at (raft_config_t *self, uint32_t level, const group_settings_t *presets)
{
    const group_setting_t setting = GROUP_SETTING_SESSIONS_MAX;
    const group_setting_row_t *row = &group_settings_table[setting];
    const uint64_t value = group_settings_in_force (&self->settings, presets).values[setting];
    if (self->level < row->level && level >= row->level && value != row->preset) {
        group_settings_give (&self->settings, setting, value);
    }
    raft_config_raise (self, level);
}

static void s_put (dt_buffer_t *buffer, uint64_t value, int bytes)
{
    uint8_t *place = dt_buffer_reserve (buffer, (size_t) bytes);
    for (int i = 0; i < bytes; i++) {
        place[i] = (uint8_t) (value >> (8 * i));
    }
    buffer->bytes += (size_t) bytes;
}

static void s_put_text (dt_buffer_t *buffer, const char *text)
{
    size_t bytes = strlen (text);
    s_put (buffer, bytes, 1);
    dt_buffer_append (buffer, text, bytes);
}

// The oldest format that says it all.
static uint64_t s_format (const raft_config_t *self)
{
    return s_has_successors (self) ? CONFIG_FORMAT_SUCCESSORS
           : s_has_keys (self)     ? CONFIG_FORMAT_KEYS
           : self->level           ? CONFIG_FORMAT_LEVEL
           : self->settings.given  ? CONFIG_FORMAT_SETTINGS
                                   : CONFIG_FORMAT;
}

static void s_encode (const raft_config_t *self, dt_buffer_t *buffer)
{
    uint64_t format = s_format (self);
    const raft_node_list_t *lists[CONFIG_LISTS];
    s_lists (self, lists);
    s_put (buffer, format, 1);
    s_put (buffer, self->auto_commit ? CONFIG_FLAG_AUTO_COMMIT : 0, 1);
    for (int i = 0; i < CONFIG_LISTS; i++) {
        s_put (buffer, lists[i]->count, 1);
    }
    s_put (buffer, self->nodes_count, 1);
    for (int i = 0; i < CONFIG_LISTS; i++) {
        for (uint32_t j = 0; j < lists[i]->count; j++) {
            s_put (buffer, lists[i]->ids[j], 4);
        }
    }
    for (uint32_t i = 0; i < self->nodes_count; i++) {
        s_put (buffer, self->nodes[i].id, 4);
        s_put (buffer, self->nodes[i].directory_id, 8);
        s_put_text (buffer, self->nodes[i].peer);
        s_put_text (buffer, self->nodes[i].service);
    }
    if (format >= CONFIG_FORMAT_SETTINGS) {
        s_put (buffer, self->settings.given, 4);
    }
    for (int i = 0; i < GROUP_SETTINGS; i++) {
        if (group_settings_has (&self->settings, (group_setting_t) i)) {
            s_put (buffer, self->settings.values[i], 8);
        }
    }
    if (format >= CONFIG_FORMAT_LEVEL) {
        s_put (buffer, self->level, 4);
    }
    for (uint32_t i = 0; format >= CONFIG_FORMAT_KEYS && i < self->nodes_count; i++) {
        const curve_key_t *key = &self->nodes[i].key;
        s_put (buffer, curve_key_is_set (key), 1);
        dt_buffer_append (buffer, key->bytes, curve_key_is_set (key) ? CURVE_KEY_BYTES : 0);
    }
    for (uint32_t i = 0; format >= CONFIG_FORMAT_SUCCESSORS && i < self->nodes_count; i++) {
        s_put (buffer, self->nodes[i].succeeds, 4);
    }
}

void raft_config_encode (const raft_config_t *self, dt_buffer_t *buffer)
{
    dt_assert (raft_config_validate (self) == 0);
    s_encode (self, buffer);
}

// There is one encoding, also of those that are not valid.
bool raft_config_equal (const raft_config_t *self, const raft_config_t *other)
{
    dt_buffer_t mine = {0};
    dt_buffer_t theirs = {0};
    s_encode (self, &mine);
    s_encode (other, &theirs);
    bool equal = mine.bytes == theirs.bytes && memcmp (mine.data, theirs.data, mine.bytes) == 0;
    dt_buffer_deinit (&mine);
    dt_buffer_deinit (&theirs);
    return equal;
}

uint64_t raft_config_hash (const raft_config_t *self)
{
    dt_buffer_t bytes = {0};
    raft_config_encode (self, &bytes);
    uint64_t hash = dt_hash64 (bytes.data, bytes.bytes, 0);
    dt_buffer_deinit (&bytes);
    return hash;
}

// What is left to be read. `bad` stays set once something was missing.
typedef struct {
    const uint8_t *data;
    size_t bytes;
    bool bad;
} s_rest_t;

static uint64_t s_get (s_rest_t *rest, size_t bytes)
{
    if (rest->bytes < bytes) {
        rest->bad = true;
        rest->bytes = 0;
        return 0;
    }
    uint64_t value = 0;
    for (size_t i = 0; i < bytes; i++) {
        value |= (uint64_t) rest->data[i] << (8 * i);
    }
    rest->data += bytes;
    rest->bytes -= bytes;
    return value;
}

static void s_get_text (s_rest_t *rest, char *text)
{
    size_t bytes = s_get (rest, 1);
    if (bytes > RAFT_ENDPOINT_BYTES_MAX || bytes > rest->bytes ||
        memchr (rest->data, 0, bytes) != NULL) {
        rest->bad = true;
        return;
    }
    memcpy (text, rest->data, bytes);
    text[bytes] = 0;
    rest->data += bytes;
    rest->bytes -= bytes;
}

static void s_get_list (s_rest_t *rest, raft_node_list_t *list)
{
    for (uint32_t i = 0; i < list->count; i++) {
        list->ids[i] = (raft_node_id_t) s_get (rest, 4);
    }
}

static void s_get_nodes (s_rest_t *rest, raft_config_t *config)
{
    for (uint32_t i = 0; i < config->nodes_count; i++) {
        config->nodes[i].id = (raft_node_id_t) s_get (rest, 4);
        config->nodes[i].directory_id = s_get (rest, 8);
        s_get_text (rest, config->nodes[i].peer);
        s_get_text (rest, config->nodes[i].service);
    }
}

// Those of a later version, too: only behind them stands the level, which says that it is one.
static void s_get_settings (s_rest_t *rest, group_settings_t *settings)
{
    settings->given = (uint32_t) s_get (rest, 4);
    for (int i = 0; i < SETTINGS_MAX; i++) {
        uint64_t value = settings->given & 1u << i ? s_get (rest, 8) : 0;
        if (i < GROUP_SETTINGS) {
            settings->values[i] = value;
        }
    }
}

static void s_get_keys (s_rest_t *rest, raft_config_t *config)
{
    for (uint32_t i = 0; i < config->nodes_count; i++) {
        curve_key_t *key = &config->nodes[i].key;
        uint64_t given = s_get (rest, 1);
        for (size_t j = 0; given && j < CURVE_KEY_BYTES; j++) {
            key->bytes[j] = (uint8_t) s_get (rest, 1);
        }
        rest->bad = rest->bad || given != curve_key_is_set (key);
    }
}

int raft_config_decode (const uint8_t *data, size_t bytes, raft_config_t *config)
{
    s_rest_t rest = {data, bytes, false};
    uint64_t format = s_get (&rest, 1);
    if (bytes > 0 && format > CONFIG_FORMAT_SUCCESSORS) {
        return DT_ERR_NEWER_FORMAT;
    }
    uint64_t flags = format > 1 ? s_get (&rest, 1) : 0;
    raft_config_t read;
    memset (&read, 0, sizeof read);
    raft_node_list_t *lists[CONFIG_LISTS] = {&read.voters, &read.observers, &read.next_voters,
                                             &read.next_observers};
    bool fits = format > 0 && flags <= CONFIG_FLAG_AUTO_COMMIT;
    for (int i = 0; i < CONFIG_LISTS; i++) {
        lists[i]->count = (uint32_t) s_get (&rest, 1);
        fits = fits && lists[i]->count <= RAFT_CONFIG_NODES_MAX;
    }
    read.nodes_count = format > 1 ? (uint32_t) s_get (&rest, 1) : 0;
    read.auto_commit = flags != 0;
    if (!fits || read.nodes_count > RAFT_CONFIG_NODES_MAX) {
        return DT_ERR_MALFORMED;
    }
    for (int i = 0; i < CONFIG_LISTS; i++) {
        s_get_list (&rest, lists[i]);
    }
    s_get_nodes (&rest, &read);
    if (format >= CONFIG_FORMAT_SETTINGS) {
        s_get_settings (&rest, &read.settings);
    }
    if (format >= CONFIG_FORMAT_LEVEL) {
        read.level = (uint32_t) s_get (&rest, 4);
        if (!rest.bad && read.level > DT_LEVEL) {
            return DT_ERR_NEWER_FORMAT;
        }
    }
    if (format >= CONFIG_FORMAT_KEYS) {
        s_get_keys (&rest, &read);
    }
    for (uint32_t i = 0; format >= CONFIG_FORMAT_SUCCESSORS && i < read.nodes_count; i++) {
        read.nodes[i].succeeds = (raft_node_id_t) s_get (&rest, 4);
    }
    // What says less than its format would have an older one.
    bool needless = format > CONFIG_FORMAT && format != s_format (&read);
    if (rest.bad || rest.bytes > 0 || needless || raft_config_validate (&read) != 0) {
        return DT_ERR_MALFORMED;
    }
    *config = read;
    return 0;
}
