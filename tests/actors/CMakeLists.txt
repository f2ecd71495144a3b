# Fiber runtime.
set (FIBER_SUPPORT test_fiber_support.c)
dt_test (test_fiber_core SOURCES test_fiber_core.c ${FIBER_SUPPORT} LINK dt_fiber dt_base m)
dt_test (test_fiber_wait SOURCES test_fiber_wait.c ${FIBER_SUPPORT} LINK dt_fiber dt_base)
dt_test (test_fiber_group SOURCES test_fiber_group.c ${FIBER_SUPPORT} LINK dt_fiber dt_base Threads::Threads)
dt_test (test_fiber_real SOURCES test_fiber_real.c ${FIBER_SUPPORT} LINK dt_fiber_real dt_fiber dt_base)

# The switch alone: this machine's, the one for machines without, and aarch64's in an emulator.
set (switch_parts ${PROJECT_SOURCE_DIR}/base/dt_assert.c ${PROJECT_SOURCE_DIR}/base/dt_memory.c)
dt_program (test_fiber_switch SOURCES test_fiber_switch.c LINK dt_fiber dt_base m)
add_test (NAME test_fiber_switch COMMAND test_fiber_switch)
dt_program (test_fiber_switch_ucontext
    SOURCES test_fiber_switch.c ${PROJECT_SOURCE_DIR}/actors/fiber/fiber_switch_ucontext.c ${switch_parts}
    LINK m)
add_test (NAME test_fiber_switch_ucontext COMMAND test_fiber_switch_ucontext)
find_program (DT_CLANG clang-22)
find_program (DT_AARCH64_LINKER aarch64-linux-gnu-ld)
find_program (DT_AARCH64_QEMU qemu-aarch64)
if (DT_CLANG AND DT_AARCH64_LINKER AND DT_AARCH64_QEMU)
    add_test (NAME test_fiber_switch_aarch64 COMMAND sh -c "${DT_CLANG} --target=aarch64-linux-gnu -std=gnu23 \
        -D_GNU_SOURCE -O2 -static -I ${PROJECT_SOURCE_DIR} -o $0 $* -lm && ${DT_AARCH64_QEMU} $0"
        ${CMAKE_CURRENT_BINARY_DIR}/test_fiber_switch_aarch64 ${CMAKE_CURRENT_SOURCE_DIR}/test_fiber_switch.c
        ${PROJECT_SOURCE_DIR}/actors/fiber/fiber_switch_aarch64.S
        ${PROJECT_SOURCE_DIR}/actors/fiber/fiber_switch_asm.c ${switch_parts})
else ()
    add_test (NAME test_fiber_switch_aarch64 COMMAND ${CMAKE_COMMAND} -E echo
        "skipped: needs clang-22, and the packages for aarch64 of scripts/deps --extended")
    set_tests_properties (test_fiber_switch_aarch64 PROPERTIES SKIP_REGULAR_EXPRESSION "skipped:")
endif ()
set_tests_properties (test_fiber_switch_aarch64 PROPERTIES LABELS "machines;script")

# Actors and hosts.
dt_test (test_actor SOURCES test_actor.c LINK dt_actors dt_base_posix)
dt_test (test_fiber_sim SOURCES test_fiber_sim.c ${FIBER_SUPPORT} LINK dt_fiber dt_base)
dt_test (test_fiber_model SOURCES test_fiber_model.c ${FIBER_SUPPORT} LINK dt_fiber dt_base)
dt_test (test_fiber_stack SOURCES test_fiber_stack.c ${FIBER_SUPPORT} LINK dt_fiber dt_base)
