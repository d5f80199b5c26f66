// A bank whose accounts are durable entities. Each process also embeds one server.
// An input line is "PAYER NUMBER PAYEE AMOUNT" for a transfer, or "ACCOUNT" for its balance.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <iostream>
#include <map>
#include <sstream>
#include <string>
#include <syncstream>

#include <caf/all.hpp>
#include <caf/io/middleman.hpp>
#include <nlohmann/json.hpp>
#include <troupe/embed/deployment.hpp>
#include <troupe/patterns/entities_tcp.hpp>
#include <troupe/patterns/stateful.hpp>

namespace groups = troupe::groups;

// ---------------------------------------------------------------- the state

constexpr std::int64_t opening_balance = 1000;
constexpr std::int64_t max_interest = 10;
constexpr std::int64_t checksum_modulus = 1'000'000'007;
constexpr std::chrono::seconds interest_period{5};

struct ledger {
  bool is_open = false;
  std::int64_t balance = 0;
  std::int64_t interest = 0;       // The part of the balance that is interest.
  std::int64_t last_transfer = 0;  // The number of this account's last transfer.
  // By payer, a checksum of the numbers of the received transfers. An audit can recompute it.
  std::map<std::string, std::int64_t> checksums;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(ledger, is_open, balance, interest, last_transfer,
                                                checksums)

// The bank of release 0.7.0 stored lines such as "balance 930".
ledger decode_lines(const std::string& text) {
  ledger state;
  state.is_open = true;
  std::istringstream lines{text};
  std::string name;
  for (std::int64_t value = 0; lines >> name >> value;) {
    if (name == "balance") state.balance = value;
    if (name == "interest") state.interest = value;
    if (name == "number") state.last_transfer = value;
  }
  return state;
}

ledger decode(const std::string& text) {
  if (text.starts_with("balance ")) return decode_lines(text);
  return nlohmann::json::parse(text).get<ledger>();
}

std::string encode(const ledger& state) { return nlohmann::json(state).dump(); }

// ---------------------------------------------------------------- the messages

// From a customer to the payer's account.
struct transfer {
  std::int64_t number = 0;
  std::string payee;
  std::int64_t amount = 0;
};

// From the payer's account to the payee's.
struct credit {
  std::string payer;
  std::int64_t number = 0;
  std::int64_t amount = 0;
};

// CAF uses these functions to send the messages to other hosts.
template <class Inspector>
auto inspect(Inspector& fields, transfer& message) {
  return fields(caf::meta::type_name("transfer"), message.number, message.payee, message.amount);
}
template <class Inspector>
auto inspect(Inspector& fields, credit& message) {
  return fields(caf::meta::type_name("credit"), message.payer, message.number, message.amount);
}

// ---------------------------------------------------------------- the rules

using account_context = groups::context<ledger>;

void open_if_new(account_context& account) {
  if (account.state.is_open) return;
  account.state.is_open = true;
  account.state.balance = opening_balance;
  account.wake_after(interest_period);
}

std::int64_t get_balance(account_context& account, caf::get_atom /*request*/) {
  open_if_new(account);
  return account.state.balance;
}

caf::expected<std::int64_t> pay(account_context& account, const transfer& order) {
  open_if_new(account);
  auto& state = account.state;
  const bool is_repeat = order.number <= state.last_transfer;
  if (is_repeat) return state.balance;
  if (order.amount < 0 || order.amount > state.balance)
    return caf::make_error(caf::sec::invalid_argument, "the amount must be within the balance");

  state.last_transfer = order.number;
  state.balance -= order.amount;
  account.send(order.payee, credit{account.key, order.number, order.amount});
  return state.balance;
}

// It never refuses, because the payer has already been debited.
void take_credit(account_context& account, const credit& incoming) {
  open_if_new(account);
  account.state.balance += incoming.amount;
  auto& checksum = account.state.checksums[incoming.payer];
  checksum = (checksum * 31 + incoming.number % checksum_modulus) % checksum_modulus;
}

void add_interest(account_context& account, groups::wake /*alarm*/) {
  auto& state = account.state;
  const auto interest = std::min(state.balance / 100, max_interest);
  state.interest += interest;
  state.balance += interest;
  account.wake_after(interest_period);
}

// ---------------------------------------------------------------- the program

struct options : caf::actor_system_config {
  options() {
    add_message_type<transfer>("transfer");
    add_message_type<credit>("credit");
    opt_group{custom_options_, "global"}
        .add(id, "id", "the id of this process's server")
        .add(host, "host", "the name at which the other hosts reach this one")
        .add(tcp.trusted_network, "trusted-network", "only trusted hosts can reach this one");
  }
  std::string id = "1";
  std::string host = "127.0.0.1";
  groups::tcp_settings tcp;
};

void teller(caf::event_based_actor* self, const caf::actor& accounts, const std::string& line) {
  const auto print_balance = [line](std::int64_t balance) {
    std::osyncstream{std::cout} << line << ": " << balance << std::endl;
  };
  const auto print_error = [line](const caf::error& error) {
    const auto text = to_string(troupe::to_call_error(error));
    std::osyncstream{std::cout} << line << ": " << text << std::endl;
  };
  std::string name;
  transfer order;
  std::istringstream{line} >> name >> order.number >> order.payee >> order.amount;
  if (order.payee.empty())
    self->request(accounts, caf::infinite, name, caf::get_atom::value)
        .then(print_balance, print_error);
  else
    self->request(accounts, caf::infinite, name, order).then(print_balance, print_error);
}

void caf_main(caf::actor_system& system, const options& given) {
  const troupe::embed::deployment server{
      system, troupe::embed::yaml::file("bank.yaml"), {.overrides = {"node.id=" + given.id}}};
  const auto rules = groups::stateful<ledger>(system, {encode, decode}, get_balance, pay,
                                              take_credit, add_interest);
  const groups::entities_options group{.group = "accounts",
                                       .network = groups::tcp(system, given.host, 4242, given.tcp)};
  const auto accounts = groups::spawn_entities(system, server, group, rules);

  for (std::string line; std::getline(std::cin, line);)
    system.spawn(teller, accounts, line);

  // This host's accounts move to the other hosts before its server stops.
  const caf::scoped_actor self{system};
  self->send_exit(accounts, caf::exit_reason::user_shutdown);
  self->wait_for(accounts);
}

CAF_MAIN(caf::io::middleman)
