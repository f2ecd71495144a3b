include (CMakePackageConfigHelpers)

# dt_node_library (name check description SOURCES files... LINK targets...)
# The shared library dongting::NAME, which shows only the public calls, and the checker dongting::CHECK that links it.
# The component NAME installs both, with the headers and the files for pkg-config and CMake.
function (dt_node_library name check description)
    cmake_parse_arguments (ARG "" "" "SOURCES;LINK" ${ARGN})
    include (GNUInstallDirs)
    set (engine ${CMAKE_CURRENT_FUNCTION_LIST_DIR})
    set (machine ${PROJECT_SOURCE_DIR}/raft/machine)
    set (library dongting_${name})
    add_library (${library} SHARED ${machine}/dt_machine.c ${machine}/dt_machine_simple.c ${ARG_SOURCES})
    add_library (dongting::${name} ALIAS ${library})
    target_compile_options (${library} PRIVATE -fvisibility=hidden)
    target_link_libraries (${library} PRIVATE ${ARG_LINK})
    # The end of a thread that has run fibers calls into the library, so dlclose must not unload it.
    target_link_options (${library} PRIVATE LINKER:--exclude-libs,ALL LINKER:--gc-sections LINKER:-z,nodelete)
    target_include_directories (${library} INTERFACE
        $<BUILD_INTERFACE:${engine}> $<BUILD_INTERFACE:${machine}>
        $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}/dongting>)
    set_target_properties (${library} PROPERTIES OUTPUT_NAME dongting-${name} EXPORT_NAME ${name}
                           VERSION ${PROJECT_VERSION} SOVERSION ${PROJECT_VERSION_MAJOR})

    set (folder ${PROJECT_BINARY_DIR}/dtkv/node) # Programs find either library here.
    set_target_properties (${library} PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${folder})

    string (MAKE_C_IDENTIFIER dongting-${check} checker)
    add_library (${checker} STATIC $<TARGET_OBJECTS:dt_checker_objects>)
    add_library (dongting::${check} ALIAS ${checker})
    target_link_libraries (${checker} PUBLIC ${library} ${CMAKE_DL_LIBS})
    set_target_properties (${checker} PROPERTIES OUTPUT_NAME dongting-${check} EXPORT_NAME ${check}
                           ARCHIVE_OUTPUT_DIRECTORY ${folder})

    # From the pkg-config files to the prefix, wherever that is installed or moved to.
    file (RELATIVE_PATH DT_PC_PREFIX /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)
    set (made ${CMAKE_CURRENT_BINARY_DIR}/dongting)
    set (cmake_dir ${CMAKE_INSTALL_LIBDIR}/cmake/dongting-${name})
    configure_file (${engine}/library.pc.in ${made}-${name}.pc @ONLY)
    configure_file (${engine}/check.pc.in ${made}-${check}.pc @ONLY)
    configure_package_config_file (${engine}/library-config.cmake.in ${made}-${name}-config.cmake
                                   INSTALL_DESTINATION ${cmake_dir})
    write_basic_package_version_file (${made}-${name}-config-version.cmake COMPATIBILITY SameMajorVersion)
    install (TARGETS ${library} ${checker} EXPORT dongting-${name}-targets COMPONENT ${name})
    file (GLOB headers CONFIGURE_DEPENDS ${engine}/dt_*.h)
    install (FILES ${headers} ${machine}/dt_machine.h ${machine}/dt_machine_check.h ${machine}/dt_machine_simple.h
                   ${machine}/dt_machine_disk.h
             COMPONENT ${name} DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/dongting)
    install (FILES ${made}-${name}.pc ${made}-${check}.pc COMPONENT ${name} DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
    install (FILES ${PROJECT_SOURCE_DIR}/LICENSE COMPONENT ${name} DESTINATION ${CMAKE_INSTALL_DOCDIR})
    install (EXPORT dongting-${name}-targets NAMESPACE dongting:: COMPONENT ${name} DESTINATION ${cmake_dir})
    install (FILES ${made}-${name}-config.cmake ${made}-${name}-config-version.cmake COMPONENT ${name}
             DESTINATION ${cmake_dir})
endfunction ()
