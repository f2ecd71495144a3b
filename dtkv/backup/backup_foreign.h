// backup_foreign - recognises the backups of other stores, so that they are not called corrupt.

#ifndef BACKUP_FOREIGN_H
#define BACKUP_FOREIGN_H

// If a file is a backup of another store, returns a static text that says which store, and how to
// import the file. Otherwise returns NULL, also if the file cannot be read.
const char *backup_foreign_advice (const char *path);

#endif // BACKUP_FOREIGN_H
