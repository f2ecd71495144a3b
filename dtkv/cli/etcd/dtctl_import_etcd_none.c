// dtctl_import_etcd_none - in place of the command import-etcd where its libraries were missing.

#include "dtkv/cli/dtctl.h"

int dtctl_import_etcd (dtctl_t *dtctl)
{
    (void) dtctl;
    dtctl_complain (
        "import-etcd is not available: this dtctl was built without libcurl or protobuf-c");
    return DTCTL_EXIT_ERROR;
}
