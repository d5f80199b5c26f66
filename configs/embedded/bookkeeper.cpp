// A cluster singleton. Three processes each embed one member of an ensemble, and one of them runs
// the bookkeeper. Usage: bookkeeper ID, where ID is 1, 2 or 3.
#include <signal.h>
#include <unistd.h>

#include <iostream>
#include <string>
#include <syncstream>

#include <caf/all.hpp>
#include <troupe/adapter/actors.hpp>
#include <troupe/embed/deployment.hpp>
#include <troupe/patterns/singleton.hpp>

namespace embed = troupe::embed;
namespace locks = troupe::locks;
namespace znodes = troupe::znodes;
using namespace std::chrono_literals;

struct write_entry {};
TROUPE_SESSION_MESSAGE(write_entry);

namespace {

// Writes entries to two stores. Each write carries the token, because a process that was paused may
// write before it learns that its term is over.
caf::behavior bookkeeper(caf::event_based_actor* self, const locks::term& term) {
  const auto token = std::to_string(term.token);
  self->attach_functor([token](const caf::error&) {
    std::osyncstream{std::cout} << "stopped " << token << std::endl;
  });
  self->send(self, write_entry{});
  return {[=](write_entry) {
    // Stands for an external store, which refuses a token below the largest one that it has seen.
    std::osyncstream{std::cout} << "entry " << token << std::endl;

    // In the tree, a guard does that check. Its error, like any other, ends this actor.
    const znodes::multi entry{
        {znodes::guard{term.path, term.token},
         znodes::create{.path = "/ledger/" + token + "-", .sequential = true, .parents = true}}};
    self->request(term.session, caf::infinite, entry).then([self](const znodes::multi_result&) {
      troupe::adapter::send_after(*self, 200ms, write_entry{});
    });
  }};
}

int run(caf::actor_system& system, const std::string& id, const sigset_t& end_signals) {
  embed::settings settings;
  settings.overrides = {"node.id=" + id};
  settings.on_ended = [](const embed::outcome&) { ::kill(::getpid(), SIGTERM); };
  embed::deployment member{system, embed::yaml::file("bookkeeper.yaml"), settings};
  const auto singleton = locks::spawn_singleton(
      system, member,
      {.path = "/troupe/locks/bookkeeper", .data = "member " + id, .session_timeout = 2s},
      [&system](const locks::term& term) { return system.spawn(bookkeeper, term); });

  int received = 0;
  ::sigwait(&end_signals, &received);
  // The singleton stops before the member, so the next candidate need not wait for a timeout.
  caf::scoped_actor self{system};
  self->send_exit(singleton, caf::exit_reason::user_shutdown);
  self->wait_for(singleton);
  return member.stop().clean ? 0 : 1;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 2) {
    std::cerr << "usage: bookkeeper ID\n";
    return 2;
  }
  sigset_t end_signals;
  ::sigemptyset(&end_signals);
  ::sigaddset(&end_signals, SIGINT);
  ::sigaddset(&end_signals, SIGTERM);
  ::pthread_sigmask(SIG_BLOCK, &end_signals, nullptr);  // Threads that start later inherit this.

  caf::actor_system_config config;
  caf::actor_system system{config};
  try {
    return run(system, argv[1], end_signals);
  } catch (const embed::invalid_deployment& errors) {
    std::cerr << errors.what();
    return 2;
  }
}
