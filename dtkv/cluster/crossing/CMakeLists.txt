file (GLOB sources CONFIGURE_DEPENDS *.c)
dt_library (dt_crossing SOURCES ${sources} LINK dt_reconciler)
