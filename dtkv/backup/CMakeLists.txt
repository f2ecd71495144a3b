dt_library (dt_backup
    SOURCES backup_cipher.c backup_dir.c backup_dispute.c backup_fetch.c backup_file.c backup_group.c backup_manifest.c
            backup_manifest_json.c backup_moves.c backup_queue.c backup_reader.c backup_replace.c
            backup_foreign.c backup_save.c backup_scan.c backup_messages.c backup_topic.c backup_trees.c
    LINK dt_cluster dt_dtkv_core dt_raft_core dt_storage dt_transport_zmq PkgConfig::JANSSON PkgConfig::SODIUM)
