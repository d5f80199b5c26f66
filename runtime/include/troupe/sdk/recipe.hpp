/// What a recipe is made from: a component that is called by clients, decides on the leader, and
/// keeps all that must survive in znodes below its mount (docs/extend/writing-a-recipe.md).
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <troupe/base/decision.hpp>
#include <troupe/base/restore_info.hpp>
#include <troupe/roles/broadcast.hpp>
#include <troupe/roles/coordinator.hpp>
#include <troupe/roles/recipe.hpp>
#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/component_type.hpp>
#include <troupe/sdk/embedded_page.hpp>
#include <troupe/sdk/embedded_schema.hpp>
#include <troupe/sdk/handler_scope.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/sdk/log_budget.hpp>

namespace troupe::sdk {

namespace quarantine {
class recipe_gate;
}  // namespace quarantine

namespace detail {
class recipe_driver;
struct decision_label;
}  // namespace detail

/// Something changed at or below the mount, and is applied here.
struct recipe_change {
  event_kind kind = event_kind::node_created;
  std::string path;
  troupe::zxid zxid;
};

/// Thrown by a handler: the call's parameters are wrong. The call is answered with `bad_arguments`
/// and this sentence; nothing is logged.
class bad_call : public std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// For a call that lets its caller act outside of Troupe, such as one that stores a command. With
/// access control on, the grants alone decide. Otherwise this throws `decision_refused` with
/// `no_auth`, unless the call `is_privileged` or its caller has the grant `admin` on `object`.
/// The error begins with `act`.
void require_privilege(tree_view& tree, const recipe_call& call, std::string_view object,
                       std::string_view act);

/// What became of a decision. `value` is what the function returned; null unless the error is `ok`,
/// and then all that it did, and all that it saw up to `as_of`, is applied here.
/// `operation_timeout`: nobody knows whether it came to pass. With any other error nothing of it
/// did.
template <class T>
struct decided {
  error_code error = error_code::ok;
  std::string why;
  troupe::zxid as_of;
  const T* value = nullptr;
  refusal_facts about = {};
};

/// One transaction of a restore hook. It gets the empty position first, and returns the next
/// position, or the empty one when it is done.
using restore_step =
    std::function<std::string(decision_tree&, const restore_info&, const std::string& position)>;

/// The base of a recipe's actor. A recipe serves calls only while its server leads, and only then
/// hears of changes; elsewhere its calls are answered `not_leader`.
///
/// What a call's handler throws is logged with recipe, mount and call, and answered with
/// `system_error`; the recipe goes on. What anything else of it throws ends the component with a
/// message that names it, and it is made anew.
class recipe_actor : public pinned_actor {
public:
  /// @param schema the output of `capnp compile -o-`, from which hosts derive JSON calls. The
  ///        default is evaluated in the caller's library, so a plugin passes its own.
  /// @param console_page the recipe's page in the web console, with the same kind of default.
  recipe_actor(caf::actor_config& config, reactor_unit& home, component_context& context,
               blob schema = embedded_schema(), blob console_page = embedded_page());
  ~recipe_actor() override;

  caf::behavior make_behavior() override;
  void on_exit() override;
  /// Runs each message in a `handler_scope`, also one that a subclass's behaviour takes.
  resume_result resume(adapter::run_context* unit, std::size_t max_messages) override;

protected:
  using handler = std::function<void(const recipe_call&)>;

