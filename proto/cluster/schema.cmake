target_sources(oneid_cluster PRIVATE schema_key.c)
