#include "tests/fake_names.h"

#include <dlfcn.h>
#include <netdb.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/select.h>
#include <unistd.h>

typedef int s_getaddrinfo_t (const char *host, const char *service, const struct addrinfo *hints,
                             struct addrinfo **list);

// Copy what the file says behind the host. False: it says nothing.
static bool s_find (const char *host, char *rest, size_t room)
{
    const char *path = getenv ("FAKE_NAMES");
    FILE *file = host && path ? fopen (path, "re") : NULL;
    size_t bytes = host ? strlen (host) : 0;
    char line[256];
    bool found = false;
    while (file && !found && fgets (line, sizeof line, file)) {
        found = strncmp (line, host, bytes) == 0 && line[bytes] == ' ';
    }
    if (file) {
        fclose (file);
    }
    if (found) {
        snprintf (rest, room, "%s", line + bytes);
    }
    return found;
}

// Wait for the name server. `cancel_state` is the state of cancellation that the caller had set.
static void s_wait (long ms, int cancel_state)
{
    // Not nanosleep: ThreadSanitizer minds threads that are cancelled there.
    struct timespec time = {ms / 1000, ms % 1000 * 1000000};
    pthread_setcancelstate (cancel_state, NULL);
    pselect (0, NULL, NULL, NULL, &time, NULL);
    pthread_setcancelstate (PTHREAD_CANCEL_DISABLE, NULL);
}

static int s_look_up (const char *host, const char *service, const struct addrinfo *hints,
                      struct addrinfo **list, int cancel_state)
{
    s_getaddrinfo_t *real = (s_getaddrinfo_t *) dlsym (RTLD_NEXT, "getaddrinfo");
    char rest[256], *next;
    if (!s_find (host, rest, sizeof rest)) {
        return real (host, service, hints, list);
    }
    s_wait (strtol (rest, &next, 10), cancel_state);
    struct addrinfo numeric = hints ? *hints : (struct addrinfo){0}, **last = list;
    numeric.ai_flags |= AI_NUMERICHOST;
    *list = NULL;
    for (char *place, *address = strtok_r (next, " \n", &place); address;
         address = strtok_r (NULL, " \n", &place)) {
        if (real (address, service, &numeric, last) == 0) {
            last = &(*last)->ai_next;
        }
    }
    return *list ? 0 : EAI_NONAME;
}

// A thread can be cancelled only while it waits. ThreadSanitizer fails a program whose thread is
// cancelled inside the real getaddrinfo, because its own wrapper then never returns.
int getaddrinfo (const char *host, const char *service, const struct addrinfo *hints,
                 struct addrinfo **list)
{
    int cancel_state;
    pthread_setcancelstate (PTHREAD_CANCEL_DISABLE, &cancel_state);
    int rc = s_look_up (host, service, hints, list, cancel_state);
    pthread_setcancelstate (cancel_state, NULL);
    return rc;
}

void fake_names_say (const char *lines)
{
    char path[64], draft[72];
    snprintf (path, sizeof path, "/tmp/fake-names-%d", (int) getpid ());
    snprintf (draft, sizeof draft, "%s.new", path);
    if (!lines) {
        unlink (path);
        return;
    }
    FILE *file = fopen (draft, "we");
    if (!file || fputs (lines, file) < 0 || fclose (file) != 0 || rename (draft, path) != 0) {
        abort ();
    }
    setenv ("FAKE_NAMES", path, 1);
}
