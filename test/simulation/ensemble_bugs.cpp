#include "test/simulation/ensemble_bugs.hpp"

#include <deque>
#include <map>
#include <memory>
#include <utility>

#include <troupe/roles/broadcast.hpp>
#include <troupe/roles/storage.hpp>
#include <troupe/roles/tree.hpp>

#include "actors/broadcast/codec/txn_origin.hpp"
#include "runtime/testing/safety/proxy.hpp"
#include "test/simulation/hasty_storage.hpp"

namespace troupe::test {
namespace {

namespace tree = role::tree;

/// Between two components: changes messages of one direction, which may also be dropped.
template <class Handle>
class filter;
template <class... Ms>
class filter<handle<Ms...>> final : public sdk::pinned_actor {
public:
  template <class M>
  using change = std::function<bool(M&)>;
  using changes = std::tuple<change<Ms>...>;
  filter(caf::actor_config& config, sdk::reactor_unit& home, handle<Ms...> to, changes what)
      : sdk::pinned_actor(config, home, 0, {}), to_(std::move(to)), what_(std::move(what)) {}
  caf::behavior make_behavior() override {
    return caf::behavior{[this](Ms& m) {
      const auto& spoil = std::get<change<Ms>>(what_);
      if (!spoil || spoil(m)) to_.send(std::move(m));
    }...};
  }
  void on_exit() override { to_.reset(); }

private:
  handle<Ms...> to_;
  const changes what_;
};

using log_filter = filter<role::storage::log_client>;
using listener_filter = filter<role::broadcast::listener>;

// ---------------------------------------------------------------- storage

/// A storage whose answers to the log's client are spoilt.
class spoilt_storage : public proxy<spoilt_storage, role::storage::actor> {
public:
  spoilt_storage(caf::actor_config& config, sdk::reactor_unit& home,
                 sdk::component_context& context, caf::strong_actor_ptr inner,
                 log_filter::changes changes)
      : proxy(config, home, context, std::move(inner)), changes_(std::move(changes)) {}
  using proxy::take;
  void take(role::storage::attach_log& m) {
    auto between = sdk::spawn_pinned<log_filter>(home(), m.client, changes_);
    m.client = role::storage::log_client{between};
    keep(std::move(between));
    forward(m);
  }

private:
  const log_filter::changes changes_;
};

/// Says that epochs are written, and writes them with the next transaction.
class forgetful_storage final : public proxy<forgetful_storage, role::storage::actor> {
public:
  using proxy::proxy;
  using proxy::take;
  void take(role::storage::attach_log& m) {
    client_ = m.client;
    // What is really written was said before.
    auto between = sdk::spawn_pinned<log_filter>(
        home(), m.client,
        log_filter::changes{{}, {}, [](role::storage::epochs_written&) { return false; }, {}});
    m.client = role::storage::log_client{between};
    keep(std::move(between));
    forward(m);
  }
  void take(role::storage::write_epochs& m) {
    client_.send(role::storage::epochs_written{m.epochs});
    held_ = m;
  }
  void take(role::storage::append& m) {
    if (held_) forward(*held_);
    held_.reset();
    forward(m);
  }
  void on_exit() override {
    client_.reset();
    proxy::on_exit();
  }

private:
  role::storage::log_client client_;
  std::optional<role::storage::write_epochs> held_;
};

/// What is not known to be committed is handed out as if it were.
bool all_is_committed(role::storage::recovered& m) {
  if (auto* rest = std::get_if<role::storage::recovery::uncommitted>(&m.piece))
    m.piece = role::storage::recovery::committed{std::move(rest->txns)};
  return true;
}

/// A byte of the transaction's data is another one.
void alter(encoded_txn& one) {
  std::string bytes{one.body.view()};
  const auto of_data = bytes.rfind("xx");
  if (of_data == std::string::npos) return;
  bytes[of_data] = 'y';
  one.body = blob{bytes};
}

/// The last record at the log's end has bytes of what a recycled file had there before.
bool stale_end(role::storage::recovered& m) {
  auto* const rest = std::get_if<role::storage::recovery::uncommitted>(&m.piece);
  if (rest && !rest->txns.empty()) alter(rest->txns.back());
  return true;
}

/// A member whose history was damaged and put aside counts at once, because it still knows what it
/// has promised.
bool damaged_one_votes(role::storage::recovered& m) {
  auto* const end = std::get_if<role::storage::recovery::end>(&m.piece);
  if (end && end->epochs.current != 0) {
    end->epochs.member = true;
    end->blank = false;
  }
  return true;
}

// ---------------------------------------------------------------- broadcast

/// A broadcast that drops some of what the sessions say, and tells its listeners something else.
class spoilt_broadcast final : public proxy<spoilt_broadcast, role::broadcast::actor> {
public:
  using announce = std::function<void(role::broadcast::serving_changed&)>;
  spoilt_broadcast(caf::actor_config& config, sdk::reactor_unit& home,
                   sdk::component_context& context, caf::strong_actor_ptr inner, announce announced,
                   bool touches)
      : proxy(config, home, context, std::move(inner)), announced_(std::move(announced)),
        touches_(touches) {}
  using proxy::take;
  void take(role::broadcast::attach& m) {
    if (announced_) {
      auto between = sdk::spawn_pinned<listener_filter>(
          home(), m.listener,
          listener_filter::changes{[this](role::broadcast::serving_changed& said) {
            announced_(said);
            return true;
          }});
      m.listener = role::broadcast::listener{between};
      keep(std::move(between));
    }
    forward(m);
  }
  void take(role::broadcast::touch& m) {
    if (!touches_) m.sessions.clear();
    forward(m);
  }

private:
  const announce announced_;
  const bool touches_;
};

void serves_always(role::broadcast::serving_changed& said) {
  if (said.start == 0 || said.serving) return;
  said.serving = said.writable = true;
  said.mode = role::broadcast::server_mode::follower;
}

void everybody_expires(role::broadcast::serving_changed& said) { said.leading = said.serving; }

void leader_needs_no_proof(role::broadcast::serving_changed& said) {
  if (said.leading) said.valid_until = nullptr;
}

void learner_needs_no_proof(role::broadcast::serving_changed& said) {
  if (!said.leading) said.valid_until = nullptr;
}

/// A broadcast whose inspections mislead the session component.
class misleading_broadcast final : public proxy<misleading_broadcast, role::broadcast::actor> {
public:
  using change = void (*)(role::broadcast::inspection&);
  misleading_broadcast(caf::actor_config& config, sdk::reactor_unit& home,
                       sdk::component_context& context, caf::strong_actor_ptr inner, change spoil)
      : proxy(config, home, context, std::move(inner)), spoil_(spoil) {}
  using proxy::take;
  void take(role::broadcast::inspect& m) {
    askers_.push_back(std::exchange(m.to, self<role::broadcast::asker>()));
    forward(m);
  }
  void on_exit() override {
    askers_.clear();
    proxy::on_exit();
  }

private:
  caf::message_handler more() override {
    return {[this](role::broadcast::inspection& m) {
      spoil_(m);
      askers_.front().send(std::move(m));
      askers_.pop_front();
    }};
  }

