#include "dtkv/service/etcd/bolt.h"

#include <string.h>

#include "raft/session/dtkv_path.h"

#define MAGIC UINT32_C (0xed0cdaed)

enum {
    VERSION = 2,
    HEADER_BYTES = 16, // Of a page, of an element, and of a bucket.
    META_BYTES = 64,
    PAGE_BYTES_MIN = 512,
    KIND_BRANCH = 1,
    KIND_LEAF = 2,
    DEPTH_MAX = 64, // Each level of a sound tree at least doubles its pages.
};

static uint64_t s_number (const uint8_t *data, size_t bytes)
{
    uint64_t number = 0;
    while (bytes-- > 0) {
        number = number << 8 | data[bytes];
    }
    return number;
}

bool bolt_has_magic (bolt_slice_t file)
{
    return file.bytes >= HEADER_BYTES + META_BYTES &&
           s_number (file.data + HEADER_BYTES, 4) == MAGIC;
}

static bool s_meta_is_sound (const uint8_t *meta)
{
    uint64_t hash = UINT64_C (0xcbf29ce484222325);
    for (size_t i = 0; i < META_BYTES - 8; i++) {
        hash = (hash ^ meta[i]) * UINT64_C (0x100000001b3);
    }
    return s_number (meta, 4) == MAGIC && hash == s_number (meta + META_BYTES - 8, 8);
}

const char *bolt_open (bolt_t *self, bolt_slice_t file)
{
    if (!bolt_has_magic (file)) {
        return "it does not have the header of an etcd database";
    }
    const uint8_t *meta = file.data + HEADER_BYTES;
    const size_t page_bytes = s_number (meta + 8, 4);
    if (page_bytes < PAGE_BYTES_MIN || page_bytes > file.bytes / 2) {
        return "it is too short for its first two pages";
    }
    // bbolt writes the two meta pages in turns, so a crash may have left one of them incomplete.
    const uint8_t *other = meta + page_bytes;
    if (s_meta_is_sound (other) &&
        (!s_meta_is_sound (meta) || s_number (other + 48, 8) > s_number (meta + 48, 8))) {
        meta = other;
    }
    if (!s_meta_is_sound (meta) || s_number (meta + 8, 4) != page_bytes) {
        return "the checksums of its first two pages are wrong";
    }
    if (s_number (meta + 4, 4) != VERSION) {
        return "it has an unknown version of bbolt's format";
    }
    const uint64_t pages = s_number (meta + 40, 8);
    if (pages > file.bytes / page_bytes) {
        return "its end is missing";
    }
    *self = (bolt_t){{file.data, pages * page_bytes}, page_bytes, s_number (meta + 16, 8)};
    return NULL;
}

typedef struct {
    bolt_slice_t page; // With the further pages that belong to it.
    size_t next;       // The element to visit next.
} s_level_t;

typedef struct {
    const bolt_t *bolt;
    s_level_t levels[DEPTH_MAX]; // The pages from the root down to the current one.
    size_t depth;                // How many of them are in use.
    // A sound tree uses no byte twice. These two end a walk through cycles or overlapping pairs.
    size_t page_bytes_left;
    size_t pair_bytes_left;
    bolt_slice_t last_key;
    bool has_last_key; // False before the first pair.
} s_walk_t;

static size_t s_elements (bolt_slice_t page)
{
    return s_number (page.data + 10, 2);
}

static const char *s_enter (s_walk_t *self, bolt_slice_t page)
{
    if (page.bytes < HEADER_BYTES || s_elements (page) >= page.bytes / HEADER_BYTES) {
        return "a page has more elements than fit in it";
    }
    const uint64_t kind = s_number (page.data + 8, 2);
    if (kind != KIND_BRANCH && kind != KIND_LEAF) {
        return "a page of a tree is neither a branch nor a leaf";
    }
    if (self->depth == DEPTH_MAX || page.bytes > self->page_bytes_left) {
        return "its pages do not form a tree";
    }
    self->page_bytes_left -= page.bytes;
    self->levels[self->depth++] = (s_level_t){page, 0};
    return NULL;
}

