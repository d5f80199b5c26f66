#include "methods.hpp"

#include <algorithm>
#include <iterator>
#include <set>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#include "core/release_limits.hpp"
#include "empty_parents.hpp"
#include "rollouts.hpp"
#include "schemas/config.capnp.h"

namespace configuration {
namespace {

using api::Config;
using sdk::view_of;
using troupe::error_code;

constexpr std::size_t max_message_bytes = 1024;
constexpr std::size_t max_labels = 16;

key_store open_key(sdk::txn& txn, const settings& options, capnp::Text::Reader name,
                   troupe::permission wanted) {
  key_store key{txn, options, view_of(name)};
  const bool creates = wanted == troupe::permission_write && !txn.find(key.node());
  txn.require(key.node(), creates ? troupe::permission_create : wanted);
  if (key.state().latest == 0) txn.require_trimmed_name(key.node());
  if (key.is_corrupt())
    sdk::txn::refuse(error_code::marshalling_error,
                     troupe::formatted("{} holds no valid record; delete the key with --purge (in "
                                       "a call, `purge`), which also deletes its history and "
                                       "schema",
                                       key.record().path()));
  key.reconcile();
  return key;
}

void require_value(const key_store& key) {
  if (key.state().current != 0) return;
  sdk::txn::refuse(
      error_code::no_node,
      troupe::formatted("the key {} has no value; check its name and history, or set a value",
                        key.key()));
}

void require_known(sdk::txn& txn, const key_store& key) {
  if (!txn.find(key.record()))
    sdk::txn::refuse(
        error_code::no_node,
        troupe::formatted("there is no key {}; list the keys, or set a value first", key.key()));
}

void require_current(const key_store& key, std::int64_t expected) {
  if (expected == -1 || expected == key.state().current) return;
  sdk::txn::refuse(error_code::bad_version,
                   troupe::formatted("the key {} is at revision {}, not {}; read it again",
                                     key.key(), key.state().current, expected));
}

std::string_view checked_message(const sdk::txn& txn, capnp::Text::Reader message) {
  sdk::txn::check_limit("the maximum length of a message", message.size(), max_message_bytes,
                        txn.mount());
  return view_of(message);
}

/// Checks what `set`, `release` and `stage` have in common.
key_store open_for_change(sdk::txn& txn, const settings& options, api::Change::Reader change) {
  auto key = open_key(txn, options, change.getKey(), troupe::permission_write);
  if (!change.hasData())
    sdk::txn::refuse(
        error_code::bad_arguments,
        troupe::formatted("the change of {} needs data; pass the new value in the field data",
                          key.key()));
  require_current(key, change.getExpectedRevision());
  return key;
}

/// A client that deletes a znode and creates it again must not gain access to its old values.
bool may_read_revision(sdk::txn& txn, const key_store& key, std::int64_t revision) {
  if (revision > key.state().last_deletion) return true;
  return txn.acl_allows(txn.mount(), troupe::permission_admin, txn.caller()) &&
         key.deleted_acl_allows(revision, txn.caller());
}

troupe::blob past_value(sdk::txn& txn, const key_store& key, std::int64_t revision) {
  const auto info = key.info(revision);
  if (!may_read_revision(txn, key, revision))
    sdk::txn::refuse(
        error_code::no_auth,
        troupe::formatted("a revision from before the deletion of {} needs ADMIN in the ACL of {}, "
                          "and READ in the deleted znode's ACL; if that ACL is unknown, only a "
                          "super user may read the revision",
                          key.key(), txn.mount().path()));
  if (info->getKind() == api::Kind::DELETED)
    sdk::txn::refuse(error_code::no_node,
                     troupe::formatted("revision {} of {} is a deletion; choose another one",
                                       revision, key.key()));
  return key.value(revision);
}

// ---------------------------------------------------------------- changes

void write_outcome(const key_store& key, bool changed, api::Outcome::Builder outcome) {
  outcome.setKey(key.key());
  outcome.setRevision(key.state().current);
  outcome.setChanged(changed);
}

void set_value(sdk::txn& txn, const settings& options, Config::SetParams::Reader params,
               Config::SetResults::Builder results) {
  auto key = open_for_change(txn, options, params.getChange());
  work_budget budget;
  const bool changed = key.set(view_of(params.getChange().getData()), api::Kind::SET,
                               checked_message(txn, params.getMessage()), budget);
  write_outcome(key, changed, results.initOutcome());
}

void release(sdk::txn& txn, const settings& options, Config::ReleaseParams::Reader params,
             Config::ReleaseResults::Builder results) {
  const auto changes = params.getChanges();
  if (changes.size() == 0)
    sdk::txn::refuse(error_code::bad_arguments,
                     "a release needs at least one key and its value in changes");
  sdk::txn::check_limit("the maximum number of keys of a release", changes.size(), max_release_keys,
                        txn.mount());
  std::set<std::string_view> seen;
  std::size_t bytes = 0;
  work_budget budget;
  auto outcomes = results.initOutcomes(changes.size());
  for (unsigned i = 0; i < changes.size(); ++i) {
    auto key = open_for_change(txn, options, changes[i]);
    if (!seen.insert(view_of(changes[i].getKey())).second)
      sdk::txn::refuse(
          error_code::bad_arguments,
          troupe::formatted("the release names {} twice; remove one of the changes", key.key()));
    const auto data = view_of(changes[i].getData());
    bytes += data.size();
    sdk::txn::check_limit("the maximum size of a release in bytes", bytes, max_release_bytes,
                          txn.mount());
    const bool changed =
        key.set(data, api::Kind::SET, checked_message(txn, params.getMessage()), budget);
    write_outcome(key, changed, outcomes[i]);
  }
}

void rollback(sdk::txn& txn, const settings& options, Config::RollbackParams::Reader params,
              Config::RollbackResults::Builder results) {
  auto key = open_key(txn, options, params.getKey(), troupe::permission_write);
  require_current(key, params.getExpectedRevision());
  const auto data = past_value(txn, key, params.getRevision());
  std::string message{checked_message(txn, params.getMessage())};
  if (message.empty()) message = troupe::formatted("back to revision {}", params.getRevision());
  work_budget budget;
  const bool changed = key.set(data.view(), api::Kind::ROLLBACK, message, budget);
  write_outcome(key, changed, results.initOutcome());
}

/// Accepts a corrupt key.
key_store open_for_purge(sdk::txn& txn, const settings& options, capnp::Text::Reader name) {
  key_store key{txn, options, view_of(name)};
  txn.require(key.node(), troupe::permission_admin);
  key.reconcile();
  return key;
}

void delete_key(sdk::txn& txn, const settings& options, Config::DeleteParams::Reader params,
                Config::DeleteResults::Builder /*results*/) {
  auto key = params.getPurge() ? open_for_purge(txn, options, params.getKey())
                               : open_key(txn, options, params.getKey(), troupe::permission_write);
  txn.require_at_parent(key.node(), troupe::permission_delete);
  require_known(txn, key);
  require_current(key, params.getExpectedRevision());
  if (!params.getPurge()) require_value(key);
  const auto node = txn.find(key.node());
  if (key.state().current != 0) key.erase(checked_message(txn, params.getMessage()));
  if (!params.getPurge()) return;
  key.purge();
  note_purge(txn, options, key.node(), node ? node->stat.czxid : troupe::zxid{});
}

void set_schema(sdk::txn& txn, const settings& options, Config::SetSchemaParams::Reader params,
                Config::SetSchemaResults::Builder /*results*/) {
  auto key = open_key(txn, options, params.getKey(), troupe::permission_admin);
  key.set_schema(view_of(params.getSchema()));
}

// ---------------------------------------------------------------- reading

/// Keeps a subscriber's name beyond its session, until it confirms the staged revision. Returns
/// whether the mark is new.
bool mark_unconfirmed(sdk::txn& txn, const settings& options, const key_store& key,
                      std::string_view subscriber) {
  const auto mark = key.unconfirmed() / subscriber;
  if (txn.find(mark) || txn.child_count(key.unconfirmed()) >= options.max_subscribers) return false;
  txn.ensure(mark);
  return true;
}

/// Whether the subscriber is present, and has reported another revision than the staged one.
bool lacks_staged(sdk::txn& txn, const key_store& key, std::string_view subscriber) {
  if (subscriber.empty() || subscriber.find('/') != std::string_view::npos) return false;
  const sdk::znode node{key.subscribers().path() + "/" + std::string{subscriber}};
  const auto stored = sdk::read_valid_record<api::StoredSubscriber>(txn, node);
  return stored && (*stored)->getApplied() != key.state().staged;
}

void get_value(sdk::txn& txn, const settings& options, Config::GetParams::Reader params,
               Config::GetResults::Builder results) {
  const auto key = open_key(txn, options, params.getKey(), troupe::permission_read);
  auto revision = params.getRevision();
  if (revision == 0) {
    require_value(key);
    const auto subscriber = view_of(params.getSubscriber());
    revision = key.revision_for(subscriber, params.getLabels());
    // The mark commits before the subscriber gets a value that may end it.
    if (revision == key.state().staged && lacks_staged(txn, key, subscriber) &&
        mark_unconfirmed(txn, options, key, subscriber))
      return txn.run_again();
  }
  const auto data = past_value(txn, key, revision);
  const auto info = key.info(revision);
  results.setInfo(*info);
  if (params.getRevision() == 0 && revision == params.getKnownRevision())
    txn.wait_for(key.record());
  else
    results.setData(sdk::data_of(data.view()));
}

void history(sdk::txn& txn, const settings& options, Config::HistoryParams::Reader params,
             Config::HistoryResults::Builder results) {
  const auto key = open_key(txn, options, params.getKey(), troupe::permission_read);
  require_known(txn, key);
  auto numbers = key.revisions_after(params.getAfter(), 2 * revisions_limit);
  results.setHidden(static_cast<std::uint32_t>(std::erase_if(
      numbers, [&](std::int64_t number) { return !may_read_revision(txn, key, number); })));
  std::vector<sdk::record<api::Revision>> page;
  std::size_t used = 0;
  for (; used < numbers.size() && page.size() < 100; ++used)
    if (auto info = key.find_info(numbers[used])) page.push_back(*std::move(info));
  if (used < numbers.size()) results.setNext(numbers[used - 1]);
  auto revisions = results.initRevisions(static_cast<unsigned>(page.size()));
  for (unsigned i = 0; i < revisions.size(); ++i)
    revisions.setWithCaveats(i, *page[i]);
}

/// Bounds the tree accesses of one run of `list_keys`.
constexpr std::size_t max_hidden_keys = 2000;

/// How far the earlier runs of a `list` call have skipped unreadable keys. It stays on the leader,
/// because the caller must not learn the name of such a key.
struct skipped_keys {
  std::string last;
  bool omitted = false;

