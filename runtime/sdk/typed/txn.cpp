#include <troupe/sdk/txn.hpp>

#include <algorithm>

#include <troupe/base/restore_info.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "runtime/base/internal/sha256.hpp"
#include "runtime/sdk/typed/private_znodes.hpp"
#include "runtime/sdk/typed/session_marks.hpp"
#include "runtime/sdk/typed/timer_store.hpp"

namespace troupe::sdk {
namespace {

/// ZooKeeper's clients cannot read a larger znode.
constexpr std::size_t max_znode_bytes = 0xfffff;

/// Allocates once, unlike a chain of `+`.
std::string path_below(std::string_view parent, std::string_view name) {
  std::string path(parent.size() + 1 + name.size(), '/');
  parent.copy(path.data(), parent.size());
  name.copy(path.data() + parent.size() + 1, name.size());
  return path;
}

}  // namespace

const identities as_server =
    std::make_shared<const std::vector<identity>>(1, identity{"super", ""});

std::string sortable_name(std::uint64_t number, std::size_t digits) {
  const auto text = std::to_string(number);
  return std::string(digits - std::min(digits, text.size()), '0') + text;
}

std::string hashed_name(std::string_view key) {
  const auto digest = internal::sha256(key);
  return to_hex(as_chars(digest).substr(0, digest.size() / 2));
}

znode znode::operator/(std::string_view name) const {
  if (name.empty()) {
    txn::refuse(error_code::bad_arguments,
                formatted("a name below {} is missing or empty; pass one in the call", path_));
  }
  if (name.size() > max_name_bytes) {
    throw limit_refusal{
        formatted("a name below {} has {} bytes; the limit is {}, so use a shorter name", path_,
                  name.size(), max_name_bytes),
        path_, max_name_bytes, name.size()};
  }
  auto child = path_below(path_, name);
  // The parent's path is trusted, so only the new component needs a check.
  if (name.find('/') != std::string_view::npos || name == private_znodes::root_name ||
      !is_valid_path(std::string_view{child}.substr(path_.size()))) {
    txn::refuse(error_code::bad_arguments,
                formatted("a name below {} is not valid: it must be UTF-8 text without slashes, "
                          "control characters, private-use characters or characters from U+FFF0 up "
                          "(such as most emoji), and not '.', '..' or '.sdk'",
                          path_));
  }
  return znode{std::move(child)};
}

std::string znode::name() const { return std::string{base_name(path_)}; }

void txn::refuse(error_code error, const std::string& why) { throw decision_refused{error, why}; }

void txn::check_limit(std::string_view name, std::uint64_t size, std::uint64_t limit,
                      const znode& at) {
  if (size <= limit) return;
  // A limit without an option is named by a phrase.
  const bool is_option = name.find(' ') == std::string_view::npos;
  throw limit_refusal{formatted("{}: {} is more than {} ({}); stay within this limit{}", at.path(),
                                size, name, limit, is_option ? ", or raise the option" : ""),
                      at.path(), limit, size};
}

std::optional<tree_view::node_facts> txn::find(const znode& node) {
  note_use(node.path(), permission_read);
  auto found = tree_.node(node.path());
  if (found) note_payload(node.path(), found->data);
  return found;
}

std::uint64_t txn::token_floor() {
  // `find` would count as a use outside the mount, for which the caller needs a permission.
  const auto listed = tree_.node(std::string{restores_path});
  const auto restores = decode_restores(listed ? listed->data.view() : "");
  return restores.empty() ? 0 : restores.back().token_floor();
}

void txn::note_payload(const std::string& path, const blob& data) {
  if (data.size() >= payload::min_bytes) payloads_.push_back({path, data});
}

void txn::require_level(feature_level level, std::string_view feature) {
  tree_.require_level(level, feature);
}

void txn::require_trimmed_name(const znode& object) {
  for (std::string_view path = object.path(); path.size() > mount_.path().size();
       path = parent_path(path)) {
    const auto name = base_name(path);
    const auto is_padded_with = [name](std::string_view space) {
      return name.starts_with(space) || name.ends_with(space);
    };
    if (!is_padded_with(" ") && !is_padded_with("\xC2\xA0")) continue;  // U+00A0: no-break space.
    if (!has_level(feature_level::v0_9) || tree_.node(path)) return;
    refuse(error_code::bad_arguments,
           formatted("the name \"{}\" begins or ends with a space; remove the space", name));
  }
}

std::size_t txn::child_count(const znode& parent) {
  const auto found = find(parent);
  return found ? static_cast<std::size_t>(found->stat.num_children) : 0;
}

std::vector<std::string> txn::children(const znode& parent, std::size_t limit,
                                       std::string_view after) {
  note_use(parent.path(), permission_read);
  if (parent.path() != mount_.path()) return tree_.children_after(parent.path(), after, limit);
  auto names = tree_.children_after(parent.path(), after, std::max(limit, limit + 1));
  std::erase(names, private_znodes::root_name);
  names.resize(std::min(names.size(), limit));
  return names;
}

void txn::must_succeed(error_code error, const char* action, const znode& node) {
  if (error != error_code::ok) refuse(error, formatted("cannot {} {}", action, node.path()));
  ++writes_;
}

std::string txn::make(const znode& node, std::string_view data, node_kind kind, bool sequential,
                      acl list) {
  check_limit("the maximum size of a znode in bytes", data.size(), max_znode_bytes, node);
  const bool owned = kind == node_kind::ephemeral;
  if (owned && !session_)
    refuse(error_code::bad_arguments,
           "this call needs a session; open one, and make the call in it");
  const blob stored{data};
  auto made = tree_.create({node.path(), stored, std::move(list), kind, sequential},
                           owned ? session_ : session_id{});
  must_succeed(made.error, "create", node);
  note_payload(made.path, stored);
  return std::move(made.path);
}

znode txn::ensure(const znode& node) {
  note_use(node.path(), permission_write);
  return make_missing(node);
}

znode txn::make_missing(const znode& node) {
  std::vector<std::string_view> missing;
  for (std::string_view path = node.path(); path != "/" && !tree_.node(path);
       path = parent_path(path))
    missing.push_back(path);
  for (auto path = missing.rbegin(); path != missing.rend(); ++path) {
    // Remembered results may be secret, and a forged timer would run without `require`.
    acl list;
    if (base_name(*path) == private_znodes::root_name) list = {{0, {"world", "anyone"}}};
    make(znode{std::string{*path}}, {}, node_kind::persistent, false, std::move(list));
  }
  return node;
}

void txn::create(const znode& node, std::string_view data) { create(node, data, {}); }

void txn::create(const znode& node, std::string_view data, acl list) {
  note_use(node.path(), permission_write);
  make(node, data, node_kind::persistent, false, std::move(list));
}

void txn::create_ephemeral(const znode& node, std::string_view data) {
  note_use(node.path(), permission_write);
  make(node, data, node_kind::ephemeral, false);
}

znode txn::create_sequential(const znode& prefix, std::string_view data) {
  note_use(parent_path(prefix.path()), permission_write);
  return znode{make(prefix, data, node_kind::persistent, true)};
}

void txn::put(const znode& node, std::string_view data) {
  note_use(node.path(), permission_write);
  if (!tree_.node(node.path())) {
    make_missing(znode{std::string{parent_path(node.path())}});
    return create(node, data);
  }
  check_limit("the maximum size of a znode in bytes", data.size(), max_znode_bytes, node);
  const blob stored{data};
  must_succeed(tree_.set_data(node.path(), stored, any_version), "write", node);
  note_payload(node.path(), stored);
}

bool txn::remove(const znode& node) {
  note_use(node.path(), permission_write);
  const auto error = tree_.remove(node.path(), any_version);
  if (error == error_code::no_node) return false;
  must_succeed(error, "remove", node);
  return true;
}

bool txn::remove_some(const znode& top, std::size_t limit) {
  // Parents lie below their children. A parent is listed again when its page of children is gone.
  constexpr std::size_t page = 512;
  note_use(top.path(), permission_write);
  std::vector<std::string> stack{top.path()};
  for (std::size_t removed = 0; !stack.empty() && removed < limit;) {
    const auto path = stack.back();
    const auto error = tree_.remove(path, any_version);
    if (error == error_code::not_empty) {
      const auto prefix = path + "/";
      for (const auto& name : tree_.children_after(path, {}, std::min(page, limit - removed)))
        stack.push_back(prefix + name);
      continue;
    }
    if (error != error_code::no_node) must_succeed(error, "remove", znode{path});
    stack.pop_back();
    ++removed;
  }
  return stack.empty();
}

std::string txn::set_timer(std::string_view name, std::string_view key, wall_time at) {
  return set_elapsed_timer(name, key, to_elapsed(at));
}

std::string txn::set_elapsed_timer(std::string_view name, std::string_view key,
                                   wall_time deadline) {
  return typed::store_timer(*this, {std::string{name}, std::string{key}}, deadline, timers_set_++);
}

bool txn::cancel_timer(std::string_view id) { return typed::remove_timer(*this, id); }

void txn::watch_session() { typed::mark_session(*this); }

znode txn::private_root(bool create) {
  znode root{path_below(mount_.path(), private_znodes::root_name)};
  if (create) ensure(root);
  return root;
}

znode txn::private_data() const {
  return znode{path_below(mount_.path(), private_znodes::relative(private_znodes::data))};
}

std::optional<std::string> txn::recall(std::string_view key) {
  const auto found = find(typed::remembered_keys(*this) / hashed_name(key));
  if (!found) return std::nullopt;
  return std::string{found->data.view()};
}

void txn::remember(std::string_view key, std::string_view value, milliseconds lifetime) {
  const auto name = hashed_name(key);
  create(ensure(typed::remembered_keys(*this)) / name, value);
  // The quotas of the call's object count the timer.
  const auto object = grants_.empty() ? std::string_view{} : grants_.front().path;
  const bool is_inside = object != mount_.path() && is_at_or_below(object, mount_.path());
  const auto timer_key = path_below(is_inside ? object.substr(mount_.path().size() + 1) : "", name);
  set_timer(typed::forget_key_timer, timer_key, {now().ms + lifetime.count()});
}

void txn::send(recipe_message message) {
  note_use(mount_.path(), permission_write);
  message.after_commit = &after_commit_;
  tree_.send(message);
  if (!message.check_only) ++writes_;
}

void txn::log(sdk::log::level level, std::string_view event,
              std::initializer_list<sdk::log::field> fields) {
  if (!sdk::log::writes(level)) return;
  // A field only views its key, which may end with the handler.
  std::vector<std::pair<std::string, std::string>> copies;
  for (const auto& [key, value] : fields)
    copies.emplace_back(key, value);
  after_commit([level, name = std::string{event}, owned = std::move(copies)] {
    std::vector<sdk::log::field> views;
    views.reserve(owned.size());
    for (const auto& [key, value] : owned)
      views.emplace_back(key, value);
    sdk::log::write(level, name, views);
  });
}

void txn::follow_tree(bool wanted) {
  const auto cursor = typed::tree_cursor(*this);
  if (!wanted)
    remove(cursor);
  else if (!find(cursor))
    put(cursor, formatted("{} 0", id().value));
  else
    put(typed::tree_subscription(*this), {});
}

}  // namespace troupe::sdk
