#include "actors/storage/core/batch_cut.hpp"

#include "actors/storage/core/crc32c.hpp"
#include "actors/storage/core/little_endian.hpp"

namespace troupe::storage {
namespace {

constexpr std::string_view batch_cut_title = "troupe-cut 2\n";
constexpr std::size_t batch_cut_numbers_size = 32, batch_cut_crc_size = 4;

}  // namespace

std::string encode(const batch_cut& cut) {
  std::string out{batch_cut_title};
  append(out, cut.at.segment);
  append(out, cut.at.offset);
  append(out, cut.last.zxid.value);
  append(out, cut.last.hash);
  out.append(cut.replacement);
  append(out, crc32c(out));
  return out;
}

std::optional<batch_cut> decode_batch_cut(std::string_view bytes) {
  if (!bytes.starts_with(batch_cut_title) ||
      bytes.size() < batch_cut_title.size() + batch_cut_numbers_size + batch_cut_crc_size)
    return std::nullopt;
  auto checked = bytes.substr(0, bytes.size() - batch_cut_crc_size);
  if (crc32c(checked) != get<std::uint32_t>(bytes, checked.size())) return std::nullopt;
  checked.remove_prefix(batch_cut_title.size());
  return batch_cut{{get<std::uint64_t>(checked, 0), get<std::uint64_t>(checked, 8)},
                   {{get<std::uint64_t>(checked, 16)}, get<std::uint64_t>(checked, 24)},
                   std::string{checked.substr(batch_cut_numbers_size)}};
}

}  // namespace troupe::storage
