# Each folder looks for the libraries that it uses, just before the first target that needs them. If one is missing,
# a build of this project fails. A project that fetches this one only loses the rest of that folder.

find_package (PkgConfig REQUIRED)

# dt_give_up (what): leave the calling CMakeLists.txt, because `what` is missing.
macro (dt_give_up what)
    file (RELATIVE_PATH dt_folder ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR})
    if (PROJECT_IS_TOP_LEVEL)
        message (FATAL_ERROR "${dt_folder} needs ${what}, which is missing (scripts/deps installs it on Debian, and "
                             "names all that is missing on other systems).")
    endif ()
    message (STATUS "dongting: no ${what}, so what needs it in ${dt_folder} is left out")
    return ()
endmacro ()

# dt_need (NAME module [REQUIRED]): make the target PkgConfig::NAME, or give up. REQUIRED: nothing works without it.
macro (dt_need name module)
    if (NOT TARGET PkgConfig::${name})
        pkg_check_modules (${name} QUIET ${ARGN} IMPORTED_TARGET ${module})
        if (NOT ${name}_FOUND)
            dt_give_up (${module})
        endif ()
        # CMake treats a package's -isystem in one way when it finds the package, and in another when it has it in its
        # cache. With the latter from the start, the second configuration of a build compiles nothing again.
        set_target_properties (PkgConfig::${name} PROPERTIES
                               INTERFACE_INCLUDE_DIRECTORIES "$CACHE{${name}_INCLUDE_DIRS}"
                               INTERFACE_COMPILE_OPTIONS "$CACHE{${name}_CFLAGS_OTHER}")
    endif ()
endmacro ()

# dt_need_plain (NAME library header [preferred_file]): for a library that is not found through pkg-config. Set
# DT_NAME_LIBRARY and DT_NAME_INCLUDE, or give up.
macro (dt_need_plain name library header)
    find_library (DT_${name}_LIBRARY NAMES ${ARGN} ${library})
    find_path (DT_${name}_INCLUDE ${header})
    if (NOT DT_${name}_LIBRARY OR NOT DT_${name}_INCLUDE)
        dt_give_up (lib${library})
    endif ()
endmacro ()
