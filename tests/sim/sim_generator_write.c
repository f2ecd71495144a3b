// Turns a rule into the body of a request. sim_generator_rules.c describes the language.

#include <ctype.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "tests/sim/sim_generator_internal.h"

enum { DEPTH_MAX = 3, TRIES_MAX = 8, FEW_ITEMS = 5, MANY_ITEMS = 1000 };

static uint32_t s_write_word (sim_generator_t *self, sim_word_t word);

sim_word_t sim_word_next (const char **text)
{
    const char *at = *text + strspn (*text, " ");
    const sim_word_t word = {at, strcspn (at, " ")};
    *text = at + word.bytes;
    return word;
}

static bool s_is_end (sim_word_t word)
{
    return word.bytes == 0 || *word.at == ']' || *word.at == '/' || *word.at == '=';
}

// Write words up to the end of the array, the alternative or the body. Returns the number of objects.
static uint32_t s_write_words (sim_generator_t *self, const char **text)
{
    dt_buffer_t *body = &self->request->body;
    uint32_t count = 0;
    for (sim_word_t word = sim_word_next (text); !s_is_end (word); word = sim_word_next (text)) {
        if (*word.at != '[') {
            count += s_write_word (self, word);
            continue;
        }
        const size_t header = body->bytes;
        msgpack_write_array (body, UINT16_MAX); // The real count replaces these two bytes.
        const uint32_t elements = s_write_words (self, text);
        body->data[header + 1] = (uint8_t) (elements >> 8);
        body->data[header + 2] = (uint8_t) elements;
        count++;
    }
    return count;
}

// --- operations inside others --------------------------------------------------------------------

static bool s_try_inner (sim_generator_t *self, uint32_t operation, const char *rule)
{
    dt_buffer_t *body = &self->request->body;
    sim_request_t *outer = self->request;
    sim_request_t inner = {.about = {.user = outer->about.user, .group = outer->about.group}};
    self->request = &inner;
    self->depth++;
    const bool is_written = sim_generator_write (self, rule) && !inner.is_pinned;
    self->depth--;
    self->request = outer;
    if (is_written) {
        outer->first_path = outer->first_path ? outer->first_path : inner.first_path;
        msgpack_write_uint (body, operation);
        if (operation == PROTOCOL_TRANSACTION && outer->operation != PROTOCOL_GUARDED) {
            msgpack_write_bin (body, inner.body.data, (uint32_t) inner.body.bytes);
        } else {
            dt_buffer_append (body, inner.body.data, inner.body.bytes);
        }
    }
    dt_buffer_deinit (&inner.body);
    return is_written;
}

static void s_write_inner (sim_generator_t *self, protocol_inside_t inside)
{
    for (int i = 0; i < TRIES_MAX && self->depth < DEPTH_MAX; i++) {
        const sim_rule_t *rule = sim_generator_pick (self, inside);
        if (rule && s_try_inner (self, rule->operation, rule->text)) {
            return;
        }
    }
    s_try_inner (self, PROTOCOL_PUT, "[ key value +PARENTS ]");
}

// --- single words --------------------------------------------------------------------------------

static uint32_t s_write_choice (sim_generator_t *self, sim_word_t word)
{
    uint32_t count = 0;
    sim_word_t chosen = word;
    for (const char *at = word.at; at < word.at + word.bytes; at += strcspn (at, "| ") + 1) {
        if (sim_generator_below (self, ++count) == 0) {
            chosen = (sim_word_t){at, strcspn (at, "| ")};
        }
    }
    return s_write_word (self, chosen);
}

static uint32_t s_write_repeated (sim_generator_t *self, sim_word_t word, const char *star)
{
    const uint32_t items_max = self->options.limits.batch_items_max;
    uint64_t times = 1 + sim_generator_below (self, isdigit (*word.at) ? strtoul (word.at, NULL, 10)
                                                                       : FEW_ITEMS);
    if (!isdigit (*word.at) && items_max <= MANY_ITEMS && sim_generator_is_extreme (self)) {
        times = items_max - 1 + sim_generator_below (self, 3);
    }
    uint32_t count = 0;
    for (; times > 0; times--) {
        count +=
            s_write_word (self, (sim_word_t){star + 1, (size_t) (word.at + word.bytes - star - 1)});
    }
    return count;
}

