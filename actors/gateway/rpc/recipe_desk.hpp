/// Recipes that clients reach through a native gateway, and the calls that wait for them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>
#include <troupe/base/traffic_meter.hpp>
#include <troupe/roles/recipe.hpp>

#include "actors/gateway/rpc/failed_recipes.hpp"
#include "actors/gateway/rpc/recipe_messages.hpp"
#include "actors/gateway/rpc/repeated_results.hpp"

namespace troupe::rpc {

/// Waits for the answer to one call. `generation` is that of its capabilities.
class recipe_sink {
public:
  virtual ~recipe_sink() = default;
  virtual void answered(role::recipe::answered&& with, std::uint64_t generation) = 0;
  /// Whether the session of the call is gone, wherever it was.
  [[nodiscard]] virtual bool session_is_gone() const { return false; }
};

/// Kept until it is known that something which a client dropped is given back.
class recipe_release {
public:
  virtual ~recipe_release() = default;
  /// It may not be, and whoever leads next knows nothing of it: its client has to take it back.
  virtual void lost() = 0;
};

/// What is mounted, and whose calls are where. Pure, but for the recipes that it sends to.
///
/// Recipes run on every server and serve where it leads. A call of a client goes there: to the
/// recipe in this process, or, over the link of the peers, to the gateway of the leader's server.
/// Until it is answered it is kept, and made again when its way is lost; recipes know by its
/// request id what it was, and have no more time for it than is left. Capabilities stay where their
/// client is: only numbers travel. Whoever leads forgets the calls of a server whose link is gone,
/// as if their clients' connections were.
class recipe_desk {
public:
  /// What it needs of its actor.
  struct actor {
    std::function<role::recipe::caller()> self;  ///< whom recipes answer
    std::function<void(server_id to, std::uint64_t link, const recipe_message&)> send;
    std::function<void()> retry_later;  ///< `retry` is to be called in a moment
    std::function<std::uint64_t()> random;
    std::function<monotonic_time()> now;
  };
  explicit recipe_desk(actor around) : around_(std::move(around)) {}

  // ------------------------------------------------------------ from clients
  [[nodiscard]] bool is_mounted(const std::string& mount) const { return mounts_.contains(mount); }
  /// Includes the configured recipes that are not running, without an actor.
  [[nodiscard]] std::vector<role::recipe::mounted> mounts() const;
  [[nodiscard]] failed_recipes& failed() noexcept { return failed_; }
  /// Makes a call, and gives its number. `made` needs no caller and no number.
  std::uint64_t call(const std::string& mount, recipe_capability target, role::recipe::call made,
                     std::unique_ptr<recipe_sink> sink);
  /// The client wants the answer no more: what it has got is given back.
  /// @param told may be null.
  void cancel(std::uint64_t number, std::shared_ptr<recipe_release> told);
  /// The client's connection is gone.
  void forget(std::uint64_t number);
  /// The client dropped what it got. Made once, where its meaning is known now: else it is lost.
  /// @param told may be null.
  void release(const std::string& mount, recipe_capability what,
               std::shared_ptr<recipe_release> told);
  /// Another gateway of this server wants a recipe's page. It is refused where nobody leads: who
  /// asks does not wait for that.
  void show(const role::recipe::show& message);
  /// The gateway ends; nothing more is told to anybody, although calls may still hold this.
  void close();

  // --------------------------------------------------------- from other rooms
  void on(const role::recipe::mounted& message);
  /// A reload has removed the recipe. Its open calls fail as new ones do.
  void unmount(const std::string& mount);
  void on(role::recipe::answered& message);
  /// Everything up to here is in this server's tree, and its events were told: answers that show
  /// more wait for that, so that a client which reads next sees what it was told.
  void applied_is(zxid applied);
  /// The epoch of whoever leads.
  void epoch_is(std::uint32_t epoch);
  /// Another number whenever capabilities of answers may have lost their meaning.
  [[nodiscard]] std::uint64_t era() const noexcept { return era_; }
  /// Who leads, as far as that is known. What was under way elsewhere is made again.
  void leader_is(std::optional<server_id> leader, bool this_server);
  void link_up(server_id peer, std::uint64_t link);
  void link_down(server_id peer, std::uint64_t link);
  void received(server_id from, recipe_message&& message);
  void retry();
  /// Called now and then: answers the calls whose sessions are gone. Recipes need not know of that.
  void tick();