  const change spoil_;
  std::deque<role::broadcast::asker> askers_;
};

void heartbeats_known_at_arrival(role::broadcast::inspection& view) {
  for (auto& learner : view.learners)
    learner.ping_age = {};
}

void no_extra_time(role::broadcast::inspection& view) {
  for (auto& host : view.session_hosts)
    host.heard_at = {};
}

void restarts_forget_nothing(role::broadcast::inspection& view) {
  for (auto& host : view.session_hosts)
    host.forgotten_until = {};
}

// ---------------------------------------------------------------- broadcast and tree together

/// Writes of a server that are under way, by lane. Outcomes leave in the order of the requests, so
/// a wrong one can only be slipped in when nothing is before it.
struct under_way {
  std::map<std::pair<std::uint32_t, std::uint32_t>, std::int64_t> by_start_and_lane;
};
using all_under_way = std::map<server_id, under_way>;

/// Answers some requests by itself, as if they had been done.
class inventive_broadcast final : public proxy<inventive_broadcast, role::broadcast::actor> {
public:
  using choice = std::function<bool(const tree::request&)>;
  inventive_broadcast(caf::actor_config& config, sdk::reactor_unit& home,
                      sdk::component_context& context, caf::strong_actor_ptr inner,
                      std::shared_ptr<all_under_way> all, choice invents)
      : proxy(config, home, context, std::move(inner)), all_(std::move(all)),
        mine_((*all_)[context.deployment.server]), tree_(context.wire<tree::actor>("tree")),
        invents_(std::move(invents)) {
    mine_ = {};
  }
  using proxy::take;
  void take(role::broadcast::submit& m) {
    std::erase_if(m.requests, [this](const tree::request& one) {
      if (one.origin == origin{}) return false;
      auto& before = mine_.by_start_and_lane[{one.origin.start, one.origin.lane}];
      // What is invented passes the tree's counting as well.
      if (before++ > 0 || !invents_(one)) return false;
      const auto* sync = std::get_if<sync_op>(&one.op);
      verdict invented{one.origin,
                       one.session,
                       {},
                       {{error_code::ok, sync ? sync->path : "", {}}},
                       kind_of(one.op)};
      tree_.send(tree::deliver{{std::move(invented)}});
      return true;
    });
    forward(m);
  }

private:
  const std::shared_ptr<all_under_way> all_;
  under_way& mine_;
  const tree::actor tree_;
  const choice invents_;
};

class counting_tree final : public proxy<counting_tree, tree::actor> {
public:
  counting_tree(caf::actor_config& config, sdk::reactor_unit& home, sdk::component_context& context,
                caf::strong_actor_ptr inner, std::shared_ptr<all_under_way> all)
      : proxy(config, home, context, std::move(inner)), all_(std::move(all)),
        server_(context.deployment.server) {}
  using proxy::take;
  void take(tree::deliver& m) {
    for (const auto& one : m.committed) {
      const auto* refused = std::get_if<verdict>(&one);
      const auto whose = refused
                             ? refused->origin
                             : troupe::broadcast::codec::origin_of(std::get<encoded_txn>(one).body);
      if (whose.server != server_) continue;
      auto& left = (*all_)[server_].by_start_and_lane[{whose.start, whose.lane}];
      if (left > 0) --left;
    }
    forward(m);
  }

private:
  const std::shared_ptr<all_under_way> all_;
  const server_id server_;
};

// ---------------------------------------------------------------- tree

/// Applies something else than the others, now and then, on one of the servers.
class different_tree final : public proxy<different_tree, tree::actor> {
public:
  different_tree(caf::actor_config& config, sdk::reactor_unit& home,
                 sdk::component_context& context, caf::strong_actor_ptr inner)
      : proxy(config, home, context, std::move(inner)), server_(context.deployment.server) {}
  using proxy::take;
  void take(tree::deliver& m) {
    for (auto& one : m.committed) {
      auto* const txn = std::get_if<encoded_txn>(&one);
      if (txn && server_.value == 2 && ++count_ % 50 == 0) alter(*txn);
    }
    forward(m);
  }

private:
  const server_id server_;
  std::uint64_t count_ = 0;
};

/// Applies, and answers, what the leader has only proposed.
class eager_tree final : public proxy<eager_tree, tree::actor> {
public:
  using proxy::proxy;
  using proxy::take;
  void take(tree::attach_sequencer& m) {
    auto between = sdk::spawn_pinned<filter<tree::sequencer>>(
        home(), m.broadcast,
        filter<tree::sequencer>::changes{[this](tree::prepared& made) {
                                           tree::deliver at_once{made.proposals};
                                           done_ += made.proposals.size();
                                           forward(at_once);
                                           return true;
                                         },
                                         {},
                                         {}});
    m.broadcast = tree::sequencer{between};
    keep(std::move(between));
    forward(m);
  }
  void take(tree::deliver& m) {
    std::erase_if(m.committed, [this](const tree::proposal&) { return done_ > 0 && done_-- > 0; });
    forward(m);
  }

private:
  std::size_t done_ = 0;
};

// ---------------------------------------------------------------- clock

/// A server's ports with a clock whose `uptime` stands still in a suspend, as `now` does.
struct monotonic_only_ports final : sdk::clock {
  explicit monotonic_only_ports(const sdk::ports& real)
      : machine(real.clock), all{*this,     real.entropy, real.timers,  real.workers,
                                 real.disk, real.network, real.kj_timer} {}
  [[nodiscard]] monotonic_time now() const override { return machine.now(); }
  [[nodiscard]] wall_time wall() const override { return machine.wall(); }

