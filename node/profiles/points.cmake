target_sources(oneid_profiles PRIVATE points/pending.c)