  /// Declares a method that is served from now on. In the constructor.
  void serve(recipe_method what, handler how);
  void serve(std::uint64_t interface_id, std::uint16_t method, std::string called, handler how) {
    serve({interface_id, method, std::move(called)}, std::move(how));
  }
  /// Declares what is shown at the mount and below it to people and their tools, over HTTP: the
  /// call's parameters are the path as plain text, its answer is a document in JSON. In the
  /// constructor.
  void serve_page(handler how);
  /// Has plain clients' writes below the mount looked at, on the leader, from now on. In the
  /// constructor. The recipe's `watchdog` holds for it, too.
  void guard(std::shared_ptr<const mount_guard> how);
  /// Passes the changes of these subtrees to `on_change` too, until this server stops leading. It
  /// replaces the previous choice. Every write to them costs a message to this actor.
  void watch_subtrees(std::set<std::string> paths);
  /// Declares that the mount holds messages or similar bulk data. In the constructor.
  void hold_bulk_data() noexcept;
  /// Sets `mount_limits::hidden_child`. In the constructor.
  void hide_child(std::string name);
  /// Declares that every method that writes uses a `call_record`. In the constructor.
  void use_retry_store() noexcept;
  /// Declares the methods and decisions with these names to release resources. A quarantine refuses
  /// only a call of them that has itself ended a server. In the constructor.
  void never_quarantine(std::set<std::string, std::less<>> names);
  /// Declares that the next leader must repeat a call that has stalled its server, because all
  /// handlers are bounded and a refusal would leave state behind. In the constructor.
  void repeat_stalled_calls() noexcept;
  /// Declares that each decision asks `gate()` itself, so that a repeated call can find its stored
  /// result first. In the constructor.
  void check_gate_in_decisions() noexcept;
  /// Declares that every method, page and message checks its caller's permissions. In the
  /// constructor. Without it, and with access control on, a call needs the grants read and write on
  /// the whole mount, a page needs read, and a message from another recipe needs write.
  void check_permissions_in_handlers() noexcept;
  /// Declares that a grant on `MOUNT/objects/NAME` also covers `MOUNT/parts/NAME`, for clients that
  /// read or write those znodes directly. In the constructor.
  void alias_grants(const std::string& parts, const std::string& objects);
  /// Declares that the objects are at `MOUNT/KIND/NAME` for each of `kinds`, and not at
  /// `MOUNT/NAME`. `troupe auth apply` gives a team its names there. In the constructor.
  void declare_object_kinds(std::vector<std::string> kinds);
  /// As `recipe::support_quotas`. The parts of `alias_grants` count without it. In the constructor.
  void support_quotas(std::vector<object_parts> parts);
  /// As `recipe::on_restore`. The steps are decisions, and precede `on_leader`. In the constructor.
  void on_restore(restore_step step);
  /// Null in the constructor.
  [[nodiscard]] const std::shared_ptr<const quarantine::recipe_gate>& gate() const noexcept;

  /// This server leads from now on, or does so no more. Nothing is left of the time before, and
  /// calls that still wait are to be answered.
  virtual void on_leader(bool /*leading*/) {}
  /// In the order of the history, and before the outcomes of decisions that saw it.
  virtual void on_change(const recipe_change& /*change*/) {}
  /// The client wants the outcome no more; the call is to be answered all the same.
  virtual void on_cancel(std::uint64_t /*call*/) {}
  /// The client cannot be answered now; the call is gone.
  virtual void on_forget(std::uint64_t /*call*/) {}
  /// The client has dropped a capability. It is told that what this held is given back when all
  /// decisions have ended that this begins, and nothing keeps `releasing()` any more.
  virtual void on_released(std::uint64_t /*capability*/) {}
  /// A reload has changed an option that is `reloadable()`. `context().options` keeps the values of
  /// the start. A change of any other option restarts the recipe. It may call `guard` again.
  virtual void on_reconfigure(const option_values& /*options*/) {}
  /// A quarantine of one of the recipe's handlers may have begun or ended.
  virtual void on_quarantine_change() {}
  /// Users, roles, grants, tokens or the mode of access control have changed.
  virtual void on_policy_change() {}
  /// For the status of the component, beside what is told of every recipe.
  /// `health::add_finding` (<troupe/base/health.hpp>) adds a finding to them.
  virtual void add_facts(std::vector<std::pair<std::string, std::string>>& /*facts*/) {}

  /// Has `f` run by the leader (see <troupe/base/decision.hpp>: it owns what it needs, and may run
  /// again; it writes at and below the mount only), and then, on this actor, `then` with what
  /// became of it. Outcomes and changes come in the order of the history. `what` is for logs. With
  /// more than `max_decisions` under way, `then` hears of `throttled`, and `f` does not run.
  /// @param then is called with a `decided<T>`, where `T` is what `f` returns.
  template <class F, class Then>
  void transact(std::string what, F f, Then then);

