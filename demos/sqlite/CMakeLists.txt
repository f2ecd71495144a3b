# A replicated SQLite, built against the engine's public headers, as an application would be.
add_compile_options (-Wno-unused-parameter)

add_library (demo_sqlite_machine STATIC budget.c machine.c pages.c script.c sql.c)
target_include_directories (demo_sqlite_machine PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries (demo_sqlite_machine PUBLIC dongting::engine PkgConfig::SQLITE)

add_executable (dtsql dtsql.c)
target_link_libraries (dtsql PRIVATE demo_sqlite_machine)
