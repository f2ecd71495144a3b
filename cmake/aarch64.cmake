# A toolchain for 64-bit Arm on another Debian machine, with libraries of the same system (packages with :arm64).
# Programs of the build, as the tests, run in an emulator.
set (CMAKE_SYSTEM_NAME Linux)
set (CMAKE_SYSTEM_PROCESSOR aarch64)
set (CMAKE_C_COMPILER clang-22)
set (CMAKE_CXX_COMPILER clang++-22)
foreach (language C CXX ASM)
    set (CMAKE_${language}_COMPILER_TARGET aarch64-linux-gnu)
endforeach ()
set (CMAKE_LIBRARY_ARCHITECTURE aarch64-linux-gnu)
set (CMAKE_CROSSCOMPILING_EMULATOR qemu-aarch64)
set (ENV{PKG_CONFIG_LIBDIR} /usr/lib/aarch64-linux-gnu/pkgconfig:/usr/share/pkgconfig)
