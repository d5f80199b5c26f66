/// The observer of a ZooKeeper ensemble with its codec and a tree, without sockets or actors.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/check.hpp>

#include "actors/learner/codec/link_codec.hpp"
#include "actors/learner/readers/converted_snapshot.hpp"
#include "actors/tree/codec/snapshot_codec.hpp"
#include "actors/tree/core/snapshots/snapshot_loader.hpp"
#include "actors/tree/core/tree.hpp"

namespace troupe::test {

/// Does the actor's work at once. The server has the id 127, and this is its first start.
struct observer_rig {
  using state = zk_learner::observer::state;

  explicit observer_rig(std::optional<zk_learner::digest_login> with = {})
      : login(std::move(with)) {
    core.start(1, {});
    served.set_server({127}, 1);
  }

  /// Lets time pass. A connection opens as soon as the observer asks for it.
  void wait(nanoseconds time) {
    core.at(now = now + time);
    core.tick();
    settle();
  }
  void receive(std::string_view bytes) {
    if (codec) codec->receive(bytes);
    settle();
  }
  void submit(session_id session, write_op op, identities caller = {}) {
    core.submit({{{127}, 1, 1, ++submitted}, session, std::move(caller), 0, std::move(op)});
    settle();
  }

  void settle() {
    for (bool is_busy = true; is_busy;) {
      auto effects = core.take_effects();
      const bool thaws = core.is_frozen() && !holds_thaw;
      is_busy = !effects.link.empty() || thaws || core.awaits_tree();
      for (const auto& action : effects.link)
        carry_out(action);
      for (auto& next : effects.deliveries)
        std::visit([this](auto& outcome) { served.deliver(std::move(outcome)); }, next);
      answers.insert(answers.end(), effects.answers.begin(), effects.answers.end());
      disconnects.insert(disconnects.end(), effects.disconnects.begin(), effects.disconnects.end());
      if (effects.load_tree) load_tree();
      if (thaws) core.thaw();
      core.tree_caught_up();
    }
    if (codec) sent += std::exchange(codec->output(), {});
    for (auto& effect : served.take_effects()) {
      if (auto* const outcome = std::get_if<troupe::tree::effect::write_outcome>(&effect))
        outcomes.push_back(std::move(*outcome));
    }
  }

  void carry_out(const zk_learner::link_action& action) {
    if (const auto* const to = std::get_if<zk_learner::to_leader::connect>(&action)) {
      dialed.push_back(to->address);
      sent.clear();
      codec.emplace(core, copy, login);
    } else if (std::holds_alternative<zk_learner::to_leader::disconnect>(action)) {
      codec.reset();
    } else {
      codec.value().send(action);
    }
  }

  void load_tree() {
    zk_data::converted_snapshot content{copy.data(), core.last()};
    troupe::tree::snapshot_loader loader{served.committed(), core.last(), content.digest(),
                                         &served.changes()};
    troupe::tree::codec::snapshot_decoder decoder{
        [&](const auto& record) { return loader.add(record); }};
    for (auto chunk = content.next_chunk(); !chunk.is_null(); chunk = content.next_chunk())
      TROUPE_CHECK(decoder.feed(chunk.view()).empty(), "a tree loads every verified copy");
  }

  std::optional<zk_learner::digest_login> login;
  zk_learner::live_copy copy;
  zk_learner::observer core{{.self = {127},
                             .members = {"zk:2888"},
                             .init_limit = std::chrono::seconds{20},
                             .sync_limit = std::chrono::seconds{10},
                             .snapshot_backoff = std::chrono::seconds{5},
                             .max_buffer_bytes = 16384,
                             .max_request_bytes = 4096},
                            copy};
  std::optional<zk_learner::link_codec> codec;
  troupe::tree::tree served{troupe::tree::tree_options{}};
  monotonic_time now{std::chrono::seconds{1}};
  bool holds_thaw = false;  ///< The conversion of the replica takes long.
  std::uint64_t submitted = 0;
  std::string sent;  ///< Over the present connection.
  std::vector<std::string> dialed;
  std::vector<troupe::tree::effect::write_outcome> outcomes;
  std::vector<claim_answer> answers;
  std::vector<session_id> disconnects;
};

}  // namespace troupe::test
