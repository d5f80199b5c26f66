/// Stands before KJ's header in the search path, so that `capnp/blob.h` gets the prelude. A forced
/// include would keep GCC from using a precompiled header.
#pragma once

#include_next <kj/string.h>

#include "../../capnp_prelude.hpp"
