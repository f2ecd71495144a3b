#include "dtkv/service/etcd/etcd_curl.h"

#include <dlfcn.h>

bool etcd_curl_load (etcd_curl_t *self)
{
    self->library = dlopen ("libcurl.so.4", RTLD_NOW | RTLD_LOCAL);
#define S_FIND(name) &&(*(void **) &self->name = dlsym (self->library, "curl_" #name))
    return self->library ETCD_CURL_FUNCTIONS (S_FIND);
#undef S_FIND
}
