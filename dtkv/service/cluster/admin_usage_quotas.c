#include "dtkv/service/cluster/admin_usage_quotas.h"

#include "dtkv/service/cluster/admin_quotas.h"

enum { ASK_MS = 2000 };

static int s_on_failure (void *is_complete, const admin_quotas_failure_t *failure)
{
    (void) failure;
    *(bool *) is_complete = false;
    return 0;
}

bool admin_usage_each_quota (dt_client_t *client, uint32_t root_group, size_t quotas_max,
                             admin_usage_quota_fn *fn, void *context)
{
    return admin_usage_each_quota_at (client, dt_text (""), root_group, quotas_max, fn, context);
}

bool admin_usage_each_quota_at (dt_client_t *client, dt_bytes_t path, uint32_t root_group,
                                size_t quotas_max, admin_usage_quota_fn *fn, void *context)
{
    bool is_complete = true;
    const admin_quotas_query_t query = {
        .client = client,
        .options = {.timeout_ms = ASK_MS, .read_mode = DT_READ_STALE},
        .path = path,
        .group = root_group,
        .rows_max = quotas_max,
        .on_failure = s_on_failure,
        .context = &is_complete,
    };
    admin_quotas_t found = {0};
    (void) admin_quotas_collect (&found, &query);
    for (size_t i = 0; i < found.count; i++) {
        const admin_quota_t *quota = &found.rows[i].quota;
        const protocol_usage_t limits[] = {
            {.pool = PROTOCOL_POOL_KEYS, .used = quota->keys, .limit = quota->keys_max},
            {.pool = PROTOCOL_POOL_BYTES, .used = quota->bytes, .limit = quota->limits.bytes_max},
            {.pool = PROTOCOL_POOL_DISK, .used = quota->disk, .limit = quota->limits.disk_max},
        };
        for (size_t at = 0; at < sizeof limits / sizeof *limits; at++) {
            if (limits[at].limit != PROTOCOL_QUOTA_NONE) {
                fn (context, quota->path,
                    &(admin_usage_row_t){.usage = limits[at], .group = found.rows[i].group});
            }
        }
    }
    is_complete = is_complete && !found.has_more;
    admin_quotas_deinit (&found);
    return is_complete;
}
