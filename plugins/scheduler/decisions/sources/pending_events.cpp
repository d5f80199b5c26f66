#include "decisions/sources/pending_events.hpp"

#include <cstdint>
#include <set>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/sdk/txn.hpp>

#include "decisions/archive/archive.hpp"
#include "decisions/archive/fire_times.hpp"
#include "decisions/archive/past_size.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/rights.hpp"
#include "decisions/runs/admitting.hpp"
#include "decisions/runs/backlog_deletion.hpp"
#include "decisions/runs/failure_event.hpp"

namespace scheduler {
namespace {

// A message is the znode `~ZXID-NNNN-F-RUN`. ZXID has 20 digits, and NNNN orders the messages of
// one transaction. F is `d` if the message is droppable, and otherwise `w`. The data is the key,
// the byte 0xff, which no UTF-8 text has, and the parameters.
constexpr std::size_t message_flag_at = 27, message_run_at = 29;
constexpr char message_key_end = '\xff';

/// The views refer to the znode's name and data.
struct pending_event {
  std::string_view key, parameters;
  bool is_droppable = true;
};

pending_event read_event(std::string_view name, std::string_view data) {
  const auto key_end = is_stored_message(name) ? data.find(message_key_end) : data.npos;
  if (key_end == data.npos) return {is_name(name) ? name : std::string_view{}, data};
  return {data.substr(0, key_end), data.substr(key_end + 1), name[message_flag_at] == 'd'};
}

/// Returns the name and the data.
std::pair<std::string, std::string> encode_message(book& with,
                                                   const troupe::recipe_message& message) {
  const std::string key{message.id}, parameters{message.data};
  const auto waiting = children_count(with.tree(), with.paths().events(message.target));
  return {"~" + troupe::sdk::sortable_name(with.tree().next_zxid().value) + "-" +
              troupe::sdk::sortable_name(waiting, 4) + (message.is_droppable ? "-d-" : "-w-") +
              run_of_key(key),
          key + message_key_end + parameters};
}

/// Returns why an event can be no run; empty if it can. `receive_message` stores no such message.
std::string problem_of_event(const pending_event& event) {
  if (!is_key(event.key))
    return "the event's name is invalid; use 1 to 64 of the characters a-z A-Z 0-9 _ -";
  if (event.parameters.size() <= most_parameters) return {};
  return troupe::formatted(
      "the event has {} bytes; at most {} are allowed as parameters, so send less data",
      event.parameters.size(), most_parameters);
}

admission_request event_request(const pending_event& event) {
  return {.source = failed_run_in(event.parameters) ? run_source::failure : run_source::event,
          .must_run = !event.is_droppable};
}

void check_message(book& with, const std::string& job, const troupe::recipe_message& message) {
  using troupe::error_code;
  const auto* const record = is_name(job) ? with.job(job) : nullptr;
  if (record == nullptr) {
    refuse(error_code::no_node, troupe::formatted("there is no job \"{}\"; define it first",
                                                  troupe::utf8_prefix(job, 80)));
  }
  if (record->deleted)
    refuse(error_code::no_node,
           troupe::formatted("job \"{}\" is being deleted; define it again when it is gone", job));
  if (message.data.size() > most_parameters) {
    throw troupe::sdk::limit_refusal{
        troupe::formatted("the message for job \"{}\" has {} bytes; at most {} are allowed as "
                          "parameters, so pass a reference to the data instead",
                          job, message.data.size(), most_parameters),
        with.paths().job(job), most_parameters, message.data.size()};
  }
  if (is_key(message.id) || (message.check_only && message.id.empty())) return;
  refuse(error_code::bad_arguments,
         troupe::formatted("the id of the message for job \"{}\" is not a valid key; use UTF-8 "
                           "text of 1 to {} bytes",
                           job, max_key_bytes));
}

/// The key could expire while the message waits, so it counts at the time of sending.
bool is_repeated_message(book& with, const std::string& job, std::string_view key) {
  // A run that holds the key may have been deleted, and only `offer_event` can remove it.
  return trigger_of(with, job).deletion.cutoffs.empty() &&
         is_name_taken(with, job, run_of_key(key));
}

enum class event_outcome : std::uint8_t { waits, dropped, has_run };

event_outcome offer_event(book& with, const std::string& job, const std::string& name,
                          const troupe::tree_view::node_facts& stored) {
  const auto event = read_event(name, stored.data.view());
  if (auto problem = problem_of_event(event); !problem.empty()) {
    ++with.seen.dropped;
    with.seen.notices.push_back(
        {"scheduler_event_refused", job, "k-" + name, "", std::move(problem)});
    return event_outcome::dropped;
  }
  const auto run = run_of_key(event.key);
  remove_if_cut_off(with, job, run);
  if (is_name_taken(with, job, run)) return event_outcome::has_run;
  const auto created = with.tree().elapsed_at(stored.stat.czxid, {stored.stat.ctime_ms});
  run_offer offer{event_request(event), run, created.ms + with.clock_offset(),
                  run_inputs{std::string{event.key}, std::string{event.parameters}}};
  offer.is_lost = is_lost_request(with, job, offer.due);
  const auto verdict = offer_run(with, job, offer);
  if (verdict == admission::hold) return event_outcome::waits;
  return verdict == admission::drop ? event_outcome::dropped : event_outcome::has_run;
}

std::string run_of_event(const std::string& name) {
  return is_stored_message(name) ? name.substr(message_run_at) : "k-" + name;
}

}  // namespace

std::optional<std::string> too_many_events(troupe::tree_view& tree, const layout& paths,
                                           std::string_view job) {
  const auto parent = tree.node(paths.events(job));
  if (!parent || std::cmp_less(parent->stat.num_children, most_events)) return std::nullopt;
  return troupe::formatted("job {} has {} waiting events, which is the limit; try again after some "
                           "have started their runs",
                           job, most_events);
}

bool is_stored_message(std::string_view name) {
  return name.starts_with('~') && name.size() > message_run_at;
}

void receive_message(book& with, const troupe::recipe_message& message) {
  auto& tree = with.tree();
  const std::string job{message.target};
  demand_right(tree, with.paths(), message.sender, right::to_control, {"jobs", job});
  check_message(with, job, message);
  if (message.check_only || is_repeated_message(with, job, message.id)) return;
  if (const auto reason = too_many_events(tree, with.paths(), job))
    refuse(troupe::error_code::limit_exceeded, *reason);
  const auto [name, data] = encode_message(with, message);
  const auto path = with.paths().events(job) + "/" + name;
  create_node(tree, path, troupe::blob{data}, with.acl_for_data(job, with.paths().events(job)));
  // Messages that fill a quota would keep their own runs from starting.
  if (tree.has_room(with.paths().job(job), small_record_bytes)) return;
  must(tree.remove(path, troupe::any_version), "remove", path);  // The sender may catch a refusal.
  refuse_as_full(job, "no room for the message; try again when runs have ended, or raise the job's "
                      "quota (see `troupe quota`), max_mount_bytes or tree.max_bytes");
}

void offer_events(book& with, const std::string& job) {
  const auto parent = with.paths().events(job);
  if (children_count(with.tree(), parent) == 0) return;
  const auto names = with.tree().children(parent);
  const auto remove_event = [&](const std::string& name) {
    const auto path = parent + "/" + name;
    must(with.tree().remove(path, troupe::any_version), "remove", path);
  };
  std::set<std::string> settled_runs;
  bool is_blocked = false;
  for (const auto& name : names) {
    // A repetition goes at once, because its key could expire before its turn.
    if (!settled_runs.empty() && settled_runs.contains(run_of_event(name))) {
      remove_event(name);
      continue;
    }
    is_blocked = is_blocked || !may_look_back(with);
    if (is_blocked) continue;
    const auto stored = with.tree().node(parent + "/" + name);
    const auto outcome = offer_event(with, job, name, stored.value());
    is_blocked = outcome == event_outcome::waits;
    if (!is_blocked) remove_event(name);
    if (outcome == event_outcome::has_run) settled_runs.insert(run_of_event(name));
  }
}

bool has_admissible_event(book& with, const std::string& job) {
  const auto parent = with.paths().events(job);
  if (children_count(with.tree(), parent) == 0) return false;
  const auto first = with.tree().children_after(parent, {}, 1);
  const auto stored = first.empty() ? std::nullopt : with.tree().node(parent + "/" + first.front());
  return stored &&
         !would_hold(with, job, event_request(read_event(first.front(), stored->data.view())));
}

}  // namespace scheduler
