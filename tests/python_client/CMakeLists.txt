# The Python package in dtkv/client/python, with Debian's pyzmq and msgpack.
foreach (name any_lock any_watch any_write core lasting
         arguments document hosts merge move outages partition_core queue_core sockets topic_core)
    add_test (NAME python_${name} COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py)
endforeach ()

foreach (name aio install readme store
         cancel interrupt large_watch queues surroundings systems topics)
    add_test (NAME python_${name}
              COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_${name}.py ${CMAKE_BINARY_DIR})
    set_tests_properties (python_${name} PROPERTIES LABELS e2e SKIP_RETURN_CODE 77)
endforeach ()

# What a client of any language has to hold (tests/clients), by both shells.
foreach (shell sync asyncio)
    add_test (NAME clients_python_${shell}
              COMMAND ${Python3_EXECUTABLE} -B ${PROJECT_SOURCE_DIR}/tests/clients/suite.py --build ${CMAKE_BINARY_DIR}
                      ${CMAKE_CURRENT_SOURCE_DIR}/runner.py ${shell})
    add_test (NAME clients_python_${shell}_guarded
              COMMAND ${Python3_EXECUTABLE} -B ${PROJECT_SOURCE_DIR}/tests/clients/suite.py --build ${CMAKE_BINARY_DIR} --guarded
                      ${CMAKE_CURRENT_SOURCE_DIR}/runner.py ${shell})
    set_tests_properties (clients_python_${shell} clients_python_${shell}_guarded PROPERTIES LABELS e2e)
endforeach ()

dt_schedule ("^python_" LABEL script)
dt_schedule ("^python_install$" LABEL packages)
dt_schedule ("^python_(aio|queues|readme|store|topics)$|^clients_python_sync" LABEL quick)
dt_schedule ("^clients_python_sync$" LABEL slow)
dt_schedule ("^clients_python_" COST 70)
dt_schedule ("_guarded$" COST 30)
dt_schedule ("^python_(any_.*|store)$" LABEL slow)
dt_schedule ("^clients_python_asyncio$" LABEL stress)
