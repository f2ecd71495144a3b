// dt_version - the version that all programs of the house tell; CMakeLists.txt has it for packages.

#ifndef DT_VERSION_H
#define DT_VERSION_H

#define DT_VERSION "0.8.0"

#endif // DT_VERSION_H
