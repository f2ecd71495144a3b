// dtutl_main - gives the offline tool, which knows only files, the store's reader of snapshots.

#include "dtkv/core/dtkv_snapshot_check.h"
#include "storage/dtutl/dtutl.h"

int main (int argc, char **argv)
{
    return dtutl_main (argc, argv, dtkv_snapshot_check_new);
}
