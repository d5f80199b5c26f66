/// Writes records in the sizes of earlier releases.
#pragma once

#include <capnp/any.h>

namespace scheduler {

/// Begins a record. Unless `is_extended`, its struct has the given size of an earlier release, so
/// the record keeps its bytes. In a mixed ensemble, each new leader would otherwise rewrite it.
template <class Root>
typename Root::Builder init_record(capnp::AnyPointer::Builder pointer, bool is_extended,
                                   unsigned data_words, unsigned pointers) {
  return is_extended ? pointer.initAs<Root>()
                     : pointer.initAsAnyStruct(data_words, pointers).as<Root>();
}

}  // namespace scheduler
