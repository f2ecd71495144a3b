// dt_heap_posix - what the C library does with memory that was freed. Does nothing where only glibc could.

#ifndef DT_HEAP_POSIX_H
#define DT_HEAP_POSIX_H

#include <stdbool.h>

// Keep the memory of large blocks that come and go, instead of faulting it in again for each. For
// programs, not for libraries: it holds for the whole process.
void dt_heap_keep (void);

// Give back to the system what is not in use.
void dt_heap_trim (void);

// Return the free end of the calling thread's heap. dt_heap_trim does that only for the main thread.
void dt_heap_trim_thread (void);

// A thread that fills gigabytes with small allocations would pay one system call and one page fault
// for every 4 KiB. With `ahead`, its heap is grown by 24 MiB, which another thread backs with huge
// pages; call it again after every few MiB. Without `ahead`, what is left of that space is given
// back. Does nothing unless dt_heap_keep was called.
void dt_heap_grow (bool ahead);

#endif // DT_HEAP_POSIX_H
