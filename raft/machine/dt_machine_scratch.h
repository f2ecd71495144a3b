// dt_machine_scratch - the directories of machines on disk in dt_machine_check.

#ifndef DT_MACHINE_SCRATCH_H
#define DT_MACHINE_SCRATCH_H

#include <stdint.h>

// Make an empty directory below TMPDIR, and return its absolute path; or NULL with errno set.
char *machine_scratch_new (void);

// The same, with the files that another one would have if the process were killed now.
char *machine_scratch_copy (const char *directory);

// Change one bit of a file there, or cut off its end. `chance` decides.
void machine_scratch_damage (const char *directory, uint64_t chance);

// Delete the directory with its files, and free the path. Accepts a NULL path.
void machine_scratch_destroy (char **directory_p);

#endif // DT_MACHINE_SCRATCH_H
