#include "decisions/nodes/backlog_store.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

#include "codec/backlog_codec.hpp"
#include "decisions/nodes/backlog_cutoffs.hpp"
#include "decisions/nodes/backlog_orders.hpp"
#include "decisions/nodes/backlog_placements.hpp"
#include "decisions/nodes/job_state.hpp"

namespace scheduler {
namespace {

constexpr std::size_t max_shown_tenants = 5;
constexpr duration restored_finding_time = 3'600'000;

/// For a run that the index names.
backlog_run indexed_run(book& with, const std::string& job, const std::string& run) {
  auto found = is_run(run) ? stored_in_backlog(with, job, run) : std::nullopt;
  if (!found) refuse_unreadable(with.paths().backlog_run(job, run));
  return std::move(*found);
}

backlog_keys::postponed key_of_postponed(const postponed_run& run) {
  return {{{run.place.rank}, run.tenant}, {run.place.until, run.place.sequence}};
}

postponed_run postponed_run_at(const backlog_keys::postponed& key, std::string run) {
  return {std::move(run), key.owner.tenant, {key.due.time, key.due.sequence, key.owner.rank.value}};
}

/// Beside a cut-off for all tenants, their sizes are unknown and omitted.
void subtract_cut_off_runs(const trigger_record& trigger, backlog_status& status) {
  auto left = status.deleting = runs_cut_off(trigger);
  for (auto* count : {&status.postponed, &status.in_line, &status.held, &status.scheduled}) {
    const auto part = std::min(*count, left);
    *count -= part;
    left -= part;
  }
  for (const auto& cutoff : trigger.deletion.cutoffs) {
    if (!cutoff.tenant) status.tenants.clear();
    for (auto& [tenant, runs] : status.tenants)
      if (cutoff.tenant == tenant) runs -= std::min(runs, cutoff.runs);
  }
  std::erase_if(status.tenants, [](const auto& tenant) { return tenant.second == 0; });
}

/// Returns the key that a cursor of `list_backlog` stands for.
std::string key_of_cursor(std::string_view cursor) {
  constexpr std::size_t max_cursor_bytes = 510;
  std::string key;
  const auto is_letter = [](char c) { return c >= 'a' && c <= 'p'; };
  const bool is_valid = cursor.size() % 2 == 0 && cursor.size() <= max_cursor_bytes &&
                        std::ranges::all_of(cursor, is_letter);
  for (std::size_t i = 0; is_valid && i < cursor.size(); i += 2)
    key += static_cast<char>((cursor[i] - 'a') * 16 + cursor[i + 1] - 'a');
  if (key < std::string{backlog_keys::in_line::tag})
    refuse(troupe::error_code::bad_arguments,
           "`after` is invalid; pass the `next` of the previous page");
  return key;
}

std::string cursor_of_key(std::string_view key) {
  std::string cursor;
  for (const char c : key)
    for (const auto half : {static_cast<unsigned char>(c) / 16, static_cast<unsigned char>(c) % 16})
      cursor += static_cast<char>('a' + half);
  return cursor;
}

/// Returns up to `limit` entries of the tenant's runs in line, from the key `from` on.
std::vector<packed_index::entry> scan_lanes(book& with, const std::string& job,
                                            const std::string& tenant, std::string_view from,
                                            std::size_t limit) {
  auto& index = index_of_backlog(with, job).untyped();
  std::vector<packed_index::entry> entries;
  for (const auto placement : waiting_placements(with, job)) {
    for (auto rank = most_priority; rank >= least_priority && entries.size() < limit; --rank) {
      const auto lane = backlog_keys::in_line::tag +
                        backlog_keys::encode_fields(backlog_keys::lane{{rank, placement}, tenant});
      const bool continues = from.starts_with(lane);
      if (!continues && from > lane) continue;
      const auto rest = continues ? from.substr(lane.size()) : std::string_view{};
      std::ranges::move(index.scan(lane, limit - entries.size(), rest),
                        std::back_inserter(entries));
    }
  }
  return entries;
}

}  // namespace

std::optional<backlog_run> stored_in_backlog(book& with, const std::string& job,
                                             const std::string& run) {
  const auto path = with.paths().backlog_run(job, run);
  const auto node = with.tree().node(path);
  if (!node) return std::nullopt;
  backlog_run found{run};
  if (!decode(node->data.view(), found)) refuse_unreadable(path);
  return found;
}

std::optional<backlog_run> find_in_backlog(book& with, const std::string& job,
                                           const std::string& run) {
  auto found = stored_in_backlog(with, job, run);
  if (found && is_cut_off(with, job, *found)) found.reset();
  return found;
}

void refuse_if_in_backlog(book& with, const std::string& job, const std::string& run) {
  if (!find_in_backlog(with, job, run)) return;
  refuse(troupe::error_code::no_node,
         troupe::formatted("run {} of job {} is in the backlog, and has no tasks yet; wait for it, "
                           "cancel it, or start it with `troupe tasks run {} --key KEY --now`",
                           run, job, job));
}

std::size_t size_in_backlog(const backlog_run& run) {
  constexpr std::size_t overhead = 320;  // The znode, its path, the record and the index entry.
  return overhead + run.inputs.parameters.size() + run.inputs.key.size() + 2 * run.run.size() +
         size_of_placement(run.inputs.placement);
}

void add_to_backlog(book& with, const std::string& job, backlog_run run) {
  with.common().touched->queues.insert(job);
  auto& record = trigger_of(with, job).backlog;
  if (record.size() == 0) create_backlog(with, job);
  run.sequence = ++record.sequence;
  record.bytes += size_in_backlog(run);
  create_closed_node(with.tree(), with.paths().backlog_run(job, run.run), encode(run));
  with.budget.add_bytes(run.inputs.parameters.size() + size_of_placement(run.inputs.placement));
  backlog_orders orders{with, job};
  orders.insert(run);
  orders.resize_tenant(run.inputs.tenant, 1);
  add_placement(with, job, run.inputs.placement);
}

void remove_from_backlog(book& with, const std::string& job, const backlog_run& run) {
  backlog_orders orders{with, job};
  orders.erase(run);
  orders.resize_tenant(run.inputs.tenant, -1);
  remove_placement(with, job, run.inputs.placement);
  count_against_cutoff(with, job, run.inputs.tenant, run.sequence);
  auto& bytes = trigger_of(with, job).backlog.bytes;
  bytes -= std::min<std::uint64_t>(bytes, size_in_backlog(run));
  const auto path = with.paths().backlog_run(job, run.run);
  must(with.tree().remove(path, troupe::any_version), "remove", path);
}

void set_priority_in_backlog(book& with, const std::string& job, backlog_run run,
                             std::int32_t priority) {
  with.common().touched->queues.insert(job);
  backlog_orders orders{with, job};
  orders.erase(run);
  run.rank = run.inputs.priority = priority;
  orders.insert(run);
  const auto path = with.paths().backlog_run(job, run.run);
  must(with.tree().set_data(path, encode(run), troupe::any_version), "write", path);
  with.budget.add_bytes(run.inputs.parameters.size());
}

void move_in_backlog(book& with, const std::string& job, backlog_run run, backlog_state to,
                     instant time) {
  TROUPE_CHECK(run.state != to &&
                   (to != backlog_state::scheduled || run.state == backlog_state::held),
               "a start time comes only once");
  with.common().touched->queues.insert(job);
  backlog_orders orders{with, job};
  orders.erase(run);
  run.was_in_line = to == backlog_state::held &&
                    (run.state == backlog_state::in_line || time > with.mount_trigger().lost_until);
  run.state = to;
  run.time = time;
  run.is_date = to != backlog_state::in_line;
  orders.insert(run);
  const auto path = with.paths().backlog_run(job, run.run);
  must(with.tree().set_data(path, encode(run), troupe::any_version), "write", path);
  with.budget.add_bytes(run.inputs.parameters.size());
}

postponement add_postponed(book& with, const std::string& job, const postponed_run& run) {
  auto& record = trigger_of(with, job).backlog;
  if (record.total() == 0) create_backlog(with, job);
  auto added = run;
  added.place.sequence = ++record.sequence;
  backlog_orders orders{with, job};
  orders.insert(key_of_postponed(added), run.run);
  orders.resize_tenant(run.tenant, 1);
  return added.place;
}

void remove_postponed(book& with, const std::string& job, const postponed_run& run) {
  backlog_orders orders{with, job};
  if (!orders.erase(key_of_postponed(run))) return;
  orders.resize_tenant(run.tenant, -1);
  count_against_cutoff(with, job, run.tenant, run.place.sequence);
}

void move_postponed(book& with, const std::string& job, postponed_run run, instant until) {
  with.common().touched->queues.insert(job);
  backlog_orders orders{with, job};
  orders.erase(key_of_postponed(run));
  run.place.until = until;
  orders.insert(key_of_postponed(run), run.run);
}

void end_postponement(book& with, const std::string& job, const std::string& run,
                      run_record& record) {
  if (!record.is_postponed()) return;
  const auto place = std::exchange(record.postponed, {});
  // The index of a deleted job may be corrupt, and is deleted without being read.
  if (!with.job(job)->deleted) remove_postponed(with, job, {run, record.tenant, place});
}

std::vector<postponed_run> list_postponed(book& with, const std::string& job, std::size_t limit,
                                          const std::optional<std::string>& tenant) {
  std::vector<postponed_run> runs;
  if (trigger_of(with, job).backlog.postponed == 0) return runs;
  auto index = index_of_backlog(with, job);
  const auto add = [&](const auto&... lane) {
    for (auto& [key, run] : index.scan<backlog_keys::postponed>(limit - runs.size(), lane...))
      runs.push_back(postponed_run_at(key, std::move(run)));
  };
  if (!tenant) add();
  for (auto rank = most_priority; tenant && rank >= least_priority; --rank)
    add(backlog_keys::lane{{rank}, *tenant});
  return runs;
}

std::optional<instant> next_lane_due(book& with, const std::string& job) {
  if (trigger_of(with, job).backlog.postponed == 0) return std::nullopt;
  const auto first = index_of_backlog(with, job).first<backlog_keys::sleeping_lane>();
  if (!first) return std::nullopt;
  return first->key.due.time;
}

bool wake_next_lane(book& with, const std::string& job) {
  if (trigger_of(with, job).backlog.postponed == 0 || !backlog_orders{with, job}.wake_next_lane())
    return false;
  with.common().touched->queues.insert(job);
  return true;
}

run_in_line take_from_lane(book& with, const std::string& job, const lane_run& next) {
  run_in_line taken;
  if (next.is_postponed)
    remove_postponed(
        with, job,
        taken.emplace<postponed_run>(postponed_run_at({next.owner, next.since}, next.run)));
  else
    remove_from_backlog(with, job, taken.emplace<backlog_run>(indexed_run(with, job, next.run)));
  backlog_orders{with, job}.end_turn(next.owner);
  return taken;
}

std::optional<postponed_run> oldest_due_run(book& with, const std::string& job) {
  if (trigger_of(with, job).backlog.due_lanes == 0) return std::nullopt;
  auto index = index_of_backlog(with, job);
  const auto lane = index.first<backlog_keys::due_lane>();
  const auto first = lane ? index.first<backlog_keys::postponed>(lane->value) : std::nullopt;
  if (!first) refuse_unreadable(index.path());
  return postponed_run_at(first->key, first->value);
}

postponed_run take_oldest_due(book& with, const std::string& job) {
  auto run = oldest_due_run(with, job).value();
  remove_postponed(with, job, run);
  return run;
}

std::optional<start_time> next_start_time(book& with, const std::string& job) {
  if (trigger_of(with, job).backlog.scheduled == 0) return std::nullopt;
  auto index = index_of_backlog(with, job);
  auto first = index.first<backlog_keys::delayed>();
  if (auto dated = index.first<backlog_keys::dated>()) {
    auto start = dated->key.start;
    start.time -= with.clock_offset();
    if (!first || start < first->key.start) return start_time{std::move(dated->value), start.time};
  }
  if (!first) refuse_unreadable(index.path());
  return start_time{std::move(first->value), first->key.start.time};
}

std::optional<backlog_run> first_held_run(book& with, const std::string& job, instant from,
                                          std::uint64_t from_sequence) {
  const backlog_keys::held start{{std::max<instant>(from, 0), from_sequence}};
  const auto first = index_of_backlog(with, job).scan_from(start, 1);
  if (first.empty()) return std::nullopt;
  return indexed_run(with, job, first.front().value);
}

backlog_page list_backlog(book& with, const std::string& job, const std::string& after,
                          std::size_t limit, const std::optional<std::string>& tenant) {
  constexpr std::size_t max_skipped = 2'000;
  auto from = after.empty() ? std::string{backlog_keys::in_line::tag} : key_of_cursor(after);
  if (tenant && tenant->size() > max_tenant_bytes) return {};
  auto& index = index_of_backlog(with, job).untyped();
  std::vector<packed_index::entry> entries;
  if (tenant) {
    entries = scan_lanes(with, job, *tenant, from, limit + 1);
    from = std::max(from, std::string{backlog_keys::held::tag});
  }
  const auto max_read = limit + (tenant ? max_skipped : 0);
  const bool has_all = tenant && entries.size() == runs_of_tenant(with, job, *tenant);
  if (entries.size() <= limit && !has_all)
    std::ranges::move(index.scan({}, max_read + 1 - entries.size(), from),
                      std::back_inserter(entries));
  backlog_page page;
  for (std::size_t i = 0; i < entries.size(); ++i) {
    if (page.runs.size() == limit || i == max_read) {
      page.next = cursor_of_key(entries[i].first);
      break;
    }
    auto run = indexed_run(with, job, entries[i].second);
    std::string{}.swap(run.inputs.parameters);  // A page could otherwise hold many megabytes.
    if (!tenant || run.inputs.tenant == *tenant) page.runs.push_back(std::move(run));
  }
  return page;
}

std::uint32_t runs_of_tenant(book& with, const std::string& job, const std::string& tenant) {
  if (trigger_of(with, job).backlog.total() == 0) return 0;
  const auto size = index_of_backlog(with, job).find(backlog_keys::size_of_tenant{tenant});
  return static_cast<std::uint32_t>(size.value_or(0));
}

std::vector<run_in_line> first_runs_of_tenant(book& with, const std::string& job,
                                              const std::string& tenant, std::size_t limit) {
  std::vector<run_in_line> runs;
  auto index = index_of_backlog(with, job);
  for (const auto& [key, run] :
       index.scan<backlog_keys::booked_of_tenant>(limit, backlog_keys::terminated{tenant}))
    if (is_cut_off(trigger_of(with, job).deletion, tenant, key.sequence))
      runs.emplace_back(indexed_run(with, job, run));
  for (auto& run : list_postponed(with, job, limit - runs.size(), tenant))
    runs.emplace_back(std::move(run));
  for (const auto& entry : scan_lanes(with, job, tenant, {}, limit - runs.size()))
    runs.emplace_back(indexed_run(with, job, entry.second));
  return runs;
}

stored_runs read_stored_runs(book& with, const std::string& job, const std::string& from,
                             std::size_t limit) {
  using backlog_keys::postponed;
  auto index = index_of_backlog(with, job);
  const auto start = std::max(from, std::string{postponed::tag});
  stored_runs page;
  for (auto& [key, run] : index.untyped().scan({}, limit + 1, start)) {
    const auto entry = backlog_keys::parse_key<postponed>(key);
    const std::string first_unstarted{backlog_keys::in_line::tag};
    if (page.runs.size() == limit || (!entry && key < first_unstarted)) {
      page.next = entry ? key : std::max(key, first_unstarted);
      break;
    }
    if (entry)
      page.runs.emplace_back(postponed_run_at(*entry, std::move(run)));
    else
      page.runs.emplace_back(indexed_run(with, job, run));
  }
  return page;
}

backlog_status status_of_backlog(book& with, const std::string& job) {
  const auto* trigger = with.trigger(job);
  if (trigger == nullptr || trigger->backlog.sequence == 0) return {};
  auto record = trigger->backlog;
  notice_restore(with, record);
  backlog_status status{record.in_line, record.scheduled, record.held};
  if (with.elapsed() < record.restored_at + restored_finding_time)
    status.restored = record.restored;
  status.postponed = record.postponed;
  if (record.total() == 0) return status;
  auto index = index_of_backlog(with, job);
  if (const auto due = index.first<backlog_keys::due_lane>())
    status.postponed_due = due->key.due.time + with.clock_offset();
  else if (const auto next = next_lane_due(with, job))
    status.postponed_due = *next + with.clock_offset();
  if (const auto oldest = index.first<backlog_keys::lane_head>()) {
    const auto since = oldest->key.since.time;
    status.oldest = since + with.clock_offset();
    status.has_restored_runs = since < record.restored_at;
    if (status.has_restored_runs) status.restored = record.restored;
  }
  for (const auto& [key, unused] : index.scan<backlog_keys::by_size>(max_shown_tenants))
    status.tenants.emplace_back(key.tenant, static_cast<std::uint32_t>(key.runs.value));
  subtract_cut_off_runs(*trigger, status);
  return status;
}

std::string largest_tenants_text(const backlog_status& status) {
  if (status.tenants.size() == 1 && status.tenants.front().first.empty()) return {};
  std::string text;
  for (auto [tenant, runs] : status.tenants) {
    // These bytes have a meaning in the lines of `explain`.
    const auto is_special = [](unsigned char c) { return c < ' ' || c == '"' || c == '='; };
    std::ranges::replace_if(tenant, is_special, '?');
    text += troupe::formatted("{}{} ({})", text.empty() ? "largest tenants: " : ", ",
                              tenant.empty() ? "no tenant" : tenant, runs);
  }
  return text;
}

bool delete_backlog(book& with, const std::string& job, std::size_t& allowance) {
  const auto root = with.paths().backlog(job);
  if (!with.tree().node(root)) return false;
  if (auto* trigger = with.trigger(job)) trigger->backlog = {};
  const auto remove = [&](const std::string& path) {
    must(with.tree().remove(path, troupe::any_version), "remove", path);
    allowance -= std::min<std::size_t>(allowance, 1);
  };
  for (const auto& parent : {root + "/runs", root + "/index", root + "/placements"}) {
    if (!with.tree().node(parent)) continue;
    // Samples need no ordered index of a million names.
    const auto prefix = parent + "/";
    for (auto names = with.tree().sample_children(parent); !names.empty();
         names = with.tree().sample_children(parent)) {
      if (allowance == 0) return true;
      for (const auto& name : names)
        remove(prefix + name);
    }
    remove(parent);
  }
  remove(root);
  return false;
}

}  // namespace scheduler
