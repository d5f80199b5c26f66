#include "key_store.hpp"

#include <algorithm>

#include <troupe/base/check.hpp>
#include <troupe/base/client_info.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/foreign_znodes.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#include "schema_mistakes.hpp"

namespace configuration {
namespace {

using sdk::view_of;
using troupe::error_code;

/// Replaces the slashes of a key in the names of private znodes.
constexpr char separator = '|';
constexpr std::size_t max_key_depth = 16;

std::string replaced(std::string_view text, char from, char to) {
  std::string result{text};
  std::replace(result.begin(), result.end(), from, to);
  return result;
}

sdk::znode public_node(const sdk::txn& txn, const std::string& key) {
  if (key.empty() || key.starts_with('/') || key.ends_with('/') ||
      key.find(separator) != std::string::npos)
    sdk::txn::refuse(error_code::bad_arguments,
                     "the key is not valid: write a path such as app/db_url, without '|' and "
                     "without a leading or trailing '/'");
  sdk::txn::check_limit("the maximum length of a key", key.size(), sdk::znode::max_name_bytes,
                        txn.mount());
  auto node = txn.mount();
  for (std::size_t start = 0, depth = 1; start < key.size(); ++depth) {
    sdk::txn::check_limit("the maximum depth of a key", depth, max_key_depth, node);
    const auto end = std::min(key.find('/', start), key.size());
    node = node / std::string_view{key}.substr(start, end - start);
    start = end + 1;
  }
  return node;
}

bool is_valid_key(const sdk::txn& txn, const std::string& key) {
  try {
    public_node(txn, key);
    return true;
  } catch (const troupe::decision_refused&) {
    return false;
  }
}

/// Prefers a login to an address.
std::string author_of(const troupe::identities& caller) {
  std::string author = "anonymous";
  if (!caller) return author;
  if (auto user = troupe::shown_user(*caller); !user.empty()) return user;
  for (const auto& [scheme, id] : *caller) {
    if (scheme == "world") continue;
    author = scheme + ":" + id;
    if (scheme != "ip") break;
  }
  return author;
}

[[noreturn]] void refuse_missing(const std::string& key, std::int64_t revision) {
  sdk::txn::refuse(
      error_code::no_node,
      troupe::formatted("the key {} has no revision {}; choose a revision from the key's history",
                        key, revision));
}

/// Turns a `validation_error` of `check` into a refusal.
template <class Check>
void require_valid(const std::string& subject, Check check) {
  try {
    check();
  } catch (const validation_error& error) {
    sdk::txn::refuse(error.is_limit ? error_code::limit_exceeded : error_code::bad_arguments,
                     troupe::formatted("{}: {}", subject, error.what()));
  }
}

}  // namespace

sdk::shared_limit key_limit(const sdk::txn& txn, const settings& options) {
  return {"max_keys", options.max_keys, txn.private_data() / "keys", txn.mount(), separator};
}

std::vector<std::string> keys_after(sdk::txn& txn, std::string_view after, std::size_t limit) {
  std::vector<std::string> keys;
  for (auto last = replaced(after, '/', separator); keys.size() < limit;) {
    const auto wanted = limit - keys.size();
    const auto names = txn.children(txn.private_data() / "keys", wanted, last);
    for (const auto& name : names)
      if (auto key = replaced(name, separator, '/'); is_valid_key(txn, key))
        keys.push_back(std::move(key));
    if (names.size() < wanted) break;
    last = names.back();
  }
  return keys;
}

std::optional<std::string> key_at(sdk::txn& txn, std::string_view path) {
  const auto prefix = txn.mount().path() + "/";
  if (!path.starts_with(prefix) || path.starts_with(txn.private_root(false).path() + "/"))
    return std::nullopt;
  const auto key = path.substr(prefix.size());
  const sdk::znode record{txn.private_data().path() + "/keys/" + replaced(key, '/', separator)};
  if (key.find(separator) != std::string_view::npos || !txn.find(record)) return std::nullopt;
  if (!is_valid_key(txn, std::string{key})) return std::nullopt;
  return std::string{key};
}

key_store::key_store(sdk::txn& txn, const settings& options, std::string_view key)
    : txn_(txn), options_(options), key_(key), node_(public_node(txn, key_)) {
  const auto found = sdk::read_valid_record<api::StoredKey>(txn_, record());
  if (found) {
    const auto stored = **found;
    state_ = {.latest = stored.getLatest(),
              .current = stored.getCurrent(),
              .staged = stored.getStaged(),
              .percent = stored.getTarget().getPercent(),
              .label = stored.getTarget().getLabel().cStr(),
              .czxid = stored.getCzxid(),
              .last_deletion = stored.getLastDeletion(),
              .reverted_write = stored.getRevertedWrite().cStr(),
              .was_closed = stored.getWasClosed()};
  }
  const auto is_lost = [&](std::int64_t revision) {
    return revision != 0 && !txn_.find(revision_node("values", revision));
  };
  corrupt_ =
      found ? is_lost(state_.current) || is_lost(state_.staged) : txn_.find(record()).has_value();
  if (corrupt_) state_ = {};
}

void key_store::save() {
  TROUPE_CHECK(!corrupt_, "a corrupt key is being saved");
  if (!txn_.find(record())) sdk::require_share(txn_, key_limit(txn_, options_));
  trim();
  sdk::update_record<api::StoredKey>(txn_, record(), [&](auto stored) {
    stored.setLatest(state_.latest);
    stored.setCurrent(state_.current);
    stored.setStaged(state_.staged);
    stored.getTarget().setPercent(state_.percent);
    stored.getTarget().setLabel(state_.label);
    stored.setCzxid(state_.czxid);
    stored.setLastDeletion(state_.last_deletion);
    stored.setRevertedWrite(state_.reverted_write);
    stored.setWasClosed(state_.was_closed);
  });
}

sdk::znode key_store::private_node(std::string_view parent) const {
  return txn_.private_data() / parent / replaced(key_, '/', separator);
}

// ---------------------------------------------------------------- history

std::vector<std::int64_t> key_store::revisions_after(std::int64_t after, std::size_t limit) const {
  const auto start = static_cast<std::uint64_t>(std::max<std::int64_t>(after, 0));
  std::vector<std::int64_t> numbers;
  for (const auto& name :
       txn_.children(private_node("revisions"), limit, sdk::sortable_name(start))) {
    const auto number = troupe::parse_number<std::int64_t>(name).value_or(0);
    if (name == sdk::sortable_name(static_cast<std::uint64_t>(number))) numbers.push_back(number);
  }
  return numbers;
}

sdk::znode key_store::revision_node(std::string_view parent, std::int64_t revision) const {
  return private_node(parent) / sdk::sortable_name(static_cast<std::uint64_t>(revision));
}

std::optional<sdk::record<api::Revision>> key_store::find_info(std::int64_t revision) const {
  return sdk::read_valid_record<api::Revision>(txn_, revision_node("revisions", revision));
}

sdk::record<api::Revision> key_store::info(std::int64_t revision) const {
  const auto found = find_info(revision);
  if (!found && txn_.find(revision_node("revisions", revision)))
    sdk::txn::refuse(error_code::marshalling_error,
                     revision_node("revisions", revision).path() +
                         " holds no valid record; use another revision, or set a new value");
  if (!found) refuse_missing(key_, revision);
  return *found;
}

troupe::blob key_store::value(std::int64_t revision) const {
  const auto found = txn_.find(revision_node("values", revision));
  if (!found) refuse_missing(key_, revision);
  return found->data;
}

std::int64_t key_store::append(std::string_view data, api::Kind kind, std::string_view author,
                               std::string_view message) {
  const auto number = ++state_.latest;
  txn_.put(revision_node("values", number), data);
  sdk::write_record<api::Revision>(txn_, revision_node("revisions", number), [&](auto revision) {
    revision.setRevision(number);
    revision.setKind(kind);
    revision.setAuthor(std::string{author});
    revision.setTimeMs(txn_.now().ms);
    revision.setMessage(std::string{message});
    revision.setZxid(static_cast<std::uint64_t>(txn_.id().value));
  });
  state_.reverted_write.clear();
  txn_.count(options_.revised);
  return number;
}

/// Deletes only a few revisions at a time, so a lowered limit takes effect over several changes.
void key_store::trim() {
  auto count = txn_.child_count(private_node("revisions"));
  if (count <= options_.max_revisions) return;
  for (const auto revision : revisions_after(0, 5)) {
    if (revision == state_.current || revision == state_.latest) continue;
    txn_.remove_some(revision_node("revisions", revision));
    txn_.remove_some(revision_node("values", revision));
    if (state_.was_closed) txn_.remove(revision_node("acls", revision));
    txn_.count(options_.trimmed);
    if (--count <= options_.max_revisions) return;
  }
}

// ---------------------------------------------------------------- direct writes

bool key_store::has_znode() const {
  const auto found = txn_.find(node_);
  return state_.current != 0 && found &&
         static_cast<std::uint64_t>(found->stat.czxid.value) == state_.czxid;
}

void key_store::check_direct_write(std::string_view data, work_budget& budget) const {
  // Many clients create an empty znode first, and then set its data.
  if (data.empty() && !txn_.find(node_)) return;
  if (has_znode()) {
    if (value(state_.current).view() == data) return;
    require_no_rollout();
  }
  require_acceptable(data, budget);
}

void key_store::adopt(const troupe::tree_view::node_facts& found) {
  state_.current = append(found.data.view(), api::Kind::DIRECT, {}, {});
  state_.czxid = static_cast<std::uint64_t>(found.stat.czxid.value);
  txn_.count(options_.adopted);
}

void key_store::reconcile() {
  if (state_.current == 0) return void(options_.deleted_acls.erase(key_));
  const auto found = txn_.find(node_);
  if (found && !state_.was_closed && !txn_.acl_allows(node_, troupe::permission_read, nullptr)) {
    state_.was_closed = true;
    save();
  }
  if (!has_znode()) {
    const auto noted = options_.deleted_acls.find(key_);
    record_deletion({}, "a client deleted the znode",
                    noted == options_.deleted_acls.end() ? troupe::acl{} : noted->second);
  } else if (found.value().data.view() == value(state_.current).view()) {
    return;
  }
  if (!found) return;
  std::string objection;
  try {
    work_budget budget;
    require_no_rollout();
    require_acceptable(found->data.view(), budget);
  } catch (const troupe::decision_refused& refusal) {
    objection = refusal.what();
  }
  if (objection.empty()) {
    adopt(*found);
  } else if (state_.current != 0) {  // An old value must not appear under a new znode's ACL.
    txn_.put(node_, value(state_.current).view());
    state_.reverted_write = objection;
    txn_.count(options_.reverted);
  }
  save();
}

// ---------------------------------------------------------------- values

void key_store::require_no_rollout() const {
  if (state_.staged == 0) return;
  sdk::txn::refuse(
      error_code::bad_version,
      troupe::formatted("the key {} has the staged revision {}; promote or abort it first", key_,
                        state_.staged));
}

void key_store::require_acceptable(std::string_view data, work_budget& budget) const {
  sdk::txn::check_limit("max_value_bytes", data.size(), options_.max_value_bytes, node_);
  if (const auto text = schema(); !text.empty())
    require_valid(key_, [&] { validate(text, data, budget); });
}

/// A key is never a prefix of another key, so that keys map to files.
void key_store::require_leaf() const {
  if (txn_.child_count(node_) > 0)
    sdk::txn::refuse(error_code::not_empty,
                     key_ + " has znodes below it and cannot have a value; choose another key");
  for (auto end = key_.find('/'); end != std::string::npos; end = key_.find('/', end + 1)) {
    const key_store above{txn_, options_, key_.substr(0, end)};
    if (above.state_.current != 0)
      sdk::txn::refuse(error_code::node_exists,
                       above.key_ +
                           " has a value and cannot have keys below it; choose another key");
  }
}

bool key_store::set(std::string_view data, api::Kind kind, std::string_view message,
                    work_budget& budget) {
  require_no_rollout();
  if (state_.current != 0 && value(state_.current).view() == data) return false;
  require_acceptable(data, budget);
  txn_.require_room();
  if (state_.current == 0) {
    require_leaf();
    const auto found = txn_.find(node_);
    if (found && found->kind == troupe::node_kind::ephemeral)
      sdk::txn::refuse(
          error_code::node_exists,
          key_ + " is an ephemeral znode, and would vanish with its session; choose another key");
    if (found && !found->data.view().empty()) adopt(*found);
  }
  txn_.put(node_, data);
  state_.czxid = static_cast<std::uint64_t>(txn_.find(node_).value().stat.czxid.value);
  state_.current = append(data, kind, author_of(txn_.caller()), message);
  save();
  return true;
}

/// The ACL survives as that of a private znode, whose data is the number of the previous deletion.
void key_store::record_deletion(std::string_view author, std::string_view message,
                                troupe::acl list) {
  if (state_.staged != 0) abort();
  const auto previous = state_.last_deletion;
  state_.last_deletion = append({}, api::Kind::DELETED, author, message);
  state_.current = 0;
  for (auto& entry : list)
    entry.permissions &= troupe::permission_read;
  const troupe::acl_entry open_entry{troupe::permission_read, {"world", "anyone"}};
  if (!list.empty() && (state_.was_closed || std::ranges::count(list, open_entry) == 0)) {
    state_.was_closed = true;
    txn_.ensure(private_node("acls"));
    txn_.create(revision_node("acls", state_.last_deletion),
                sdk::sortable_name(static_cast<std::uint64_t>(previous)), std::move(list));
  }
  save();
}

bool key_store::deleted_acl_allows(std::int64_t revision, const troupe::identities& caller) const {
  if (!state_.was_closed || revision < 1) return true;
  const auto before = sdk::sortable_name(static_cast<std::uint64_t>(revision - 1));
  for (const auto& name : txn_.children(private_node("acls"), 1, before)) {
    const auto copy = private_node("acls") / name;
    if (txn_.find(copy).value().data.view() <= before)
      return txn_.acl_allows(copy, troupe::permission_read, caller);
  }
  return txn_.acl_allows(record(), troupe::permission_read, caller);
}

void key_store::erase(std::string_view message) {
  require_no_rollout();
  auto list = txn_.acl_of(node_);
  sdk::remove_leaf(txn_, node_);
  record_deletion(author_of(txn_.caller()), message, std::move(list));
}

void key_store::purge() {
  // A corrupt record may be a stray one, at a prefix of other keys.
  if (corrupt_ && txn_.child_count(node_) == 0) txn_.remove(node_);
  for (const auto* parent :
       {"keys", "revisions", "values", "schemas", "subscribers", "unconfirmed", "acls"})
    if (!txn_.remove_some(private_node(parent), 2 * subscribers_limit))
      sdk::txn::refuse(error_code::limit_exceeded,
                       troupe::formatted("the key {} has more than {} znodes below {}; delete some "
                                         "of them as a super user, and purge again",
                                         key_, 2 * subscribers_limit, private_node(parent).path()));
  state_ = {};
  options_.deleted_acls.erase(key_);
}

std::string key_store::schema() const {
  const auto found = txn_.find(private_node("schemas"));
  return found ? std::string{found->data.view()} : std::string{};
}

void key_store::set_schema(std::string_view text) {
  if (text.empty()) {
    txn_.remove_some(private_node("schemas"));
    return;
  }
  sdk::txn::check_limit("the maximum size of a schema", text.size(), max_schema_bytes, node_);
  schema_info checked;
  require_valid(key_, [&] { checked = check_schema(text); });
  if (const auto mistake = first_mistake_in(checked); mistake && text != schema())
    sdk::txn::refuse(error_code::bad_arguments, troupe::formatted("{}: {}", key_, *mistake));
  for (const auto revision : {state_.current, state_.staged}) {
    work_budget budget;
    if (revision != 0)
      require_valid(troupe::formatted("revision {} of {}", revision, key_),
                    [&] { validate(text, value(revision).view(), budget); });
  }
  txn_.require_room();
  txn_.put(private_node("schemas"), text);
  save();
}

// ---------------------------------------------------------------- rollouts

std::int64_t key_store::revision_for(std::string_view subscriber,
                                     capnp::List<capnp::Text>::Reader labels) const {
  if (state_.staged == 0) return state_.current;
  for (const auto label : labels)
    if (!state_.label.empty() && view_of(label) == state_.label) return state_.staged;
  if (subscriber.empty()) return state_.current;
  // Only the name counts, so a subscriber is a canary for all keys at the same percentage.
  const auto bucket = std::stoul(sdk::hashed_name(subscriber).substr(0, 8), nullptr, 16) % 100;
  return bucket < state_.percent ? state_.staged : state_.current;
}

void key_store::stage(std::string_view data, std::string_view message) {
  work_budget budget;
  require_no_rollout();
  require_acceptable(data, budget);
  txn_.require_room();
  state_.staged = append(data, api::Kind::STAGED, author_of(txn_.caller()), message);
  save();
}

void key_store::retarget(std::uint32_t percent, std::string_view label) {
  state_.percent = percent;
  state_.label = label;
  save();
}

void key_store::promote() {
  txn_.put(node_, value(state_.staged).view());
  state_.current = state_.staged;
  txn_.count(options_.promoted);
  end_rollout(api::Kind::PROMOTED);
}

void key_store::abort() {
  txn_.count(options_.aborted);
  end_rollout(api::Kind::ABORTED);
}

void key_store::end_rollout(api::Kind outcome) {
  const auto staged = revision_node("revisions", state_.staged);
  if (!find_info(state_.staged)) txn_.put(staged, {});  // Replaces a corrupt record.
  sdk::update_record<api::Revision>(txn_, staged, [&](auto revision) {
    revision.setRevision(state_.staged);
    revision.setKind(outcome);
  });
  txn_.remove_some(unconfirmed(), subscribers_limit + 1);
  state_.staged = 0;
  state_.percent = 0;
  state_.label.clear();
  save();
}

}  // namespace configuration
