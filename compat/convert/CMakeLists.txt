# oneid-convert
