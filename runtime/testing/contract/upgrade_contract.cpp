#include <troupe/testing/upgrade_contract.hpp>

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>

#include "runtime/testing/contract/erased_fields.hpp"
#include "runtime/testing/contract/upgrade_world.hpp"

namespace troupe::testing {
namespace {

/// Ages in whole seconds then differ between the two reference runs.
constexpr milliseconds reference_pause{1100};

/// Results by JSON pointer. A list has its length as a value of its own.
using result_values = std::map<std::string, std::string>;

void add_result_values(const nlohmann::json& from, const std::string& place, result_values& to) {
  if (from.is_primitive()) {
    to[place] = from.dump();
    return;
  }
  if (from.is_array()) to[place] = formatted("a list of {}", from.size());
  for (const auto& item : from.items())
    add_result_values(item.value(), place + "/" + item.key(), to);
}

result_values result_values_of(const contract_reply& reply) {
  result_values values;
  if (reply.succeeded) add_result_values(nlohmann::json::parse(reply.text), {}, values);
  return values;
}

/// Compares runs that involve both releases with two runs of the new release alone. Values in which
/// those two differ, such as times and zxids, are not compared.
class upgrade_checker {
public:
  upgrade_checker(examined_release older, examined_release newer, std::uint64_t seed)
      : older_(std::move(older)), newer_(std::move(newer)), samples_(newer_.contract.samples),
        seed_(seed) {}

  std::vector<std::string> run_all() {
    run("samples", [this] { record_held_run(); });
    run("samples", [this] { record_upgraded_run(); });
    if (!violations_.empty()) return violations_;
    for (const bool new_release_adds : {false, true})
      run("mixed", [&] { play_mixed(expected_.size(), new_release_adds); });
    for (const auto split : splits()) {
      run("rolled back", [&] { check_rollback(split); });
      if (newer_.data_version > older_.data_version)
        run("upgrading", [&] { check_conversion(split); });
      run("upgraded", [&] { check_upgrade(split); });
    }
    return violations_;
  }

private:
  struct expectation {
    result_values results;
    mount_change change;
  };

  /// A check ends at its first violation.
  void run(const std::string& check, const std::function<void()>& body) {
    if (failed_.contains(check)) return;
    method_ = "(setup)";
    try {
      world_.emplace(older_, newer_, seed_++);
      body();
    } catch (const std::exception& error) {
      // The old release may lack a result that a later sample needs, which only ends the run.
      if (check != "samples" && dynamic_cast<const missing_placeholder*>(&error) != nullptr)
        return world_.reset();
      violations_.push_back(formatted("{}: {}: {}", check, method_, error.what()));
      failed_.insert(check);
    }
    world_.reset();
  }

  [[nodiscard]] bool writes(std::size_t index) const {
    const auto effect = samples_[index].effect;
    return effect != call_effect::reads && effect != call_effect::waits;
  }

  [[nodiscard]] bool has_failed(std::size_t index, const contract_reply& reply) const {
    return !reply.succeeded && samples_[index].effect != call_effect::waits;
  }

  /// The numbers of samples after which the release changes.
  [[nodiscard]] std::vector<std::size_t> splits() const {
    std::vector<std::size_t> after_writes;
    for (std::size_t index = 0; index < expected_.size(); ++index)
      if (writes(index)) after_writes.push_back(index + 1);
    return after_writes;
  }

  contract_call begin(std::size_t index) {
    const auto& sample = samples_[index];
    method_ = sample.method;
    if (sample.prepare) sample.prepare(world_->calls().admin().client());
    image_ = world_->calls().admin().settle();
    return world_->calls().resolve(sample);
  }

  void finish(std::size_t index, const contract_call& call, const contract_reply& reply) {
    if (has_failed(index, reply)) throw std::runtime_error{"the sample fails with " + reply.text};
    if (samples_[index].effect != call_effect::waits) world_->calls().keep_results(call, reply);
  }

  void record_held_run() {
    for (std::size_t index = 0; index < samples_.size(); ++index) {
      const auto call = begin(index);
      const auto reply = world_->send(call, false, false);
      if (index > 0 && has_failed(index, reply)) return;  // It may need the new data version.
      finish(index, call, reply);
      expected_.push_back({result_values_of(reply), {image_, world_->calls().admin().settle()}});
    }
  }

  void record_upgraded_run() {
    world_->upgrade();
    for (std::size_t index = 0; index < samples_.size(); ++index) {
      world_->replace_leader();
      world_->calls().ensemble().run_for(reference_pause);
      const auto call = begin(index);
      const auto reply = world_->send(call, false, false);
      finish(index, call, reply);
      if (index >= expected_.size()) continue;
      auto values = result_values_of(reply);
      std::erase_if(expected_[index].results,
                    [&](const auto& entry) { return values[entry.first] != entry.second; });
    }
  }

