#include "decisions/nodes/backlog_store.hpp"

#include <algorithm>
#include <tuple>

#include <troupe/base/check.hpp>
#include <troupe/base/znode_path.hpp>

#include "codec/backlog_codec.hpp"
#include "core/assignment/start_order.hpp"
#include "decisions/nodes/job_state.hpp"

namespace scheduler {
namespace {

/// The first byte of a key in the index, with the rest of the key and the value. A LANE is a byte
/// for the priority, a tenant and a zero. An AGE is a run's `time` and `sequence`.
namespace backlog_keys {
constexpr const char* turn_of_lane = "l";    // LANE: its turn
constexpr const char* size_of_tenant = "n";  // tenant: its number of runs
constexpr const char* lane_heads = "o";      // AGE of each lane's first run
constexpr const char* ring = "r";            // priority and turn: LANE
constexpr const char* by_size = "s";         // the inverted number of runs, and the tenant
constexpr const char* in_line = "w";         // LANE and AGE: the run
constexpr const char* held = "x";            // AGE: the run
constexpr const char* dated = "y";           // AGE, in calendar time: the run
constexpr const char* delayed = "z";         // AGE, in elapsed time: the run
}  // namespace backlog_keys

constexpr std::size_t key_number_bytes = 8, age_key_bytes = 2 * key_number_bytes;
constexpr std::size_t max_shown_tenants = 5;
constexpr duration restored_finding_time = 3'600'000;

std::string key_of_number(std::uint64_t number) {
  std::string key(key_number_bytes, '\0');
  for (auto byte = key.rbegin(); byte != key.rend(); ++byte, number >>= 8U)
    *byte = static_cast<char>(number & 0xffU);
  return key;
}

std::uint64_t number_in_key(std::string_view key, std::size_t offset = 0) {
  std::uint64_t number = 0;
  for (const char byte : key.substr(std::min(offset, key.size()), key_number_bytes))
    number = number << 8U | static_cast<unsigned char>(byte);
  return number;
}

std::string age_key(const backlog_run& run) {
  return key_of_number(static_cast<std::uint64_t>(run.time)) + key_of_number(run.sequence);
}

/// Higher priorities sort first.
char rank_key(std::int32_t rank) { return static_cast<char>('0' + most_priority - rank); }

std::string lane_key(std::int32_t rank, const std::string& tenant) {
  return rank_key(rank) + tenant + '\0';
}

bool had_last_turn(const backlog_record& record, const std::string& lane) {
  return ('\0' + record.last_turn).find('\0' + lane) != std::string::npos;
}

/// Replaces the lane of the same priority.
void set_last_turn(backlog_record& record, const std::string& lane) {
  auto& lanes = record.last_turn;
  if (const auto start = ('\0' + lanes).find(std::string{'\0', lane.front()}); start != lanes.npos)
    lanes.erase(start, lanes.find('\0', start) + 1 - start);
  lanes += lane;
}

/// A restore visits no job, so a backlog notices it at its next change.
void notice_restore(book& with, backlog_record& record) {
  const auto& mount = with.mount_trigger();
  const auto epoch = troupe::zxid{mount.fence}.epoch();
  if (std::exchange(record.restore_epoch, epoch) == epoch) return;
  record.restored = record.in_line;
  record.restored_at = mount.lost_until - mount.gaps.clock_offset;
}

/// The run that would leave next at one priority.
struct lane_head {
  std::string lane, run;
  std::int32_t rank = 0;
  instant since = 0;
  importance weight = 0;
};

/// Keeps the index and the counts in step with the runs.
class backlog_orders {
public:
  backlog_orders(book& with, const std::string& job)
      : with_(with), path_(with.paths().backlog(job) + "/index"), index_(with.index(path_)),
        record_(trigger_of(with, job).backlog) {
    notice_restore(with, record_);
  }

