/// A recipe as a set of typed handlers (docs/extend/writing-a-recipe.md). Start a new recipe here.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/health.hpp>
#include <troupe/roles/tree.hpp>
#include <troupe/sdk/leader_task.hpp>
#include <troupe/sdk/recipe_codec.hpp>
#include <troupe/sdk/txn.hpp>

namespace troupe::sdk {

/// Names a method by its generated request function: `&api::Queues::Client::putRequest`.
template <class Client, class Params, class Results>
using request_function = capnp::Request<Params, Results> (Client::*)(kj::Maybe<capnp::MessageSize>);

/// A committed change at or below the mount, with the data that it wrote.
using change = role::tree::tree_change;

/// What a step of a batch returns.
enum class progress : std::uint8_t { more, done };

/// Converts a part of a mount's data. It gets the empty position first, and returns the next
/// position, or the empty one when all is converted.
using upgrade_step = std::function<std::string(txn&, const std::string& position)>;
/// Returns the step that runs `convert` for each child of the mount, or of `parent`.
upgrade_step for_each_child(std::function<void(txn&, const znode& child)> convert,
                            std::function<znode(txn&)> parent = {});

namespace detail {

/// Finds the one method of `interface` that takes these parameters.
recipe_method method_with_params(capnp::InterfaceSchema interface, std::uint64_t params_id);

template <class Client, class Params, class Results>
recipe_method method_of(request_function<Client, Params, Results> /*method*/) {
  return method_with_params(capnp::Schema::from<typename Client::Calls>(), capnp::typeId<Params>());
}

/// Shares a flat message and checks all its pointers. Returns null if it is corrupt.
std::shared_ptr<capnp::MessageReader> open_message(const blob& bytes);
/// The same with a copy of the bytes.
std::shared_ptr<capnp::MessageReader> open_message(std::string_view bytes);
/// Also returns null if a field of the root holds another type than `schema` declares.
std::shared_ptr<capnp::MessageReader> open_message(const blob& bytes, capnp::StructSchema schema);
void update_message(txn& in, const znode& node,
                    const std::function<void(capnp::AnyPointer::Builder)>& edit);

}  // namespace detail

/// A Cap'n Proto struct together with the bytes that it reads.
template <class Struct>
class record {
public:
  explicit record(std::shared_ptr<capnp::MessageReader> message)
      : message_(std::move(message)), root_(message_->getRoot<Struct>()) {}
  const typename Struct::Reader& operator*() const noexcept { return root_; }
  const typename Struct::Reader* operator->() const noexcept { return &root_; }

private:
  std::shared_ptr<capnp::MessageReader> message_;
  typename Struct::Reader root_;
};

/// Reads the record in a znode; nothing if there is no such znode. Refuses the call if the znode
/// holds something else.
template <class Struct>
std::optional<record<Struct>> read_record(txn& in, const znode& node) {
  const auto found = in.find(node);
  if (!found) return std::nullopt;
  auto message = detail::open_message(found->data);
  if (!message)
    txn::refuse(error_code::marshalling_error, node.path() + " holds no valid record; delete it");
  return record<Struct>{std::move(message)};
}

/// The same, but a corrupt record counts as missing. Reading a field of the result never throws.
template <class Struct>
std::optional<record<Struct>> read_valid_record(txn& in, const znode& node) {
  const auto found = in.find(node);
  if (!found) return std::nullopt;
  auto message = detail::open_message(found->data, capnp::Schema::from<Struct>());
  if (!message) return std::nullopt;
  return record<Struct>{std::move(message)};
}

/// For a listing: returns those `names` below `parent` that have a valid record, with the record.
template <class Struct>
std::vector<std::pair<std::string, record<Struct>>>
read_valid_records(txn& in, const znode& parent, const std::vector<std::string>& names) {
  std::vector<std::pair<std::string, record<Struct>>> valid;
  for (const auto& name : names) {
    // A client may have chosen a name that `operator/` refuses.
    auto found = read_valid_record<Struct>(in, znode{parent.path() + "/" + name});
    if (found) valid.emplace_back(name, *std::move(found));
  }
  return valid;
}

/// Lets `edit` change the record in a znode, which begins empty if it is missing. All other fields
/// keep their values, including those that only a later release of the recipe knows. Refuses the
/// call if the znode holds something else.
template <class Struct, class Edit>
void update_record(txn& in, const znode& node, Edit&& edit) {
  detail::update_message(in, node,
                         [&](capnp::AnyPointer::Builder root) { edit(root.getAs<Struct>()); });
}

/// Stores the new record that `fill` builds. To change a record, use `update_record`.
template <class Struct, class Fill>
void write_record(txn& in, const znode& node, Fill&& fill) {
  in.put(node, write_params<Struct>(std::forward<Fill>(fill)).view());
}

/// Views of Cap'n Proto's texts and data, and the way back.
inline std::string_view view_of(capnp::Text::Reader text) { return {text.cStr(), text.size()}; }
inline std::string_view view_of(capnp::Data::Reader data) {
  return {data.asChars().begin(), data.size()};
}
inline capnp::Data::Reader data_of(std::string_view bytes) {
  return {reinterpret_cast<const kj::byte*>(bytes.data()), bytes.size()};
}

/// Collects the handlers of one mounted recipe. Handlers run on the leader, on the tree's thread,
/// and may run more than once. They must depend only on their arguments and on constants.
class recipe {
public:
  explicit recipe(component_context& context) : context_(context) {}

