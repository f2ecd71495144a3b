# The store, in the order in which its libraries need each other.
foreach (part core cluster/catalog cluster/reconciler cluster/crossing client service/config service/backup service etcd
              service/etcd server cli)
    add_subdirectory (${part})
endforeach ()
add_subdirectory (cli/bench bench) # The manual shows dtbench in that folder of the build.
