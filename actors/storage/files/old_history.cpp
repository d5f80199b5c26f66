#include "actors/storage/files/old_history.hpp"

#include <vector>

#include <troupe/sdk/replace_file.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/removal.hpp"
#include "actors/storage/files/small_file.hpp"

namespace troupe::storage {
namespace {

constexpr const char* replacing_title = "troupe-replacing";

/// Creates the directory, or removes the segments and snapshots in it.
sdk::io_status make_empty(sdk::disk& disk, const std::string& directory) {
  if (auto bad = disk.make_directory(directory)) return bad;
  const auto names = disk.list(directory);
  if (!names) return names.error();
  const auto prefix = directory + "/";
  for (const auto& name : *names) {
    if (!number_in(name, ".log") && !number_in(name, ".snapshot")) continue;
    if (auto bad = remove_in_steps(disk, prefix + name)) return bad;
  }
  return disk.sync_directory(directory);
}

sdk::io_status copy_small_file(sdk::disk& disk, const std::string& name, const std::string& to) {
  const auto text = read_small_file(disk, name);
  if (!text) return text.error();
  return sdk::replace_file(disk, to + "/" + name, text->value_or(""));
}

}  // namespace

std::string old_history_plan::directory() const {
  return diverged == 0 ? "replaced" : "diverged-" + std::to_string(diverged);
}

sdk::io_status plan_old_history(sdk::disk& disk, const old_history_plan& plan) {
  if (!plan.keep) {
    if (auto bad = disk.remove(replacing_file)) return bad;
    return disk.sync_directory("");
  }
  const auto directory = plan.directory();
  if (auto bad = make_empty(disk, directory + "/" + log_directory)) return bad;
  if (auto bad = make_empty(disk, directory + "/" + snapshot_directory)) return bad;
  // With these two files, a single server can open the directory.
  if (auto bad = copy_small_file(disk, identity_file, directory)) return bad;
  if (auto bad = copy_small_file(disk, epochs_file, directory)) return bad;
  return sdk::replace_file(disk, replacing_file,
                           encode_facts(replacing_title, {{"diverged", plan.diverged}}));
}

sdk::io_result<std::optional<std::string>> planned_directory(sdk::disk& disk) {
  const auto read = read_small_file(disk, replacing_file);
  if (!read) return read.error();
  const auto& text = *read;
  if (!text) return std::optional<std::string>{};
  std::vector<fact> facts{{"diverged", 0}};
  // A corrupt plan must not lose the history, so it counts as the default one.
  const bool corrupt = decode_facts(*text, replacing_title, facts).has_value();
  return std::optional{old_history_plan{true, corrupt ? 0 : facts[0].value}.directory()};
}

}  // namespace troupe::storage