  void play(std::size_t index, const contract_call& call, bool at_old_release) {
    const bool interrupt = writes(index) && newer_.contract.keeps_retry_records &&
                           world_->calls().ensemble().world().random().chance(1, 3);
    const auto reply = world_->send(call, at_old_release, interrupt);
    finish(index, call, reply);
    if (index >= expected_.size()) return;
    compare(expected_[index].results, result_values_of(reply), at_old_release);
    if (!at_old_release) return;
    const auto path = record_with_erased_field(expected_[index].change,
                                               {image_, world_->calls().admin().settle()});
    if (path.empty()) return;
    throw std::runtime_error{
        formatted("the previous release erases a field of {} that the new one keeps; store that "
                  "field only from a new data version on, and change records with update_record",
                  path)};
  }

  static void compare(const result_values& expected, const result_values& actual,
                      bool at_old_release) {
    const auto wrong = std::ranges::find_if(expected, [&](const auto& entry) {
      const auto found = actual.find(entry.first);
      return found == actual.end() ? !at_old_release : found->second != entry.second;
    });
    if (wrong == expected.end()) return;
    const auto& place = wrong->first;
    throw std::runtime_error{formatted(
        "{} release returns {} for {} instead of {}", at_old_release ? "the previous" : "the new",
        actual.contains(place) ? actual.at(place) : "nothing", place.substr(1), wrong->second)};
  }

  /// The old release gets each call that it knows, and both releases get each read.
  void play_mixed(std::size_t count, bool new_release_adds) {
    world_->roll_back({1, 3});
    for (std::size_t index = 0; index < count; ++index) {
      const auto call = begin(index);
      const auto effect = samples_[index].effect;
      const bool at_old =
          world_->old_release_takes(call) && !(new_release_adds && effect == call_effect::adds);
      play(index, call, at_old);
      if (at_old && effect == call_effect::reads) play(index, call, false);
    }
  }

  void play_at_new_release(std::size_t from, std::size_t until) {
    for (auto index = from; index < until; ++index)
      play(index, begin(index), false);
  }

  void check_rollback(std::size_t split) {
    play_at_new_release(0, split);
    world_->roll_back({1, 2, 3});
    for (auto index = split; index < expected_.size(); ++index) {
      const auto call = begin(index);
      if (!world_->old_release_takes(call)) return;  // The later samples may depend on this one.
      play(index, call, true);
    }
  }

  void check_conversion(std::size_t split) {
    play_at_new_release(0, split);
    for (auto index = split; index < expected_.size(); ++index) {
      world_->begin_conversion();
      play(index, begin(index), false);
    }
    // The steps now meet records that the handlers have converted.
    method_ = "(upgrade)";
    world_->upgrade();
    auto reads = expected_.size();
    while (reads > 0 && samples_[reads - 1].effect == call_effect::reads &&
           !samples_[reads - 1].prepare)
      --reads;
    play_at_new_release(reads, expected_.size());
  }

  void check_upgrade(std::size_t split) {
    play_mixed(split, false);
    method_ = "(upgrade)";
    world_->upgrade();
    play_at_new_release(split, samples_.size());
  }

  const examined_release older_, newer_;
  const std::vector<sample_call>& samples_;
  std::uint64_t seed_;                  ///< Of the next world.
  std::optional<upgrade_world> world_;  ///< Set while a check runs.
  mount_image image_;                   ///< The mount before the present sample.
  /// For the samples that precede the first one that needs the new data version.
  std::vector<expectation> expected_;
  std::string method_;            ///< The subject of the next violation.
  std::set<std::string> failed_;  ///< The checks that have a violation.
  std::vector<std::string> violations_;
};

}  // namespace

std::vector<std::string> upgrade_violations(const recipe_contract& contract,
                                            const recipe_release& previous, std::uint64_t seed) {
  auto older = contract;
  older.plugins = previous.plugins;
  older.add_types = previous.add_types;
  if (!previous.component.empty()) older.component = previous.component;
  sdk::log::set_level(sdk::log::level::none);
  std::vector<std::string> violations;
  try {
    violations = upgrade_checker{examined_release::of(older), examined_release::of(contract), seed}
                     .run_all();
  } catch (const std::exception& error) {
    violations.push_back(formatted("samples: (setup): {}", error.what()));
  }
  sdk::log::set_level(sdk::log::level::info);
  return violations;
}

}  // namespace troupe::testing
