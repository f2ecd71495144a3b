#include "dtkv/service/etcd/mirror_cursor.h"

enum {
    S_PAGE_KEYS_MIN = 16,
    S_PAGE_KEYS_MAX = 1000,
    S_PAGE_BYTES = 1024 * 1024, // what a page should have, by what the keys before had
};

int mirror_get (etcd_remote_t *etcd, ProtobufCBinaryData key, int64_t revision)
{
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    request.key = key;
    request.revision = revision;
    return etcd_remote_call (etcd, &request.base);
}

void mirror_cursor_deinit (mirror_cursor_t *self)
{
    etcdserverpb__range_response__free_unpacked (self->page, NULL);
    mvccpb__key_value__free_unpacked (self->unpacked, NULL);
    dt_buffer_deinit (&self->next);
}

static int s_turn_page (mirror_cursor_t *self)
{
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    etcdserverpb__range_response__free_unpacked (self->page, NULL);
    self->at = 0;
    request.key =
        self->next.bytes ? (ProtobufCBinaryData){self->next.bytes, self->next.data} : MIRROR_ZERO;
    request.range_end = MIRROR_ZERO;
    request.revision = self->is_consistent ? self->revision : 0;
    request.keys_only = self->keys_only;
    request.limit = self->limit ? self->limit : S_PAGE_KEYS_MIN;
    int code = etcd_remote_call (self->etcd, &request.base);
    self->page = etcd_remote_take_answer (self->etcd);
    if (code == 0 && self->revision == 0) {
        self->revision = self->page->header->revision;
    }
    size_t count = code == 0 ? self->page->n_kvs : 0, bytes = 1;
    for (size_t i = 0; i < count; i++) {
        bytes += self->page->kvs[i]->value.len;
    }
    if (count > 0) {
        const Mvccpb__KeyValue *last = self->page->kvs[count - 1];
        dt_buffer_clear (&self->next);
        dt_buffer_append (&self->next, last->key.data, last->key.len);
        dt_buffer_append (&self->next, "", 1);
        uint64_t fitting = (uint64_t) S_PAGE_BYTES * count / bytes;
        self->limit = fitting < S_PAGE_KEYS_MIN   ? S_PAGE_KEYS_MIN
                      : fitting < S_PAGE_KEYS_MAX ? (int64_t) fitting
                                                  : S_PAGE_KEYS_MAX;
    }
    return code;
}

int mirror_cursor_peek (mirror_cursor_t *self, const Mvccpb__KeyValue **kv)
{
    if (self->db) {
        mvccpb__key_value__free_unpacked (self->unpacked, NULL);
        self->revision = self->db->revision;
        *kv = self->unpacked = self->at < self->db->keys ? etcd_db_key (self->db, self->at) : NULL;
        return 0;
    }
    int code = 0;
    if (!self->page || (self->at == self->page->n_kvs && self->page->more)) {
        code = s_turn_page (self);
    }
    *kv = code == 0 && self->at < self->page->n_kvs ? self->page->kvs[self->at] : NULL;
    return code;
}
