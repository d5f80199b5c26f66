#include "actors/gateway/rpc/codec/operations.hpp"

#include <algorithm>
#include <stdexcept>
#include <string>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "actors/gateway/rpc/codec/values.hpp"

namespace troupe::rpc::codec {
namespace {

using op_reader = api::Operation::Reader;
using op = api::Operation;

/// Thrown within this file: the operation cannot be tried.
struct not_possible {
  problem why;
};

[[noreturn]] void bad(std::string text) {
  problem why;
  why.what = problem::kind::bad_arguments;
  why.text = std::move(text);
  throw not_possible{std::move(why)};
}

const acl& open_acl() {
  static const acl everything{{permission_all, {"world", "anyone"}}};
  return everything;
}

class decoder {
public:
  decoder(const link_limits& limits, bool has_watcher)
      : limits_(limits), has_watcher_(has_watcher), left_(limits.decoded_bytes()) {}

  std::variant<write_op, read_op, list_op, problem> what(op_reader from) const {
    switch (from.which()) {
    case op::CREATE:
      return write_op{create(from.getCreate())};
    case op::REMOVE:
      return write_op{removal(from.getRemove())};
    case op::SET_DATA:
      return write_op{set_data(from.getSetData())};
    case op::SET_ACL: {
      const auto set = from.getSetAcl();
      return write_op{set_acl_op{text(set.getPath()), access_list(set.getAcl(), set.hasAcl()),
                                 set.getVersion()}};
    }
    case op::MULTI:
      if (is_script(from)) return write_op{script_op{steps(from.getMulti(), 0)}};
      return write_op{multi(from.getMulti())};
    case op::CHECK_ABSENT:
    case op::CREATE_IF_ABSENT:
    case op::CREATE_WITH_PARENTS:
    case op::REMOVE_TREE:
    case op::ADD:
    case op::GUARD:
    case op::CHOOSE:
      return alone(from);
    case op::REVERT:
      return write_op{revert(from.getRevert())};
    case op::ACCESS:
      return write_op{access(from.getAccess())};
    case op::SYNC:
      return write_op{sync_op{"/"}};
    case op::CHECK:
      bad("a check is allowed only in a multi");
    case op::LIST:
      return list(from.getList());
    default:
      return read(from);
    }
  }

private:
  /// Pointers that show everything to the same place must not make much out of little.
  void spend(std::size_t bytes) const {
    if (bytes <= left_) {
      left_ -= bytes;
      return;
    }
    left_ = 0;
    problem why;
    why.what = problem::kind::too_large;
    why.limit = limits_.decoded_bytes();
    why.text = "the message's operations need more memory than four times max_message_bytes; send "
               "fewer at once";
    throw not_possible{std::move(why)};
  }
  std::string text(capnp::Text::Reader from) const {
    spend(from.size());
    return text_of(from);
  }
  acl access_list(capnp::List<api::AclEntry>::Reader from, bool given) const {
    if (!given) return open_acl();
    acl list;
    for (const auto entry : from) {
      const auto who = entry.getWho();
      spend(sizeof(acl_entry) + who.getScheme().size() + who.getId().size());
      list.push_back({entry.getPermissions(),
                      {std::string{view_of(who.getScheme())}, std::string{view_of(who.getId())}}});
    }
    return list;
  }

  template <class Reader>
  blob get_data(Reader from) const {
    if (!from.hasData()) return blob{};
    const auto bytes = from.getData();
    if (bytes.size() > limits_.data_bytes) {
      problem why;
      why.what = problem::kind::too_large;
      why.size = bytes.size();
      why.limit = limits_.data_bytes;
      why.text = "the znode's data exceeds max_data_bytes of gateway.rpc; store less, or raise "
                 "that option";
      throw not_possible{std::move(why)};
    }
    spend(bytes.size());
    return blob{view_of(bytes)};
  }

