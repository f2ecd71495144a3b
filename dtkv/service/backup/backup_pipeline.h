// backup_pipeline - finds a stage in the command of backup-upload whose failure would go unnoticed.

#ifndef BACKUP_PIPELINE_H
#define BACKUP_PIPELINE_H

#include <stdbool.h>

// Whether the command has a process substitution, or a pipeline in a shell without pipefail.
// `has_pipefail` is about the outermost shell. Script files are not read.
bool backup_pipeline_hides_failure (const char *command, bool has_pipefail);

#endif // BACKUP_PIPELINE_H