  void insert(const backlog_run& run) {
    ++count_of(run.state);
    if (run.state != backlog_state::in_line) return index_.set(start_key(run), run.run);
    const auto lane = lane_key(run.rank, run.tenant), age = age_key(run);
    const auto head = first_age(lane);
    index_.set(backlog_keys::in_line + lane + age, run.run);
    if (head.empty()) enter_ring(lane);
    if (head.empty() || age < head) replace_head(head, age);
  }

  void erase(const backlog_run& run) {
    if (count_of(run.state)-- == 0) refuse_unreadable(path_);
    if (run.state != backlog_state::in_line) return index_.erase(start_key(run));
    const auto lane = lane_key(run.rank, run.tenant), age = age_key(run);
    index_.erase(backlog_keys::in_line + lane + age);
    const auto head = first_age(lane);
    if (head.empty() || age < head) replace_head(age, head);
    if (head.empty()) leave_ring(lane);
    if (record_.in_line == 0) record_.overtook = false;
  }

  void resize_tenant(const std::string& tenant, int change) {
    const auto key = backlog_keys::size_of_tenant + tenant;
    const auto by_size = [&](std::uint64_t size) {
      return backlog_keys::by_size + key_of_number(~size) + tenant;
    };
    const auto before = number_in_key(index_.find(key).value_or(""));
    const auto after = change > 0 ? before + 1 : before - 1;
    if (after > 0) {
      index_.set(key, key_of_number(after));
      index_.set(by_size(after), {});
    } else {
      index_.erase(key);
    }
    if (before > 0) index_.erase(by_size(before));
  }

  /// Chooses the next run, and sends its lane to the end of the ring.
  std::string take_turn() {
    auto heads = lane_heads();
    if (heads.empty()) refuse_unreadable(path_);
    std::ranges::stable_sort(
        heads, {}, [](const lane_head& head) { return std::pair{-head.weight, head.since}; });
    std::vector<std::int32_t> ranks;
    ranks.reserve(heads.size());
    for (const auto& head : heads)
      ranks.push_back(head.rank);
    const auto first = start_order(ranks, record_.overtook).front();
    const auto& chosen = heads[first.task];
    record_.overtook = first.overtakes.has_value();
    set_last_turn(record_, chosen.lane);
    leave_ring(chosen.lane);
    enter_ring(chosen.lane);
    return chosen.run;
  }

private:
  std::uint32_t& count_of(backlog_state state) {
    if (state == backlog_state::in_line) return record_.in_line;
    return state == backlog_state::held ? record_.held : record_.scheduled;
  }

  static std::string start_key(const backlog_run& run) {
    if (run.state == backlog_state::held) return backlog_keys::held + age_key(run);
    return (run.is_date ? backlog_keys::dated : backlog_keys::delayed) + age_key(run);
  }

  /// Empty for an empty lane.
  std::string first_age(const std::string& lane) {
    const auto first = index_.scan(backlog_keys::in_line + lane, 1);
    return first.empty() ? "" : first.front().first.substr(1 + lane.size(), age_key_bytes);
  }

  void replace_head(const std::string& before, const std::string& after) {
    if (!after.empty()) index_.set(backlog_keys::lane_heads + after, {});
    if (!before.empty()) index_.erase(backlog_keys::lane_heads + before);
  }

  void enter_ring(const std::string& lane) {
    const auto turn = key_of_number(++record_.sequence);
    index_.set(backlog_keys::turn_of_lane + lane, turn);
    index_.set(backlog_keys::ring + (lane.front() + turn), lane);
  }

  void leave_ring(const std::string& lane) {
    const auto key = backlog_keys::turn_of_lane + lane;
    index_.erase(backlog_keys::ring + (lane.front() + index_.find(key).value_or("")));
    index_.erase(key);
  }

