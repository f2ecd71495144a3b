dt_library (dt_made_cluster SOURCES made_cluster.c LINK dt_cluster)
foreach (topic catalog guard wire health planner tend properties)
    dt_test (test_cluster_${topic} SOURCES test_cluster_${topic}.c LINK dt_made_cluster)
endforeach ()
target_compile_definitions (test_cluster_wire PRIVATE KEPT="${CMAKE_CURRENT_SOURCE_DIR}/kept-format-1")
dt_fuzz (fuzz_cluster_wire SOURCES fuzz_cluster_wire.c LINK dt_made_cluster)

# It prints the figures in docs/operate/SIZING.md. The test runs it on a small cluster.
dt_program (cluster_scale SOURCES cluster_scale.c LINK dt_made_cluster)
add_test (NAME cluster_scale COMMAND cluster_scale 10 200 4)

dt_schedule ("^test_cluster_properties$" LABEL slow)