  static skipped_keys from_note(const std::string& note) {
    return note.empty() ? skipped_keys{} : skipped_keys{note.substr(1), note.front() == '1'};
  }
  [[nodiscard]] std::string to_note() const { return (omitted ? "1" : "0") + last; }
};

/// A page is as large as a release, so that it can return one whole.
void list_keys(sdk::txn& txn, const settings& options, Config::ListParams::Reader params,
               Config::ListResults::Builder results) {
  std::string prefix{view_of(params.getPrefix())};
  if (prefix.ends_with('/')) prefix.pop_back();
  const auto parent = prefix.empty() ? txn.mount() : key_store{txn, options, prefix}.node();
  if (!prefix.empty()) prefix += '/';
  const auto after = view_of(params.getAfter());
  struct listed {
    std::string key;
    std::int64_t revision, staged;
    troupe::blob data;
  };
  std::vector<listed> page;
  std::vector<std::string> corrupt;
  std::size_t hidden = 0, bytes = 0;
  auto skipped = skipped_keys::from_note(txn.previous_note());
  if (skipped.last.empty()) skipped.last = after.empty() ? std::string_view{prefix} : after;
  for (const auto& name : keys_after(txn, skipped.last, max_release_keys + max_hidden_keys + 1)) {
    if (!name.starts_with(prefix)) break;
    const key_store key{txn, options, name};
    const bool readable = txn.may_list(parent, key.node());
    // Without a grant, the caller must not learn that the key exists.
    if (!readable && txn.policy().grants(txn.caller(), troupe::permission_read, key.node().path()))
      skipped.omitted = true;
    if (!readable && ++hidden <= max_hidden_keys) continue;
    if (!readable && page.empty()) {
      skipped.last = name;
      return txn.run_again(skipped.to_note());
    }
    const auto revision = key.has_znode() ? key.state().current : 0;
    const auto data =
        readable && revision != 0 && params.getWithData() ? key.value(revision) : troupe::blob{};
    bytes += data.size();
    if (!readable || page.size() == max_release_keys || bytes > max_release_bytes) {
      // The cursor is always a listed key, so that it reveals no other name.
      results.setNext(page.back().key);
      break;
    }
    page.push_back({name, revision, key.state().staged, data});
    if (key.is_corrupt()) corrupt.push_back(name);
  }
  if (page.empty()) txn.require_list(parent, after);
  // Otherwise a caller could find the names below a closed parent by varying `after`.
  if (!page.empty() || txn.acl_allows(parent, troupe::permission_read, txn.caller()))
    results.setOmitted(skipped.omitted);
  auto corrupt_keys = results.initCorrupt(static_cast<unsigned>(corrupt.size()));
  for (unsigned i = 0; i < corrupt_keys.size(); ++i)
    corrupt_keys.set(i, corrupt[i]);
  auto entries = results.initKeys(static_cast<unsigned>(page.size()));
  for (unsigned i = 0; i < entries.size(); ++i) {
    entries[i].setKey(page[i].key);
    entries[i].setRevision(page[i].revision);
    entries[i].setStagedRevision(page[i].staged);
    entries[i].setData(sdk::data_of(page[i].data.view()));
  }
}

// ---------------------------------------------------------------- rollouts

template <class Params>
key_store open_rollout(sdk::txn& txn, const settings& options, Params params) {
  key_store key = open_key(txn, options, params.getKey(), troupe::permission_write);
  const auto staged = key.state().staged;
  if (staged == 0)
    sdk::txn::refuse(
        error_code::no_node,
        troupe::formatted("the key {} has no rollout; check its status, or stage a value",
                          key.key()));
  if (params.getRevision() != 0 && params.getRevision() != staged)
    sdk::txn::refuse(
        error_code::bad_version,
        troupe::formatted("the staged revision of {} is {}, not {}; read the key's status again",
                          key.key(), staged, params.getRevision()));
  return key;
}

void stage(sdk::txn& txn, const settings& options, Config::StageParams::Reader params,
           Config::StageResults::Builder results) {
  auto key = open_for_change(txn, options, params.getChange());
  require_value(key);
  key.stage(view_of(params.getChange().getData()), checked_message(txn, params.getMessage()));
  set_rollout_target(key, params.getTarget().getPercent(), view_of(params.getTarget().getLabel()));
  results.setRevision(key.state().staged);
}

void retarget(sdk::txn& txn, const settings& options, Config::RetargetParams::Reader params,
              Config::RetargetResults::Builder /*results*/) {
  auto key = open_rollout(txn, options, params);
  change_rollout_target(txn, key, params);
}

void promote(sdk::txn& txn, const settings& options, Config::PromoteParams::Reader params,
             Config::PromoteResults::Builder results) {
  auto key = open_rollout(txn, options, params);
  if (!params.getForce() && txn.has_level(troupe::feature_level::v0_9))
    require_confirmed_rollout(txn, key);
  key.promote();
  results.setRevision(key.state().current);
}

void abort_rollout(sdk::txn& txn, const settings& options, Config::AbortParams::Reader params,
                   Config::AbortResults::Builder results) {
  auto key = open_rollout(txn, options, params);
  key.abort();
  results.setRevision(key.state().current);
}

// ---------------------------------------------------------------- subscribers

void acknowledge(sdk::txn& txn, const settings& options, Config::AcknowledgeParams::Reader params,
                 Config::AcknowledgeResults::Builder /*results*/) {
  const auto key = open_key(txn, options, params.getKey(), troupe::permission_read);
  require_known(txn, key);
  if (params.getRevision() < 0 || params.getRevision() > key.state().latest)
    sdk::txn::refuse(
        error_code::bad_arguments,
        troupe::formatted("the revisions of {} end at {}; pass a revision from 0 to that number",
                          key.key(), key.state().latest));
  const auto node = key.subscribers() / params.getSubscriber();
  sdk::txn::check_limit("the maximum number of labels", params.getLabels().size(), max_labels,
                        key.node());
  for (const auto label : params.getLabels())
    sdk::txn::check_limit("the maximum length of a label", label.size(), max_label_bytes,
                          key.node());
  if (const auto staged = key.state().staged; staged != 0) {
    if (params.getRevision() != staged &&
        key.revision_for(node.name(), params.getLabels()) == staged)
      mark_unconfirmed(txn, options, key, node.name());
    else
      txn.remove_some(key.unconfirmed() / node.name());
  }
  const auto data = sdk::write_params<api::StoredSubscriber>([&](auto stored) {
    stored.setApplied(params.getRevision());
    stored.setLabels(params.getLabels());
  });
  if (const auto found = txn.find(node); found && found->stat.ephemeral_owner == txn.session()) {
    if (found->data.view() != data.view()) txn.put(node, data.view());
    return;
  }
  txn.remove_some(node);  // A restarted subscriber replaces the entry of its previous session.
  sdk::txn::check_limit("max_subscribers", txn.child_count(key.subscribers()) + 1,
                        options.max_subscribers, key.node());
  txn.ensure(key.subscribers());
  txn.create_ephemeral(node, data.view());
}

void unsubscribe(sdk::txn& txn, const settings& options, Config::UnsubscribeParams::Reader params,
                 Config::UnsubscribeResults::Builder /*results*/) {
  const key_store key{txn, options, view_of(params.getKey())};
  txn.require_grant(key.node(), troupe::grant_read);
  const auto node = key.subscribers() / params.getSubscriber();
  if (const auto found = txn.find(node); found && found->stat.ephemeral_owner == txn.session())
    txn.remove(node);
}

void status(sdk::txn& txn, const settings& options, Config::StatusParams::Reader params,
            Config::StatusResults::Builder results) {
  const auto key = open_key(txn, options, params.getKey(), troupe::permission_read);
  require_known(txn, key);
  results.setRevision(key.state().current);
  results.setStagedRevision(key.state().staged);
  results.getTarget().setPercent(key.state().percent);
  results.getTarget().setLabel(key.state().label);
  results.setRevertedWrite(key.state().reverted_write);
  results.setSchema(key.schema());
  const auto parent = key.subscribers();
  const auto present = txn.children(parent, subscribers_limit);
  std::vector<std::string> left;
  std::ranges::set_difference(txn.children(key.unconfirmed(), subscribers_limit), present,
                              std::back_inserter(left));
  auto left_names = results.initLeftUnconfirmed(static_cast<unsigned>(left.size()));
  for (unsigned i = 0; i < left_names.size(); ++i)
    left_names.set(i, left[i]);
  const auto valid = sdk::read_valid_records<api::StoredSubscriber>(txn, parent, present);
  auto all = results.initSubscribers(static_cast<unsigned>(valid.size()));
  for (unsigned i = 0; i < all.size(); ++i) {
    const auto& [name, stored] = valid[i];
    all[i].setSubscriber(name);
    all[i].setApplied(stored->getApplied());
    all[i].setWanted(key.revision_for(name, stored->getLabels()));
    if (all[i].getApplied() != all[i].getWanted()) results.setLagging(results.getLagging() + 1);
  }
}

}  // namespace

void serve_methods(sdk::recipe& recipe, const shared_settings& options) {
  using methods = Config::Client;
  recipe.serve(&methods::setRequest, options, set_value);
  recipe.serve(&methods::releaseRequest, options, release);
  recipe.serve(&methods::getRequest, options, get_value);
  recipe.serve(&methods::historyRequest, options, history);
  recipe.serve(&methods::rollbackRequest, options, rollback);
  recipe.serve(&methods::listRequest, options, list_keys);
  recipe.serve(&methods::deleteRequest, options, delete_key);
  recipe.serve(&methods::setSchemaRequest, options, set_schema);
  recipe.serve(&methods::stageRequest, options, stage);
  recipe.serve(&methods::retargetRequest, options, retarget);
  recipe.serve(&methods::promoteRequest, options, promote);
  recipe.serve(&methods::abortRequest, options, abort_rollout);
  recipe.serve(&methods::acknowledgeRequest, options, acknowledge);
  recipe.serve(&methods::unsubscribeRequest, options, unsubscribe);
  recipe.serve(&methods::statusRequest, options, status);
}

}  // namespace configuration
