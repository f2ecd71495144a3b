// backup_foreign - recognises files that are intact but not snapshots, so that they are not called corrupt.

#ifndef BACKUP_FOREIGN_H
#define BACKUP_FOREIGN_H

// If a file is compressed, or is a backup of another store, returns a static text that says so and what
// to do. Otherwise returns NULL, also if the file cannot be read.
const char *backup_foreign_advice (const char *path);

#endif // BACKUP_FOREIGN_H