static const char *s_enter_page (s_walk_t *self, uint64_t id)
{
    const bolt_t *bolt = self->bolt;
    const uint64_t pages = bolt->file.bytes / bolt->page_bytes;
    if (id >= pages) {
        return "a tree refers to a page that does not exist";
    }
    const uint8_t *data = bolt->file.data + id * bolt->page_bytes;
    const uint64_t further = s_number (data + 12, 4);
    if (s_number (data, 8) != id || further >= pages - id) {
        return "the header of a page is wrong";
    }
    return s_enter (self, (bolt_slice_t){data, (further + 1) * bolt->page_bytes});
}

// Visit the element of a leaf that begins `place` bytes into the page.
static const char *s_visit_pair (s_walk_t *self, bolt_slice_t page, size_t place,
                                 bolt_visit_fn *visit, void *context)
{
    const uint8_t *element = page.data + place;
    const uint64_t begin = place + s_number (element + 4, 4);
    const uint64_t key_bytes = s_number (element + 8, 4);
    const uint64_t bytes = key_bytes + s_number (element + 12, 4);
    if (begin + bytes > page.bytes || bytes > self->pair_bytes_left) {
        return "a key or a value does not fit in its page";
    }
    self->pair_bytes_left -= bytes;
    const bolt_slice_t key = {page.data + begin, key_bytes};
    if (self->has_last_key &&
        dtkv_bytes_compare (self->last_key.data, self->last_key.bytes, key.data, key.bytes) >= 0) {
        return "the keys of a tree are out of order";
    }
    self->last_key = key;
    self->has_last_key = true;
    return visit (context, key, (bolt_slice_t){key.data + key_bytes, bytes - key_bytes});
}

// Walk the tree below a page, or the leaf `inlined` if the page is 0.
static const char *s_walk (const bolt_t *bolt, uint64_t root_page, bolt_slice_t inlined,
                           bolt_visit_fn *visit, void *context)
{
    s_walk_t self = {
        .bolt = bolt, .page_bytes_left = bolt->file.bytes, .pair_bytes_left = bolt->file.bytes};
    const char *why = root_page ? s_enter_page (&self, root_page) : s_enter (&self, inlined);
    while (!why && self.depth > 0) {
        s_level_t *level = &self.levels[self.depth - 1];
        if (level->next == s_elements (level->page)) {
            self.depth--;
            continue;
        }
        const size_t place = HEADER_BYTES * ++level->next;
        why = s_number (level->page.data + 8, 2) == KIND_BRANCH
                  ? s_enter_page (&self, s_number (level->page.data + place + 8, 8))
                  : s_visit_pair (&self, level->page, place, visit, context);
    }
    return why;
}

typedef struct {
    const char *name;
    bolt_slice_t value; // No data until the bucket is found.
} s_search_t;

static const char *s_on_bucket (void *context, bolt_slice_t key, bolt_slice_t value)
{
    s_search_t *search = context;
    if (key.bytes == strlen (search->name) && memcmp (key.data, search->name, key.bytes) == 0) {
        search->value = value;
    }
    return NULL;
}

const char *bolt_walk (const bolt_t *self, const char *bucket, bool *exists, bolt_visit_fn *visit,
                       void *context)
{
    s_search_t search = {.name = bucket};
    const char *why = s_walk (self, self->root_page, (bolt_slice_t){0}, s_on_bucket, &search);
    const bolt_slice_t value = search.value;
    if (exists) {
        *exists = value.data != NULL;
    }
    if (why || !value.data) {
        return why;
    }
    if (value.bytes < HEADER_BYTES) {
        return "the header of a bucket is too short";
    }
    const bolt_slice_t inlined = {value.data + HEADER_BYTES, value.bytes - HEADER_BYTES};
    return s_walk (self, s_number (value.data, 8), inlined, visit, context);
}
