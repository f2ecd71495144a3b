// dtctl_import_etcd_none - in place of the command import-etcd where its libraries were missing.

#include "dtkv/cli/dtctl.h"

int dtctl_import_etcd (dtctl_t *dtctl)
{
    (void) dtctl;
    dtctl_complain ("this dtctl was built without libcurl or protobuf-c, and has no import-etcd");
    return DTCTL_EXIT_ERROR;
}
