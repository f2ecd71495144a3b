// dtd_http - pages for monitoring, over HTTP, on a thread of their own.
//
// Silent connections have five seconds, and there are at most 32 of them; who comes then waits
// outside.

#ifndef DTD_HTTP_H
#define DTD_HTTP_H

#include "base/dt_buffer.h"
#include "base/dt_env.h"

typedef struct dtd_http dtd_http_t;

// Write the body of a page. Returns the status: 200, 404 (there is none), 503... Runs on the
// thread, one at a time.
typedef int (dtd_http_page_fn) (void *argument, const char *path, dt_buffer_t *body);

// Listen at an endpoint like tcp://127.0.0.1:9333 (port *: any free one) and answer. Logs where, or
// what is wrong: DT_ERR_IN_USE, DT_ERR_INVALID. env and argument are borrowed.
int dtd_http_start (dtd_http_t **self_p, const char *endpoint, dtd_http_page_fn *page,
                    void *argument, const dt_env_t *env);

// End the thread, the page that it writes included, and all connections. Accepts NULL.
void dtd_http_stop (dtd_http_t **self_p);

#endif // DTD_HTTP_H
