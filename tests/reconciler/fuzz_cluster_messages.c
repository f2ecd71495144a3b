// Any bytes as a message between cluster actors. What is read as a report is written the same way
// twice, and can be folded into a catalog that is then readable.

#include <stdint.h>
#include <string.h>

#include "base/dt_assert.h"
#include "dtkv/cluster/reconciler/cluster_fold.h"
#include "dtkv/cluster/reconciler/cluster_messages.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

static void s_check_report (cluster_source_t *source)
{
    dt_buffer_t first = {0}, second = {0};
    cluster_report_t again = {0};
    cluster_report_write (&source->report, 0, &first);
    int rc = cluster_report_read (&again, first.data, first.bytes);
    dt_assert (rc == 0);
    cluster_report_write (&again, 0, &second);
    dt_assert (first.bytes == second.bytes);
    dt_assert (memcmp (first.data, second.data, first.bytes) == 0);

    cluster_catalog_t catalog = {.generation = 1, .group.id = 1000};
    source->node_id = source->report.node.id;
    for (int i = 0; i < 4; i++) {
        source->is_stranger = i < 2;
        (void) cluster_fold (&(cluster_fold_t){.sources = &source, .count = 1, .is_fresh = true},
                             &catalog);
    }
    dt_buffer_clear (&first);
    cluster_wire_write (&catalog, CLUSTER_WIRE_OBSERVED, &first);
    rc = cluster_wire_read (&catalog, first.data, first.bytes);
    dt_assert (rc == 0);
    cluster_catalog_deinit (&catalog);
    cluster_report_deinit (&again);
    dt_buffer_deinit (&first);
    dt_buffer_deinit (&second);
}

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    (void) cluster_greeting_codec (MSGPACK_READING (data, bytes), &(cluster_greeting_t){0});
    (void) cluster_welcome_codec (MSGPACK_READING (data, bytes), &(cluster_welcome_t){0});
    (void) cluster_poll_codec (MSGPACK_READING (data, bytes), &(cluster_poll_t){0});
    (void) cluster_polled_codec (MSGPACK_READING (data, bytes), &(cluster_polled_t){0});
    (void) cluster_introduce_codec (MSGPACK_READING (data, bytes), &(cluster_introduce_t){0});
    (void) cluster_forward_codec (MSGPACK_READING (data, bytes), &(cluster_forward_t){0});

    char why[CLUSTER_TEXT_BYTES];
    cluster_catalog_t catalog = {0};
    (void) cluster_abandon_read ((msgpack_slice_t){data, bytes});
    (void) cluster_settings_apply (&catalog.settings, (msgpack_slice_t){data, bytes}, why);
    dt_assert (catalog.settings.moves_max <= CLUSTER_STEPS_MAX);
    (void) cluster_news_apply (&catalog, (msgpack_slice_t){data, bytes});
    cluster_catalog_deinit (&catalog);

    cluster_source_t source = {.is_up = true};
    (void) cluster_report_read_introduction (&source.report, data, bytes);
    cluster_report_deinit (&source.report);
    if (cluster_report_read (&source.report, data, bytes) == 0) {
        s_check_report (&source);
    }
    cluster_report_deinit (&source.report);
    return 0;
}
