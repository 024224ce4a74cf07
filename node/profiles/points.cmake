target_sources(profiles PRIVATE points/pending.c)
