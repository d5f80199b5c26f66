#include "work.hpp"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <fstream>
#include <future>
#include <list>
#include <mutex>
#include <optional>
#include <sstream>
#include <stdexcept>
#include <string>
#include <utility>

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/send.hpp>
#include <nlohmann/json.hpp>

#include <troupe/patterns/singleton.hpp>
#include <troupe/patterns/task_pool.hpp>

namespace driver {
namespace {

namespace tasks = troupe::tasks;
using nlohmann::json;

/// One attempt that waits for its `finish`.
struct handler {
  tasks::work work;
  std::string data;
  caf::actor actor;
  std::promise<tasks::work_result> finishing = {};
  std::future<tasks::work_result> finished = finishing.get_future();
};

/// The process ends with `_Exit`, while handlers may still block.
caf::actor_system& actors() {
  static auto* const config = new caf::actor_system_config;
  static auto* const system = new caf::actor_system{*config};
  return *system;
}

std::int64_t read_load(const std::string& path) {
  std::int64_t load = 0;
  if (!(std::ifstream{path} >> load)) throw std::runtime_error{path + " has no number"};
  return load;
}

}  // namespace

struct work_command::state {
  emit_function emit;
  const troupe::blocking_client* client = nullptr;
  std::string effects;
  caf::actor pool;
  std::mutex mutex;
  std::list<std::shared_ptr<handler>> waiting;  ///< The newest is first.

  void add(const std::shared_ptr<handler>& one, const std::string& data) {
    const std::lock_guard lock{mutex};
    one->data = data;
    waiting.push_front(one);
  }

  void remove(const std::shared_ptr<handler>& one) {
    const std::lock_guard lock{mutex};
    waiting.remove(one);
  }

