// dtctl_curl - libcurl, loaded when a command needs it.
//
// It is not linked: with it come thirty libraries, and every dtctl would start 10 ms later.

#ifndef DTCTL_CURL_H
#define DTCTL_CURL_H

#define CURL_DISABLE_TYPECHECK // its macros are for functions that are linked
#include <curl/curl.h>

// clang-format off
#define DTCTL_CURL_FUNCTIONS(X)                                                                    \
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
#define DTCTL_CURL_MEMBER(name)                                                                    \
    __typeof__ (&curl_##name) name; // NOLINT(bugprone-macro-parentheses)
    DTCTL_CURL_FUNCTIONS (DTCTL_CURL_MEMBER)
#undef DTCTL_CURL_MEMBER
    void *library; // For dlsym, which also searches the libraries that libcurl uses.
} dtctl_curl_t;

// Its functions; NULL: it is not installed. Called by one thread.
const dtctl_curl_t *dtctl_curl (void);

#endif // DTCTL_CURL_H
