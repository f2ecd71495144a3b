dt_library (dt_etcd_rpc SOURCES
    etcd_arena.c etcd_call.c etcd_call_share.c etcd_error.c etcd_grpc.c etcd_grpc_form.c etcd_http1.c etcd_http2.c
    etcd_json_read.c etcd_json_write.c etcd_message.c etcd_query.c etcd_router.c etcd_shape.c
    etcd_shares.c etcd_token_uses.c etcd_version.c etcd_web.c
    LINK dt_etcd_messages dt_http_reader dt_tcp dt_client dt_protocol dt_base64 dt_url dt_base PkgConfig::NGHTTP2 PkgConfig::OPENSSL)
