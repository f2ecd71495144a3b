// fuzz_backup_tar - any bytes as the tar stream of a backup.

#include <stdio.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/service/backup/backup_tar.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

typedef struct {
    uint8_t *data;
    size_t bytes, read, written, files;
} s_stream_t;

static int s_read (void *context, uint8_t *data, size_t *bytes)
{
    s_stream_t *self = context;
    *bytes = *bytes < self->bytes - self->read ? *bytes : self->bytes - self->read;
    memcpy (data, self->data + self->read, *bytes);
    self->read += *bytes;
    return 0;
}

static int s_begin (void *context, const backup_name_t *name)
{
    dt_assert (*name->text >= 'a');
    dt_assert (!strchr (name->text, '/'));
    ((s_stream_t *) context)->files++;
    return 0;
}

static int s_write (void *context, const void *data, size_t bytes)
{
    s_stream_t *self = context;
    (void) data;
    self->written += bytes;
    dt_assert (self->files > 0);
    dt_assert (self->written < self->read);
    return 0;
}

// Otherwise hardly any changed header would be read.
static void s_mend_checksum (uint8_t *header)
{
    enum { CHECKSUM = 148, MAGIC = 257 };
    if (header[MAGIC] == 'u' || header[CHECKSUM] == '0') {
        unsigned sum = 0;
        memset (header + CHECKSUM, ' ', 8);
        for (int i = 0; i < BACKUP_TAR_BLOCK_BYTES; i++) {
            sum += header[i];
        }
        (void) snprintf ((char *) header + CHECKSUM, 8, "%07o", sum & 07777777);
    }
}

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    s_stream_t stream = {.data = dt_memdup (data, bytes), .bytes = bytes};
    for (size_t at = 0; at + BACKUP_TAR_BLOCK_BYTES <= bytes; at += BACKUP_TAR_BLOCK_BYTES) {
        s_mend_checksum (stream.data + at);
    }
    backup_why_t why = {""};
    const int rc =
        backup_tar_read (&(backup_tar_reader_t){&stream, s_read, s_begin, s_write}, &why);
    dt_assert (rc ? *why.text : stream.read == bytes && stream.files > 0);
    free (stream.data);
    return 0;
}
