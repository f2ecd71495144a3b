// etcd_download - paces a method that answers one request with many parts.
//
// The next part is fetched only while the client keeps up, so a download holds one part and what
// its call may buffer. The method's context begins with an etcd_download_t:
//
//     etcd_download_begin -> fetch -> etcd_download_send -> etcd_download_continue -> fetch ...
//                                                        -> etcd_download_end
//
// `fetch` asks the store. When the answer comes, the method first calls etcd_download_is_wanted.

#ifndef ETCD_DOWNLOAD_H
#define ETCD_DOWNLOAD_H

#include "dtkv/etcd/rpc/etcd_call.h"

typedef struct etcd_download etcd_download_t;

struct etcd_download {
    etcd_call_t *call; // NULL once the client has gone.
    // Ask for the next part. The store is looked up each time, because a login may be revoked.
    void (*fetch) (etcd_download_t *self, etcd_store_t *store);
    void (*destroy) (etcd_download_t *self);
    bool is_paused;    // It waits for the client or for the timer, and not for the store.
    tcp_timer_t timer; // Runs only while it is paused.
};

// Take over the call and fetch the first part. `fetch` and `destroy` are set; the rest is zero.
// Like the functions below, this may destroy the download.
void etcd_download_begin (etcd_download_t *self, etcd_call_t *call);

// False: the client has gone, and the download is destroyed.
bool etcd_download_is_wanted (etcd_download_t *self);

// Send a part. False: the gateway has no memory for it, so the call is ended and the download is
// destroyed.
bool etcd_download_send (etcd_download_t *self, const ProtobufCMessage *part);

// Fetch the next part as soon as the client can take it, or after a delay.
void etcd_download_continue (etcd_download_t *self);
void etcd_download_retry (etcd_download_t *self, int64_t delay_ms);

// End the call as etcd_call_end does, and destroy the download.
void etcd_download_end (etcd_download_t *self, etcd_code_t code, const char *text);

// The method's on_gone and on_room.
void etcd_download_gone (etcd_call_t *call);
void etcd_download_room (etcd_call_t *call);

#endif // ETCD_DOWNLOAD_H
