dt_library (dt_etcd_rules SOURCES etcd_permit.c etcd_token.c etcd_users.c
    LINK dt_etcd_rpc dt_etcd_messages dt_base PkgConfig::SODIUM)
dt_library (dt_etcd_auth SOURCES etcd_audit.c etcd_guard.c etcd_lease_permit.c etcd_password.c etcd_users_cache.c
    etcd_users_loss.c
    LINK dt_etcd_rules dt_etcd_store dt_tcp dt_base PkgConfig::CRYPT PkgConfig::SODIUM Threads::Threads)