  [[nodiscard]] const option_values& options() const noexcept { return context_.options; }
  [[nodiscard]] sdk::metrics& metrics() const noexcept { return *context_.metrics; }

  /// Declares that the mount holds messages or similar bulk data. `txn::require_room` then refuses
  /// calls while the tree still has room for sessions, locks and other znodes.
  void hold_bulk_data() noexcept { handlers_.bulk = true; }
  /// Leaves the SDK's znode `.sdk` out of the mount's children for clients that cannot read it.
  /// That suits a mount whose children ZooKeeper clients list and then read.
  void hide_private_znode() noexcept { handlers_.hides_private_znode = true; }
  /// Declares that the objects are at `MOUNT/KIND/NAME` for each of `kinds`, and not at
  /// `MOUNT/NAME`. `troupe auth apply` gives a team its names there.
  void declare_object_kinds(std::vector<std::string> kinds) {
    handlers_.object_kinds = std::move(kinds);
  }
  /// Declares where the recipe keeps data for its objects, and that every handler that accepts new
  /// work calls `txn::require_room`. A hard quota then refuses no other handler. Without it, a
  /// quota on `MOUNT/NAME` counts `private_data()/*/NAME`, and refuses every handler that adds
  /// data.
  void support_quotas(std::vector<object_parts> parts) { handlers_.parts = std::move(parts); }

  /// Declares a layout of the stored data that earlier releases would misread. Declare each version
  /// from 2 on, in order. When all members offer it, the mount's version rises and `step` runs as a
  /// batch. A plugin without this version then no longer runs on the mount.
  void data_version(std::uint32_t version, upgrade_step step = {});

  /// Serves a method with `handler(txn&, Params::Reader, Results::Builder)`. If the parameters
  /// begin with `call :Recipe.CallOptions`, the call may wait. A retry of a call that changed
  /// something gets the first results instead of running again.
  template <class Client, class Params, class Results, class Handler>
  void serve(request_function<Client, Params, Results> method, Handler handler);
  /// The same for `handler(txn&, const Constants&, Params::Reader, Results::Builder)`.
  template <class Method, class Constants, class Handler>
  void serve(Method method, std::shared_ptr<const Constants> constants, Handler handler) {
    serve(method, [constants = std::move(constants), handler](txn& in, auto params, auto results) {
      handler(in, *constants, params, results);
    });
  }

  /// Serves `GET` of the mount and of the paths below it on the HTTP port. The txn's caller is the
  /// HTTP client. The handler returns a JSON document, and must change nothing.
  void serve_page(std::function<std::string(txn&, std::string_view path)> handler);
  /// The same for a handler that also reads flags of the query, such as `?all`.
  void serve_page_with_flags(std::function<std::string(txn&, role::recipe::page_request)> handler);

