#include "dtkv/core/tree/dtkv_by_path.h"

static int s_compare (const dtkv_pathed_t *item, const dtkv_pathed_t *key)
{
    return dtkv_path_compare (item->path, item->path_bytes, key->path, key->path_bytes);
}

static bool s_is_before (const void *item, const void *key)
{
    return s_compare (item, key) < 0;
}

static bool s_is_not_after (const void *item, const void *key)
{
    return s_compare (item, key) <= 0;
}

static bool s_is_before_end (const void *opaque, const void *key)
{
    const dtkv_pathed_t *item = opaque;
    const dtkv_pathed_t *top = key;
    return dtkv_path_is_below (item->path, item->path_bytes, top->path, top->path_bytes) ||
           s_compare (item, top) < 0;
}

size_t dtkv_by_path_before (const dt_ranked_t *list, const uint8_t *path, size_t bytes)
{
    return dt_ranked_search (list, s_is_before, &(dtkv_pathed_t){path, (uint32_t) bytes}, NULL);
}

size_t dtkv_by_path_through (const dt_ranked_t *list, const uint8_t *path, size_t bytes,
                             void **last)
{
    return dt_ranked_search (list, s_is_not_after, &(dtkv_pathed_t){path, (uint32_t) bytes}, last);
}

size_t dtkv_by_path_end (const dt_ranked_t *list, const uint8_t *path, size_t bytes)
{
    return dt_ranked_search (list, s_is_before_end, &(dtkv_pathed_t){path, (uint32_t) bytes}, NULL);
}

dt_figures_t dtkv_by_path_below (const dt_ranked_t *list, const uint8_t *path, size_t bytes)
{
    return dt_ranked_range (list, dtkv_by_path_through (list, path, bytes, NULL),
                            dtkv_by_path_end (list, path, bytes));
}