static uint32_t s_write_phrase (sim_generator_t *self, sim_word_t word)
{
    const sim_phrase_t *phrase = sim_phrases;
    while (phrase->word && !sim_word_is (word, phrase->word)) {
        phrase++;
    }
    dt_assert (phrase->word);
    const char *chosen = phrase->texts;
    uint32_t count = 1;
    for (const char *at = strchr (chosen, '/'); at; at = strchr (at + 1, '/')) {
        chosen = sim_generator_below (self, ++count) == 0 ? at + 1 : chosen;
    }
    return s_write_words (self, &chosen);
}

static uint64_t s_flag (sim_word_t name)
{
#define FLAG_OF(NAME, bit) sim_word_is (name, #NAME) ? (bit):
    const uint64_t flag = PROTOCOL_FLAG_TABLE (FLAG_OF) 0;
#undef FLAG_OF
    dt_assert (flag != 0);
    return flag;
}

static uint64_t s_draw_flags (sim_generator_t *self, sim_word_t word)
{
    uint64_t flags = 0;
    for (const char *at = word.at; at < word.at + word.bytes;) {
        const sim_word_t name = {at + 1, strcspn (at + 1, "+~ ")};
        const bool is_set = sim_generator_below (self, 20) < (*at == '+' ? 19 : 5);
        flags |= is_set ? s_flag (name) : 0;
        at = name.at + name.bytes;
    }
    return flags;
}

static uint64_t s_draw_number (sim_generator_t *self, sim_word_t word)
{
    char *end;
    const uint64_t low = strtoull (word.at, &end, 10);
    return *end == '.' ? dt_random_between (&self->random, low, strtoull (end + 2, NULL, 10)) : low;
}

// Returns the number of objects.
static uint32_t s_write_word (sim_generator_t *self, sim_word_t word)
{
    dt_buffer_t *body = &self->request->body;
    const char *star = memchr (word.at, '*', word.bytes);
    if (star) {
        return s_write_repeated (self, word, star);
    }
    if (memchr (word.at, '|', word.bytes)) {
        return s_write_choice (self, word);
    }
    if (isdigit (*word.at)) {
        msgpack_write_uint (body, s_draw_number (self, word));
    } else if (*word.at == '+' || *word.at == '~') {
        msgpack_write_uint (body, s_draw_flags (self, word));
    } else if (*word.at == '\'') {
        msgpack_write_str (body, word.at + 1, (uint32_t) word.bytes - 1);
    } else if (sim_word_is (word, "nil")) {
        msgpack_write_nil (body);
    } else if (sim_word_is (word, "step")) {
        msgpack_write_array (body, 2);
        s_write_inner (self, PROTOCOL_INSIDE_TRANSACTION);
    } else if (sim_word_is (word, "guardable")) {
        s_write_inner (self, PROTOCOL_INSIDE_GUARDED);
        return 2;
    } else if (!sim_generator_write_word (self, word)) {
        return s_write_phrase (self, word);
    } else if (sim_word_is (word, "rule")) {
        return 2;
    }
    return 1;
}

// --- rules ---------------------------------------------------------------------------------------

static bool s_recall (sim_generator_t *self, const char **rule)
{
    sim_request_t *request = self->request;
    const bool is_own = strncmp (*rule, "?my-", 4) == 0;
    *rule += is_own ? 4 : 1;
    const sim_word_t kind = sim_word_next (rule);
    request->source = sim_generator_recall (self, kind, is_own);
    if (!request->source) {
        self->lacks = self->depth == 0 ? kind : self->lacks;
        return false;
    }
    const sim_fact_t mine = request->about;
    const size_t pins = strspn (*rule + 1, "@");
    *rule += 1 + pins;
    request->is_pinned = pins > 0;
    request->about = *request->source;
    request->about.user = mine.user;
    request->about.group = pins > 0 ? request->about.group : mine.group;
    request->about.holder = pins > 0 ? request->about.holder : 0;
    request->about.node = pins > 1 ? request->about.node : 0;
    return true;
}

bool sim_generator_write (sim_generator_t *self, const char *rule)
{
    if (*rule == '?' && !s_recall (self, &rule)) {
        return false;
    }
    const uint32_t count = s_write_words (self, &rule);
    dt_assert (count == 1);
    self->request->lesson = rule;
    return true;
}