  /// Handles timers that `txn::set_timer` stored under `name`. If the handler throws, the timer
  /// fires again ten seconds later. That pause doubles up to five minutes.
  void on_timer(const std::string& name, std::function<void(txn&, const std::string& key)> handler);
  /// Does one step of a batch that `txn::start_batch` began. Each step is a transaction, and the
  /// batch continues after a restart or a leader change.
  void on_batch(const std::string& name,
                std::function<progress(txn&, const std::string& key)> step);
  /// Handles the end of a session for which a call has used `txn::watch_session`.
  void on_session_end(std::function<void(txn&, session_id)> handler);
  /// Handles each change below the mount, whatever its ACL, in order. `catch_up` runs whenever
  /// changes may have been missed: at a new leader, and after the tree's `change_window` overran.
  void on_change(std::function<void(txn&, const change&)> handler,
                 std::function<void(txn&)> catch_up);
  /// Handles the changes everywhere outside the mount, whatever their ACL, after
  /// `txn::follow_tree`. Each change is in exactly one committed run, in order, also across
  /// restarts. If the tree's `change_window` has lost changes, `gap` runs in their place. The
  /// handler returns how many of the changes it has handled: at least one, and as many as fit into
  /// a transaction.
  void on_tree_changes(std::function<std::size_t(txn&, std::span<const change>)> handler,
                       std::function<void(txn&, zxid after, zxid through)> gap);
  /// The same for the paths that `subtrees` returns. Other writes cost the recipe nothing, and
  /// cause no gap. The handler must still ignore changes outside these subtrees.
  void on_tree_changes(
      std::function<std::set<std::string>(txn&)> subtrees,
      std::function<std::size_t(txn&, std::span<const change>)> handler,
      std::function<void(txn&, zxid after, std::span<const role::tree::lost_changes>)> gap);
  /// Adapts the recipe's state after a restore has lost writes (docs/extend/handlers.md). Each step
  /// is a transaction, and the last one commits before any call, timer, change or message is
  /// handled. `step` gets the empty position first, and returns the next one, or the empty one.
  void on_restore(
      std::function<std::string(txn&, const restore_info&, const std::string& position)> step) {
    handlers_.restore_handler = std::move(step);
  }
  /// Handles what other recipes pass to `txn::send`. The sender is the txn's caller.
  void on_message(std::function<void(txn&, const recipe_message&)> handler);
  /// Lets the recipe keep clients from deleting a child of the mount, such as one that carries the
  /// ACL of private data. The handler only reads, and returns its objection for the log.
  void
  guard_children(std::function<std::optional<std::string>(txn&, const std::string& name)> handler) {
    handlers_.child_guard = std::move(handler);
  }

  /// As `guard_children`, for the znodes below those children.
  void guard_descendants(std::function<std::optional<std::string>(txn&, const znode&)> handler) {
    handlers_.descendant_guard = std::move(handler);
  }

  /// Checks the data before a client creates or sets a znode below the mount. The handler only
  /// reads. If it calls `txn::refuse`, the write fails with `no_auth`, and both the log and the
  /// client get the reason. In a create, `node` does not exist yet.
  void guard_data(std::function<void(txn&, const znode& node, std::string_view data)> handler) {
    handlers_.data_guard = std::move(handler);
  }

  /// Requires further grants of a client that writes a znode at or below the mount directly, so
  /// that it can do no more than through the methods. The txn's caller is that client. The handler
  /// only reads and calls `txn::require_grant`, before the other guards run.
  void authorize_writes(std::function<void(txn&, const mount_guard::write&)> handler) {
    handlers_.write_authorizer = std::move(handler);
  }

  /// Lets a transaction's `guard` accept the recipe's fencing tokens. `check` may only read, and
  /// `path` need not be a znode. After false, the guard compares the token with the path's czxid.
  void check_tokens(std::function<bool(txn&, std::string_view path, std::uint64_t token)> check) {
    handlers_.token_check = std::move(check);
  }

  /// Shows a znode below the mount to `observer` just before a client deletes it, such as to note
  /// its ACL. The observer only reads, and the deletion may still fail.
  void before_deletion(std::function<void(txn&, const znode&)> observer) {
    handlers_.deletion_observer = std::move(observer);
  }

  using status_facts = std::vector<std::pair<std::string, std::string>>;
  /// Adds to the component's facts in `/status`. It runs on the recipe's thread.
  void report_status(std::function<void(status_facts&)> add) { handlers_.status = std::move(add); }
  /// Reports a finding while `count` is above zero. `measure` can keep that gauge up to date.
  void report_finding(health::recipe_finding kind, gauge count) {
    handlers_.findings.emplace_back(std::move(kind), std::move(count));
  }

