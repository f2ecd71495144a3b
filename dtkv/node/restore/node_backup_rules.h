// node_backup_rules - the access rules that the node of a data directory knew last.
//
// A group's copy of the rules is only as recent as the group's last write, while the node's file
// `access_rules` follows every change. A restore that lacks the rules group therefore renews the
// copy in each group from that file, as the group's leader would have done before its next write.

#ifndef NODE_BACKUP_RULES_H
#define NODE_BACKUP_RULES_H

#include "dtkv/machine/rules_edition.h"
#include "dtkv/node/restore/node_backup.h"

// Read the file of a directory. The caller releases the edition. NULL: there is no such file, there
// have never been any rules, or the file cannot be used, which is logged as a warning.
rules_edition_t *node_backup_rules_load (const char *path, const dt_env_t *env);

// Whether a group's state should take over these rules as its copy.
bool node_backup_rules_are_newer (const rules_edition_t *rules, const node_backup_t *backup);

#endif // NODE_BACKUP_RULES_H
