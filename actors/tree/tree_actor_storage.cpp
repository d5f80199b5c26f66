// How the tree gets its state, from its own disk at the start and later from a leader's snapshot,
// and how it writes snapshots itself.
#include <algorithm>
#include <utility>

#include <troupe/base/session_password.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>

#include "actors/tree/codec/txn_codec.hpp"
#include "actors/tree/core/state/access.hpp"
#include "actors/tree/tree_actor.hpp"

namespace troupe::tree {

namespace storage = role::storage;

namespace {

/// Bytes of a snapshot between two offers of its place.
constexpr std::size_t most_bytes_in_a_row = 16 << 10;

/// No session has the id 0, so its password reveals nothing.
std::uint64_t lineage_of(const std::string& secret) {
  if (secret.empty()) return 0;
  std::uint64_t lineage = 0;
  for (const char byte : session_password(secret, session_id{}).substr(0, sizeof lineage))
    lineage = lineage << 8 | static_cast<unsigned char>(byte);
  return lineage;
}

membership_record members_in(const state& tree) {
  const node* config = tree.find(config_path);
  if (config == nullptr || config->version != config_stat_version) return {};
  return {config->mzxid, std::string{tree.nodes().data(*config)}};
}

/// Returns why the caller may not take a backup, or null.
const char* backup_denial(const acl& root, const role::backup::open& request) {
  if (meets(request.required, root, request.caller)) return nullptr;
  if (!meets(root_requirement::all, root, request.caller))
    return "a backup needs all permissions on /, because it contains every znode";
  return "a backup bypasses ACLs, and you are neither an administrator nor a trusted local "
         "client; connect to a loopback address on the server's machine, as root, as the server's "
         "user or as a user in node.local_admins, or log in as an administrator: a user with the "
         "grant admin on /, or an identity in the option admins of gateway.http";
}

}  // namespace

// ---------------------------------------------------------------- recovery

void tree_actor::load(role::tree::load& message) {
  auto failure = std::visit([this](const auto& piece) { return load_piece(piece); }, message.piece);
  if (!failure.empty())
    failure += ". If a newer release wrote this data, run that release. Otherwise report a bug, "
               "and keep a copy of the data directory. Then, if the other members have a leader, "
               "start this one with an empty data directory; if it is the only member, restore a "
               "backup";
  sequencer_.send(role::tree::loaded{std::move(failure), lineage_of(tree_.committed().secret()),
                                     members_in(tree_.committed()),
                                     tree_.committed().level().required()});
}

std::string tree_actor::load_piece(const storage::recovery::snapshot_begin& piece) {
  if (snapshot_) snapshot_forgotten_ = true;
  snapshot_.reset();
  du_.abort("this member has begun to load a snapshot; try again, or ask another member");
  if (tree_.unfinished_lists() > 0) {
    tree_.give_up_lists();
    flush();
  }
  own_.clear();
  // While it serves, a leader's snapshot takes the place of the tree. Whoever watched or waited
  // here is told by the gateways to begin anew.
  for (const auto& [number, lane] : lanes_)
    tree_.lane_began(number);
  schedule_lists();
  tree_.preparing().replies().clear();
  loader_.emplace(tree_.committed(), piece.zxid, piece.tree_digest, &tree_.changes());
  decoder_.emplace([this](const snapshot::record& record) { return loader_->add(record); });
  last_snapshot_ = piece.zxid;
  // Reports zxid 0 to the lanes, so that a gateway in read-only mode stops reading.
  if (ready_) flush();
  return {};
}

std::string tree_actor::load_piece(const storage::recovery::snapshot_chunk& piece) {
  if (!decoder_) return "a snapshot chunk arrived before the snapshot's start";
  for (auto rest = piece.bytes.view(); !rest.empty();) {
    courtesy_.offer_place();
    const auto next = rest.substr(0, most_bytes_in_a_row);
    if (auto wrong = decoder_->feed(next); !wrong.empty()) return wrong;
    rest.remove_prefix(next.size());
  }
  return {};
}

std::string tree_actor::load_piece(const storage::recovery::committed& piece) {
  if (loader_ && !loader_->complete()) return "the snapshot ends too early";
  loader_.reset();
  decoder_.reset();
  std::size_t done = 0;
  for (const auto& one : piece.txns) {
    if (++done % most_in_a_row == 0) courtesy_.offer_place();
    const auto decided = codec::decode(one.body);
    if (!decided) return decided.error().message;
    if (decided->zxid != one.zxid) return "a transaction was logged under another zxid";
    if (auto wrong = tree_.replay(*decided); !wrong.empty())
      return formatted("transaction {} cannot be applied: {}", to_string(one.zxid), wrong);
  }
  return {};
}

void tree_actor::load_finished(const role::tree::load_finished& message) {
  if (loader_ && !loader_->complete()) {
    fail("the recovered snapshot ends too early: it was truncated, or written incompletely; "
         "if the other members have a leader, start this one with an empty data directory; "
         "if it is the only member, restore a backup");
    return;
  }
  loader_.reset();
  decoder_.reset();
  tree_.set_server(message.server, message.start);
  const bool again = std::exchange(ready_, true);
  tell_everything();
  flush();
  begin_snapshot_if_wanted();
  if (!again) report_ready();
}

// --------------------------------------------------------------- snapshots

/// Storage asks once. It counts what is logged, which may be ahead of what is applied here, so a
/// wish that cannot be met now is kept.
void tree_actor::begin_snapshot_if_wanted() {
  const auto applied = tree_.committed().applied();
  if (!snapshot_wanted_ || !ready_ || snapshot_ || snapshot_forgotten_) return;
  if (applied <= last_snapshot_) return;
  snapshot_wanted_ = false;
  snapshot_.emplace(tree_.committed(), &tree_.changes());
  snapshot_ending_ = false;
  ++snapshots_begun_;
  storage_.send(storage::snapshot_begin{applied, snapshot_->source().digest()});
}

void tree_actor::snapshot_progress(const storage::snapshot_progress& message) {
  if (snapshot_forgotten_) {
    // What replaces a state makes storage give up the snapshot of it; until then, that one is
    // under way.
    snapshot_forgotten_ = !message.failed && !message.finished;
    return begin_snapshot_if_wanted();
  }
  if (!snapshot_) return;
  if (message.failed) {
    sdk::log::warning("snapshot_given_up", {{"zxid", to_string(snapshot_->source().at())},
                                            {"reason", "the storage component aborted the "
                                                       "snapshot"},
                                            {"do", "if this recurs, check the storage component's "
                                                   "warnings for the cause"}});
    snapshot_.reset();
  } else if (snapshot_ending_ || message.finished) {
    last_snapshot_ = snapshot_->source().at();
    last_snapshot_at_ = clock_.wall();
    snapshot_.reset();
  } else {
    write_snapshot();
  }
}

void tree_actor::write_snapshot() {
  auto chunk = snapshot_->next_chunk();
  if (chunk.is_null()) {
    snapshot_ending_ = true;
    storage_.send(storage::snapshot_end{});
  } else if (chunk.size() == 0) {
    // Others come first; storage must not get an empty chunk.
    self<handle<snapshot_step>>().send(snapshot_step{snapshots_begun_});
  } else {
    storage_.send(storage::snapshot_chunk{std::move(chunk)});
  }
}

void tree_actor::open_backup(role::backup::open& message) {
  const auto refuse = [&](error_code error, const char* reason) {
    message.from.send(role::backup::reply{message.token, error, reason});
  };
  if (!ready_ || loader_)
    return refuse(error_code::not_leader, "this member is loading its tree; try again");
  const auto& state = tree_.committed();
  // An empty list is open.
  const auto root = tree_.options().skip_acl ? acl{} : *state.acl_of(state.nodes().root()).list;
  if (const auto* denial = backup_denial(root, message)) return refuse(error_code::no_auth, denial);
  const auto files = role::backup::receiver<role::backup::open>(storage_.pointer());
  if (!files) {
    return refuse(error_code::unimplemented,
                  "this server's storage component lacks the part \"backup\" of its role; use one "
                  "that keeps files, such as storage.wal, and have a plugin in front of it forward "
                  "that part");
  }
  if (state.applied() == zxid{})
    return refuse(error_code::system_error,
                  "this server has no transaction to back up yet; write to a znode first");
  message.at_least = state.applied();
  files.send(std::move(message));
}

}  // namespace troupe::tree
