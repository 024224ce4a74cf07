target_sources(oneid_proto PRIVATE consent.c facts_tags.c)
target_sources(oneid_proto PUBLIC FILE_SET HEADERS FILES include/proto/consent.h)
