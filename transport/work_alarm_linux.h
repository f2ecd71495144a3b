// work_alarm_linux - a descriptor that becomes readable once the process has used some processor time.
//
// A thread that watches the process can thus sleep while the process is idle. The kernel tells it with a signal
// that goes to this thread alone and stays blocked, so no handler of the program runs.

#ifndef WORK_ALARM_LINUX_H
#define WORK_ALARM_LINUX_H

#include <stdint.h>

typedef struct work_alarm work_alarm_t;

// Create an alarm for the calling thread, which alone may set and poll it. NULL if the system has none.
work_alarm_t *work_alarm_new (void);

// Any thread. Accepts NULL.
void work_alarm_destroy (work_alarm_t **self_p);

// Silence the alarm, and let it ring after this much more work, which is less than a second. Returns the descriptor.
int work_alarm_set (work_alarm_t *self, int64_t work_ns);

#endif // WORK_ALARM_LINUX_H
