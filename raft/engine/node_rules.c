#include "raft/engine/node_rules.h"

// Existing connections stay open: each of their requests is checked.
static bool s_admits (void *board, const curve_key_t *key)
{
    return rules_board_admits (board, key->bytes);
}

// The first rules take two writes. Between them, the administrator must wait and not be refused.
static bool s_admits_or_defers (void *board, const curve_key_t *key)
{
    return rules_board_is_empty (board) || s_admits (board, key);
}

static void s_on_news (void *argument)
{
    const node_rules_t *self = argument;
    if (*self->node) {
        node_shares_renew (self->shares, self->board, raft_node_net (*self->node));
    }
    raft_node_renew_rules (*self->node);
}

rules_board_t *node_rules_new_board (const node_config_t *config, const node_groups_t *groups)
{
    rules_board_options_t options = {.is_founder = !config->join, .is_new = true};
    if (options.is_founder && config->groups_count > 0) {
        options.first_group = config->groups[0];
    }
    for (size_t i = 0; i < groups->count; i++) {
        options.is_new = options.is_new && !groups->groups[i].existed;
    }
    return rules_board_new (&options);
}

void node_rules_init (node_rules_t *self, rules_board_t *board, zap_server_t *judge,
                      raft_node_t **node, node_shares_t *shares, bool has_initial_admin)
{
    *self = (node_rules_t){board, judge, node, shares};
    rules_board_on_news (self->board, s_on_news, self);
    zap_server_set (judge, ZAP_CLIENTS,
                    &(key_table_t){.admits = has_initial_admin ? s_admits_or_defers : s_admits,
                                   .argument = board});
}

void node_rules_deinit (node_rules_t *self)
{
    if (self->judge) {
        zap_server_set (self->judge, ZAP_CLIENTS, &(key_table_t){.others = KEY_LATER});
    }
    rules_board_destroy (&self->board);
}
