// dt_machine_scratch - the directories of machines on disk in dt_machine_check.

#ifndef DT_MACHINE_SCRATCH_H
#define DT_MACHINE_SCRATCH_H

// Make an empty directory below TMPDIR, and return its absolute path; or NULL with errno set.
char *machine_scratch_new (void);

// The same, with the files that another one would have if the process were killed now.
char *machine_scratch_copy (const char *directory);

// Delete the directory with its files, and free the path. Accepts a NULL path.
void machine_scratch_destroy (char **directory_p);

#endif // DT_MACHINE_SCRATCH_H
