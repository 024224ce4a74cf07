target_sources(oneid_profiles PRIVATE identity/followed.c)
