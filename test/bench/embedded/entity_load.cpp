// Compares entities with plain CAF actors. Two actor systems in this process talk over loopback.
// Prints the rate of plain requests, that of requests to entities, and the extra bytes per entity.
// The mode `durable` prints the rates of guarded writes, of hand-written saves and of `stateful`,
// and the milliseconds of a handover with few and with many stored entities.
// The mode `transfers` prints the rates of plain saves and of transfers between 64 accounts.
#include <malloc.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <iostream>
#include <map>
#include <memory>
#include <mutex>
#include <semaphore>
#include <stdexcept>
#include <string>
#include <vector>

#include <caf/all.hpp>
#include <caf/io/middleman.hpp>

#include <troupe/adapter/actors.hpp>
#include <troupe/embed/deployment.hpp>
#include <troupe/patterns/entities.hpp>
#include <troupe/patterns/stateful.hpp>

namespace {

namespace groups = troupe::groups;

constexpr const char* server_yaml = R"(
troupe: 1
node: { id: 1, data_dir: unused }
plugins: [ group ]
components:
  log: { type: storage.memory }
  tree: { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions: { type: session.replicated }
  local: { type: gateway.local }
  native: { type: gateway.rpc, accept_connections: false }
  groups: { type: recipe.group, mount: /troupe/groups }
)";

using typed_echo = caf::typed_actor<caf::replies_to<std::uint64_t>::with<std::uint64_t>>;

caf::behavior echo() {
  return {[](std::uint64_t number) { return number; },
          [](const std::string&, std::uint64_t number) { return number; }};
}

struct load {
  std::function<caf::actor(std::uint64_t)> target;
  std::uint64_t keys = 1, unsent = 0;
  std::string error = {};
};

void send_next(caf::event_based_actor* self, load* work) {
  if (work->unsent == 0) return;
  const auto number = --work->unsent % work->keys;
  self->request(work->target(number), caf::infinite, "customer-" + std::to_string(number), number)
      .then([=](std::uint64_t) { send_next(self, work); },
            [=](const caf::error& error) { work->error = troupe::to_call_error(error).message; });
}

/// Returns the requests per second.
double run(caf::actor_system& system, load work, std::uint64_t in_flight) {
  const auto requests = static_cast<double>(work.unsent);
  const auto start = std::chrono::steady_clock::now();
  caf::scoped_actor {
    system
  } -> wait_for(system.spawn([&](caf::event_based_actor* self) {
    for (std::uint64_t i = 0; i < in_flight; ++i)
      send_next(self, &work);
  }));
  if (!work.error.empty()) throw std::runtime_error{work.error};
  return requests / std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count();
}

auto always(const caf::actor& target) {
  return [target](std::uint64_t) { return target; };
}

double heap_bytes() {
  const auto heap = ::mallinfo2();
  return static_cast<double>(heap.uordblks + heap.hblkhd);
}

struct node_config : caf::actor_system_config {
  node_config() {
    load<caf::io::middleman>();
    troupe::adapter::set_idle_scheduler(*this);
  }
};

/// Ends an actor with its scope.
struct scoped_exit {
  caf::actor actor;
  ~scoped_exit() {
    caf::anon_send_exit(actor, caf::exit_reason::user_shutdown);
    caf::scoped_actor { actor.home_system() } -> wait_for(actor);
  }
};

double extra_bytes(caf::actor_system& system, const caf::actor& member, std::uint64_t count) {
  std::vector<caf::actor> plain(count);
  const auto empty = heap_bytes();
  run(system, {[&](std::uint64_t i) { return plain[i] = system.spawn(echo); }, count, count}, 64);
  const auto with_plain = heap_bytes();
  run(system, {always(member), count, count}, 64);
  return (heap_bytes() - with_plain - (with_plain - empty)) / static_cast<double>(count);
}

troupe::embed::deployment start_server(caf::actor_system& system, const std::string& folder) {
  return {system,
          troupe::embed::yaml::text(server_yaml),
          {.overrides = {"node.data_dir=" + folder}, .plugin_path = {TROUPE_PLUGINS}}};
}

double median(std::vector<double> values) {
  std::ranges::sort(values);
  return values.at(values.size() / 2);
}

void measure(const std::string& folder, std::uint64_t in_flight, std::uint64_t requests,
             std::uint64_t entities) {
  node_config owner_config, caller_config;
  caf::actor_system owner{owner_config}, caller{caller_config};
  const auto server = start_server(owner, folder);
  if (const auto failure = server.wait_ready()) throw std::runtime_error{failure->message};
  const auto proxy_of = [&](const caf::actor& actor) {
    const auto port = owner.middleman().publish(actor, 0, "127.0.0.1");
    const auto proxy = caller.middleman().remote_actor("127.0.0.1", port ? *port : 0);
    if (!proxy) throw std::runtime_error{"cannot connect over loopback"};
    return *proxy;
  };
  // The first member keeps the only partition, and the second one cannot spawn an entity.
  groups::entities_options options{.group = "bench", .partitions = 1, .address = "a"};
  options.connect = [](const std::string&) { return caf::actor{}; };
  const scoped_exit first{
      groups::spawn_entities(owner, server, options, [&](const groups::entity&) {
        return caf::actor_cast<typed_echo>(owner.spawn(echo));
      })};
  run(owner, {always(first.actor), 1, 1}, 1);
  options.address = "b";
  options.connect = [proxy = proxy_of(first.actor)](const std::string&) { return proxy; };
  const scoped_exit second{groups::spawn_entities(
      caller, server, options, [](const groups::entity&) { return caf::actor{}; })};
  const scoped_exit plain{owner.spawn(echo)};
  const auto plain_proxy = proxy_of(plain.actor);

  std::vector<double> plain_rates, entity_rates;
  for (int round = 0; round < 5; ++round) {
    plain_rates.push_back(run(caller, {always(plain_proxy), 100, requests}, in_flight));
    entity_rates.push_back(run(caller, {always(second.actor), 100, requests}, in_flight));
  }
  std::cout << median(plain_rates) << ' ' << median(entity_rates) << ' '
            << extra_bytes(owner, first.actor, entities) << std::endl;
}

constexpr std::uint64_t savers = 64;

/// Answers each request after `store` has answered the request that `change` makes from its number.
template <class Answer, class Change>
caf::actor spawn_writer(caf::actor_system& system, const caf::actor& store, Change change) {
  return system.spawn([=](caf::event_based_actor* self) {
    return caf::behavior{[=](std::uint64_t number) {
      auto promise = self->make_response_promise();
      const auto done = [=]() mutable { promise.deliver(number); };
      const auto failed = [=](const caf::error& error) mutable { promise.deliver(error); };
      auto sent = self->request(store, caf::infinite, change(number));
      if constexpr (std::is_void_v<Answer>)
        sent.then(done, failed);
      else
        sent.then([done = done](const Answer&) mutable { done(); }, failed);
      return promise;
    }};
  });
}

/// The members of one group in one actor system.
class local_group {
public:
  local_group(caf::actor_system& system, troupe::endpoint servers, std::string name)
      : system_(system), servers_(std::move(servers)), name_(std::move(name)) {}

