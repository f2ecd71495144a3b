#include "dtkv/etcd/store/etcd_space.h"

#include "dtkv/etcd/rpc/etcd_call_internal.h"

enum {
    UNMEASURED_MS = 10000, // how long a refusal counts if its cause cannot be measured
    NEARLY_FULL_PERCENT = 90,
};

void etcd_usage_init (etcd_usage_t *self, uint64_t use_percent)
{
    *self = (etcd_usage_t){
        .free_keys = UINT64_MAX, .free_bytes = UINT64_MAX, .use_percent = use_percent};
}

static uint64_t s_free (uint64_t used, uint64_t most)
{
    return most == PROTOCOL_QUOTA_NONE ? UINT64_MAX : most > used ? most - used : 0;
}

static bool s_is_nearly_full (uint64_t used, uint64_t most)
{
    return most != PROTOCOL_QUOTA_NONE &&
           (double) used * 100 >= (double) most * NEARLY_FULL_PERCENT;
}

void etcd_usage_add (etcd_usage_t *self, const admin_quota_t *quota)
{
    const uint64_t keys = s_free (quota->keys, quota->limits.keys_max);
    const uint64_t bytes = s_free (quota->bytes, quota->limits.bytes_max);
    // Writes are refused before the last byte is used. The margin lets gateways that have seen no
    // refusal raise the alarm too.
    const uint64_t percent = quota->limits.bytes_max / 100;
    const uint64_t margin =
        percent < ETCD_REQUEST_BYTES_DEFAULT ? percent : ETCD_REQUEST_BYTES_DEFAULT;
    self->has_quota = self->has_quota || keys != UINT64_MAX || bytes != UINT64_MAX;
    self->is_used_up = self->is_used_up || keys == 0 || bytes <= margin;
    self->is_nearly_full = self->is_nearly_full ||
                           s_is_nearly_full (quota->keys, quota->limits.keys_max) ||
                           s_is_nearly_full (quota->bytes, quota->limits.bytes_max);
    self->free_keys = keys < self->free_keys ? keys : self->free_keys;
    if (bytes < self->free_bytes) {
        self->free_bytes = bytes;
        self->bytes = quota->bytes;
        self->bytes_max = quota->limits.bytes_max;
    }
}

bool etcd_space_note_failure (etcd_space_t *self, int code, int64_t now_ms)
{
    if (code != DT_OVER_QUOTA && code != DT_NO_SPACE && code != DT_NO_MEMORY) {
        return false;
    }
    self->refusal = code;
    self->refused_ms = now_ms;
    self->needs_baseline = true;
    return true;
}

// Whether a quota that the gateway has not read may be so full.
static bool s_may_hide (const etcd_usage_t *usage, uint64_t percent)
{
    return (!usage->has_quota || usage->is_partial) && usage->use_percent >= percent;
}

void etcd_space_note_usage (etcd_space_t *self, const etcd_usage_t *usage, bool is_current)
{
    const etcd_usage_t *before = &self->at_refusal;
    self->usage = *usage;
    if (self->needs_baseline) {
        self->at_refusal = *usage;
        self->needs_baseline = !is_current;
        if (is_current && self->refusal == DT_OVER_QUOTA && !usage->is_nearly_full &&
            !s_may_hide (usage, 0)) {
            self->refusal = 0; // The write was too large, and the quotas have room.
        }
    } else if (self->refusal == DT_OVER_QUOTA &&
               (usage->free_bytes > before->free_bytes || usage->free_keys > before->free_keys ||
                (!usage->has_quota && usage->use_percent < before->use_percent))) {
        self->refusal = 0;
    }
}

void etcd_space_expire (etcd_space_t *self, int64_t now_ms)
{
    const bool is_measured =
        self->refusal == DT_OVER_QUOTA &&
        (self->usage.is_nearly_full || (!self->usage.has_quota && self->usage.use_percent >= 99));
    if (!is_measured && now_ms - self->refused_ms >= UNMEASURED_MS) {
        etcd_space_disarm (self);
    }
}

void etcd_space_disarm (etcd_space_t *self)
{
    self->refusal = 0;
    self->needs_baseline = false;
}

bool etcd_space_is_alarmed (const etcd_space_t *self)
{
    const etcd_usage_t *usage = &self->usage;
    if (self->refusal == DT_OVER_QUOTA) {
        return usage->is_nearly_full || s_may_hide (usage, NEARLY_FULL_PERCENT);
    }
    return self->refusal != 0 || usage->is_used_up;
}
