foreach (part format keys schema)
    dt_test (test_config_${part} SOURCES test_config_${part}.c LINK dt_config)
endforeach ()
foreach (part format schema)
    dt_fuzz (fuzz_config_${part} SOURCES fuzz_config_${part}.c LINK dt_config)
endforeach ()
dt_test (test_config_template SOURCES test_config_template.c LINK dt_template)
dt_fuzz (fuzz_config_template SOURCES fuzz_config_template.c LINK dt_template)
# It replaces malloc, as the sanitizers do.
if (NOT DT_SANITIZE AND NOT DT_FUZZ)
    dt_test (test_config_cost SOURCES test_config_cost.c LINK dt_service dt_config)
endif ()

dt_schedule ("^test_config_(cost|template)$" LABEL slow)
