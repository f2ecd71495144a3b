#include "dtkv/cli/cluster/dtctl_peers.h"

dt_client_t *dtctl_peers_find_catalog (const dtctl_t *ctl, const cluster_catalog_t *known,
                                       bool needs_reconciler)
{
    const admin_cluster_source_t source = dtctl_view_source (ctl, 0);
    admin_link_t link;
    (void) admin_cluster_find_member (
        &link, &source, known, needs_reconciler ? ADMIN_HAS_ANY_RECONCILER : ADMIN_HAS_CATALOG);
    dt_result_free (&link.reply);
    return link.client;
}
