# liboneid.so.0