  const sdk::clock& machine;
  sdk::ports all;
};

std::vector<planted_bug> uptime_misses_a_suspend() {
  const auto make = [kept = std::make_shared<std::deque<monotonic_only_ports>>()](
                        sdk::component_context& given, const sdk::component_factory& real) {
    auto& ports = kept->emplace_back(given.ports).all;
    sdk::component_context context{given.name,    given.number,     given.options,    ports,
                                   given.unit,    given.supervisor, given.deployment, given.wires,
                                   given.metrics, given.overview};
    return real(context);
  };
  std::vector<planted_bug> parts;
  for (const auto* type :
       {"broadcast.zab", "tree.znode", "session.replicated", "gateway.zookeeper"})
    parts.push_back({"", type, "", make});
  return parts;
}

template <class Proxy, class... Args>
auto behind_member(Args... args) {
  return [args...](sdk::component_context& context, const sdk::component_factory& real) {
    auto inner = real(context).actor;
    return sdk::component_instance{
        sdk::spawn_pinned<Proxy>(context.unit, context, std::move(inner), args...)};
  };
}

template <class Make>
auto only(const char* type, Make make) {
  return [type, make] { return std::vector<planted_bug>{{"", type, "", make}}; };
}

auto inventing(inventive_broadcast::choice invents) {
  return [invents] {
    auto all = std::make_shared<all_under_way>();
    return std::vector<planted_bug>{
        {"", "broadcast.zab", "", behind_member<inventive_broadcast>(all, invents)},
        {"", "tree.znode", "", behind_member<counting_tree>(all)}};
  };
}

bool is_sync(const tree::request& one) { return std::holds_alternative<sync_op>(one.op); }
bool is_some_set(const tree::request& one) {
  return std::holds_alternative<set_data_op>(one.op) && one.origin.sequence % 4 == 0;
}

template <class Make>
ensemble_bug in_the_proof(const char* name, Make make, std::uint64_t first_seed = 1) {
  return {name, {"two clients hold"}, only("broadcast.zab", make), first_seed, true, false, true};
}

}  // namespace

const std::vector<ensemble_bug>& ensemble_bugs() {
  static const std::vector<ensemble_bug> all{
      {"ack_before_sync",
       {"is lost", "two histories", "contradicts", "left out"},
       only("storage.wal", behind_member<hasty_storage>())},
      {"reply_before_commit",
       {"is lost", "are different", "not linearizable"},
       only("tree.znode", behind_member<eager_tree>())},
      {"serves_before_synchronised",
       {"older than what was known"},
       only("broadcast.zab",
            behind_member<spoilt_broadcast>(spoilt_broadcast::announce{serves_always}, true))},
      {"sync_answered_locally",
       {"not linearizable", "older than what somebody"},
       inventing(is_sync)},
      {"lost_write_answered", {"is lost", "not linearizable"}, inventing(is_some_set)},
      {"expiry_by_a_follower",
       {"session expired"},
       only("broadcast.zab",
            behind_member<spoilt_broadcast>(spoilt_broadcast::announce{everybody_expires}, true))},
      {"touches_not_forwarded",
       {"session expired"},
       only("broadcast.zab", behind_member<spoilt_broadcast>(spoilt_broadcast::announce{}, false))},
      {"promise_not_written",
       {"which no quorum has promised"},
       only("storage.wal", behind_member<forgetful_storage>())},
      {"uncommitted_applied",
       {"two histories", "contradicts", "are different", "left out", "stopped by itself"},
       only("storage.wal",
            behind_member<spoilt_storage>(log_filter::changes{all_is_committed, {}, {}, {}}))},
      {"stale_record_accepted",
       {"two histories", "contradicts", "are different", "stopped by itself"},
       only("storage.wal",
            behind_member<spoilt_storage>(log_filter::changes{stale_end, {}, {}, {}}))},
      {"damaged_one_votes",
       {"is lost", "two histories", "contradicts", "left out"},
       only("storage.wal",
            behind_member<spoilt_storage>(log_filter::changes{damaged_one_votes, {}, {}, {}})),
       764},
      {"leader_needs_no_proof",
       {"two clients hold"},
       only("broadcast.zab", behind_member<spoilt_broadcast>(leader_needs_no_proof, true)),
       267,
       true},
      in_the_proof("learner_needs_no_proof",
                   behind_member<spoilt_broadcast>(learner_needs_no_proof, true)),
      in_the_proof("heartbeats_known_at_arrival",
                   behind_member<misleading_broadcast>(heartbeats_known_at_arrival), 152),
      in_the_proof("no_extra_time", behind_member<misleading_broadcast>(no_extra_time)),
      in_the_proof("restarts_forget_nothing",
                   behind_member<misleading_broadcast>(restarts_forget_nothing)),
      {"uptime_misses_a_suspend", {"two clients hold"}, uptime_misses_a_suspend, 124, true, true},
      {"different_tree",
       {"are different", "data changed", "nobody wrote"},
       only("tree.znode", behind_member<different_tree>())}};
  return all;
}

}  // namespace troupe::test
