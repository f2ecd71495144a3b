dt_library (dt_zmtp_stream SOURCES zmtp_address.c zmtp_stream.c LINK dt_protocol dt_base)

# The client library alone needs no listening port.
if (TARGET dt_actors)
    dt_library (dt_transport_zmtp SOURCES port_zmtp.c zmtp_budget.c zmtp_listener.c zmtp_opening.c zmtp_relay.c LINK dt_zmtp_stream dt_transport_zmq dt_tcp)
endif ()
