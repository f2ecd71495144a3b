# What the headers and helps refer to, with examples; links between the pages hold.
include (GNUInstallDirs)
install (FILES README.md CHANGELOG.md LICENSE COMPONENT docs DESTINATION ${CMAKE_INSTALL_DOCDIR})
install (DIRECTORY docs demos COMPONENT docs DESTINATION ${CMAKE_INSTALL_DOCDIR}
    FILES_MATCHING PATTERN "*.md" PATTERN "*.png" PATTERN "*.[ch]" PATTERN "*.py" PATTERN "*.go" PATTERN "*.java")
file (GLOB_RECURSE pages RELATIVE ${PROJECT_SOURCE_DIR} base/*.md actors/*.md storage/*.md transport/*.md raft/*.md dtkv/*.md monitoring/*
      scripts/*.md tests/*.md tests/*.pml dtkv/client/dt_*.h dtkv/client/example.c dtkv/client/js/index.d.ts raft/machine/dt_machine*.h
      raft/engine/dt_*.h dtkv/client/java/examples/*.java dtkv/server/console/page/openapi.yaml)
list (FILTER pages EXCLUDE REGEX node_modules)
foreach (page IN LISTS pages)
    cmake_path (GET page PARENT_PATH folder)
    install (FILES ${page} COMPONENT docs DESTINATION ${CMAKE_INSTALL_DOCDIR}/${folder})
endforeach ()

# What scripts/package adds to the programs in the portable archive.
add_executable (archive_launcher EXCLUDE_FROM_ALL cmake/archive/archive_launcher.c)
target_link_options (archive_launcher PRIVATE -static)
add_library (dongting-archive SHARED EXCLUDE_FROM_ALL cmake/archive/archive_host.c)

# Packages for Debian of what is installed: cpack --config build/release/CPackConfig.cmake
# debhelper makes them, by the rules in cmake/debian.
set (place ${PROJECT_BINARY_DIR}/package)
string (TIMESTAMP DATE "%a, %d %b %Y %H:%M:%S +0000" UTC)
if (NOT TARGET dtetcd) # its libraries are missing
    set (DT_PACKAGES_LEFT_OUT --no-package=dongting-etcd)
endif ()
file (GLOB files RELATIVE ${PROJECT_SOURCE_DIR}/cmake/debian CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/cmake/debian/*)
foreach (file ${files})
    configure_file (cmake/debian/${file} ${place}/debian/${file} @ONLY)
endforeach ()
set (CPACK_GENERATOR External)
set (CPACK_PACKAGE_VENDOR Dongting)
set (CPACK_PACKAGE_DIRECTORY ${PROJECT_BINARY_DIR})
set (CPACK_EXTERNAL_PACKAGE_SCRIPT ${place}/debian/pack.cmake)
include (CPack)
