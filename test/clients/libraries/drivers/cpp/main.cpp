// The driver of the C++ client. It has only the commands that README.md lists for it.
#include <cstdint>
#include <cstdlib>
#include <future>
#include <iostream>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include <troupe/client/blocking_client.hpp>
#include <troupe/client/blocking_session.hpp>
#include <troupe/client/jobs.hpp>
#include <troupe/client/lock.hpp>
#include <troupe/recipes/group.hpp>
#include <troupe/recipes/lock.hpp>
#include <troupe/recipes/queue.hpp>
#include <troupe/recipes/sync.hpp>

#include "work.hpp"

namespace {

namespace native = troupe::client;
using nlohmann::json;
using troupe::milliseconds;

/// Is thrown to end a command with the event `error`.
struct command_error {
  std::string code;
  std::string message;
  bool is_full = false;
  std::vector<std::string> started = {}, in_doubt = {};
};

std::vector<std::string> keys_of(const std::vector<troupe::tasks::run_handle>& runs) {
  std::vector<std::string> keys;
  keys.reserve(runs.size());
  for (const auto& run : runs)
    keys.push_back(run.key());
  return keys;
}

template <class T>
T value_of(troupe::call_result<T> result) {
  if (result) return *std::move(result);
  const auto& error = result.error();
  throw command_error{error.code, error.message, troupe::tasks::is_job_full(error)};
}

native::settings settings_of(const json& fields) {
  native::settings settings{.servers = fields.at("servers").get<std::vector<std::string>>(),
                            .session_timeout =
                                milliseconds{fields.at("session_timeout_ms").get<int>()},
                            .accepts_shorter_timeout = true};
  if (const std::string token = fields.value("token", ""); !token.empty())
    settings.credentials.push_back({"token", token});
  return settings;
}

/// The process's only client.
struct connection {
  explicit connection(const json& fields) : client(settings_of(fields)) {
    if (!fields.value("leases", false)) return;
    client.session().call([this](native::session& session) {
      leases = std::make_unique<native::locks>(session, "/troupe/locks");
    });
  }

  template <class Request>
  auto call(const Request& request) {
    return value_of(client.call(request));
  }

  troupe::blocking_client client;
  std::unique_ptr<native::locks> leases;  ///< Null: locks are taken with the request structs.
};

class command {
public:
  explicit command(json fields) : fields_(std::move(fields)) {}

  void emit(const char* event, json line = json::object()) const {
    static std::mutex mutex;
    line["id"] = text("id");
    line["event"] = event;
    const std::lock_guard lock{mutex};
    std::cout << line.dump() << std::endl;
  }

  void run(connection& server) {
    try {
      emit("done", {{"result", fields_.contains("job") ? use_job(server) : json(execute(server))}});
    } catch (const command_error& error) {
      emit("error", {{"code", error.code},
                     {"message", error.message},
                     {"full", error.is_full},
                     {"started", error.started},
                     {"in_doubt", error.in_doubt}});
    }
  }

  void stop(connection& server) {
    server.client.session().call([this](native::session&) {
      is_cancelled_ = true;
      if (cancel_.get() != nullptr) cancel_->fulfill(native::acquired{cancelled(), {}});
    });
    stopping_.set_value();
  }

private:
  static native::lock_problem cancelled() { return {native::lock_fault::cancelled, "stop"}; }
  static void require(const native::lock_problem& problem) {
    if (!problem.ok()) throw command_error{std::string{to_string(problem.what)}, problem.text};
  }

  std::string text(const char* name) const { return fields_.at(name).get<std::string>(); }
  std::string optional_text(const char* name) const { return fields_.value(name, ""); }
  std::uint32_t number(const char* name) const { return fields_.at(name).get<std::uint32_t>(); }

  template <class Kind>
  Kind kind() const {
    if (text("op") == "elect") return Kind::leader;
    if (optional_text("kind") == "read") return Kind::read;
    return optional_text("kind") == "write" ? Kind::write : Kind::exclusive;
  }

  std::string execute(connection& server) {
    const auto op = text("op");
    if (op == "add")
      return std::to_string(server.call(troupe::sync::add{.name = text("counter")}).value);
    if (op == "purge")
      return std::to_string(server.call(troupe::queues::purge{.queue = text("queue")}).messages);
    if (op == "drain_worker")
      return std::to_string(
          server.call(troupe::tasks::drain_worker{.worker = text("worker")}).tasks);
    if (op == "check")
      return server.client.state() == native::session_state::lost ? "lost" : "held";
    if (op == "take") {
      take(server);
    } else if (op == "nest") {
      server.leases ? hold_lease(server) : nest(server);
    } else if (op == "partitions") {
      hold_partition(server);
    } else if (op != "lock" && op != "elect" && op != "permits") {
      throw command_error{"untyped", "unknown op " + op};
    } else if (server.leases) {
      hold_lease(server);
    } else if (op == "permits") {
      hold_permits(server);
    } else {
      hold_lock(server);
    }
    return {};
  }