  /// One for each priority that has runs in line, from the highest.
  std::vector<lane_head> lane_heads() {
    std::vector<lane_head> heads;
    for (auto rank = most_priority; rank >= least_priority; --rank) {
      const auto lanes = index_.scan(std::string{backlog_keys::ring} + rank_key(rank), 2);
      if (lanes.empty()) continue;
      // No lane gets two turns in a row, so a new tenant waits for no further run of a large one.
      const auto& lane =
          had_last_turn(record_, lanes.front().second) ? lanes.back() : lanes.front();
      const auto first = index_.scan(backlog_keys::in_line + lane.second, 1);
      if (lane.second.empty() || first.empty()) refuse_unreadable(path_);
      const auto& [key, run] = first.front();
      const auto since = static_cast<instant>(number_in_key(key, 1 + lane.second.size()));
      heads.push_back({lane.second, run, rank, since,
                       importance_of(rank, with_.elapsed() - since, with_.common().growth)});
    }
    return heads;
  }

  book& with_;
  const std::string path_;
  packed_index& index_;
  backlog_record& record_;
};

packed_index& index_of_backlog(book& with, const std::string& job) {
  return with.index(with.paths().backlog(job) + "/index");
}

/// For a run that the index names.
backlog_run indexed_run(book& with, const std::string& job, const std::string& run) {
  auto found = is_run(run) ? find_in_backlog(with, job, run) : std::nullopt;
  if (!found) refuse_unreadable(with.paths().backlog_run(job, run));
  return std::move(*found);
}

void create_closed_parents(book& with, const std::string& path) {
  if (with.tree().node(path)) return;
  create_closed_parents(with, std::string{troupe::parent_path(path)});
  create_closed_node(with.tree(), path);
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
  if (key < backlog_keys::in_line)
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

}  // namespace

std::optional<backlog_run> find_in_backlog(book& with, const std::string& job,
                                           const std::string& run) {
  const auto path = with.paths().backlog_run(job, run);
  const auto node = with.tree().node(path);
  if (!node) return std::nullopt;
  backlog_run found{run};
  if (!decode(node->data.view(), found)) refuse_unreadable(path);
  return found;
}

void refuse_if_in_backlog(book& with, const std::string& job, const std::string& run) {
  if (!find_in_backlog(with, job, run)) return;
  refuse(troupe::error_code::no_node,
         "run " + run + " of job " + job + " is in the backlog, and has no tasks yet; wait for " +
             "it, cancel it, or start it with `troupe tasks run " + job + " --key KEY --now`");
}

std::size_t size_in_backlog(const backlog_run& run) {
  constexpr std::size_t overhead = 320;  // The znode, its path, the record and the index entry.
  return overhead + run.parameters.size() + run.key.size() + 2 * run.run.size();
}

void add_to_backlog(book& with, const std::string& job, backlog_run run) {
  TROUPE_CHECK(with.tree().has_level(troupe::feature_level::v0_7), "every leader knows backlogs");
  with.common().touched->queues.insert(job);
  auto& record = trigger_of(with, job).backlog;
  if (record.size() == 0) {
    create_closed_parents(with, with.paths().backlog(job) + "/runs");
    create_closed_parents(with, with.paths().backlog(job) + "/index");
  }
  run.sequence = ++record.sequence;
  record.bytes += size_in_backlog(run);
  create_closed_node(with.tree(), with.paths().backlog_run(job, run.run), encode(run));
  with.copied += run.parameters.size();
  backlog_orders orders{with, job};
  orders.insert(run);
  orders.resize_tenant(run.tenant, 1);
}

void remove_from_backlog(book& with, const std::string& job, const backlog_run& run) {
  backlog_orders orders{with, job};
  orders.erase(run);
  orders.resize_tenant(run.tenant, -1);
  auto& bytes = trigger_of(with, job).backlog.bytes;
  bytes -= std::min<std::uint64_t>(bytes, size_in_backlog(run));
  const auto path = with.paths().backlog_run(job, run.run);
  must(with.tree().remove(path, troupe::any_version), "remove", path);
}

void move_in_backlog(book& with, const std::string& job, backlog_run run, backlog_state to,
                     instant time) {
  TROUPE_CHECK(run.state != backlog_state::in_line && to != backlog_state::scheduled,
               "a run in line stays there, and a start time comes only once");
  with.common().touched->queues.insert(job);
  backlog_orders orders{with, job};
  orders.erase(run);
  run.state = to;
  run.time = time;
  run.is_date = to == backlog_state::held;
  orders.insert(run);
  const auto path = with.paths().backlog_run(job, run.run);
  must(with.tree().set_data(path, encode(run), troupe::any_version), "write", path);
  with.copied += run.parameters.size();
}

backlog_run take_next_in_line(book& with, const std::string& job) {
  auto run = indexed_run(with, job, backlog_orders{with, job}.take_turn());
  remove_from_backlog(with, job, run);
  return run;
}

void note_turn(book& with, const std::string& job, std::int32_t rank, const std::string& tenant) {
  set_last_turn(trigger_of(with, job).backlog, lane_key(rank, tenant));
}

std::optional<start_time> next_start_time(book& with, const std::string& job) {
  if (trigger_of(with, job).backlog.scheduled == 0) return std::nullopt;
  std::vector<std::tuple<instant, std::uint64_t, std::string>> first;
  for (const auto& [prefix, offset] : {std::pair{backlog_keys::dated, with.clock_offset()},
                                       std::pair{backlog_keys::delayed, duration{0}}}) {
    for (auto& [key, run] : index_of_backlog(with, job).scan(prefix, 1)) {
      first.emplace_back(static_cast<instant>(number_in_key(key, 1)) - offset,
                         number_in_key(key, 1 + key_number_bytes), std::move(run));
    }
  }
  if (first.empty()) refuse_unreadable(with.paths().backlog(job) + "/index");
  const auto& [at, sequence, run] = *std::ranges::min_element(first);
  return start_time{run, at};
}

std::optional<backlog_run> first_held_run(book& with, const std::string& job, instant from) {
  const auto start = key_of_number(static_cast<std::uint64_t>(std::max<instant>(from, 0)));
  const auto first = index_of_backlog(with, job).scan(backlog_keys::held, 1, start);
  if (first.empty()) return std::nullopt;
  return indexed_run(with, job, first.front().second);
}

backlog_page list_backlog(book& with, const std::string& job, const std::string& after,
                          std::size_t limit) {
  const auto from = after.empty() ? std::string{backlog_keys::in_line} : key_of_cursor(after);
  auto entries = index_of_backlog(with, job).scan({}, limit + 1, from);
  backlog_page page;
  if (entries.size() > limit) {
    page.next = cursor_of_key(entries.back().first);
    entries.pop_back();
  }
  for (const auto& [key, run] : entries) {
    auto& listed = page.runs.emplace_back(indexed_run(with, job, run));
    std::string{}.swap(listed.parameters);  // A page could otherwise hold many megabytes.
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
  if (record.size() == 0) return status;
  auto& index = index_of_backlog(with, job);
  for (const auto& [key, unused] : index.scan(backlog_keys::lane_heads, 1)) {
    const auto since = static_cast<instant>(number_in_key(key, 1));
    status.oldest = since + with.clock_offset();
    status.has_restored_runs = since < record.restored_at;
    if (status.has_restored_runs) status.restored = record.restored;
  }
  for (const auto& [key, unused] : index.scan(backlog_keys::by_size, max_shown_tenants)) {
    status.tenants.emplace_back(key.substr(std::min(key.size(), 1 + key_number_bytes)),
                                static_cast<std::uint32_t>(~number_in_key(key, 1)));
  }
  return status;
}

std::string largest_tenants_text(const backlog_status& status) {
  if (status.tenants.size() == 1 && status.tenants.front().first.empty()) return {};
  std::string text;
  for (auto [tenant, runs] : status.tenants) {
    // These bytes have a meaning in the lines of `explain`.
    const auto is_special = [](unsigned char c) { return c < ' ' || c == '"' || c == '='; };
    std::ranges::replace_if(tenant, is_special, '?');
    text += (text.empty() ? "largest tenants: " : ", ") + (tenant.empty() ? "no tenant" : tenant) +
            " (" + std::to_string(runs) + ")";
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
  for (const auto& parent : {root + "/runs", root + "/index"}) {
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