  create_op create(api::Create::Reader from) const {
    if (from.getKind() > api::NodeKind::TTL)
      bad(formatted("unknown kind of znode: {}; upgrade the server",
                    static_cast<int>(from.getKind())));
    return {text(from.getPath()),
            get_data(from),
            access_list(from.getAcl(), from.hasAcl()),
            static_cast<node_kind>(from.getKind()),
            from.getSequential(),
            from.getTtlMs()};
  }
  delete_op removal(api::VersionedPath::Reader from) const {
    return {text(from.getPath()), from.getVersion()};
  }
  set_data_op set_data(api::SetData::Reader from) const {
    return {text(from.getPath()), get_data(from), from.getVersion()};
  }

  multi_item item(op_reader from) const {
    switch (from.which()) {
    case op::CREATE:
      return create(from.getCreate());
    case op::REMOVE:
      return removal(from.getRemove());
    case op::SET_DATA:
      return set_data(from.getSetData());
    case op::CHECK:
      return check_op{text(from.getCheck().getPath()), from.getCheck().getVersion()};
    default:
      bad("a multi can contain only writes and checks");
    }
  }

  /// Operations inside of others count as well.
  template <class Item, class List, class Take>
  std::vector<Item> items(List from, Take take) const {
    if (from.size() > limits_.batch_operations) {
      problem why;
      why.what = problem::kind::too_many;
      why.size = from.size();
      why.limit = limits_.batch_operations;
      why.text = "the request has more operations than max_batch_operations; split it";
      throw not_possible{std::move(why)};
    }
    spend(from.size() * sizeof(Item));
    std::vector<Item> all;
    all.reserve(from.size());
    for (const auto one : from)
      all.push_back(take(one));
    return all;
  }
  multi_op multi(capnp::List<api::Operation>::Reader from) const {
    return {items<multi_item>(from, [this](op_reader one) { return item(one); })};
  }

  revert_op revert(api::Revert::Reader from) const {
    const auto decode_step = [this](api::Revert::Step::Reader step) {
      if (step.getAction() > api::Revert::Action::REMOVE)
        bad(formatted("unknown revert action {}; upgrade the server",
                      static_cast<int>(step.getAction())));
      return revert_step{static_cast<revert_step::action>(step.getAction()),
                         create(step.getNode()),
                         step.getVersion(),
                         step.getLastVersion(),
                         step.getLastAversion(),
                         step.getLastSequence(),
                         step.getParentLastSequence()};
    };
    return {text(from.getPath()), zxid{from.getSince()},
            items<revert_step>(from.getSteps(), decode_step),
            items<std::string>(from.getUntracked(), [this](auto path) { return text(path); })};
  }

  access_op access(api::Access::Reader from) const {
    if (from.getAction() > api::Access::Action::LIST_QUOTAS ||
        from.getMode() > api::Access::Mode::ON)
      bad("this release does not know that action or mode of access control; upgrade the server");
    const auto decode_identity = [this](api::Identity::Reader subject) {
      spend(subject.getScheme().size() + subject.getId().size());
      return identity{std::string{view_of(subject.getScheme())},
                      std::string{view_of(subject.getId())}};
    };
    return {static_cast<access_op::action>(from.getAction()),
            text(from.getUser()),
            text(from.getRole()),
            items<identity>(from.getIdentities(), decode_identity),
            text(from.getPath()),
            from.getPermissions(),
            text(from.getToken()),
            milliseconds{from.getLifetimeMs()},
            static_cast<access_mode>(from.getMode()),
            root_requirement::exclusive_grant,
            text(from.getDocument())};
  }

