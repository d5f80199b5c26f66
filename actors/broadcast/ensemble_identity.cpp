#include "actors/broadcast/ensemble_identity.hpp"

#include <algorithm>
#include <cerrno>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/base/history_verdict.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/ensemble_file.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/sdk/origin_file.hpp>

namespace troupe::broadcast {

ensemble_identity::ensemble_identity(sdk::ports& ports, const role::peer::membership& members)
    : disk_(ports.disk), entropy_(ports.entropy),
      agreement_(members.self, members.voters.voters(), members.observers) {}

void ensemble_identity::load(const zab::epochs& stored) {
  const auto origin = sdk::read_origin(disk_);
  if (stored.current == 0) {
    // These files describe a history. A file that has outlived its history means nothing.
    static_cast<void>(disk_.remove(ensemble_file));
    static_cast<void>(disk_.remove(superseded_file));
    if (origin && origin->kind == origin_kind::lost)
      origin_ = *origin;
    else
      static_cast<void>(disk_.remove(origin_file));
    return;
  }
  if (!origin) {
    error_ = origin.error().message;
    return;
  }
  origin_ = *origin;
  const auto found = sdk::read_ensemble_file(disk_);
  if (!found)
    error_ = found.error().message;
  else if (const auto& tag = *found)
    agreement_.stored(*tag);
  else if (stored.founds())
    store({new_id(), false});
  const auto judged = judge_history(evidence::trial{disk_.full_path(""), true, tag().id});
  if (!judged.allows()) error_ = judged.reason;
}

bool ensemble_identity::admit(zab::member& core, server_id from, const zab::message& message) {
  if (!agreement_.received(from, message.ensemble)) return false;
  if (tag().strict || core.leader_id() != from) return true;
  if (std::holds_alternative<zab::new_leader>(message.body)) {
    // The claim follows this message. Strict members refuse a claim without an id.
    if (store(agreement_.as_learner(from))) return true;
    core.resign("the ensemble id cannot be stored");
    return false;
  }
  // After a failure the next ping tries again.
  if (core.serves() && (tag().id == 0 || std::holds_alternative<zab::ping>(message.body)))
    store(agreement_.as_learner(from));
  return true;
}

void ensemble_identity::review(const zab::member& core) {
  if (tag().strict || !core.leads()) return;
  if (core.members().is_dynamic()) {
    std::vector<server_id> members;
    for (const auto& [id, entry] : core.members().everyone().members)
      members.push_back(id);
    agreement_.set_members(std::move(members));
  }
  std::vector<server_id> synced;
  for (const auto& learner : core.look_around().learners) {
    if (learner.synced) synced.push_back(learner.server);
  }
  store(agreement_.as_leader(synced, [this] { return new_id(); }));
}

std::optional<role::peer::affiliation>
ensemble_identity::take_affiliation(const zab::epochs& stored, std::uint64_t lineage) {
  const role::peer::affiliation now{
      false, tag().id, stored.current == 0, tag().strict, lineage, stored.founds(), origin_};
  if (std::exchange(announced_, now) == now) return std::nullopt;
  return now;
}

bool ensemble_identity::store(const zab::ensemble_tag& next) {
  if (next == tag()) return true;
  if (const auto bad = sdk::write_ensemble_file(disk_, next)) {
    if (bad->may_pass()) return false;
    // With storage.memory the data directory may be missing or read-only.
    if (bad->code != ENOENT && bad->code != EROFS && bad->code != EACCES) {
      error_ =
          formatted("the ensemble id cannot be stored: {}, then restart the server", bad->message);
      return false;
    }
  }
  agreement_.stored(next);
  sdk::log::info("ensemble_id_stored",
                 {{"ensemble", ensemble_id_text(next.id)}, {"strict", next.strict}});
  return true;
}

std::uint64_t ensemble_identity::new_id() { return std::max(entropy_.number(), std::uint64_t{1}); }

std::string divergence_error(const std::string& reason) {
  return formatted(
      "this server's history contradicts that of its ensemble: {}. Keep its data directory "
      "as evidence, and start it with an empty one; the leader then sends it the whole state",
      reason);
}

}  // namespace troupe::broadcast
