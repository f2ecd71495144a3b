#include "dtkv/client/wire/client_partition_rule.h"

#include <endian.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/client/wire/client_topic_body.h"
#include "transport/protocol/protocol_topic.h"

_Static_assert (DT_PARTITIONS_MAX == PROTOCOL_PARTITIONS_MAX,
                "the public header repeats the limit");

static uint32_t s_little_endian (const uint8_t *data, size_t bytes)
{
    uint32_t word = 0;
    while (bytes > 0) {
        word = word << 8 | data[--bytes];
    }
    return word;
}

// Austin Appleby's MurmurHash2, with Kafka's seed.
static uint32_t s_murmur2 (const uint8_t *data, size_t bytes)
{
    const uint32_t factor = 0x5bd1e995;
    uint32_t hash = 0x9747b28c ^ (uint32_t) bytes;
    for (; bytes >= 4; data += 4, bytes -= 4) {
        const uint32_t word = s_little_endian (data, 4) * factor;
        hash = (hash * factor) ^ ((word ^ word >> 24) * factor);
    }
    if (bytes > 0) {
        hash = (hash ^ s_little_endian (data, bytes)) * factor;
    }
    hash = (hash ^ hash >> 13) * factor;
    return hash ^ hash >> 15;
}

uint32_t dt_partition_of (dt_bytes_t key, uint32_t count)
{
    dt_assert (count > 0);
    return count == 1 ? 0 : (s_murmur2 (key.data, key.bytes) & 0x7fffffff) % count;
}

uint32_t dt_partitions_parse (dt_bytes_t value)
{
    const uint8_t *digits = value.data;
    uint32_t count = 0;
    for (size_t i = 0; i < value.bytes; i++) {
        const uint32_t digit = (uint32_t) digits[i] - '0';
        count = count * 10 + digit;
        if (digit > 9 || count == 0 || count > DT_PARTITIONS_MAX) {
            return 0;
        }
    }
    return count;
}

uint32_t client_partition_of_numbered (dt_bytes_t key, uint64_t number, const uint64_t *sequences,
                                       uint32_t count)
{
    dt_assert (count > 0);
    const uint32_t partition =
        key.data ? dt_partition_of (key, count) : (uint32_t) (number % count);
    return number < sequences[partition] ? CLIENT_NO_PARTITION : partition;
}

void client_digest_add (client_digest_t *self, const dt_message_t *message)
{
    const uint32_t lengths[] = {
        htole32 (message->key.data ? (uint32_t) message->key.bytes + 1 : 0),
        htole32 (message->is_nil ? 0 : (uint32_t) message->value.bytes + 1),
    };
    uint8_t hash[crypto_hash_sha256_BYTES];
    crypto_hash_sha256_state state;
    (void) crypto_hash_sha256_init (&state);
    (void) crypto_hash_sha256_update (&state, self->data, sizeof self->data);
    (void) crypto_hash_sha256_update (&state, (const uint8_t *) lengths, sizeof lengths);
    (void) crypto_hash_sha256_update (&state, message->key.data, message->key.bytes);
    (void) crypto_hash_sha256_update (&state, message->value.data, message->value.bytes);
    (void) crypto_hash_sha256_final (&state, hash);
    memcpy (self->data, hash, sizeof self->data);
}

bool client_partition_is_large (const dt_message_t *messages, size_t count,
                                const dt_limits_t *limits)
{
    size_t bytes = 0, headers = 0;
    for (const dt_message_t *message = messages; message < messages + count; message++) {
        const size_t room = client_messages_room (message, 1);
        if (message->value.bytes > limits->value_bytes_max ||
            room - message->value.bytes > PROTOCOL_KEY_AND_HEADERS_BYTES_MAX) {
            return true;
        }
        bytes += room;
        headers += message->header_count;
    }
    return bytes > limits->frame_bytes_max / 2 ||
           count + headers / PROTOCOL_HEADERS_PER_ITEM > limits->batch_items_max;
}

size_t client_partition_share (const dt_message_t *messages, size_t count,
                               const uint32_t *partitions, uint32_t partition, dt_message_t *share)
{
    size_t copied = 0;
    for (size_t i = 0; i < count; i++) {
        if (partitions[i] == partition) {
            share[copied++] = messages[i];
        }
    }
    return copied;
}

dt_bytes_t *client_partition_paths (dt_bytes_t path, uint32_t count)
{
    enum { SUFFIX_BYTES = sizeof ".4294967295" };
    const uint32_t total = count ? count : 1;
    dt_bytes_t *paths = dt_zalloc (total, sizeof *paths + path.bytes + SUFFIX_BYTES);
    char *place = (char *) (paths + total);
    for (uint32_t i = 0; i < total; i++) {
        char *end = path.bytes ? mempcpy (place, path.data, path.bytes) : place;
        end += count ? snprintf (end, SUFFIX_BYTES, ".%" PRIu32, i) : 0;
        paths[i] = dt_bytes (place, (size_t) (end - place));
        place = end;
    }
    return paths;
}
