#include "decisions/nodes/log_store.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "decisions/nodes/table.hpp"

namespace scheduler {
namespace {

constexpr std::size_t segments_per_log = max_log_tail_bytes / log_segment_bytes;
constexpr std::size_t log_number_digits = 19;
/// An upper bound for the names and the bookkeeping of a segment's two znodes.
constexpr std::size_t segment_overhead_bytes = 1024;

std::string with_leading_zeros(std::uint64_t number) {
  const auto text = std::to_string(number);
  return std::string(log_number_digits - std::min(log_number_digits, text.size()), '0') + text;
}

std::uint64_t segment_offset(std::string_view name) {
  name.remove_prefix(name.rfind('.') + 1);
  std::uint64_t offset = 0;
  std::from_chars(name.data(), name.data() + name.size(), offset);
  return offset;
}

std::string log_index_entry(std::int64_t created_ms, const std::string& segment) {
  return with_leading_zeros(static_cast<std::uint64_t>(created_ms)) + "." + segment;
}

/// A super user may have deleted either of a segment's znodes.
void remove_if_present(troupe::decision_tree& tree, const std::string& path) {
  const auto error = tree.remove(path, troupe::any_version);
  if (error != troupe::error_code::no_node) must(error, "remove", path);
}

}  // namespace

log_store::log_store(troupe::decision_tree& tree, const layout& paths, std::size_t max_bytes)
    : tree_(tree), private_root_(paths.folder(".sdk")), segments_(private_root_ + "/logs"),
      index_(private_root_ + "/logs-by-age"), max_segments_(max_bytes / log_segment_bytes) {}

std::size_t log_store::append(const std::string& log, std::uint64_t offset, std::string_view data) {
  const auto skip = [&](std::uint64_t bytes) {
    const auto count = std::min<std::uint64_t>(bytes, data.size());
    data.remove_prefix(count);
    offset += count;
  };
  auto names = segments_of(log);
  const auto last = names.empty() ? troupe::blob{} : segment_data(names.back());
  const auto end = names.empty() ? 0 : segment_offset(names.back()) + last.size();
  skip(end - std::min(end, offset));
  skip(data.size() - std::min(data.size(), max_log_tail_bytes));
  if (data.empty()) return 0;

  const auto trim = [&] {
    for (std::size_t i = 0; i + segments_per_log < names.size(); ++i)
      remove_segment(names[i]);
    // The bound matters only after the option was lowered. It exceeds what one append adds.
    const auto count = segment_count();
    remove_oldest(std::min(count - std::min(count, max_segments_), 2 * segments_per_log));
  };
  if (max_segments_ != 0 && tree_.is_quota_full(segment_path(log))) {
    // One empty segment at the new end shows the gap to readers.
    if (!names.empty() && last.view().empty()) {
      remove_segment(names.back());
      names.pop_back();
    }
    add_segment(names.emplace_back(log + "." + with_leading_zeros(offset + data.size())), {});
    trim();
    return data.size();
  }
  const auto needed = data.size() / log_segment_bytes + 1;
  if (max_segments_ == 0 ||
      !tree_.has_room(segments_, data.size() + needed * segment_overhead_bytes)) {
    remove_oldest(segments_per_log);  // Logs make way for the scheduler's other records.
    return data.size();
  }
  if (!names.empty() && offset == end && last.size() < log_segment_bytes) {
    const auto part = data.substr(0, log_segment_bytes - last.size());
    const auto path = segment_path(names.back());
    const troupe::blob longer{std::string{last.view()}.append(part)};
    must(tree_.set_data(path, longer, troupe::any_version), "write", path);
    skip(part.size());
  }
  for (; !data.empty(); skip(log_segment_bytes))
    add_segment(names.emplace_back(log + "." + with_leading_zeros(offset)),
                data.substr(0, log_segment_bytes));
  trim();
  return 0;
}

log_page log_store::read(const std::string& log, std::uint64_t offset) const {
  log_page page{.offset = offset};
  for (const auto& name : segments_of(log)) {
    const auto start = segment_offset(name);
    if (start > page.next_offset()) {
      if (!page.text.empty()) return page;
      page.offset = start;
    }
    const auto data = segment_data(name);
    const auto seen = std::min<std::uint64_t>(page.next_offset() - start, data.size());
    page.text += data.view().substr(seen);
  }
  page.complete = true;
  return page;
}

bool log_store::erase(const std::string& owner, std::size_t& allowance) {
  for (auto names = segments_of(owner); !names.empty(); names = segments_of(owner)) {
    for (const auto& name : names) {
      if (allowance == 0) return true;
      remove_segment(name);
      --allowance;
    }
  }
  return false;
}

std::vector<std::string> log_store::segments_of(const std::string& owner) const {
  const auto prefix = owner + ".";
  // Each listed name costs an access, and most owners have no segment or one.
  auto names = tree_.children_after(segments_, prefix, 2);
  if (names.size() == 2 && names.back().starts_with(prefix))
    names = tree_.children_after(segments_, prefix, segments_per_log);
  std::erase_if(names, [&](const std::string& name) { return !name.starts_with(prefix); });
  return names;
}

std::string log_store::segment_path(std::string_view name) const {
  return segments_ + "/" + std::string{name};
}

troupe::blob log_store::segment_data(std::string_view name) const {
  const auto node = tree_.node(segment_path(name));
  return node ? node->data : troupe::blob{};
}

std::size_t log_store::segment_count() const {
  const auto index = tree_.node(index_);
  return index ? static_cast<std::size_t>(index->stat.num_children) : 0;
}

void log_store::create_closed(const std::string& path, std::string_view data) {
  troupe::create_op op;
  op.path = path;
  op.data = troupe::blob{data};
  op.acl = {{0, {"world", "anyone"}}};
  must(tree_.create(std::move(op), {}).error, "create", path);
}

void log_store::add_segment(const std::string& name, std::string_view data) {
  for (const auto* const parent : {&private_root_, &segments_, &index_})
    if (!tree_.node(*parent)) create_closed(*parent, {});
  create_closed(segment_path(name), data);
  create_closed(index_ + "/" + log_index_entry(tree_.elapsed().ms, name), {});
}

void log_store::remove_segment(const std::string& name) {
  const auto path = segment_path(name);
  const auto node = tree_.node(path);
  if (!node) return;
  must(tree_.remove(path, troupe::any_version), "remove", path);
  const auto created = tree_.elapsed_at(node->stat.czxid, {node->stat.ctime_ms});
  remove_if_present(tree_, index_ + "/" + log_index_entry(created.ms, name));
}

void log_store::remove_oldest(std::size_t count) {
  if (count == 0) return;
  for (const auto& entry : tree_.children_after(index_, {}, count)) {
    remove_if_present(tree_, index_ + "/" + entry);
    remove_if_present(tree_, segment_path(entry.substr(entry.find('.') + 1)));
  }
}

}  // namespace scheduler