  write_op alone(op_reader from) const {
    script_op made;
    made.steps.push_back({step(from, 0)});
    return made;
  }
  std::vector<script_step> steps(capnp::List<api::Operation>::Reader from,
                                 std::size_t depth) const {
    return items<script_step>(from, [&](op_reader one) { return script_step{step(one, depth)}; });
  }
  decltype(script_step::what) step(op_reader from, std::size_t depth) const {
    switch (from.which()) {
    case op::SET_ACL: {
      const auto set = from.getSetAcl();
      return set_acl_op{text(set.getPath()), access_list(set.getAcl(), set.hasAcl()),
                        set.getVersion()};
    }
    case op::CHECK_ABSENT:
      return check_absent_op{text(from.getCheckAbsent())};
    case op::CREATE_IF_ABSENT:
      return create_if_absent_op{create(from.getCreateIfAbsent())};
    case op::CREATE_WITH_PARENTS: {
      const auto all = from.getCreateWithParents();
      return create_with_parents_op{create(all.getNode()),
                                    access_list(all.getParentsAcl(), all.hasParentsAcl())};
    }
    case op::REMOVE_TREE:
      return delete_tree_op{text(from.getRemoveTree().getPath()), from.getRemoveTree().getMost()};
    case op::ADD:
      return add_op{text(from.getAdd().getPath()), from.getAdd().getAmount()};
    case op::GUARD:
      return guard_op{text(from.getGuard().getPath()), {from.getGuard().getToken()}};
    case op::CHOOSE: {
      if (depth >= script_op::deepest)
        bad(formatted("choose operations can be nested at most {} levels deep",
                      script_op::deepest));
      const auto choice = from.getChoose();
      return choose_op{steps(choice.getWhen(), depth + 1), steps(choice.getThen(), depth + 1),
                       steps(choice.getOtherwise(), depth + 1)};
    }
    default:
      return std::visit([](auto&& one) { return decltype(script_step::what){std::move(one)}; },
                        item(from));
    }
  }

  list_op list(api::ListChildren::Reader from) const {
    list_op asked{text(from.getPath()), text(from.getPrefix()), text(from.getAfter()),
                  from.getLimit(),      from.getStats(),        from.getData()};
    const auto most = std::min(usual_page, limits_.batch_operations);
    asked.limit = asked.limit == 0 ? most : std::min(asked.limit, most);
    return asked;
  }

  /// Each takes as many steps of the tree as it shows sessions. All of a message show one usual
  /// page together, and no page is empty because of that, so that everybody gets on.
  list_sessions_op sessions(api::ListSessions::Reader from) const {
    const auto asked = from.getLimit() == 0 ? usual_page : from.getLimit();
    const auto given = std::min(asked, std::max(sessions_left_, 1U));
    sessions_left_ -= std::min(given, sessions_left_);
    return {{from.getAfter()}, given};
  }

  multi_read_item together(op_reader from) const {
    switch (from.which()) {
    case op::GET:
      if (!from.getGet().getWatch()) return get_data_op{text(from.getGet().getPath()), false};
      break;
    case op::CHILDREN:
      if (!from.getChildren().getWatch())
        return get_children_op{text(from.getChildren().getPath()), false};
      break;
    default:
      break;
    }
    bad("readTogether can contain only get and children, without watches");
  }

  read_op read(op_reader from) const {
    switch (from.which()) {
    case op::GET:
      return watchable<get_data_op>(from.getGet());
    case op::EXISTS:
      return watchable<exists_op>(from.getExists());
    case op::GET_ACL:
      return get_acl_op{text(from.getGetAcl())};
    case op::CHILDREN:
      return watchable<get_children_op>(from.getChildren());
    case op::COUNT_DESCENDANTS:
      return get_all_children_number_op{text(from.getCountDescendants())};
    case op::EPHEMERALS:
      return get_ephemerals_op{text(from.getEphemerals())};
    case op::SESSIONS:
      return sessions(from.getSessions());
    case op::READ_TOGETHER:
      return multi_read_op{items<multi_read_item>(from.getReadTogether(),
                                                  [this](op_reader one) { return together(one); })};
    case op::ADD_WATCH: {
      const auto add = from.getAddWatch();
      return add_watch_op{watched(add.getPath()), add.getRecursive()
                                                      ? watch_mode::persistent_recursive
                                                      : watch_mode::persistent};
    }
    case op::CHECK_WATCHES:
      return check_watches_op{text(from.getCheckWatches().getPath()),
                              selector(from.getCheckWatches().getKind())};
    case op::REMOVE_WATCHES:
      return remove_watches_op{text(from.getRemoveWatches().getPath()),
                               selector(from.getRemoveWatches().getKind())};
    case op::RESTORE_WATCHES:
      return restore(from.getRestoreWatches());
    default: {
      problem why;
      why.error = error_code::unimplemented;
      why.text = formatted("this server does not know operation {}; upgrade the server",
                           static_cast<int>(from.which()));
      throw not_possible{std::move(why)};
    }
    }
  }

