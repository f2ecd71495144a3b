#include "transport/security/zap_rules.h"

#include <string.h>

static const char *const s_names[ZAP_DOMAINS] = {
    [ZAP_CLIENTS] = "clients",
    [ZAP_NODES] = "nodes",
    [ZAP_LOCAL] = "local",
    [ZAP_API] = "api",
};

void zap_rules_deinit (zap_rules_t *self)
{
    for (int i = 0; i < ZAP_DOMAINS; i++) {
        key_table_deinit (&self->tables[i]);
    }
}

const char *zap_domain_name (zap_domain_t domain)
{
    return s_names[domain];
}

zap_domain_t zap_domain_find (const zap_frame_t *name)
{
    int domain = 0;
    while (domain < ZAP_DOMAINS && (name->bytes != strlen (s_names[domain]) ||
                                    memcmp (name->data, s_names[domain], name->bytes) != 0)) {
        domain++;
    }
    return (zap_domain_t) domain;
}

static key_verdict_t s_judge_user (const zap_rules_t *self, const zap_request_t *request,
                                   uint64_t *number)
{
    uint32_t uid;
    if (request->curve || !zap_request_user (request, &uid)) {
        return KEY_REFUSED;
    }
    *number = uid == 0 || uid == self->uid ? ZAP_ADMINISTRATOR : 0;
    return KEY_LET_IN;
}

key_verdict_t zap_rules_judge (const zap_rules_t *self, const zap_request_t *request,
                               uint64_t *number)
{
    zap_domain_t domain = zap_domain_find (&request->domain);
    if (domain == ZAP_LOCAL) {
        return s_judge_user (self, request, number);
    }
    if (domain == ZAP_API && request->curve) {
        *number = 0;
        return KEY_LET_IN;
    }
    if (domain == ZAP_NODES && !request->curve && self->plain_nodes) {
        *number = ZAP_PLAIN_NODE;
        return KEY_LET_IN;
    }
    return domain < ZAP_DOMAINS && request->curve
               ? key_table_judge (&self->tables[domain], &request->key, number)
               : KEY_REFUSED;
}
