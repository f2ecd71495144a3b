// The routes for documents and earlier versions.

#include "dtkv/console/console_routes.h"

const console_route_t console_routes_documents[] = {
    {"GET", "/v1/history/", console_history},
    {0},
};
