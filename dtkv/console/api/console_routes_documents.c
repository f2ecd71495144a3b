// The routes for documents and earlier versions.

#include "dtkv/console/api/console_documents.h"
#include "dtkv/console/api/console_routes.h"

const console_route_t console_routes_documents[] = {
    {"GET", "/v1/history/", console_history},
    {"GET", "/v1/documents/", console_documents_get},
    {"PUT", "/v1/documents/", console_documents_put},
    {"POST", "/v1/check", console_check},
    {"GET", "/v1/log/", console_log_get},
    {"POST", "/v1/log/", console_log_post},
    {0},
};
