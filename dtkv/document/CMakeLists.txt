dt_library (dt_document
    SOURCES document_apply.c document_caller.c document_census.c document_changes.c document_diff.c document_entries.c
            document_clocks.c document_log.c document_revert.c document_revert_lists.c document_revert_lost.c
            document_revert_mounts.c document_revert_moves.c document_revert_rest.c
            document_revert_types.c document_stored.c document_type_log.c document_typed_log.c
    LINK dt_config dt_dtkv_core dt_client dt_base PkgConfig::JANSSON)
