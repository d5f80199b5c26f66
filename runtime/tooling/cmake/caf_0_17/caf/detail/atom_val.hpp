/// Stands before CAF's header in the search path, because that one includes nothing for the global
/// names size_t and uint64_t. Only the C headers are sure to declare them.
#pragma once

#include <stddef.h>
#include <stdint.h>

#include_next <caf/detail/atom_val.hpp>
