#include "decisions/archive/surplus.hpp"

#include <algorithm>
#include <cstdint>

#include <troupe/base/room.hpp>

#include "decisions/nodes/job_state.hpp"

namespace scheduler {
namespace {

/// About what a run takes in the history, without its tasks, and what each task adds.
constexpr std::size_t archived_run_bytes = 400, archived_task_bytes = 250;

/// This path has the job's limits. No znode has it.
std::string surplus_path(book& with, const std::string& job) {
  return with.paths().job(job) + "/~surplus";
}

std::size_t bytes_beyond(std::size_t bytes, std::size_t kept) {
  return bytes - std::min(bytes, kept);
}

/// Estimates the bytes that archiving the run frees, from a sample of its children.
std::size_t gain_of_archiving(book& with, const std::string& job, const std::string& run) {
  const auto path = with.paths().run(job, run);
  const auto node = with.tree().node(path);
  const auto sample = with.tree().sample_children(path);
  if (!node) return 0;
  std::size_t gain = 0;
  for (const auto& name : sample) {
    const auto child = path + "/" + name;
    const auto bytes = stored_bytes(child, with.tree().node(child).value().data.size());
    gain += bytes_beyond(bytes, name.starts_with('~') ? 0 : archived_task_bytes);
  }
  if (!sample.empty())
    gain = gain * static_cast<std::size_t>(node->stat.num_children) / sample.size();
  const bool embeds_task = sample.empty() || sample.front().starts_with('~');
  return bytes_beyond(gain + stored_bytes(path, node->data.size()),
                      archived_run_bytes + (embeds_task ? archived_task_bytes : 0));
}

}  // namespace

retention_hints::finished_runs surplus_of(const book& with,
                                          const retention_hints::job_hints& hints) {
  const auto all = hints.finished.value_or(retention_hints::finished_runs{});
  const auto kept = with.common().counts.kept;
  return {std::max(all.successes, kept) - kept, std::max(all.failures, kept) - kept};
}

bool has_surplus(const book& with, const retention_hints::job_hints& hints) {
  const auto surplus = surplus_of(with, hints);
  return surplus.successes + surplus.failures > 0;
}

void measure_surplus(book& with, const std::string& job) {
  constexpr std::size_t sampled_runs = 3;
  auto& hints = with.common().retention->of(job);
  hints.finished.reset();
  hints.gain_per_run.reset();
  if (auto order = with.order_of(job); order.is_complete()) {
    const auto failures = order.size(run_list::failed);
    const auto others = failures + trigger_of(with, job).active_count();
    hints.finished = {std::max(order.size(run_list::started), others) - others, failures};
    if (has_surplus(with, hints)) {
      // The smallest sample, because writes must not get room that eviction cannot free.
      auto gain = SIZE_MAX;
      hints.gains_znodes = true;
      for (const auto& entry : order.after(run_list::started, {}, sampled_runs)) {
        const auto run = run_in_entry(entry);
        gain = std::min(gain, gain_of_archiving(with, job, run));
        if (children_count(with.tree(), with.paths().run(job, run)) == 0)
          hints.gains_znodes = false;
      }
      hints.gain_per_run = gain == SIZE_MAX ? 0 : gain;
    }
  }
  offer_surplus(with, job);
}

void offer_surplus(book& with, const std::string& job) {
  auto* const ledger = with.tree().room();
  if (ledger == nullptr) return;
  const auto& hints = with.common().retention->of(job);
  const auto surplus = surplus_of(with, hints);
  const auto runs = static_cast<std::int64_t>(surplus.successes + surplus.failures);
  const auto gain = static_cast<std::int64_t>(hints.gain_per_run.value_or(0));
  // An offer without znodes is withdrawn, so one that frees only bytes still names one.
  const auto znodes = hints.gains_znodes ? runs : std::min<std::int64_t>(runs, 1);
  const auto data_gain = std::max<std::int64_t>(gain - 2 * std::int64_t{index_entry_bytes}, 0);
  troupe::reclaimable offer{{znodes, runs * data_gain, runs * gain}};
  offer.recent_messages.emplace();  // No client can watch it, and all of it goes at nine tenths.
  ledger->offer(surplus_path(with, job), std::move(offer));
}

bool is_surplus_due(book& with, const std::string& job) {
  auto* const ledger = with.tree().room();
  const auto& hints = with.common().retention->of(job);
  return ledger != nullptr && has_surplus(with, hints) && hints.idle_until <= with.elapsed() &&
         !ledger->limit_above(surplus_path(with, job), troupe::room_access::fill::nine_tenths)
              .empty();
}

}  // namespace scheduler
