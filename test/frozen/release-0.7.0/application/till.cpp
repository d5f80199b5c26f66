// Written for release 0.7.0. A program defines a job with a backlog, and its runs pay into a
// durable entity over TCP. Usage: echo HOST:PORT | till
//
// The options are initialised by position, so that a reordered member is noticed.
#include <atomic>
#include <chrono>
#include <cstdint>
#include <iostream>
#include <memory>
#include <string>

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/exec_main.hpp>
#include <caf/io/middleman.hpp>
#include <caf/scoped_actor.hpp>
#include <troupe/client/jobs.hpp>
#include <troupe/patterns/entities_tcp.hpp>
#include <troupe/patterns/task_pool.hpp>

namespace groups = troupe::groups;
namespace tasks = troupe::tasks;
using namespace std::chrono_literals;

// The state has one letter for each event. A new actor of the key continues it.
caf::behavior account(caf::event_based_actor* self, const groups::entity& id,
                      const caf::actor& observer) {
  const auto state = std::make_shared<std::string>(id.state);
  return {[=](const std::string& letter) {
            auto answer = self->make_response_promise<std::string>();
            groups::save change{* state += letter};
            if (letter == "!") change.wake_after = 1ms;
            self->request(id.runtime, caf::infinite, change).await([=]() mutable {
              answer.deliver(*state);
            });
            return answer;
          },
          [=](groups::wake) {
            auto answer = self->make_response_promise<std::string>();
            self->request(id.runtime, caf::infinite, groups::save{* state += "w", {}, true})
                .await([=]() mutable {
                  answer.deliver(*state);
                  self->send(id.runtime, groups::passivate{});
                  caf::anon_send(observer, "woken: " + *state);
                });
            return answer;
          }};
}

std::atomic<bool> has_deferred = false;

caf::behavior clerk(caf::event_based_actor* self, const caf::actor& accounts) {
  return {[=](const tasks::work& payment) {
    auto answer = self->make_response_promise();
    payment.progress("paying");
    if (payment.key == "last" && !has_deferred.exchange(true)) {
      answer.deliver(tasks::retry_later(1ms, "the till is closed"));
      return answer;
    }
    const bool has_context = payment.context.assignment == "pay." + payment.run + ".main" &&
                             !payment.context.stop.stop_requested();
    const auto prefix = payment.key + " of " + payment.tenant + (has_context ? ": " : "? ");
    self->request(accounts, caf::infinite, std::string{"ann"}, payment.parameters)
        .then([=](const std::string& state) mutable {
          answer.deliver(tasks::work_result{prefix + state, {}, "", true, {}});
        });
    return answer;
  }};
}

void stop(caf::scoped_actor& self, const caf::actor& actor) {
  self->send_exit(actor, caf::exit_reason::user_shutdown);
  self->wait_for(actor);
}

int caf_main(caf::actor_system& system) {
  std::string server;
  std::cin >> server;
  tasks::job_client client{{{server}}};
  const auto job = client.job("pay").define({10min, 1, 1, 2});
  if (!job) return 1;
  const auto start = [&](const std::string& letter, const std::string& key) {
    return job->start({letter, key, {}, false, true, "acme", 0ms, {}, 50s});
  };
  for (const auto& [letter, key] : {std::pair{"a", "bill: 1"},
                                    {"b", "bill: 1"},
                                    {"c", "bill: 2"},
                                    {"d", "last"},
                                    {"e", "too many"}}) {
    const auto run = start(letter, key);
    if (!run && !tasks::is_job_full(run.error())) return 1;
    std::cout << key << ": " << (!run ? "full" : run->is_new() ? "new" : "old") << std::endl;
  }
  const auto status = job->run("last").status();
  if (!status) return 1;
  const auto& [state, waiting, progress] = *status;
  if (state != tasks::state::active || waiting.empty() || !progress.empty()) return 1;

  caf::scoped_actor self{system};
  const auto options = [](std::shared_ptr<groups::network> network) {
    return groups::entities_options{"accounts", 4,   "", {},      2min, 50s, 100,
                                    {},         10s, "", network, true, 8};
  };
  const auto spawn_host = [&, observer = caf::actor_cast<caf::actor>(self)] {
    return groups::spawn_entities(system, {server}, options(groups::tcp(system, "127.0.0.1", 0)),
                                  [&system, observer](const groups::entity& id) {
                                    return system.spawn(account, id, observer);
                                  });
  };
  auto host = spawn_host();
  const auto pool = tasks::spawn_pool(system, {server}, {.worker = "till", .jobs = {"pay"}},
                                      [&system, host] { return system.spawn(clerk, host); });
  for (const auto* key : {"bill: 1", "bill: 2", "last"}) {
    const auto result = job->run(key).result({"", 50s, tasks::task_context{}});
    if (!result || tasks::run_handle::is_cut(*result)) return 1;
    std::cout << *result << std::endl;
  }
  stop(self, pool);

  const auto print = [](const std::string& line) { std::cout << line << std::endl; };
  const auto append = [&](const caf::actor& accounts, const std::string& letter) {
    self->request(accounts, caf::infinite, std::string{"ann"}, letter)
        .receive(print, [&](const caf::error& error) { print(troupe::to_call_error(error).code); });
  };
  append(host, "!");
  self->receive(print);
  stop(self, host);
  host = spawn_host();
  append(host, "e");
  const auto caller = groups::spawn_entity_client(system, {server}, options(groups::tcp(system)));
  append(caller, "f");
  stop(self, caller);
  stop(self, host);
  client.close();
  return 0;
}
CAF_MAIN(caf::io::middleman)
