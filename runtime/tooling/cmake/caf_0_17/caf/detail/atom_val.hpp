/// Stands before CAF's header in the search path, because that one uses uint64_t without <cstdint>.
#pragma once

#include <cstdint>

#include_next <caf/detail/atom_val.hpp>
