// node_zones - reads the system's time zone data, from TZDIR or /usr/share/zoneinfo.

#ifndef NODE_ZONES_H
#define NODE_ZONES_H

#include "dtkv/core/modules/topics/dtkv_zone.h"

// It notices when a zone's file has changed. The argument is not used.
dtkv_zone_read_fn node_zones_read;

#endif // NODE_ZONES_H
