#include "dtkv/cli/etcd/dtctl_curl.h"

#include <dlfcn.h>
#include <stdbool.h>
#include <stddef.h>

static bool s_load (dtctl_curl_t *self)
{
    static const struct {
        const char *name;
        size_t at;
    } functions[] = {
#define S_FUNCTION(name) {"curl_" #name, offsetof (dtctl_curl_t, name)},
        DTCTL_CURL_FUNCTIONS (S_FUNCTION)
#undef S_FUNCTION
    };
    void *library = dlopen ("libcurl.so.4", RTLD_NOW | RTLD_LOCAL);
    for (size_t i = 0; library && i < sizeof functions / sizeof *functions; i++) {
        void *found = dlsym (library, functions[i].name);
        if (!found) {
            return false;
        }
        *(void **) ((char *) self + functions[i].at) = found;
    }
    self->library = library;
    return library != NULL;
}

const dtctl_curl_t *dtctl_curl (void)
{
    static dtctl_curl_t functions;
    static enum { UNKNOWN, THERE, MISSING } state;
    if (state == UNKNOWN) {
        state = s_load (&functions) ? THERE : MISSING;
    }
    return state == THERE ? &functions : NULL;
}
