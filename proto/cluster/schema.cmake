target_sources(oneid_cluster PRIVATE config_consents.c config_earn.c earn_where.c schema_key.c)
target_sources(oneid_cluster PUBLIC FILE_SET HEADERS FILES include/cluster/earn_where.h)
