// Shopping carts as entities. Three processes each embed one member of an ensemble, and share the
// carts. Usage: carts --id=ID --port=PORT. Each input line "CUSTOMER ITEM" adds an item.
#include <csignal>
#include <cstdint>
#include <iostream>
#include <memory>
#include <string>
#include <syncstream>

#include <caf/all.hpp>
#include <caf/io/middleman.hpp>
#include <troupe/embed/deployment.hpp>
#include <troupe/patterns/entities.hpp>

namespace groups = troupe::groups;
namespace znodes = troupe::znodes;
using namespace std::chrono_literals;
using troupe::client::fault;

namespace {

void print(const std::string& line) { std::osyncstream{std::cout} << line << std::endl; }

// The guard refuses the write once another process owns the cart.
znodes::multi write_of(const groups::entity& cart, const std::string& item) {
  const auto path = "/carts/" + cart.key + "/" + item + "-";
  return {{znodes::guard{cart.path, cart.token},
           znodes::create{.path = path, .sequential = true, .parents = true}}};
}

// Shows the worst time for a pause: after the decision to write. `kill -CONT` ends the pause.
void write_late(caf::blocking_actor* self, const caf::actor& store, const znodes::multi& write) {
  std::raise(SIGSTOP);
  std::string outcome;
  for (int attempt = 0; attempt < 100 && outcome != "accepted" && outcome != "fenced"; ++attempt) {
    self->receive(caf::after(200ms) >> [] { /* the member needs time to find its leader */ });
    self->request(store, caf::infinite, write)
        .receive([&](const znodes::multi_result&) { outcome = "accepted"; },
                 [&](const caf::error& error) { outcome = troupe::to_call_error(error).code; });
  }
  print("late write: " + outcome);
}

// Answers an item with the cart's new size. An error ends the actor, so the next request starts
// another one, which reads the cart again.
caf::behavior cart(caf::event_based_actor* self, const groups::entity& id,
                   const caf::actor& store) {
  const auto size = std::make_shared<std::uint64_t>(0);
  const znodes::children items{.path = "/carts/" + id.key,
                               .freshness = troupe::client::freshness::linearizable()};
  self->request(store, caf::infinite, items)
      .await([=](const znodes::children_result& found) { *size = found.names.size(); },
             [=](const caf::error& error) {
               if (!troupe::to_call_error(error).is(fault::no_node)) self->quit(error);
             });
  return {[=](const std::string& item) {
    auto promise = self->make_response_promise();
    if (item == "pause") {
      self->system().spawn(write_late, store, write_of(id, item));
      return promise;
    }
    self->request(store, caf::infinite, write_of(id, item))
        .then([=](const znodes::multi_result&) mutable { promise.deliver(++*size); },
              [=](const caf::error& error) { self->quit(error); });
    return promise;
  }};
}

void caller(caf::event_based_actor* self, const caf::actor& carts, const std::string& customer,
            const std::string& item) {
  const auto line = customer + " " + item;
  self->request(carts, caf::infinite, customer, item)
      .then(
          [=](std::uint64_t size) { print("added " + line + " as item " + std::to_string(size)); },
          [=](const caf::error& error) {
            print("failed " + line + " " + to_string(troupe::to_call_error(error)));
          });
}

struct options : caf::actor_system_config {
  options() {
    opt_group{custom_options_, "global"}
        .add(id, "id", "this member's id: 1, 2 or 3")
        .add(port, "port", "the port at which the other members reach this one's carts");
  }
  std::uint16_t id = 1, port = 4241;
};

int caf_main(caf::actor_system& system, const options& given) {
  troupe::embed::deployment member{system,
                                   troupe::embed::yaml::file("carts.yaml"),
                                   {.overrides = {"node.id=" + std::to_string(given.id)}}};
  const auto store = troupe::spawn_client(system, member);
  const auto connect = [&system](const std::string& address) {
    const auto colon = address.rfind(':');
    const auto port = static_cast<std::uint16_t>(std::stoi(address.substr(colon + 1)));
    return system.middleman().remote_actor(address.substr(0, colon), port);
  };
  const auto carts = groups::spawn_entities(
      system, member,
      {.group = "carts",
       .partitions = 64,
       .address = "127.0.0.1:" + std::to_string(given.port),
       .connect = connect,
       .session_timeout = 3s},
      [&system, store](const groups::entity& id) { return system.spawn(cart, id, store); });

  const auto published = system.middleman().publish(carts, given.port, "127.0.0.1", true);
  if (!published) std::cerr << "cannot listen at port " << given.port << "; change --port\n";
  for (std::string customer, item; published && std::cin >> customer >> item;)
    system.spawn(caller, carts, customer, item);

  // The carts stop first, so that they finish their writes and move without a timeout.
  caf::scoped_actor self{system};
  for (const auto& actor : {carts, store}) {
    self->send_exit(actor, caf::exit_reason::user_shutdown);
    self->wait_for(actor);
  }
  return member.stop().clean && published ? 0 : 1;
}

}  // namespace

CAF_MAIN(caf::io::middleman)
