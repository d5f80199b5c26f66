// A bank whose accounts are durable entities. An input line is "ACCOUNT [NUMBER PAYEE AMOUNT]".
#include <iostream>
#include <sstream>
#include <syncstream>

#include <caf/all.hpp>
#include <caf/io/middleman.hpp>
#include <troupe/embed/deployment.hpp>
#include <troupe/patterns/entities_tcp.hpp>

namespace groups = troupe::groups;
using std::int64_t, std::string;

struct account : caf::event_based_actor {
  account(caf::actor_config& config, const groups::entity& id) : event_based_actor{config}, id{id} {
    std::istringstream state{id.state};
    for (string entry; state >> entry;)
      state >> ledger[entry];
  }

  caf::behavior make_behavior() override {
    return {[this](int64_t number, const string& payee, int64_t amount) -> caf::result<int64_t> {
              if (number <= ledger["number"]) return commit();  // A repeat changes nothing.
              if (amount < 0 || amount > balance) return make_error(caf::sec::invalid_argument);
              ledger["number"] = number, ledger["to:" + payee] += amount, balance -= amount;
              return commit();
            },
            [this](const string& payer, int64_t total) {  // `total` is all that it has ever paid.
              auto& received = ledger["from:" + payer];
              if (total > received) balance += total - std::exchange(received, total);
              return commit();
            },
            [this](groups::wake) {
              const auto interest = std::min<int64_t>(balance / 100, 10);
              ledger["interest"] += interest, balance += interest;
              return commit(true);
            }};
  }

  // Saves the ledger, and only then answers and pays. `await` holds back all other messages.
  caf::result<int64_t> commit(bool has_woken = false) {
    groups::save change{.state = ""};
    for (const auto& [entry, value] : ledger)
      *change.state += entry + ' ' + std::to_string(value) + '\n';
    if (std::exchange(is_new, false) || has_woken) change.wake_after = std::chrono::seconds{5};
    auto answer = make_response_promise<int64_t>();
    request(id.runtime, caf::infinite, change).await([this, answer]() mutable {
      answer.deliver(balance);
      for (const auto& [entry, total] : ledger)
        if (entry.starts_with("to:") && std::exchange(sent[entry], total) < total)
          request(id.runtime, caf::infinite, entry.substr(3), id.key, total)
              .then([](int64_t) {}, [&known = sent[entry]](const caf::error&) { known = 0; });
    });
    return answer;
  }

  const groups::entity id;
  bool is_new = id.state.empty();
  std::map<string, int64_t> ledger{{"balance", 1000}}, sent;  // A new actor sends all totals again.
  int64_t& balance = ledger["balance"];
};

void teller(caf::event_based_actor* self, const caf::actor& accounts, const string& line) {
  const auto print = [=](auto end) { std::osyncstream{std::cout} << line << end << std::endl; };
  string name, payee;
  int64_t number = 0, amount = 0;
  std::istringstream{line} >> name >> number >> payee >> amount;
  self->request(accounts, caf::infinite, name, number, payee, amount)
      .then([=](int64_t balance) { print(": " + std::to_string(balance)); },
            [=](const caf::error& why) { print(": " + to_string(troupe::to_call_error(why))); });
}

struct options : caf::actor_system_config {
  options() { opt_group{custom_options_, "global"}.add(id, "id", "").add(host, "host", ""); }
  string id = "1", host = "127.0.0.1";
};

void caf_main(caf::actor_system& system, const options& given) {
  const troupe::embed::deployment server{
      system, troupe::embed::yaml::file("bank.yaml"), {.overrides = {"node.id=" + given.id}}};
  const groups::entities_options group{
      .group = "accounts", .network = groups::tcp(system, given.host, 4242), .durable = true};
  const auto accounts = groups::spawn_entities(
      system, server, group, [&](const groups::entity& id) { return system.spawn<account>(id); });
  for (string line; std::getline(std::cin, line);)
    system.spawn(teller, accounts, line);
  caf::anon_send_exit(accounts, caf::exit_reason::user_shutdown);
  caf::scoped_actor { system } -> wait_for(accounts);  // The accounts move before the server stops.
}
CAF_MAIN(caf::io::middleman)
