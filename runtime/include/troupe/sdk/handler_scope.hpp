/// Marks the plugin code that a thread runs, so that a crash, hang or stall has a name, and defines
/// the notice of such a fault.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/base/decision.hpp>
#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>

namespace troupe::sdk {

class fault_board;
struct component_context;
namespace faults {
class watchdog_link;
}  // namespace faults

// GCC takes the scoped enumerator `timer` for a shadow of the alias `sdk::timer`.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wshadow"
/// The numbers are stored and sent. The comments say what the handler's name is.
enum class handler_kind : std::uint8_t {
  call = 0,      ///< The method.
  timer = 1,     ///< The name under which the typed SDK registered the timer or batch handler.
  hook = 2,      ///< `receive`, a name given to `leader_context::decide`, or `on_change` etc.
  guard = 3,     ///< The function of `mount_guard`, except `receive`.
  decision = 4,  ///< The name given to `recipe_actor::transact`, or `decision::name`.
  message = 5,   ///< Other code on a recipe's actor: "a timer", "its constructor" and so on.
};
#pragma GCC diagnostic pop

/// The component whose handlers run. It does not change while a `handler_scope` refers to it.
struct handler_owner {
  std::string plugin;   ///< Empty for a built-in component.
  std::string version;  ///< Of the plugin; empty if the type came from no library.
  std::string component;
  std::string mount;  ///< Empty for the tree, which owns the decisions that no recipe makes.
  /// A handler that runs for this long has hung. Zero: never. Of nested scopes, the outermost
  /// one's limit applies.
  nanoseconds limit{0};
  std::shared_ptr<fault_board> board;               ///< Receives the notices. May be null.
  std::shared_ptr<faults::watchdog_link> watchdog;  ///< Never null. Keeps its thread running.
  std::string type;                                 ///< Of the component.
};

/// Returns the owner of a component's handlers, and starts the watchdog thread if none runs.
std::shared_ptr<const handler_owner> make_handler_owner(const component_context& context,
                                                        nanoseconds limit);

/// While it exists, its thread runs the named handler. Scopes nest, and the innermost one gets the
/// blame. A scope takes no lock and allocates nothing, so the owner and the texts must outlive it.
class handler_scope {
public:
  struct description {
    const handler_owner* owner = nullptr;
    handler_kind kind = handler_kind::message;
    std::string_view name;
    std::string_view timer;  ///< The timer's id, for the kind `timer`.
    call_identity call;
  };

  /// Without a `call`, the scope keeps that of the enclosing scope.
  handler_scope(const handler_owner& owner, handler_kind kind, std::string_view name,
                const call_identity& call = {}) noexcept;
  /// Names a part of the enclosing scope, and keeps its owner and call. Does nothing without one.
  handler_scope(handler_kind kind, std::string_view name, std::string_view timer_id = {}) noexcept;
  /// Continues the enclosing scope for another call.
  explicit handler_scope(const call_identity& call) noexcept;
  ~handler_scope();
  handler_scope(const handler_scope&) = delete;
  handler_scope& operator=(const handler_scope&) = delete;

  [[nodiscard]] const description& handler() const noexcept { return handler_; }
  [[nodiscard]] const handler_scope* outer() const noexcept { return outer_; }
  /// Differs between any two scopes of one thread.
  [[nodiscard]] std::uint64_t serial() const noexcept { return serial_; }

private:
  void enter() noexcept;

  const handler_scope* const outer_;
  description handler_;
  std::uint64_t serial_ = 0;  ///< Zero if the scope does nothing.
};

/// The numbers are stored and sent.
enum class fault_outcome : std::uint8_t {
  crashed = 0,  ///< A fatal signal. The process has ended.
  hung = 1,     ///< The watchdog's limit. The process has ended. Usually `slow` came before.
  slow = 2,     ///< The handler may cost its server the lead. The process goes on.
};

std::string_view name_of(fault_outcome outcome) noexcept;
std::string_view name_of(handler_kind kind) noexcept;

/// One fault. The fields mean what they do in `handler_owner` and `handler_scope`. A text that is
/// longer than 1,024 bytes is cut.
struct fault_notice {
  std::uint64_t id = 0;   ///< Random and never zero. Every delivery of one notice has the same id.
  server_id server = {};  ///< The reporter: the server on which the handler ran.
  fault_outcome outcome = fault_outcome::crashed;
  wall_time time = {};  ///< By the reporter's clock.
  std::string plugin = {};
  std::string version = {};
  std::string mount = {};
  handler_kind kind = handler_kind::call;
  std::string name = {};
  std::string timer = {};
  call_identity call = {};  ///< All zero if the handler ran for no call.
  std::string cause = {};   ///< For people, such as "SIGFPE".
  friend bool operator==(const fault_notice&, const fault_notice&) = default;
};

/// The format of files and of messages between members: `HandlerFault` in peer.capnp.
std::string encode(const fault_notice& notice);
/// Returns nothing if the bytes are corrupt, or have an outcome or kind of a later release.
std::optional<fault_notice> decode_fault_notice(std::string_view bytes);

}  // namespace troupe::sdk
