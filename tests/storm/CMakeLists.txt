add_test (NAME storm_judge
          COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/test_judge.py $<TARGET_FILE:lin_serial_check>)

# The seed chooses the placement.
set (storm ${PROJECT_SOURCE_DIR}/scripts/deps-js /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/storm.py ${CMAKE_BINARY_DIR})
add_test (NAME storm_compact COMMAND ${storm} --seed 3)
add_test (NAME storm_spread COMMAND ${storm} --seed 4)
add_test (NAME storm_two_threads COMMAND ${storm} --seed 5)
set_tests_properties (storm_compact storm_spread storm_two_threads
                      PROPERTIES LABELS e2e SKIP_RETURN_CODE 77 COST 45)
dt_schedule ("^storm_spread$" BUSY)
dt_schedule ("^storm_(compact|spread|two_threads)$" LABEL stress)

foreach (seed 3 4 5)
    add_test (NAME storm_slow_${seed} COMMAND ${storm} --slow --seed ${seed})
    set_tests_properties (storm_slow_${seed} PROPERTIES LABELS "e2e;zones" SKIP_RETURN_CODE 77 COST 100)
endforeach ()

add_test (NAME storm_long COMMAND ${storm} --seconds 60 --minutes 15 --keep ${CMAKE_CURRENT_BINARY_DIR}/failed)
set_tests_properties (storm_long PROPERTIES LABELS "e2e;seeds" SKIP_RETURN_CODE 77)
dt_schedule ("^storm_long$" ALONE)
