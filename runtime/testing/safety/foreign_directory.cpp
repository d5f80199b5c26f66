#include "runtime/testing/safety/foreign_directory.hpp"

#include <cstdint>
#include <vector>

#include <troupe/base/check.hpp>
#include <troupe/sdk/ensemble_file.hpp>

#include "actors/storage/files/server_files.hpp"

namespace troupe::test::inline safety {
namespace {

constexpr std::uint32_t foreign_epoch = 100'000;
constexpr ensemble_tag foreign_tag{0xf0f0f0f0, true};

}  // namespace

disk_files files_of(testing::sim_disk& disk) {
  disk_files files;
  for (std::vector<std::string> paths{""}; !paths.empty();) {
    const auto path = paths.back();
    paths.pop_back();
    const auto names = disk.list(path);
    if (!names) {
      files[path] = disk.content(path);
      continue;
    }
    const auto prefix = path.empty() ? path : path + "/";
    for (const auto& name : *names)
      paths.push_back(prefix + name);
  }
  return files;
}

void replace_files(testing::sim_disk& disk, const disk_files& files) {
  disk.wipe();
  for (const auto& [path, content] : files)
    disk.put(path, content);
}

disk_files foreign_files(server_id server) {
  testing::sim_disk disk{1};
  storage::epoch_facts epochs{foreign_epoch, foreign_epoch, 1};
  epochs.member = epochs.shared = true;
  TROUPE_CHECK(!storage::write_identity(disk, {server, 1}), "the disk works");
  TROUPE_CHECK(!storage::write_epochs(disk, epochs, {}), "the disk works");
  TROUPE_CHECK(!sdk::write_ensemble_file(disk, foreign_tag), "the disk works");
  auto files = files_of(disk);
  files["log/README"] = "";  // A list of files cannot hold an empty directory.
  return files;
}

bool is_foreign_and_untouched(testing::sim_disk& disk) {
  const auto epochs = storage::read_epochs(disk);
  const auto tag = sdk::read_ensemble_file(disk);
  if (!epochs || !tag) return false;
  const auto found = epochs->value_or(storage::epoch_facts{});
  return *tag == foreign_tag && found.accepted == foreign_epoch && found.current == foreign_epoch;
}

bool has_ensemble_id(const testing::sim_disk& disk) { return disk.exists(ensemble_file); }

}  // namespace troupe::test::inline safety