  /// Ends a call. Does nothing if it was forgotten.
  void answer(std::uint64_t call, blob results, std::vector<std::uint64_t> capabilities = {});
  /// @param about what a program may want to know of it. In the continuation of a decision that
  ///        failed with the same error, the default is that decision's.
  void refuse(std::uint64_t call, error_code error, std::string why,
              role::recipe::refusal_facts about = {});

  /// Refuses the call with `no_auth` and returns false, unless its caller has all these grants.
  /// They replace those of an earlier use. If the caller loses one while the call is open, the call
  /// is refused at once, and `on_cancel` runs. The first path names the call in the audit log,
  /// which always records a call that has required `grant_admin`.
  bool require_grants(std::uint64_t call, std::vector<required_grant> grants);
  /// Names the object of a call in the audit log, in place of the mount. `needs_admin` says that
  /// the call's decision requires the grant `admin`, so that the log always records the call.
  void audit_as(std::uint64_t call, std::string object, bool needs_admin = false);
  /// Notes that the call has committed a change and stays open. If a limit, a quarantine or a
  /// revocation ends it later, its caller gets `operation_timeout`: the outcome is unknown.
  void note_effect(std::uint64_t call);

  /// In `on_released`: what goes on for longer, such as a decision that is tried again, keeps this
  /// to its end. Null elsewhere.
  [[nodiscard]] std::shared_ptr<const void> releasing() const noexcept;

  /// Calls back once, on this actor's thread, unless the handle is destroyed before.
  [[nodiscard]] timer after(nanoseconds delay, std::function<void()> callback);
  /// Runs `rest` now, as a part of an open call that its handler has put off. If that hangs, or a
  /// decision that it begins, the notice of the fault names the call. What it throws is thrown
  /// on; a call that is not open any more changes nothing.
  void go_on_with(std::uint64_t call, const std::function<void()>& rest);

  [[nodiscard]] const std::string& mount() const noexcept;
  [[nodiscard]] bool leads() const noexcept;
  [[nodiscard]] component_context& context() noexcept;

private:
  friend class detail::recipe_driver;
  using finish_decision = std::function<void(const role::coordinator::transacted&)>;

  [[nodiscard]] detail::decision_label label_decision(std::string_view what) const;
  void submit(std::shared_ptr<const decision> what, finish_decision then);
  /// Sets the defaults of `refuse` until the running continuation returns.
  void note_failed_decision(error_code error, const refusal_facts& about);

  /// Has all state, so that a change of the SDK's internals does not change this header.
  const std::unique_ptr<detail::recipe_driver> driver_;
};

/// Needs and options that every recipe has: to be put before a type's own.
std::vector<need> recipe_needs();
std::vector<option_spec> recipe_options();
/// Checks them.
std::vector<option_problem> check_recipe_options(const option_values& options);

// --------------------------------------------------------------- below this: templates

namespace detail {

/// The tree as a recipe's decisions see it: they look at everything, and write at and below their
/// mount only. What lies on the way to it may be made. Anything else is a mistake in the recipe,
/// and throws std::logic_error; so is data that ZooKeeper's clients could not read.
class mount_tree final : public decision_tree {
public:
  mount_tree(decision_tree& whole, const std::string& mount) : whole_(whole), mount_(mount) {}

