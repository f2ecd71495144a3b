// Fibers that wait in a catch block keep their own exceptions.

#include <cstdio>
#include <string>

#include "raft/engine/dt_fiber.h"

static std::string s_caught;

template <char name> static void s_rethrow_later (void *)
{
    try {
        try {
            throw char{name};
        } catch (...) {
            dt_fiber_sleep (0);
            throw;
        }
    } catch (const char &thrown) {
        s_caught += thrown == name ? '=' : thrown;
    }
}

static void s_start_two (void *)
{
    dt_fiber_start (s_rethrow_later<'a'>, nullptr);
    dt_fiber_start (s_rethrow_later<'b'>, nullptr);
}

int main ()
{
    const int rc = dt_fiber_group_run (s_start_two, nullptr);
    std::printf ("result %d, caught %s\n", rc, s_caught.c_str ());
    return rc != 0 || s_caught != "==";
}
