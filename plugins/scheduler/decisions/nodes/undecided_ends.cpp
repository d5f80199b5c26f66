#include "decisions/nodes/undecided_ends.hpp"

#include <utility>

#include <troupe/base/text.hpp>

#include "decisions/nodes/run_order.hpp"
#include "decisions/nodes/timers.hpp"

namespace scheduler {
namespace {

/// The memory of an entry, with the parents and the timer of a new list.
constexpr std::size_t undecided_end_bytes = 2'048;

std::string undecided_path(book& with, const std::string& job) {
  return with.paths().trigger(job) + "/undecided";
}

std::string text_of_end(const run_end& end) {
  return std::to_string(end.since) + (end.is_repaired ? " repaired" : "") +
         (end.is_backfill ? " backfill" : "");
}

run_end parse_end(const std::string& entry, std::string_view text) {
  run_end end{.run = run_in_entry(entry), .entry = entry};
  end.since = troupe::take_number<instant>(text).value_or(0);
  end.is_repaired = text.find(" repaired") != std::string_view::npos;
  end.is_backfill = text.find(" backfill") != std::string_view::npos;
  return end;
}

}  // namespace

bool has_undecided_ends(book& with, const std::string& job) {
  return with.tree().node(undecided_path(with, job)).has_value();
}

undecided_ends::undecided_ends(book& with, const std::string& job, const std::string& follower)
    : with_(with), job_(job), parent_(undecided_path(with, job)), path_(parent_ + "/" + follower),
      timer_name_("f." + follower + "." + job) {}

std::size_t undecided_ends::size() { return children_count(with_.tree(), path_); }

std::string undecided_ends::timer() {
  const auto list = with_.tree().node(path_);
  return list ? std::string{list->data.view()} : std::string{};
}

bool undecided_ends::push(const run_end& end, std::size_t limit) {
  auto& tree = with_.tree();
  const auto count = size();
  if (count >= limit || !tree.has_room(with_.paths().job(job_), undecided_end_bytes)) return false;
  for (const auto& path : {parent_, path_})
    if (count == 0 && !tree.node(path)) create_node(tree, path, {});
  const auto path = path_ + "/" + order_entry(tree.next_zxid(), end.run);
  if (!tree.node(path)) create_node(tree, path, troupe::blob{text_of_end(end)});
  if (count == 0) rearm(with_.elapsed());
  return true;
}

std::vector<run_end> undecided_ends::first(std::size_t limit) {
  std::vector<run_end> ends;
  for (const auto& entry : with_.tree().children_after(path_, {}, limit))
    ends.push_back(parse_end(entry, with_.tree().node(path_ + "/" + entry).value().data.view()));
  with_.budget.spend(work_kind::search, 1 + 2 * ends.size());
  return ends;
}

void undecided_ends::erase(const run_end& end) {
  const auto path = path_ + "/" + end.entry;
  must(with_.tree().remove(path, troupe::any_version), "remove", path);
}

void undecided_ends::rearm(instant at) {
  auto& tree = with_.tree();
  auto entry = timer();
  const bool is_empty = size() == 0;
  arm(with_, timer_name_, is_empty ? 0 : at, entry);
  if (!is_empty)
    return must(tree.set_data(path_, troupe::blob{entry}, troupe::any_version), "write", path_);
  must(tree.remove(path_, troupe::any_version), "remove", path_);
  if (children_count(tree, parent_) == 0)
    must(tree.remove(parent_, troupe::any_version), "remove", parent_);
}

}  // namespace scheduler
