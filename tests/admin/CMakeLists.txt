dt_test (test_admin_change SOURCES test_admin_change.c LINK dt_admin)
dt_test (test_admin_states SOURCES test_admin_states.c LINK dt_admin)
dt_test (test_admin_page SOURCES test_admin_page.c LINK dt_admin)
dt_test (test_admin_level SOURCES test_admin_level.c LINK dt_admin)
