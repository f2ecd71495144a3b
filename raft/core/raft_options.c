#include "base/dt_error.h"
#include "raft/core/raft_core.h"

// One sentence per way in which options can be wrong.
static int s_fail (const char **reason, int rc, const char *text)
{
    if (reason) {
        *reason = text;
    }
    return rc;
}

static int s_check_log (const raft_recovered_t *found, const char **reason)
{
    if (found->applied > found->snapshot_index && found->applied > found->log_last) {
        return s_fail (reason, DT_ERR_GAP,
                       "the log ends before the state in the state machine's files; restart the "
                       "group to have that state rebuilt");
    }
    if (found->log_first == 0) {
        bool empty = found->log_last == 0 && found->configs_count == 0;
        return empty ? 0
                     : s_fail (reason, DT_ERR_CORRUPT,
                               "the log is reported as empty, but also as having a last entry or a "
                               "configuration entry");
    }
    if (found->log_last < found->log_first) {
        return s_fail (reason, DT_ERR_CORRUPT,
                       "the log's last index is lower than its first index");
    }
    if (found->log_first > found->snapshot_index + 1) {
        return s_fail (reason, DT_ERR_GAP,
                       "entries are missing between the snapshot and the start of the log");
    }
    if (found->log_last < found->snapshot_index) {
        return s_fail (reason, DT_ERR_GAP, "the log ends before the snapshot");
    }
    if (found->log_last_term == 0 || found->log_last_term < found->snapshot_term) {
        return s_fail (reason, DT_ERR_CORRUPT,
                       "the log's last term is lower than the snapshot's term");
    }
    if (found->log_last == found->snapshot_index && found->log_last_term != found->snapshot_term) {
        return s_fail (reason, DT_ERR_CORRUPT,
                       "the log and the snapshot end at the same index but with different terms");
    }
    if (found->log_last_term > found->hard_state.term) {
        return s_fail (reason, DT_ERR_CORRUPT,
                       "the log's last term is higher than the term in the hard state");
    }
    return 0;
}

static int s_check_snapshot (const raft_recovered_t *found, const char **reason)
{
    if (found->snapshot_index == 0) {
        return 0;
    }
    if (found->snapshot_term == 0 || found->snapshot_term > found->hard_state.term) {
        return s_fail (reason, DT_ERR_CORRUPT,
                       "the snapshot's term is 0 or higher than the term in the hard state");
    }
    if (!found->snapshot_config || raft_config_validate (found->snapshot_config) != 0 ||
        found->snapshot_config_index > found->snapshot_index) {
        return s_fail (reason, DT_ERR_CORRUPT, "the snapshot's configuration is not valid");
    }
    return 0;
}

static int s_check_configs (const raft_recovered_t *found, const char **reason)
{
    raft_index_t last = 0;
    for (size_t i = 0; i < found->configs_count; i++) {
        const raft_config_at_t *at = &found->configs[i];
        if (at->index <= last || at->index < found->log_first || at->index > found->log_last ||
            raft_config_validate (&at->config) != 0) {
            return s_fail (reason, DT_ERR_CORRUPT, "a configuration entry in the log is not valid");
        }
        if (at->index > found->snapshot_config_index && at->index <= found->snapshot_index) {
            return s_fail (reason, DT_ERR_CORRUPT,
                           "the snapshot's configuration does not match the one in the log");
        }
        last = at->index;
    }
    if (found->log_first > 0 && found->snapshot_index == 0 && found->configs_count == 0) {
        return s_fail (reason, DT_ERR_CORRUPT,
                       "neither the log nor a snapshot contains a configuration");
    }
    return 0;
}

static int s_check_terms (const raft_recovered_t *found, const char **reason)
{
    for (size_t i = 0; i < found->terms_count; i++) {
        const raft_term_run_t *run = &found->terms[i];
        bool after = i == 0 || (run->first > run[-1].first && run->term > run[-1].term);
        if (!after || run->first < found->log_first || run->first > found->log_last) {
            return s_fail (reason, DT_ERR_CORRUPT, "the terms in the log are out of order");
        }
    }
    if (found->terms_count > 0 &&
        found->terms[found->terms_count - 1].term != found->log_last_term) {
        return s_fail (reason, DT_ERR_CORRUPT,
                       "the log's list of terms does not end with the term of its last entry");
    }
    return 0;
}

int raft_core_options_check (const raft_core_options_t *options, const char **reason)
{
    if (options->node_id == 0) {
        return s_fail (reason, DT_ERR_INVALID, "the node id must not be 0");
    }
    if (options->election_timeout_ms > 600000 || options->heartbeat_ms > 60000 ||
        options->clock_drift_permille >= 500 || options->lease_guard_ms > 60000) {
        return s_fail (
            reason, DT_ERR_INVALID,
            "the election timeout, heartbeat interval, clock drift or lease guard is out of range");
    }
    if (options->bootstrap && raft_config_validate (options->bootstrap) != 0) {
        return s_fail (reason, DT_ERR_INVALID, "the bootstrap configuration is not valid");
    }
    int rc = s_check_snapshot (&options->recovered, reason);
    if (rc == 0) {
        rc = s_check_log (&options->recovered, reason);
    }
    if (rc == 0) {
        rc = s_check_configs (&options->recovered, reason);
    }
    if (rc == 0) {
        rc = s_check_terms (&options->recovered, reason);
    }
    return rc;
}
