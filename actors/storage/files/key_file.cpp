#include "actors/storage/files/key_file.hpp"

#include <span>

#include <troupe/base/text.hpp>

namespace troupe::storage {

result<shared_keys> read_key_file(sdk::disk& disk, const std::string& path) {
  const auto unusable = [&](const std::string& reason) {
    return failure{formatted("encryption_key_file {} is unusable: {}. Nothing was changed; {}",
                             disk.full_path(path), reason, key_file_advice)};
  };
  const auto file = disk.open(path, sdk::disk::mode::read);
  if (!file) return unusable(file.error().message);
  std::string text(max_key_file_bytes + 1, '\0');
  const auto got = (*file)->read_at(0, std::as_writable_bytes(std::span{text}));
  if (!got) return unusable(got.error().message);
  auto keys = key_ring::parse(std::string_view{text}.substr(0, *got));
  wipe(text);
  if (!keys) return unusable(keys.error().message);
  return keys;
}

}  // namespace troupe::storage
