// etcd_curl - libcurl, loaded when a command needs it.
//
// It is not linked: with it come thirty libraries, and every dtctl would start 10 ms later.

#ifndef ETCD_CURL_H
#define ETCD_CURL_H

#define CURL_DISABLE_TYPECHECK // its macros are for functions that are linked
#include <curl/curl.h>
#include <stdbool.h>

// clang-format off
#define ETCD_CURL_FUNCTIONS(X)                                                                    \
    X (easy_init)                                                                                  \
    X (easy_setopt)                                                                                \
    X (easy_getinfo)                                                                               \
    X (easy_strerror)                                                                              \
    X (version_info)                                                                               \
    X (easy_unescape)                                                                              \
    X (easy_cleanup)                                                                               \
    X (free)                                                                                       \
    X (slist_append)                                                                               \
    X (slist_free_all)                                                                             \
    X (multi_init)                                                                                 \
    X (multi_add_handle)                                                                           \
    X (multi_perform)                                                                              \
    X (multi_poll)                                                                                 \
    X (multi_info_read)                                                                            \
    X (multi_remove_handle)                                                                        \
    X (multi_cleanup)
// clang-format on

typedef struct {
#define ETCD_CURL_MEMBER(name) __typeof__ (&curl_##name) name; // NOLINT(bugprone-macro-parentheses)
    ETCD_CURL_FUNCTIONS (ETCD_CURL_MEMBER)
#undef ETCD_CURL_MEMBER
    void *library; // For dlsym, which also searches the libraries that libcurl uses.
} etcd_curl_t;

// Load the library, which stays loaded. False: it is not installed.
bool etcd_curl_load (etcd_curl_t *self);

#endif // ETCD_CURL_H
