// The routes for the state and the operation of the cluster.

#include "dtkv/console/api/console_routes.h"

const console_route_t console_routes_cluster[] = {
    {"GET", "/v1/cluster", console_cluster},
    {"POST", "/v1/cluster/leader", console_lead},
    {"POST", "/v1/cluster/members", console_members},
    {"GET", "/v1/sessions/", console_sessions},
    {"GET", "/v1/quotas/", console_quotas},
    {"GET", "/v1/slow", console_slow},
    {"GET", "/v1/usage", console_usage},
    {"GET", "/v1/cluster/overview", console_overview},
    {"GET", "/v1/cluster/figures", console_figures},
    {0},
};
