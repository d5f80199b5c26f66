#include <troupe/sdk/ensemble_file.hpp>

#include <array>
#include <cerrno>
#include <span>
#include <string_view>

#include <troupe/base/text.hpp>
#include <troupe/sdk/replace_file.hpp>

#include "runtime/base/internal/grouped_ids.hpp"

namespace troupe::sdk {
namespace {

constexpr std::string_view before_id = "troupe-ensemble 1\nid ";

std::string ensemble_file_text(const ensemble_tag& tag) {
  return formatted("{}{}\nstrict {}\n", before_id, ensemble_id_text(tag.id),
                   tag.strict ? "1" : "0");
}

std::optional<ensemble_tag> parse_ensemble_file(std::string_view stored) {
  const auto text = internal::with_ungrouped_ids(stored);
  if (!text.starts_with(before_id)) return std::nullopt;
  auto rest = std::string_view{text}.substr(std::string_view{before_id}.size());
  ensemble_tag tag{take_number<std::uint64_t>(rest, 16).value_or(0), text.ends_with("1\n")};
  if (tag.id == 0 || ensemble_file_text(tag) != text) return std::nullopt;
  return tag;
}

}  // namespace

result<std::optional<ensemble_tag>> read_ensemble_file(disk& directory) {
  const auto file = directory.open(ensemble_file, disk::mode::read);
  if (!file && file.error().code == ENOENT) return std::optional<ensemble_tag>{};
  if (!file) return failure{file.error().message};
  std::array<char, 256> text{};
  const auto size = (*file)->read_at(0, std::as_writable_bytes(std::span{text}));
  if (!size) return failure{size.error().message};
  if (auto tag = parse_ensemble_file({text.data(), *size})) return tag;
  return failure{directory.full_path(ensemble_file) +
                 " is corrupt or has a newer format than version 1. Copy the file from another "
                 "member of this ensemble; but if a newer release wrote it, run that release"};
}

io_status write_ensemble_file(disk& directory, const ensemble_tag& tag) {
  return replace_file(directory, ensemble_file, ensemble_file_text(tag));
}

}  // namespace troupe::sdk