  /// Starts a task whenever this server becomes the leader.
  void while_leading(std::function<std::unique_ptr<leader_task>(leader_context&)> start);
  /// Repeats a pass over the recipe's znodes, with `pause` between passes. `step` gets the empty
  /// position first, and returns the next position, or the empty one to end the pass.
  void patrol(nanoseconds pause,
              std::function<std::string(txn&, const std::string& position)> step);
  /// Sets gauges every few seconds. `add` runs for each child of the mount, and updates one value
  /// for each gauge. The gauges are zero on members that do not lead.
  void measure(std::vector<gauge> gauges,
               std::function<void(txn&, const std::string& child, std::span<double> values)> add);

  // ---------------------------------------------------------------- for the server

  struct call_options {
    std::uint64_t request_id = 0;
    std::int64_t timeout_ms = 0;
  };
  struct served {
    recipe_method method;
    std::function<call_options(const blob& params)> options;
    std::function<blob(txn&, const blob& params)> run;
    capnp::StructSchema results = {};
  };
  struct handlers {
    std::vector<served> methods;
    std::map<std::string, std::function<void(txn&, const std::string&)>> timers;
    std::function<void(txn&, const change&)> change_handler;
    std::function<void(txn&)> catch_up;
    std::function<std::size_t(txn&, std::span<const change>)> tree_handler;
    std::function<std::set<std::string>(txn&)> subtrees;
    std::function<void(txn&, zxid, std::span<const role::tree::lost_changes>)> gap_handler;
    std::function<void(txn&, const recipe_message&)> message_handler;
    std::function<std::optional<std::string>(txn&, const std::string&)> child_guard;
    std::function<std::optional<std::string>(txn&, const znode&)> descendant_guard;
    std::function<void(txn&, const znode&)> deletion_observer;
    std::function<bool(txn&, std::string_view, std::uint64_t)> token_check;
    std::function<void(status_facts&)> status;
    std::vector<std::function<std::unique_ptr<leader_task>(leader_context&)>> tasks;
    bool bulk = false;
    bool hides_private_znode = false;
    std::vector<std::pair<health::recipe_finding, gauge>> findings = {};
    std::vector<std::string> object_kinds = {};
    std::optional<std::vector<object_parts>> parts = {};
    std::function<std::string(txn&, const restore_info&, const std::string&)> restore_handler = {};
    std::vector<upgrade_step> upgrades = {};  ///< To version 2, 3 and so on.
    std::function<void(txn&, const znode&, std::string_view)> data_guard = {};
    std::function<void(txn&, const mount_guard::write&)> write_authorizer = {};
  };
  [[nodiscard]] handlers take() { return std::move(handlers_); }

private:
  void add_method(served method);

  component_context& context_;
  handlers handlers_;
};

/// Describes a recipe for the catalog: `types.add(recipe_type({...}))`.
struct recipe_description {
  std::string name;     ///< Such as "recipe.barrier".
  std::string summary;  ///< One line for people.
  /// Beside `mount` and the limits that every recipe has.
  std::vector<option_spec> options = {};
  /// Registers the handlers. Runs once for each start of a mounted recipe.
  std::function<void(recipe&)> define = {};
  /// The options that name another recipe's mount, such as `{"queues", "recipe.queue"}`.
  /// `troupe check` and each start warn if no recipe of that type is mounted there.
  std::vector<mount_reference> mounts = {};
};
/// The defaults are evaluated in the caller's library, so a plugin passes its own schema and page.
component_type recipe_type(recipe_description description, blob schema = embedded_schema(),
                           blob console_page = embedded_page());

template <class Client, class Params, class Results, class Handler>
void recipe::serve(request_function<Client, Params, Results> method, Handler handler) {
  const auto options = [](const blob& params) {
    return read_params<Params>(params, [](auto root) {
      if constexpr (detail::has_options<Params>)
        return call_options{root.getCall().getRequestId(), root.getCall().getTimeoutMs()};
      else
        return call_options{};
    });
  };
  const auto run = [handler = std::move(handler)](txn& in, const blob& params) {
    return read_params<Params>(params, [&](auto root) {
      return write_params<Results>([&](auto results) { handler(in, root, results); });
    });
  };
  add_method({detail::method_of(method), options, run, capnp::Schema::from<Results>()});
}

}  // namespace troupe::sdk
