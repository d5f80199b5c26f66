/// A desk whose decisions come from the leader's real loop.
#pragma once

#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "../desk.hpp"
#include "decisions/sources/events.hpp"
#include "leader/leader_loop.hpp"
#include "level_plan.hpp"
#include "stored_state.hpp"

namespace scheduler_model {

class looped_desk : public scheduler_tests::desk {
public:
  explicit looped_desk(level_plan levels, duration keep_runs = one_day)
      : levels_(levels), keep_runs_(keep_runs) {
    levels_.apply(tree);
    elect();
  }

  [[nodiscard]] instant now() const { return tree.now().ms; }

  /// A new leader has only the tree.
  void elect() {
    common = settings{
        .paths = common.paths, .zones = common.zones, .growth = {}, .counts = common.counts};
    loop_.emplace(common.paths, loop_options{.keep_runs = keep_runs_, .rebalance = 10'000});
    for (const auto& worker : node_names(common.paths.folder("workers")))
      loop_->add({step_kind::greet, worker});
    for (const auto& worker : node_names(common.paths.folder("inbox")))
      loop_->add({step_kind::sweep, worker});
    loop_->on_started(monotonic_now());
    elected_at_ = now();
    pauses_.clear();
  }

  /// Time passes while the server's process is stopped.
  void pause(duration length) {
    pass(length);
    pauses_.emplace_back(now(), length);
  }

  void commit(const std::function<void(book&)>& decision) {
    levels_.apply(tree);
    decide([&](book& with) {
      with.ready_lists.open();  // As in a start or a report.
      decision(with);
      commit_decision(with);
      with.ready_lists.flush();
    });
    notify();
  }

  void end_session(std::uint64_t session) {
    tree.close({session});
    notify();
  }

  /// Adds the batch that a final report may run in its own decision.
  void assign_after_report(book& with) {
    if (const auto request = loop_->assignment_for_report()) take_step(with, *request);
  }

  /// The same for a start. Returns the number of assigned tasks.
  std::size_t assign_after_start(book& with) {
    handle_all_events(with);
    const auto request = loop_->assignment_for_start(0);
    return request ? take_step(with, *request).value().given_out : 0;
  }

  /// Runs the loop until it waits.
  void run_loop() {
    if (loop_->deadline() <= monotonic_now()) loop_->on_deadline(monotonic_now());
    for (int decisions = 0; const auto batch = loop_->next_decision(); ++decisions) {
      MODEL_EXPECT(decisions < 500, "the loop does not come to rest");
      work_done done;
      commit([&](book& with) { done = do_work(with, batch->request, outages()); });
      loop_->on_committed(done, monotonic_now());
    }
  }

  /// The leader does this after a call has ended a drain.
  void request_batch() { loop_->add({step_kind::assign}); }

  /// The leader does this for each job once a minute.
  void compact(const std::string& job) {
    loop_->add({step_kind::compact, job});
    run_loop();
  }

  stored_jobs stored;
  std::function<void()> on_change = [] {};  ///< Runs after each transaction that changes a znode.

private:
  std::optional<batch_reply> take_step(book& with, const work& request) {
    auto batch = assign_in_call(with, request);
    commit_decision(with);
    if (batch && is_final_batch(with, request, *batch)) final_batch_ = batch;
    return batch;
  }

  [[nodiscard]] troupe::monotonic_time monotonic_now() const {
    return {troupe::milliseconds{now()}};
  }

  [[nodiscard]] troupe::sdk::outages outages() const {
    using troupe::milliseconds;
    troupe::sdk::outages past{milliseconds{now() - elected_at_}};
    for (const auto& [end, length] : pauses_)
      past.pauses.push_back({milliseconds{now() - end}, milliseconds{length}});
    return past;
  }

  void notify() {
    using enum troupe::event_kind;
    const auto final_batch = std::exchange(final_batch_, std::nullopt);
    if (final_batch) loop_->on_final_batch(*final_batch);
    if (tree.changes().empty()) return;
    const auto& contents = tree.contents();
    for (const auto& [deleted, path] : tree.changes()) {
      const auto node = contents.nodes.find(path);
      const bool is_new =
          node != contents.nodes.end() && node->second.stat.czxid.value == contents.last_zxid;
      const auto written = is_new ? node_created : node_data_changed;
      loop_->on_change({common.paths, path, deleted ? node_deleted : written},
                       final_batch.has_value());
    }
    read_changes(tree, common, stored);
    on_change();
  }

  level_plan levels_;
  duration keep_runs_;
  instant elected_at_ = 0;
  std::vector<std::pair<instant, duration>> pauses_;  ///< Their ends and lengths, in this term.
  std::optional<leader_loop> loop_;
  std::optional<batch_reply> final_batch_;  ///< Of the current decision.
};

}  // namespace scheduler_model