  /// `entities` is a function that spawns an entity, or the result of `groups::stateful`.
  template <class Entities>
  caf::actor add_member(Entities entities) {
    const std::lock_guard guard{mutex_};
    const auto address = std::to_string(members_.size());
    const auto connect = [this](const std::string& target) {
      const std::lock_guard inner{mutex_};
      return members_.at(target);
    };
    return members_[address] = groups::spawn_entities(
               system_, servers_,
               {.group = name_, .address = address, .connect = connect, .durable = true},
               std::move(entities));
  }

  /// Its entities save each number. With `sets_alarms`, every tenth one also gets an alarm.
  caf::actor add_saving_member(bool sets_alarms) {
    return add_member([this, sets_alarms](const groups::entity& id) {
      return spawn_writer<void>(system_, id.runtime, [sets_alarms](std::uint64_t number) {
        groups::save change{.state = std::to_string(number)};
        if (sets_alarms && number % 10 == 0) change.wake_after = std::chrono::hours{1};
        return change;
      });
    });
  }

private:
  caf::actor_system& system_;
  const troupe::endpoint servers_;
  const std::string name_;
  std::mutex mutex_;
  std::map<std::string, caf::actor> members_;
};

/// Its entities count their requests, so each request needs a save.
groups::entity_rules counting_rules(caf::actor_system& system) {
  return groups::stateful<std::uint64_t>(
      system,
      {[](std::uint64_t count) { return std::to_string(count); },
       [](const std::string& text) { return std::stoull(text); }},
      [](groups::context<std::uint64_t>& counter, std::uint64_t number) {
        ++counter.state;
        return number;
      });
}

/// All kinds of entities get the same requests, and differ only in how they write.
void print_write_rates(caf::actor_system& system, const troupe::endpoint& servers,
                       std::uint64_t requests) {
  namespace znodes = troupe::znodes;
  const caf::scoped_actor self{system};
  const auto session = troupe::spawn_session(self.ptr(), servers);
  for (std::uint64_t i = 0; i < savers; ++i)
    self->request(session, caf::infinite, znodes::create{"/customer-" + std::to_string(i)})
        .receive([](const troupe::result_for<znodes::create>&) {},
                 [](const caf::error&) { throw std::runtime_error{"cannot create a znode"}; });
  local_group plain_group{system, servers, "plain"}, saving_group{system, servers, "saving"};
  const scoped_exit plain{plain_group.add_member([&](const groups::entity& id) {
    return spawn_writer<troupe::result_for<znodes::multi>>(system, session, [id](auto number) {
      return znodes::multi{
          {znodes::guard{id.path, id.token}, znodes::set{"/" + id.key, std::to_string(number)}}};
    });
  })};
  const scoped_exit saving{saving_group.add_saving_member(false)};
  local_group stateful_group{system, servers, "stateful"};
  const scoped_exit stateful{stateful_group.add_member(counting_rules(system))};
  std::vector<double> plain_rates, save_rates, stateful_rates;
  for (int round = 0; round < 5; ++round) {
    plain_rates.push_back(run(system, {always(plain.actor), savers, requests}, savers));
    save_rates.push_back(run(system, {always(saving.actor), savers, requests}, savers));
    stateful_rates.push_back(run(system, {always(stateful.actor), savers, requests}, savers));
  }
  std::cout << median(plain_rates) << ' ' << median(save_rates) << ' ' << median(stateful_rates)
            << ' ';
}

/// Returns the milliseconds from a member's stop until its successor has served 100 stored keys.
double handover_time(caf::actor_system& system, const troupe::endpoint& servers,
                     std::uint64_t states) {
  local_group group{system, servers, "stored-" + std::to_string(states)};
  {
    const scoped_exit filler{group.add_saving_member(true)};
    run(system, {always(filler.actor), states, states}, savers);
  }
  const auto add_member = [&] {
    return std::make_unique<scoped_exit>(
        group.add_member([&](const groups::entity&) { return system.spawn(echo); }));
  };
  const auto ask_all = [&](const scoped_exit& member) {
    run(system, {always(member.actor), 100, 100}, 100);
  };
  std::vector<double> times;
  for (auto owner = add_member(); times.size() < 15;) {
    auto successor = add_member();
    ask_all(*successor);
    const auto start = std::chrono::steady_clock::now();
    owner = std::move(successor);
    ask_all(*owner);
    const std::chrono::duration<double, std::milli> time = std::chrono::steady_clock::now() - start;
    times.push_back(time.count());
  }
  return median(times);
}

void measure_durable(const std::string& folder, std::uint64_t requests, std::uint64_t states) {
  node_config config;
  caf::actor_system system{config};
  const auto server = start_server(system, folder);
  if (const auto failure = server.wait_ready()) throw std::runtime_error{failure->message};
  print_write_rates(system, server, requests);
  std::cout << handover_time(system, server, 100) << ' ';
  std::cout << handover_time(system, server, states) << std::endl;
}

struct credit_count {
  std::atomic<std::uint64_t> missing = 0;
  std::binary_semaphore complete{0};
};

/// Each request is a debit, and sends a credit to the next account.
groups::entity_rules transfer_rules(caf::actor_system& system,
                                    const std::shared_ptr<credit_count>& credits) {
  return groups::stateful<std::int64_t>(
      system,
      {[](std::int64_t balance) { return std::to_string(balance); },
       [](const std::string& text) { return std::stoll(text); }},
      [](groups::context<std::int64_t>& payer, std::uint64_t number) {
        --payer.state;
        payer.send("customer-" + std::to_string((number + 1) % savers), std::int32_t{1});
        return number;
      },
      [credits](groups::context<std::int64_t>& payee, std::int32_t amount) {
        payee.state += amount;
        payee.after_save([credits] {
          if (--credits->missing == 0) credits->complete.release();
        });
      });
}

/// A round of transfers ends when its last credit is saved.
void measure_transfers(const std::string& folder, std::uint64_t requests) {
  node_config config;
  caf::actor_system system{config};
  const auto server = start_server(system, folder);
  if (const auto failure = server.wait_ready()) throw std::runtime_error{failure->message};
  const auto credits = std::make_shared<credit_count>();
  local_group counter_group{system, server, "counters"}, account_group{system, server, "accounts"};
  const scoped_exit counters{counter_group.add_member(counting_rules(system))};
  const scoped_exit accounts{account_group.add_member(transfer_rules(system, credits))};
  std::vector<double> save_rates, transfer_rates;
  for (int round = 0; round < 5; ++round) {
    save_rates.push_back(run(system, {always(counters.actor), savers, requests}, savers));
    credits->missing = requests;
    const auto start = std::chrono::steady_clock::now();
    run(system, {always(accounts.actor), savers, requests}, savers);
    if (!credits->complete.try_acquire_for(std::chrono::minutes{1}))
      throw std::runtime_error{"a credit has not arrived"};
    const std::chrono::duration<double> time = std::chrono::steady_clock::now() - start;
    transfer_rates.push_back(static_cast<double>(requests) / time.count());
  }
  std::cout << median(save_rates) << ' ' << median(transfer_rates) << std::endl;
}

}  // namespace

int main(int argc, char** argv) {
  try {
    if (argc != 5)
      throw std::invalid_argument{
          "usage: entity_bench FOLDER IN_FLIGHT|durable|transfers REQUESTS ENTITIES"};
    if (std::string{argv[2]} == "durable")
      measure_durable(argv[1], std::stoull(argv[3]), std::stoull(argv[4]));
    else if (std::string{argv[2]} == "transfers")
      measure_transfers(argv[1], std::stoull(argv[3]));
    else
      measure(argv[1], std::stoull(argv[2]), std::stoull(argv[3]), std::stoull(argv[4]));
    return 0;
  } catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
  }
}
