// etcd_query - the parameters in the query of a URL, read as Go reads them. Pure.

#ifndef ETCD_QUERY_H
#define ETCD_QUERY_H

#include <stdbool.h>

// Whether a query like "verbose&exclude=NOSPACE" has the parameter `name` with this value. With
// `value` NULL, any value counts, and so does none. Escapes like %5F are decoded.
bool etcd_query_has (const char *query, const char *name, const char *value);

#endif // ETCD_QUERY_H
