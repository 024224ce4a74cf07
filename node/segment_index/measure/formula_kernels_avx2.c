#define FORMULA_KERNELS formula_kernels_avx2
#include "formula_kernels_internal.h"
