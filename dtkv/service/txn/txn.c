#include "dtkv/service/txn/txn.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_moment_posix.h"
#include "base/dt_quantity.h"
#include "dtkv/service/topic/topic_rules.h"

#define F(field) TXN_BIT (TXN_##field)
#define COMPARES (F (RELATION) | F (CHILDREN))
#define LIFETIME (F (ATTACH) | F (TTL) | F (KEEP_TTL)) // At most one of them is given.

// All verbs need TXN_PATH.
#define VERB(name, needs, ...) {name, F (PATH) | (needs), __VA_ARGS__}

const txn_verb_row_t txn_verbs[TXN_VERBS] = {
    [TXN_NOTHING] = {"nothing", 0, 0, 0},
    [TXN_IF_EXISTS] = VERB ("exists", 0, 0, 0),
    [TXN_IF_ABSENT] = VERB ("absent", 0, 0, 0),
    [TXN_IF_VALUE] = VERB ("value", F (VALUE), COMPARES, DT_TXN_VALUE),
    [TXN_IF_VERSION] = VERB ("version", F (NUMBER), COMPARES, DT_TXN_VERSION),
    [TXN_IF_INDEX] = VERB ("index", F (NUMBER), COMPARES, DT_TXN_MODIFY_INDEX),
    [TXN_IF_CREATE_INDEX] = VERB ("create-index", F (NUMBER), COMPARES, DT_TXN_CREATE_INDEX),
    [TXN_IF_CHILD_VERSION] = VERB ("child-version", F (NUMBER), 0, 0),
    [TXN_IF_OWNER] = VERB ("owner", F (NUMBER), COMPARES, DT_TXN_OWNER),
    [TXN_IF_LOCK] = VERB ("lock", F (NUMBER), 0, 0),
    [TXN_IF_TOPIC_END] = VERB ("topic-end", F (NUMBER), 0, 0),
    [TXN_IF_POSITION] = VERB ("position", F (CONSUMER) | F (NUMBER), 0, 0),
    [TXN_GET] = VERB ("get", 0, 0, 0),
    [TXN_LIST] = VERB ("ls", 0, F (RECURSIVE), 0),
    [TXN_PUT] = VERB ("put", F (VALUE), F (PARENTS) | F (PREVIOUS) | LIFETIME, 0),
    [TXN_REMOVE] = VERB ("rm", 0, F (RECURSIVE) | F (PREVIOUS) | F (ABSENT_OK), 0),
    [TXN_MKDIR] = VERB ("mkdir", 0, F (PARENTS), 0),
    [TXN_MOVE] = VERB ("mv", F (TO), F (PARENTS), 0),
    [TXN_INCREMENT] = VERB ("incr", 0, F (DELTA) | F (PARENTS), 0),
    [TXN_RENEW] = VERB ("renew", F (TTL), 0, 0),
    [TXN_PUBLISH] = VERB ("publish", F (VALUE), F (KEY) | F (MESSAGES) | TXN_DUE, 0),
    [TXN_POSITION] = VERB ("position", F (CONSUMER) | F (NUMBER), F (TOPIC_ID), 0),
    [TXN_ACK] = VERB ("ack", F (CONSUMER) | F (NUMBER) | F (TOKEN), F (COUNT), 0),
    [TXN_TIMER_SET] = VERB ("timer-set", F (NAME) | F (VALUE) | TXN_DUE,
                            F (KEY) | F (MESSAGES) | F (KEEP_EXISTING) | F (CRON) | F (ZONE), 0),
    [TXN_TIMER_MOVE] = VERB ("timer-move", F (NAME) | TXN_DUE, F (KEY), 0),
    [TXN_TIMER_CANCEL] = VERB ("timer-cancel", F (NAME), F (KEY), 0),
};

const char *const txn_sections[TXN_SECTIONS] = {"if", "then", "else"};
const char *const txn_relations[DT_TXN_GREATER + 1] = {"=", "!=", "<", ">"};

void txn_deinit (txn_t *self)
{
    json_decref (self->secrets[TXN_THEN]);
    json_decref (self->secrets[TXN_ELSE]);
    for (size_t i = 0; i < self->count; i++) {
        topic_batch_deinit (&self->items[i].batch);
    }
    free (self->items);
    dt_buffer_deinit (&self->words);
    dt_buffer_deinit (&self->once.path);
    *self = (txn_t){0};
}

// Not strncasecmp, whose result depends on the locale.
bool txn_is_name (dt_bytes_t word, const char *name)
{
    const char *text = word.data;
    size_t same = 0;
    while (same < word.bytes && name[same] &&
           (text[same] >= 'A' && text[same] <= 'Z' ? text[same] + 32 : text[same]) == name[same]) {
        same++;
    }
    return same == word.bytes && !name[same];
}

