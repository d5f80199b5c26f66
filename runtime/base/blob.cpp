#include <troupe/base/blob.hpp>

#include <cstring>
#include <limits>
#include <new>

#include <troupe/base/check.hpp>

namespace troupe {

blob::block* blob::allocate(std::size_t size) {
  TROUPE_CHECK(size <= std::numeric_limits<std::uint32_t>::max(),
               "a blob must be smaller than 4 GiB");
  auto* const made = ::new (::operator new(sizeof(block) + size)) block;
  made->size = static_cast<std::uint32_t>(size);
  return made;
}

blob::blob(std::string_view bytes) : block_(allocate(bytes.size())) {
  if (!bytes.empty()) std::memcpy(block_->bytes(), bytes.data(), bytes.size());
}

void blob::release() noexcept {
  if (!block_) return;
  if (block_->references.fetch_sub(1, std::memory_order_acq_rel) != 1) return;
  block_->~block();
  ::operator delete(block_);
}

}  // namespace troupe
