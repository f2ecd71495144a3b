// sim_generator_internal - what the files of sim_generator share.
//
//     sim_generator.c        which rule is drawn, and what is learned from replies
//     sim_generator_rules.c  the rules, and the language in which they are written
//     sim_generator_write.c  turns a rule into the body of a request
//     sim_generator_words.c  paths, names and values

#ifndef SIM_GENERATOR_INTERNAL_H
#define SIM_GENERATOR_INTERNAL_H

#include "base/dt_random.h"
#include "tests/sim/sim_generator.h"
#include "transport/protocol/protocol_operation.h"

enum { SIM_RULES_MAX = 160, SIM_KINDS_MAX = 32, SIM_FACTS_MAX = 8, SIM_DIRECTORIES_MAX = 6 };

typedef struct {
    uint32_t operation;
    sim_feature_t feature;
    uint32_t weight;
    const char *text;
} sim_rule_t;

// A word that stands for one of several texts, which are separated by " / ".
typedef struct {
    const char *word;
    const char *texts;
} sim_phrase_t;

extern const sim_rule_t sim_rules[];     // The last has the operation 0.
extern const sim_phrase_t sim_phrases[]; // The last has no word.

// A part of a rule.
typedef struct {
    const char *at;
    size_t bytes;
} sim_word_t;

// The latest facts of one kind.
typedef struct {
    sim_word_t name;
    sim_fact_t facts[SIM_FACTS_MAX]; // A free place has the group 0.
} sim_kind_t;

struct sim_generator {
    sim_generator_options_t options;
    dt_random_t random;
    uint32_t features;               // Bits.
    uint32_t weights[SIM_RULES_MAX]; // Of the rules in this run; 0 if a rule is off.
    uint32_t extreme_one_in;         // How rare lengths and counts at their limits are.
    const char *directories[SIM_DIRECTORIES_MAX]; // Those that this run uses.
    uint32_t directories_count;
    sim_kind_t kinds[SIM_KINDS_MAX];
    struct {
        uint64_t id, seq;
    } sessions[SIM_USERS_MAX][SIM_GROUPS_MAX + 1];
    uint32_t lacks_session[SIM_USERS_MAX]; // The group in which the user has missed one; or 0.
    bool was_denied[SIM_USERS_MAX];        // The user's last request was.
    dt_buffer_t texts;                     // Pointers to the texts that it owns.

    // While a request is written:
    sim_request_t *request;
    const char *focus; // The directory in which most of its paths are.
    uint32_t depth;    // Of the operations that contain the present one.
    sim_word_t lacks;  // The kind of fact that was not known.
};

static inline bool sim_word_is (sim_word_t word, const char *text)
{
    return *word.at == *text && strncmp (word.at, text, word.bytes) == 0 && !text[word.bytes];
}

static inline uint64_t sim_generator_below (sim_generator_t *self, uint64_t bound)
{
    return dt_random_below (&self->random, bound);
}

static inline bool sim_generator_is_extreme (sim_generator_t *self)
{
    return sim_generator_below (self, self->extreme_one_in) == 0;
}

// sim_generator.c
// A formatted text that lives as long as the generator.
const char *sim_generator_text (sim_generator_t *self, const char *format, ...)
    __attribute__ ((format (printf, 2, 3)));
// A fact of this kind, by chance; NULL if none is known. `is_own`: one that the present user has learned.
sim_fact_t *sim_generator_recall (sim_generator_t *self, sim_word_t kind, bool is_own);
// A rule that is on, by its weight; NULL if there is none. `inside` may be PROTOCOL_INSIDE_NO for any.
const sim_rule_t *sim_generator_pick (sim_generator_t *self, protocol_inside_t inside);

// sim_generator_write.c
// Take the next word off a text. It is empty at the end.
sim_word_t sim_word_next (const char **text);
// Write the body of the present request. False if it needs a fact that is not known.
bool sim_generator_write (sim_generator_t *self, const char *rule);

// sim_generator_words.c
void sim_generator_draw_directories (sim_generator_t *self);
// Write the one object that such a word stands for. False if it is not one of these words.
bool sim_generator_write_word (sim_generator_t *self, sim_word_t word);

#endif // SIM_GENERATOR_INTERNAL_H