txn_verb_t txn_find (dt_bytes_t word, txn_section_t section)
{
    txn_verb_t found = TXN_NOTHING;
    for (txn_verb_t verb = TXN_IF_EXISTS; verb < TXN_VERBS && !txn_suits (found, section); verb++) {
        found = txn_is_name (word, txn_verbs[verb].name) ? verb : found;
    }
    return found;
}

bool txn_lacks (const txn_statement_t *item, txn_field_t field)
{
    const uint32_t instead = field == TXN_VALUE          ? F (MESSAGES)
                             : TXN_BIT (field) & TXN_DUE ? TXN_TIMED
                                                         : 0;
    return txn_verbs[item->verb].needs & TXN_BIT (field) &&
           !(item->given & (TXN_BIT (field) | instead));
}

const char *txn_conflict (const txn_statement_t *item)
{
    if (__builtin_popcount (item->given & LIFETIME) > 1) {
        return "a put can attach to a session, set a TTL or keep the TTL, but only one of them";
    }
    if (item->given & (item->given & F (CRON) ? TXN_DUE : F (ZONE))) {
        return "cron cannot be combined with a delay or a time, and a zone needs cron";
    }
    return item->given & F (MESSAGES) && item->given & (F (VALUE) | F (KEY))
               ? "messages have their own values and keys; give no other value or key"
               : NULL;
}

dt_bytes_t txn_bytes (const txn_t *self, const txn_statement_t *item, txn_field_t field)
{
    dt_assert (field < TXN_NUMBER);
    return txn_has (item, field)
               ? dt_bytes (self->words.data + item->values[field], item->bytes[field])
               : dt_bytes (NULL, 0);
}

void txn_set (txn_statement_t *item, txn_field_t field, uint64_t value)
{
    field = field == TXN_AT && value == 0 ? TXN_DELAY : field; // To the node, both mean "now".
    if (field < TXN_PARENTS) {
        item->values[field] = value;
    }
    item->given |= field < TXN_PARENTS || value ? TXN_BIT (field) : 0;
}

void txn_set_bytes (txn_t *self, txn_statement_t *item, txn_field_t field, dt_bytes_t bytes)
{
    dt_assert (field < TXN_NUMBER);
    txn_set (item, field, self->words.bytes);
    item->bytes[field] = bytes.bytes;
    dt_buffer_append (&self->words, bytes.data, bytes.bytes);
}

static bool s_parse_digits (const char *text, uint64_t max, uint64_t *number)
{
    return dt_quantity_digits (&text, max, number) == 0 && !*text;
}

static bool s_parse (txn_field_t field, const char *text, uint64_t *value)
{
    const bool is_negative = *text == '-';
    switch (field) {
    case TXN_NUMBER:
        return s_parse_digits (text, UINT64_MAX, value);
    case TXN_DELTA:
        text += is_negative || *text == '+';
        const bool is_valid = s_parse_digits (text, (uint64_t) INT64_MAX + is_negative, value);
        *value = is_negative ? 0 - *value : *value;
        return is_valid;
    case TXN_RELATION:
        while (*value <= DT_TXN_GREATER && strcmp (txn_relations[*value], text) != 0) {
            ++*value;
        }
        return *value <= DT_TXN_GREATER;
    case TXN_TTL:
    case TXN_DELAY:
        return topic_parse_delay (text, value) && (*value > 0 || field == TXN_DELAY);
    case TXN_AT:
        return dt_moment_parse_utc (text, value);
    default:
        return s_parse_digits (text, field == TXN_COUNT ? DT_TAKE_MAX : UINT64_MAX, value) &&
               *value > 0;
    }
}

bool txn_set_text (txn_statement_t *item, txn_field_t field, dt_bytes_t word)
{
    char text[64] = "";
    uint64_t value = 0;
    if (word.bytes == 0 || word.bytes >= sizeof text || memchr (word.data, 0, word.bytes) ||
        !s_parse (field, memcpy (text, word.data, word.bytes), &value)) {
        return false;
    }
    txn_set (item, field, value);
    return true;
}

bool txn_set_messages (txn_t *self, txn_statement_t *item, json_t *json, service_problem_t *problem)
{
    char *text = self->keeps_text ? json_dumps (json, JSON_COMPACT) : NULL;
    txn_set_bytes (self, item, TXN_MESSAGES, dt_text (text));
    free (text);
    return topic_batch_read (&item->batch, json, problem);
}

void txn_add (txn_t *self, const txn_statement_t *item)
{
    dt_assert (txn_suits (item->verb, item->section));
    dt_assert (self->count == 0 || self->items[self->count - 1].section <= item->section);
    if (self->count == self->capacity) {
        self->capacity = self->capacity ? 2 * self->capacity : 16;
        self->items = dt_realloc (self->items, self->capacity * sizeof *self->items);
    }
    (void) dt_buffer_reserve (&self->words, 0); // So that empty bytes have data.
    txn_statement_t *added = &self->items[self->count++];
    *added = *item;
    if (txn_takes (item, TXN_DELTA) && !txn_has (item, TXN_DELTA)) {
        txn_set (added, TXN_DELTA, 1);
    }
}