  [[nodiscard]] std::size_t open_calls() const noexcept { return calls_.size(); }
  [[nodiscard]] std::size_t guests() const noexcept { return guests_.size(); }
  /// The calls of this server's clients, by mount.
  [[nodiscard]] traffic_meter& traffic() noexcept { return traffic_; }

private:
  struct mounted_recipe {
    role::recipe::actor recipe;
    std::uint64_t generation = 0;
    std::string component = {}, type = {};
    blob schema = {};
    std::vector<std::uint64_t> interfaces = {};
    blob console_page = {};
    bool uses_retry_store = false;
    bool gave_capabilities = false;  ///< To clients of this gateway.
  };
  enum class place : std::uint8_t { nowhere, here, elsewhere };
  /// Of a client of this gateway. A release is a call without a method.
  struct own_call {
    std::string mount;
    recipe_capability target;
    role::recipe::call made;
    std::unique_ptr<recipe_sink> sink;               ///< null when the answer is not wanted
    std::shared_ptr<recipe_release> told = nullptr;  ///< of a release, and of what is cancelled
    bool is_release = false;
    bool cancelled = false;
    bool was_sent = false;
    place where = place::nowhere;
    std::uint64_t attempt = 0;  ///< what it is called elsewhere; another number for each time
    server_id at = {};          ///< where that is, and by which link it went
    std::uint64_t link = 0;
    std::optional<remote_answer> early = {};  ///< shows what is not applied here
    monotonic_time begun = {};                ///< when the client made it
    bool in_doubt = false;                    ///< An earlier attempt may have taken effect.
  };
  /// Of a client of another server's gateway, while this server leads.
  struct guest {
    server_id from;
    std::uint64_t number = 0;  ///< what it is called there
    std::string mount;
  };
  using calls = std::map<std::uint64_t, own_call>;

  // Calls of own clients.
  void route(calls::iterator one);
  void route_all(place lost);
  void forget_instance(const std::string& mount);
  void repeat_calls(const std::string& mount);
  void leave(own_call& one);
  void abandon(own_call& one);
  void refuse_answer(role::recipe::answered& message, const std::string& mount);
  [[nodiscard]] blob params_now(const own_call& one) const;
  void call_here(calls::iterator one);
  void call_leader(calls::iterator one, std::uint64_t link);
  void finish(calls::iterator one, role::recipe::answered&& with, std::uint64_t generation);
  void lose(calls::iterator one);
  void give_back(const own_call& of, const role::recipe::answered& gone, std::uint64_t generation);
  [[nodiscard]] std::optional<std::uint64_t> leaders_link() const;

  // recipe_guests.cpp: calls of other servers.
  void take(server_id from, remote_call& call);
  void take(server_id from, const remote_cancel& message);
  void take(server_id from, const remote_forget& message);
  void take(server_id from, const remote_release& message);
  void take(server_id from, remote_answer& message);
  std::optional<remote_answer> take_early(own_call& one);
  void finish_early(calls::iterator one);
  void tell(server_id to, role::recipe::answered&& what, std::uint64_t generation);
  void forget_guests(server_id from);
  /// Why a call of this cannot be made here; nothing if it can.
  [[nodiscard]] std::optional<role::recipe::answered> refusal(const std::string& mount,
                                                              recipe_capability target) const;

  const actor around_;
  std::map<std::string, mounted_recipe> mounts_;
  failed_recipes failed_;
  traffic_meter traffic_;
  calls calls_;
  std::map<std::uint64_t, std::uint64_t> attempts_;  ///< calls that are elsewhere
  /// Calls with an early answer, by what that shows.
  std::set<std::pair<zxid, std::uint64_t>> early_;
  zxid applied_;
  std::map<std::uint64_t, guest> guests_;  ///< by our own number
  std::map<std::pair<server_id, std::uint64_t>, std::uint64_t> guest_numbers_;
  std::map<server_id, std::uint64_t> links_;
  std::map<server_id, repeated_results> repeated_;  ///< For the current link to each member.
  std::optional<server_id> leader_;
  bool leads_ = false;
  std::uint32_t epoch_ = 0;
  std::uint64_t era_ = 0;
  bool retrying_ = false;
  std::uint64_t next_ = 1;
};

}  // namespace troupe::rpc