  std::optional<node_facts> node(std::string_view path) override { return whole_.node(path); }
  std::vector<std::string> children(std::string_view path) override {
    return whole_.children(path);
  }
  std::vector<std::string> sample_children(std::string_view path) override {
    return whole_.sample_children(path);
  }
  std::vector<std::string> children_after(std::string_view path, std::string_view after,
                                          std::size_t limit) override {
    return whole_.children_after(path, after, limit);
  }
  bool is_open(session_id session) override { return whole_.is_open(session); }
  bool allows(std::string_view path, std::int32_t wanted, const identities& who) override {
    return whole_.allows(path, wanted, who);
  }
  bool allows_object(std::string_view object, std::string_view node, std::int32_t wanted,
                     const identities& caller) override {
    return whole_.allows_object(object, node, wanted, caller);
  }
  acl acl_of(std::string_view path) override { return whole_.acl_of(path); }
  [[nodiscard]] const access_policy& policy() const override { return whole_.policy(); }
  [[nodiscard]] zxid next_zxid() const override { return whole_.next_zxid(); }
  [[nodiscard]] wall_time now() const override { return whole_.now(); }
  [[nodiscard]] milliseconds clock_offset(zxid at) const override {
    return whole_.clock_offset(at);
  }
  created create(create_op op, session_id owner) override;
  error_code remove(std::string_view path, std::int32_t version) override;
  error_code set_data(std::string_view path, blob data, std::int32_t version) override;
  void let_linger() noexcept override { whole_.let_linger(); }
  void send(const recipe_message& message) override { whole_.send(message); }
  void spare_reserve() noexcept override { whole_.spare_reserve(); }
  void respect_quotas() noexcept override { whole_.respect_quotas(); }
  quota_capacity quota_at(std::string_view path) override { return whole_.quota_at(path); }
  bool is_quota_full(std::string_view path) override { return whole_.is_quota_full(path); }
  bool has_room(std::string_view path, std::size_t bytes) override {
    return whole_.has_room(path, bytes);
  }
  room_access* room() noexcept override { return whole_.room(); }
  retry_access* retries() noexcept override { return whole_.retries(); }
  level_status levels() override { return whole_.levels(); }

private:
  void must_be_inside(std::string_view path) const;
  static void must_be_readable(std::string_view path, const blob& data);
  decision_tree& whole_;
  const std::string& mount_;
};

/// Names a decision in logs and in the notices of faults.
struct decision_label {
  std::string name;             ///< The recipe's component and mount, and then the own name.
  std::size_t own_name_at = 0;  ///< The position of the name that `transact` got.
  std::shared_ptr<const handler_owner> owner;
  call_identity asked_by;
};

/// The result stays with the decision until its asker takes it: both live in one process, and the
/// message that says that it came to pass follows the last run.
template <class F, class T>
class function_decision final : public decision {
public:
  function_decision(decision_label label, F f) : label_(std::move(label)), f_(std::move(f)) {}
  [[nodiscard]] blob decide(decision_tree& tree) const override {
    const handler_scope running{*label_.owner, handler_kind::decision,
                                name().substr(label_.own_name_at), label_.asked_by};
    mount_tree inside{tree, label_.owner->mount};
    value_.reset();
    about_ = {};
    value_.emplace(f_(static_cast<decision_tree&>(inside)));
    return blob{std::string_view{}};
  }
  [[nodiscard]] std::string_view name() const noexcept override { return label_.name; }
  [[nodiscard]] call_identity asked_by() const noexcept override { return label_.asked_by; }
  void refused(const refusal_facts& about) const override { about_ = about; }
  [[nodiscard]] const T* value() const noexcept { return value_ ? &*value_ : nullptr; }
  [[nodiscard]] const refusal_facts& about() const noexcept { return about_; }

private:
  const decision_label label_;
  const F f_;
  mutable std::optional<T> value_;
  mutable refusal_facts about_;
};

}  // namespace detail

template <class F, class Then>
void recipe_actor::transact(std::string what, F f, Then then) {
  using T = std::invoke_result_t<const F&, decision_tree&>;
  auto made =
      std::make_shared<const detail::function_decision<F, T>>(label_decision(what), std::move(f));
  const auto* const one = made.get();
  using transacted_message = role::coordinator::transacted;
  // The decision is kept as long as the continuation, so the pointer stays good.
  submit(made, [this, made, one, next = std::move(then)](const transacted_message& message) {
    decided<T> outcome{message.error, std::string{message.reply.view()}, message.zxid, nullptr};
    if (outcome.error == error_code::ok) outcome.value = one->value();
    if (outcome.error == error_code::ok && outcome.value == nullptr)
      outcome.error = error_code::operation_timeout;
    // Without a reply, the tree may still be running the decision.
    if (message.error != error_code::ok && !outcome.why.empty()) outcome.about = one->about();
    if (outcome.error != error_code::ok) note_failed_decision(outcome.error, outcome.about);
    next(std::as_const(outcome));
  });
}

}  // namespace troupe::sdk
