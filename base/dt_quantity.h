// dt_quantity - durations and sizes as people write them.
//
// The readers return 0 and set the output, or DT_ERR_INVALID and leave it alone.

#ifndef DT_QUANTITY_H
#define DT_QUANTITY_H

#include <stdbool.h>
#include <stdint.h>

// 500ms, 5s, 1.5s, 2m, 1h, 1d, 1m30s. A number without a unit is in seconds.
int dt_quantity_duration (const char *text, uint64_t *duration_ms);

// Whether the text is a duration from which dt_quantity_duration drops a fraction of a millisecond.
bool dt_quantity_duration_is_rounded (const char *text);

// 17, 17B, 64KiB, 1.5MiB, 2GiB (powers of 1024), 10kB, 10MB, 1GB (powers of 1000). 512M, 1g and 4Gi
// are powers of 1024, too, as systemd, containers and dd have them.
int dt_quantity_size (const char *text, uint64_t *bytes);

// Append a size as people read it: 17 B, 1.5 MiB.
struct dt_buffer;
void dt_quantity_write_size (struct dt_buffer *out, uint64_t bytes);

// Read digits, at most max, and move *text behind them.
int dt_quantity_digits (const char **text, uint64_t max, uint64_t *number);

// Whether a float is a whole number between -2^53 and 2^53. From there on, it may be a rounded one.
bool dt_quantity_is_whole (double number);

#endif // DT_QUANTITY_H