  troupe::tasks::define_options define_options() const {
    troupe::tasks::define_options options{.timeout = milliseconds{fields_.value("timeout_ms", 0)}};
    options.max_attempts = fields_.value("max_attempts", options.max_attempts);
    options.max_active = fields_.value("max_active", options.max_active);
    options.backlog = fields_.value("backlog", options.backlog);
    if (fields_.contains("max_backoff_ms"))
      options.max_backoff = milliseconds{fields_.value("max_backoff_ms", 0)};
    options.tenant_limit = fields_.value("tenant_limit", options.tenant_limit);
    options.pool = optional_text("pool");
    options.unique_keys = fields_.value("unique_keys", false);
    if (fields_.contains("failure_queue"))
      options.on_failure = troupe::tasks::failure_action{.queue = text("failure_queue")};
    return options;
  }

  troupe::tasks::start_options start_options(const json& run) const {
    const auto time = [this](const char* name) {
      return milliseconds{fields_.at(name).get<std::int64_t>()};
    };
    troupe::tasks::start_options options{.parameters = run.at("data").get<std::string>(),
                                         .key = run.at("key").get<std::string>(),
                                         .now = fields_.value("now", false),
                                         .tenant = run.value("tenant", "")};
    if (fields_.contains("priority")) options.priority = fields_.at("priority").get<int>();
    if (fields_.value("use_default", false)) options.parameters.reset();
    if (fields_.contains("delay_ms")) options.delay = time("delay_ms");
    if (fields_.contains("start_at_ms")) options.start_at.emplace(time("start_at_ms"));
    if (fields_.contains("timeout_ms")) options.timeout = time("timeout_ms");
    options.labels = fields_.value("labels", options.labels);
    options.costs = run.value("costs", options.costs);
    if (fields_.contains("patience_ms")) options.patience = time("patience_ms");
    return options;
  }

  json start_many(const troupe::tasks::job_handle& job) const {
    std::vector<troupe::tasks::start_options> inputs;
    for (const auto& run : fields_.at("runs"))
      inputs.push_back(start_options(run));
    const auto runs = job.start_many(inputs);
    if (!runs) {
      const auto& error = runs.error();
      throw command_error{error.code, error.message, troupe::tasks::is_job_full(error),
                          keys_of(error.started), keys_of(error.in_doubt)};
    }
    auto pairs = json::array();
    for (const auto& run : *runs)
      pairs.push_back(json::array({run.key(), run.is_new()}));
    return pairs;
  }

  json results_many(const troupe::tasks::job_handle& job) const {
    troupe::tasks::run_list runs;
    for (const auto& key : fields_.at("keys"))
      runs.push_back(job.run(key.get<std::string>()));
    auto all = json::array();
    for (auto& result : runs.results())
      all.push_back(value_of(std::move(result)));
    return all;
  }

  json use_job(connection& server) const {
    const auto op = text("op");
    const troupe::tasks::job_handle job{server.client, text("job")};
    if (op == "define") {
      value_of(job.define(define_options()));
      return nullptr;
    }
    if (op == "start") return value_of(job.start(start_options(fields_))).key();
    if (op == "is_new") return value_of(job.start(start_options(fields_))).is_new();
    if (op == "start_many") return start_many(job);
    if (op == "results_many") return results_many(job);
    const auto run = job.run(text("key"));
    if (op == "name") return run.name();
    if (op == "status") {
      const auto status = value_of(run.status());
      return {{"state", name_of(status.state)},
              {"waiting", status.waiting},
              {"progress", status.progress}};
    }
    const milliseconds timeout{fields_.value("timeout_ms", -1)};
    if (op == "wait") return std::string{name_of(value_of(run.wait(timeout)))};
    if (op == "result") return value_of(run.result({optional_text("task"), timeout}));
    if (op == "results") return value_of(run.results({optional_text("task"), timeout}));
    const auto done = op == "set_priority" ? run.change_priority(fields_.at("priority").get<int>())
                      : op == "delete"     ? run.erase()
                                           : run.request_cancel();
    if (!done) throw command_error{done.error().code, done.error().message};
    return nullptr;
  }

  void hold_until_stop(const std::string& token) {
    emit("held", {{"token", token}});
    stopped_.wait();
  }

  void take(connection& server) {
    troupe::queues::take request{.queue = text("queue")};
    request.visibility = milliseconds{number("visibility_ms")};
    request.wait = milliseconds{number("wait_ms")};
    for (const auto& message : server.call(request).messages) {
      hold_until_stop(message.id);
      server.call(troupe::queues::ack{.queue = request.queue, .receipt = message.receipt});
    }
  }

  void hold_partition(connection& server) {
    const auto joined =
        server.call(troupe::groups::join{.group = text("group"), .member = "driver"});
    troupe::groups::assignment request{.group = text("group"),
                                       .member = "driver",
                                       .incarnation = joined.incarnation,
                                       .wait = troupe::wait_forever};
    auto assignment = server.call(request);
    while (assignment.owned.empty()) {
      request.etag = assignment.etag;
      assignment = server.call(request);
    }
    hold_until_stop(std::to_string(assignment.owned.front().token));
  }

