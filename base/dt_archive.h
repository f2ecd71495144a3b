// dt_archive - where the programs of the portable archive find data that a host may lack.
//
// cmake/archive/archive_host.c defines these functions. In any other installation, they are NULL.

#ifndef DT_ARCHIVE_H
#define DT_ARCHIVE_H

// The directory of the archive's time zones.
__attribute__ ((weak)) const char *dt_archive_zones (void);

// The file of trusted CA certificates: the host's if it has one, and otherwise the archive's.
__attribute__ ((weak)) const char *dt_archive_certificates (void);

#endif // DT_ARCHIVE_H
