#include "decisions/archive/key_index.hpp"

#include <algorithm>
#include <ranges>

#include <troupe/base/text.hpp>

namespace scheduler {
namespace {

constexpr std::size_t key_entry_bytes = 320;
constexpr std::string_view before_all_folders = "0";

}  // namespace

std::optional<std::vector<std::string>> key_index::find(const std::string& run) {
  const auto index = with_.tree().node(path_);
  if (!index || index->data.size() > 0) return std::nullopt;
  with_.budget.spend(work_kind::search, 2);
  return folders_of(run);
}

void key_index::open() {
  if (with_.tree().node(path_)) return;
  const bool is_complete = children_count(with_.tree(), with_.paths().history(job_)) == 0;
  // The index of a closed job is closed too.
  troupe::create_op index{path_, troupe::blob{is_complete ? "" : before_all_folders},
                          with_.tree().acl_of(with_.paths().runs(job_))};
  must(with_.tree().create(std::move(index), {}).error, "create", path_);
}

void key_index::insert(const std::string& run, const std::string& folder) {
  if (due_of(run)) return;
  auto folders = folders_of(run);
  const auto place = std::ranges::lower_bound(folders, folder);
  if (place != folders.end() && *place == folder) return;
  folders.insert(place, folder);
  store(run, folders);
}

void key_index::erase(const std::string& run, const std::string& folder) {
  if (due_of(run)) return;
  auto folders = folders_of(run);
  if (std::erase(folders, folder) > 0) store(run, folders);
}

bool key_index::catch_up() {
  const auto history = with_.paths().history(job_);
  if (!with_.tree().node(history)) return false;
  open();
  const auto cursor = with_.tree().node(path_).value().data;
  if (cursor.size() == 0) return false;
  const auto next = with_.tree().children_after(history, cursor.view(), 1);
  const auto folder = next.empty() ? std::string{} : next.front();
  if (!folder.empty()) {
    const auto runs = with_.tree().children(history + "/" + folder);
    if (!with_.tree().has_room(path_, runs.size() * key_entry_bytes)) return false;
    for (const auto& run : runs)
      insert(run, folder);
  }
  must(with_.tree().set_data(path_, troupe::blob{folder}, troupe::any_version), "write", path_);
  return true;
}

std::vector<std::string> key_index::folders_of(const std::string& run) {
  const auto entry = with_.lists_of(job_).find(job_list::keys, run);
  if (!entry) return {};
  const auto folders = troupe::split(*entry, " ");
  return {folders.begin(), folders.end()};
}

void key_index::store(const std::string& run, const std::vector<std::string>& folders) {
  std::string text;
  for (const auto& folder : folders | std::views::reverse) {
    // A key that is used again and again keeps only its newest folders.
    if (text.size() + 1 + folder.size() > job_lists::max_value_bytes) break;
    text.insert(0, text.empty() ? folder : folder + " ");
  }
  auto& lists = with_.lists_of(job_);
  lists.erase(job_list::keys, run);
  if (!text.empty()) lists.insert(job_list::keys, run, text);
}

}  // namespace scheduler