  void hold_lock(connection& server) {
    troupe::locks::acquire request;
    request.locks.push_back({.path = text("path"), .kind = kind<troupe::locks::lock_kind>()});
    request.data = optional_text("data");
    request.wait = troupe::wait_forever;
    const auto token = server.call(request).locks.at(0).token;
    hold_until_stop(std::to_string(token));
    server.call(troupe::locks::release{text("path"), token});
  }

  void hold_permits(connection& server) {
    troupe::locks::acquire_permits request{.path = text("path")};
    request.count = number("count");
    request.permits = number("permits");
    request.data = optional_text("data");
    request.wait = milliseconds{number("wait_ms")};
    const auto token = server.call(request).locks.at(0).token;
    hold_until_stop(std::to_string(token));
    server.call(troupe::locks::release_permits{request.path, token});
  }

  void nest(connection& server) {
    troupe::locks::acquire request{.locks = {{.path = text("path")}}, .wait = troupe::wait_forever};
    const auto outer = server.call(request).locks.at(0);
    hold_until_stop(std::to_string(outer.token));
    request.locks = {{.path = text("inner")}};
    request.holding = outer.nodes;
    const auto inner = server.client.call(request);
    if (inner) server.call(troupe::locks::release{text("inner"), inner->locks.at(0).token});
    server.call(troupe::locks::release{outer.path, outer.token});
    value_of(inner);
  }

  /// Takes the inner lock while `lease_` is held, and then releases both.
  void nest_in_lease(connection& server) {
    auto& session = server.client.session();
    const auto problem = session.call([this, &server](native::session&) {
      const native::lock_terms terms{.owner = "inner", .holding = lease_.locks().at(0).nodes};
      return server.leases->acquire({native::wanted_lock{text("inner")}}, terms)
          .then([](native::acquired&& outcome) { return outcome.why; });
    });
    require(session.call([this](native::session&) { return lease_.release(); }));
    require(problem);
  }

  kj::Promise<native::acquired> acquire_lease(native::locks& locks) {
    if (is_cancelled_) return native::acquired{cancelled(), {}};
    const native::lock_terms terms{.owner = optional_text("data"), .data = optional_text("data")};
    auto acquiring = [&] {
      if (text("op") == "permits")
        return locks.acquire_permits(text("path"), number("count"), number("permits"), terms);
      return locks.acquire({native::wanted_lock{text("path"), kind<native::lock_kind>()}}, terms);
    }();
    auto cancellation = kj::newPromiseAndFulfiller<native::acquired>();
    cancel_ = kj::mv(cancellation.fulfiller);
    return acquiring.exclusiveJoin(kj::mv(cancellation.promise));
  }

  void hold_lease(connection& server) {
    auto& session = server.client.session();
    std::uint64_t token = 0;
    const auto problem = session.call([&](native::session&) {
      return acquire_lease(*server.leases).then([&](native::acquired&& outcome) {
        lease_ = kj::mv(outcome.got);
        token = lease_.token().value;
        return outcome.why;
      });
    });
    if (problem.what == cancelled().what && problem.text == cancelled().text) return;
    require(problem);
    hold_until_stop(std::to_string(token));
    if (text("op") == "nest") return nest_in_lease(server);
    require(session.call([this](native::session&) { return lease_.release(); }));
  }

  const json fields_;
  std::promise<void> stopping_;
  std::future<void> stopped_ = stopping_.get_future();
  // Only the session's thread uses these.
  bool is_cancelled_ = false;
  kj::Own<kj::PromiseFulfiller<native::acquired>> cancel_;
  native::lease lease_;
};

}  // namespace

int main() {
  std::unique_ptr<connection> server;
  native::settings settings;
  std::map<std::string, command> commands;
  std::map<std::string, driver::work_command> pools;
  for (std::string line; std::getline(std::cin, line);) {
    const auto fields = json::parse(line);
    const auto op = fields.at("op").get<std::string>();
    auto& next = commands.try_emplace(fields.at("id").get<std::string>(), fields).first->second;
    if (op == "connect") {
      server = std::make_unique<connection>(fields);
      settings = settings_of(fields);
      next.emit("done");
    } else if (op == "work") {
      pools.try_emplace(
          fields.at("id").get<std::string>(), settings, server->client, fields,
          [&next](const char* event, json details) { next.emit(event, std::move(details)); });
    } else if (op == "singleton") {
      driver::start_singleton(settings, fields, [&next](const char* event, json details) {
        next.emit(event, std::move(details));
      });
    } else if (const auto pool = pools.find(fields.value("target", "")); pool != pools.end()) {
      pool->second.control(fields);
      next.emit("done");
    } else if (op == "stop") {
      commands.at(fields.at("target").get<std::string>()).stop(*server);
      next.emit("done");
    } else {
      std::thread{[&next, &server] { next.run(*server); }}.detach();
    }
  }
  if (server) server->client.close_session();
  std::_Exit(0);  // Commands may still run.
}