  /// Blocks until the handler's `finish`.
  tasks::work_result result_of(handler& one) const {
    auto result = one.finished.get();
    if (!effects.empty() && result.error_class.empty())
      std::ofstream{effects, std::ios::app} << one.data + "\n";
    if (one.work.task == "list") result.items = {result.output};
    return result;
  }
};

namespace {

bool is_stubborn(const tasks::work& work) { return work.task == "stubborn" && work.attempt == 1; }

/// Blocks for the result of the run that `data` names as "await JOB KEY".
tasks::work_result awaited_result(work_command::state& shared, const tasks::work& work,
                                  const std::string& data) {
  std::string verb, job, key;
  std::istringstream{data} >> verb >> job >> key;
  const auto result =
      tasks::job_handle{*shared.client, job}.run(key).result({.caller = work.context});
  if (result) return {*result};
  if (result.error().is(tasks::run_error::task_cancelled))
    shared.emit("cancelled", {{"data", data}});
  return {.output = result.error().message, .error_class = result.error().code};
}

/// Answers through a promise, except for a deaf task, which blocks the actor's thread.
caf::behavior task_actor(caf::event_based_actor* self,
                         const std::shared_ptr<work_command::state>& shared) {
  struct attempt {
    std::shared_ptr<handler> waiting;
    caf::response_promise promise;
  };
  const auto current = std::make_shared<attempt>();
  const auto answer = [=] {
    current->promise.deliver(shared->result_of(*std::exchange(current->waiting, nullptr)));
  };
  self->set_exit_handler([=](const caf::exit_msg& message) {
    if (current->waiting && is_stubborn(current->waiting->work)) {
      shared->add(current->waiting, "old");
      shared->emit("ignoring", {{"data", "old"}});
      answer();
    } else if (current->waiting) {
      shared->remove(current->waiting);
      shared->emit("cancelled", {{"data", current->waiting->data}});
    }
    self->quit(message.reason);
  });
  return {[=](const tasks::work& work) {
            const auto data = work.payload.empty() ? work.parameters : work.payload;
            current->promise = self->make_response_promise();
            current->waiting =
                std::make_shared<handler>(handler{work, data, caf::actor_cast<caf::actor>(self)});
            auto promise = current->promise;
            if (is_stubborn(work)) return promise;
            shared->add(current->waiting, data);
            shared->emit("task", {{"data", data},
                                  {"attempt", work.attempt},
                                  {"env", work.env},
                                  {"secrets", work.secrets},
                                  {"fire_time", work.fire_time},
                                  {"date", work.date},
                                  {"key", work.key},
                                  {"tenant", work.tenant}});
            if (data.starts_with("await ")) {
              shared->remove(std::exchange(current->waiting, nullptr));
              promise.deliver(awaited_result(*shared, work, data));
            }
            if (data.starts_with("deaf") && work.attempt == 1) answer();
            return promise;
          },
          // A `finish` has arrived, possibly for a deaf task that has returned.
          [=](bool) {
            if (!current->waiting) return;
            if (current->waiting->finished.wait_for(std::chrono::seconds{0}) ==
                std::future_status::ready)
              answer();
          }};
}

}  // namespace

work_command::work_command(const troupe::client::settings& servers,
                           const troupe::blocking_client& client, const json& fields,
                           emit_function emit)
    : state_(std::make_shared<state>()) {
  state_->emit = std::move(emit);
  state_->client = &client;
  state_->effects = fields.value("effects", "");
  tasks::pool_options options{.worker = "team-" + std::to_string(::getpid()) + "-" +
                                        fields.at("id").get<std::string>(),
                              .size = fields.value("concurrency", 1U),
                              .resources = {{"vans", 3}},
                              .secrets_dir = fields.value("secrets_dir", "")};
  options.jobs = {fields.value("job", "*")};
  if (!fields.contains("job")) options.labels = {fields.at("label").get<std::string>()};
  if (const std::string path = fields.value("load_file", ""); !path.empty())
    options.load_function = [path] { return read_load(path); };
  state_->pool = tasks::spawn_pool(actors(), servers, options, [shared = state_] {
    return actors().spawn<caf::detached>(
        [shared](caf::event_based_actor* self) { return task_actor(self, shared); });
  });
  state_->pool->attach_functor([shared = state_](const caf::error& reason) {
    if (reason == caf::exit_reason::user_shutdown) return shared->emit("done", json::object());
    const auto error = troupe::to_call_error(reason);
    shared->emit("error", {{"code", error.code}, {"message", error.message}});
  });
}

void work_command::control(const json& fields) {
  const auto op = fields.at("op").get<std::string>();
  if (op == "stop") return caf::anon_send_exit(state_->pool, caf::exit_reason::user_shutdown);
  const std::string data = fields.at("data"), message = fields.value("message", "");
  const std::lock_guard lock{state_->mutex};
  const auto found = std::ranges::find_if(
      state_->waiting, [&](const auto& one) { return message.empty() || one->data == message; });
  if (found == state_->waiting.end()) return;
  if (op == "log") return (*found)->work.log(data);
  if (op == "progress") return (*found)->work.progress(data);
  const auto one = std::move(*found);
  tasks::work_result result{.error_class = fields.value("fail", false) ? "failure" : "",
                            .retry = !fields.value("permanent", false)};
  if (fields.contains("retry_after_ms"))
    result = tasks::retry_later(troupe::milliseconds{fields.at("retry_after_ms").get<int>()});
  const auto size = data.size() * fields.value("repeat", 1U);
  for (result.output = data; result.output.size() < size;)
    result.output += result.output;
  result.output.resize(size);
  state_->waiting.erase(found);
  one->finishing.set_value(std::move(result));
  caf::anon_send(one->actor, true);
}

void start_singleton(const troupe::client::settings& servers, const json& fields,
                     emit_function emit) {
  static auto* const candidates = new std::list<caf::actor>;
  const auto lead = [emit = std::move(emit)](const troupe::locks::term& term) {
    emit("held", {{"token", std::to_string(term.token)}});
    return actors().spawn([] { return caf::behavior{[](int) {}}; });
  };
  candidates->push_back(troupe::locks::spawn_singleton(
      actors(), servers, {.path = fields.at("path").get<std::string>()}, lead));
}

}  // namespace driver
