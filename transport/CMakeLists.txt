dt_need (ZMQ libzmq REQUIRED)

# The pure part: msgpack and the client protocol. No sockets, no clock.
dt_library (dt_protocol
    SOURCES protocol/group_settings.c protocol/msgpack_codec.c protocol/msgpack_cursor.c peer/peer_message.c peer/peer_protocol.c protocol/protocol_code.c protocol/protocol_operation.c protocol/protocol_quota.c protocol/protocol_subtree.c protocol/protocol_holds.c protocol/protocol_admin.c protocol/protocol_endpoint.c protocol/protocol_endpoint_list.c protocol/protocol_explain.c protocol/protocol_hello.c protocol/protocol_histogram.c
            protocol/protocol_key.c protocol/protocol_label.c protocol/protocol_latency.c protocol/protocol_ledger.c protocol/protocol_name.c protocol/protocol_scalar.c protocol/protocol_types.c protocol/protocol_usage.c
            protocol/protocol_reply.c protocol/protocol_request.c protocol/protocol_revival.c protocol/protocol_settings.c protocol/protocol_simple.c protocol/protocol_slow.c protocol/zmtp.c resolver_name.c
    LINK dt_base)

# The pure part of keys: who is let in by which.
dt_library (dt_security
    SOURCES peer/peer_known.c security/curve_key.c security/curve_key_read.c security/failed_handshakes.c security/key_file.c security/key_table.c security/zap_refusals.c security/zap_request.c security/zap_rules.c
            security/pending_handshakes.c
    LINK dt_base)

# Asks the system for the addresses of hosts.
dt_library (dt_resolver SOURCES resolver.c LINK dt_protocol dt_base Threads::Threads)

# What each principal uses of a node.
dt_library (dt_accounts SOURCES client_accounts.c LINK dt_protocol dt_base Threads::Threads)

# The edges to ZeroMQ.
dt_library (dt_transport_zmq
    SOURCES peer/peer_keys.c peer/peer_port_zmq.c port_zmq.c port_zmq_ledger.c security/curve_zmq.c security/key_file_posix.c security/zap_server_zmq.c transport_context.c zmq_edge.c
            peer/peer_seed_zmq.c peer/peer_vacancy_zmq.c security/pending_handshakes_linux.c work_alarm_linux.c zmq_census.c
    LINK dt_accounts dt_resolver dt_protocol dt_security dt_base PkgConfig::ZMQ Threads::Threads)

add_subdirectory (zmtp)

# The client library alone needs no servers, and no actors for the client port and the links to other nodes.
if (TARGET dt_actors)
    add_subdirectory (tcp)
    add_subdirectory (http)
    dt_library (dt_addresses SOURCES peer/peer_address.c peer/peer_book.c peer/peer_own.c LINK dt_protocol dt_base Threads::Threads)
    dt_library (dt_transport_actor
        SOURCES net/net_actor.c net/net_answers.c net/net_backlog.c net/net_batch.c net/net_answered.c net/net_common.c net/net_crowd.c net/net_groups.c net/net_messages.c net/net_report.c net/net_shares.c net/net_slow.c net/net_windows.c peer/peer_actor.c peer/peer_identity.c peer/peer_link.c peer/peer_queue.c peer/peer_refusal.c peer/peer_table.c
                net/net_admit.c net/net_calls.c net/net_class.c net/net_common_shares.c net/net_rpc.c net/net_witness.c
                peer/peer_moves.c peer/peer_search.c
        LINK dt_accounts dt_addresses dt_protocol dt_security dt_actors)
endif ()
