// cron_times - for test_cron.py. Reads lines of "SECONDS ZONE EXPRESSION", and prints the next five
// occurrences of each, or an empty line if it is refused.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dtkv/core/modules/topics/dtkv_schedule.h"
#include "dtkv/server/zones/node_zones.h"

int main (void)
{
    for (char line[1024]; fgets (line, sizeof line, stdin); puts ("")) {
        char *name;
        int64_t time_s = strtoll (line, &name, 10);
        const char *text = strchr (++name, ' ');
        dtkv_cron_t cron;
        dtkv_zone_t zone;
        if (dtkv_cron_parse (&cron, (msgpack_slice_t){(const uint8_t *) text, strlen (text)},
                             NULL) ||
            !dtkv_zone_look_up (&zone, &(dtkv_zones_t){.read = node_zones_read},
                                (msgpack_slice_t){(const uint8_t *) name, (size_t) (text - name)},
                                (uint64_t) time_s * 1000)) {
            continue;
        }
        for (int i = 0; i < 5; i++) {
            time_s = dtkv_cron_next (&cron, &zone, time_s);
            printf ("%" PRId64 " ", time_s);
        }
    }
    return 0;
}