  template <class Op>
  Op watchable(api::WatchablePath::Reader from) const {
    return from.getWatch() ? Op{watched(from.getPath()), true} : Op{text(from.getPath()), false};
  }
  /// Watches stay, so only paths that can ever exist are watched.
  std::string watched(capnp::Text::Reader path) const {
    if (!has_watcher_) bad("a watch needs a session that was opened with a watcher");
    if (!is_valid_path(view_of(path)))
      bad("the path of the watch is invalid; write an absolute path such as /app/config");
    return text(path);
  }
  std::vector<std::string> watched(capnp::List<capnp::Text>::Reader paths) const {
    spend(paths.size() * sizeof(std::string));
    std::vector<std::string> all;
    all.reserve(paths.size());
    for (const auto path : paths)
      all.push_back(watched(path));
    return all;
  }
  set_watches_op restore(api::RestoreWatches::Reader from) const {
    set_watches_op all;
    all.relative = {from.getSeen()};
    all.data = watched(from.getData());
    all.exist = watched(from.getExists());
    all.child = watched(from.getChildren());
    all.persistent = watched(from.getPersistent());
    all.persistent_recursive = watched(from.getRecursive());
    return all;
  }

  static watch_selector selector(api::WatchKind kind) {
    switch (kind) {
    case api::WatchKind::ANY:
      return watch_selector::any;
    case api::WatchKind::DATA:
      return watch_selector::data;
    case api::WatchKind::CHILDREN:
      return watch_selector::children;
    case api::WatchKind::PERSISTENT:
      return watch_selector::persistent;
    case api::WatchKind::RECURSIVE:
      return watch_selector::persistent_recursive;
    }
    bad(formatted("unknown kind of watch: {}; upgrade the server", static_cast<int>(kind)));
  }

  const link_limits& limits_;
  const bool has_watcher_;
  mutable std::size_t left_;                          ///< bytes that may still be made
  mutable std::uint32_t sessions_left_ = usual_page;  ///< that may still be shown
};

freshness how_new(api::Operation::Freshness::Reader from) {
  switch (from.which()) {
  case api::Operation::Freshness::LOCAL:
    return {};
  case api::Operation::Freshness::AT_LEAST:
    return {freshness::kind::at_least, {from.getAtLeast()}, {}};
  case api::Operation::Freshness::LINEARIZABLE:
    return {freshness::kind::max_lag, {}, nanoseconds{0}};
  case api::Operation::Freshness::MAX_LAG_MS:
    return {freshness::kind::max_lag, {}, milliseconds{from.getMaxLagMs()}};
  }
  bad("this server does not know the requested read consistency; upgrade the server");
}

}  // namespace

std::vector<operation> decode(capnp::List<api::Operation>::Reader from, const link_limits& limits,
                              bool has_watcher) {
  const decoder into{limits, has_watcher};
  std::vector<operation> all;
  all.reserve(from.size());
  for (const auto one : from) {
    try {
      all.push_back({into.what(one), how_new(one.getFreshness()), one.getRequestId()});
    } catch (not_possible& refused) {
      all.push_back({std::move(refused.why), {}, 0});
    }
  }
  return all;
}

problem too_many_operations(std::size_t size, const link_limits& limits) {
  problem why;
  why.what = problem::kind::too_many;
  why.size = size;
  why.limit = limits.batch_operations;
  why.text = "the call has more operations than max_batch_operations; split it";
  return why;
}

bool is_script(op_reader from) {
  if (!from.isMulti()) return from.which() > op::RESTORE_WATCHES;
  for (const auto one : from.getMulti())
    if (one.isSetAcl() || one.which() > op::RESTORE_WATCHES) return true;
  return false;
}

}  // namespace troupe::rpc::codec
