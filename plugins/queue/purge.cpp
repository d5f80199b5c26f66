#include "purge.hpp"

#include <algorithm>
#include <array>
#include <locale>
#include <sstream>
#include <string>

#include <troupe/base/text.hpp>

namespace queues {
namespace {

/// Its key is the queue's name, a slash and a `purge_position`.
constexpr const char* purge_batch = "purge";
/// The SDK would run many smaller steps back to back, ahead of other calls.
constexpr std::size_t purge_step_size = 500;

/// Blocked messages come first, because the end of a group's first message unblocks the next one.
constexpr std::array purge_order{state::blocked, state::delayed, state::ready, state::dead};
constexpr std::size_t dead_stage = purge_order.size() - 1;

struct purge_position {
  std::uint64_t cutoff = 0;  ///< Znodes of later transactions are kept.
  std::size_t stage = 0;     ///< An index into `purge_order`.
  std::string after = {};

  [[nodiscard]] static purge_position parse(const std::string& text) {
    const auto slash = std::min(text.find('/'), text.size());
    purge_position at{.after = text.substr(std::min(slash + 1, text.size()))};
    std::istringstream numbers{text.substr(0, slash)};
    numbers.imbue(std::locale::classic());
    numbers >> at.cutoff >> at.stage;
    return at;
  }
  [[nodiscard]] std::string text() const {
    return troupe::formatted("{} {}/{}", cutoff, stage, after);
  }
};

/// Looks at up to `budget` messages, and deducts them. Returns whether the stage is finished.
bool purge_page(sdk::txn& txn, queue_store& queue, purge_position& at, std::size_t& budget) {
  const auto from = purge_order.at(at.stage);
  const auto parent = queue.parent(from);
  const auto names = from == state::ready ? queue.ready_ids(at.after, budget)
                                          : txn.children(parent, budget, at.after);
  budget -= names.size();
  for (const auto& name : names) {
    if (!queue.has_budget()) return false;
    at.after = name;
    const auto stat = txn.find(existing_child(parent, name)).value().stat;
    const bool claimed = txn.find(existing_child(queue.claims(), name)).has_value();
    const bool has_foreign_data = from == state::ready && stat.num_children > 0;
    if (stat.czxid.value >= at.cutoff || claimed || has_foreign_data) continue;
    queue.discard(from, name);
    queue.purges().note_deleted(from);
  }
  if (budget == 0) return false;
  queue.purges().end(from, at.cutoff);
  return true;
}

void continue_purge(sdk::txn& txn, queue_store& queue, purge_position at) {
  bool is_done = false;
  auto budget = purge_step_size;
  while (!is_done && purge_page(txn, queue, at, budget)) {
    is_done = purge_order.at(at.stage) == state::ready || at.stage == dead_stage;
    at = {at.cutoff, at.stage + 1};
  }
  queue.purges().save(txn);
  if (!is_done) txn.start_batch(purge_batch, queue.name() + "/" + at.text());
}

}  // namespace

void define_purge(sdk::recipe& recipe, const shared_settings& options) {
  recipe.on_timer(purge_batch, [options](sdk::txn& txn, const std::string& key) {
    const auto slash = key.find('/');
    queue_store queue{txn, *options, key.substr(0, slash)};
    continue_purge(txn, queue, purge_position::parse(key.substr(slash + 1)));
  });
}

void start_purge(sdk::txn& txn, queue_store& queue, bool dead) {
  const auto cutoff = txn.id().value;
  for (const auto of : purge_order) {
    if (dead != (of == state::dead)) continue;
    const auto stored = queue.count(of);
    const auto claimed = of == state::ready ? txn.child_count(queue.claims()) : 0;
    queue.purges().begin(of, cutoff, stored - std::min(claimed, stored));
  }
  continue_purge(txn, queue, {cutoff, dead ? dead_stage : 0});
}

bool clean_up_first(sdk::txn& txn, queue_store& queue, bool only_dead) {
  for (auto stage = only_dead ? dead_stage : 0; stage < purge_order.size(); ++stage) {
    const auto cutoff = queue.purges().cutoff(purge_order.at(stage));
    if (cutoff == 0) continue;
    auto at = purge_position::parse(txn.previous_note());
    if (at.cutoff != cutoff || at.stage != stage) at = {cutoff, stage};
    auto budget = purge_step_size;
    purge_page(txn, queue, at, budget);
    queue.purges().save(txn);
    txn.run_again(at.text());
    return true;
  }
  return false;
}

}  // namespace queues
