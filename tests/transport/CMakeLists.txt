dt_test (test_msgpack SOURCES test_msgpack.c LINK dt_protocol dt_msgpack)
dt_test (test_protocol SOURCES test_protocol.c LINK dt_protocol dt_msgpack)
dt_test (test_protocol_code SOURCES test_protocol_code.c LINK dt_protocol)
dt_test (test_protocol_endpoint_list SOURCES test_protocol_endpoint_list.c LINK dt_protocol)
dt_test (test_protocol_explain SOURCES test_protocol_explain.c LINK dt_protocol)
foreach (port zmq zmtp)
    dt_test (test_port_${port} SOURCES test_port_zmq.c port_fixture.c
             LINK dt_transport_zmtp dt_base_posix Threads::Threads)
    dt_test (test_port_${port}_endpoints SOURCES test_port_endpoints.c port_fixture.c
             LINK dt_transport_zmtp dt_base_posix Threads::Threads)
endforeach ()
target_compile_definitions (test_port_zmtp PRIVATE PORT_ZMTP)
target_compile_definitions (test_port_zmtp_endpoints PRIVATE PORT_ZMTP)
dt_test (test_port_libzmq SOURCES test_port_libzmq.c port_fixture.c
         LINK dt_transport_zmtp dt_base_posix Threads::Threads)
dt_test (test_zmtp_clients SOURCES test_zmtp_clients.c LINK dt_transport_zmtp dt_base_posix Threads::Threads)
dt_test (test_zmtp_limits SOURCES test_zmtp_limits.c LINK dt_transport_zmtp dt_base_posix)

# These read the protocols' pages, protocol_vectors.txt and peer_vectors.txt.
foreach (name test_protocol_document test_protocol_vectors test_peer_protocol)
    dt_test (${name} SOURCES ${name}.c document.c vector.c LINK dt_protocol)
    target_compile_definitions (${name} PRIVATE DT_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
endforeach ()

foreach (name fuzz_msgpack_cursor fuzz_protocol_frame fuzz_protocol_reply fuzz_peer_frame)
    dt_fuzz (${name} SOURCES ${name}.c LINK dt_protocol)
endforeach ()
foreach (kind test fuzz)
    cmake_language (CALL dt_${kind} ${kind}_zmtp SOURCES ${kind}_zmtp.c zmtp_replay.c LINK dt_zmtp_stream dt_protocol)
endforeach ()
dt_test (test_resolver_name SOURCES test_resolver_name.c LINK dt_protocol)
dt_test (test_resolver SOURCES test_resolver.c ${PROJECT_SOURCE_DIR}/tests/fake_names.c
         LINK dt_resolver dt_base_posix ${CMAKE_DL_LIBS})
dt_test (test_protocol_admin SOURCES test_protocol_admin.c LINK dt_protocol)

# Who is let in by which key.
dt_test (test_security SOURCES test_security.c LINK dt_security)
dt_test (test_pending_handshakes SOURCES test_pending_handshakes.c LINK dt_security)
dt_test (test_port_curve SOURCES test_port_curve.c LINK dt_transport_zmq dt_base_posix Threads::Threads)
dt_test (test_zmq_census SOURCES test_zmq_census.c LINK dt_transport_zmq dt_base_posix)
dt_test (test_peer_curve SOURCES test_peer_curve.c LINK dt_transport_zmq dt_base_posix Threads::Threads)
dt_test (test_zmtp_relay SOURCES test_zmtp_relay.c LINK dt_transport_zmtp dt_base_posix Threads::Threads)
dt_test (test_peer_plain SOURCES test_peer_plain.c LINK dt_transport_actor dt_transport_zmtp dt_base_posix Threads::Threads)
dt_fuzz (fuzz_zmtp_opening SOURCES fuzz_zmtp_opening.c LINK dt_transport_zmtp)
dt_fuzz (fuzz_zap_request SOURCES fuzz_zap_request.c LINK dt_security)

# Links between nodes.
dt_library (dt_peer_fixture
    SOURCES peer_fixture.c
    LINK dt_transport_actor dt_transport_zmq dt_actors dt_base_posix Threads::Threads)
dt_link_check (dt_peer_fixture)
dt_test (test_peer_actor SOURCES test_peer_actor.c LINK dt_peer_fixture)
dt_test (test_peer_calls SOURCES test_peer_calls.c LINK dt_transport_actor dt_transport_zmq dt_base_posix Threads::Threads)
dt_test (test_peer_port SOURCES test_peer_port.c ${PROJECT_SOURCE_DIR}/tests/fake_names.c
         LINK dt_transport_zmq dt_base_posix Threads::Threads ${CMAKE_DL_LIBS})
dt_test (test_net_windows SOURCES test_net_windows.c LINK dt_transport_actor)
dt_test (test_net_shares SOURCES test_net_shares.c LINK dt_transport_actor)
dt_test (test_net_admit SOURCES test_net_admit.c LINK dt_transport_actor)
dt_test (test_net_slow SOURCES test_net_slow.c LINK dt_transport_actor)
dt_test (test_http_share SOURCES test_http_share.c LINK dt_http dt_base_posix)
dt_test (test_tcp_renewal SOURCES test_tcp_renewal.c LINK dt_tcp)
dt_test (test_tcp_timers SOURCES test_tcp_timers.c LINK dt_tcp)
dt_test (test_peer_queue SOURCES test_peer_queue.c LINK dt_transport_actor)
dt_test (test_peer_identity SOURCES test_peer_identity.c LINK dt_transport_actor)
dt_test (test_peer_moves SOURCES test_peer_moves.c LINK dt_transport_actor)
dt_test (test_peer_own SOURCES test_peer_own.c LINK dt_addresses)
dt_test (test_peer_refusal SOURCES test_peer_refusal.c LINK dt_transport_actor)
dt_test (test_peer_keys SOURCES test_peer_keys.c LINK dt_transport_zmq)

# Not a test: figures.
dt_program (peer_bench SOURCES peer_bench.c
            LINK dt_transport_actor dt_transport_zmq dt_actors dt_base_posix)
target_compile_options (peer_bench PRIVATE $<$<CONFIG:Release>:-O2>)
dt_test (test_net_actor SOURCES test_net_actor.c LINK dt_sim dt_transport_actor dt_base_posix)

# Files with keys.
dt_test (test_key_file SOURCES test_key_file.c LINK dt_transport_zmq PkgConfig::CZMQ)
dt_fuzz (fuzz_key_file SOURCES fuzz_key_file.c LINK dt_security)

dt_schedule ("^test_(peer_actor|zmtp_limits|zmtp_relay)$" LABEL slow)
dt_test (test_protocol_types SOURCES test_protocol_types.c LINK dt_protocol)
