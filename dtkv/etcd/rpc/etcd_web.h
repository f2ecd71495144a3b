// etcd_web - what clients ask by plain HTTP: methods in JSON, /version, and the pages in the method tables.

#ifndef ETCD_WEB_H
#define ETCD_WEB_H

#include "dtkv/etcd/rpc/etcd_call_internal.h"

typedef struct {
    const char *data; // borrowed; not terminated
    size_t bytes;
} etcd_http_text_t;

// The call is for this path. `of_page`: a page in a browser asks.
void etcd_web_begin (etcd_call_t *call, etcd_http_text_t verb, etcd_http_text_t path,
                     etcd_http_text_t query, bool of_page);

// Answer with a status and its name: the request cannot be understood.
void etcd_web_fail (etcd_call_t *call, int status);

#endif // ETCD_WEB_H
