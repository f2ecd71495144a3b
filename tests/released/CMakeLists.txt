# Today's version is held to the released one, which `build` makes from the git history. Where that does
# not reach back so far, all of these are skipped.
#
# Some speak the protocol themselves, with Debian's pyzmq and msgpack: hence Debian's Python.
add_test (NAME released_build COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/build)
set_tests_properties (released_build PROPERTIES
                      LABELS e2e FIXTURES_SETUP released SKIP_RETURN_CODE 77 TIMEOUT 3600)

foreach (name data level libraries mixture packages programs upgrade
              backups)
    add_test (NAME released_${name}
              COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py ${CMAKE_BINARY_DIR})
    set_tests_properties (released_${name} PROPERTIES
                          LABELS e2e FIXTURES_REQUIRED released SKIP_RETURN_CODE 77 TIMEOUT 600)
endforeach ()

# These need no history.
foreach (name formats kept surface)
    add_test (NAME released_${name}
              COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py ${CMAKE_BINARY_DIR})
    set_tests_properties (released_${name} PROPERTIES LABELS e2e TIMEOUT 120)
endforeach ()
