/// Durable entities that keep a text, with an embedded server and members in one actor system.
#pragma once

#include <future>

#include <troupe/patterns/entities.hpp>
#include <troupe/recipes/group.hpp>

#include "test/recipes/patterns/pattern_world.hpp"

namespace troupe::test::durable_entities {

using namespace std::chrono_literals;
using texts = std::shared_ptr<channel<std::string>>;

/// What the test sees of its entities, and holds them up with.
struct observations {
  channel<started_job<groups::entity>> started;
  channel<std::string> events;
  std::promise<void> gate;
  const std::shared_future<void> opened = gate.get_future().share();
};

/// Keeps a text. A request is a verb and an argument.
inline caf::behavior notebook(caf::event_based_actor* self, const groups::entity& id,
                              const std::shared_ptr<observations>& seen) {
  const auto text = std::make_shared<std::string>(id.state);
  const auto held = std::make_shared<std::vector<caf::response_promise>>();
  const auto refused_wakes = std::make_shared<int>(0);
  const auto commit = [=](groups::save changes, caf::response_promise promise) {
    self->request(id.runtime, 60s, std::move(changes))
        .then([promise, saved = *text]() mutable { promise.deliver(saved); },
              [promise](const caf::error& error) mutable { promise.deliver(error); });
  };
  const auto ask = [=](const std::string& key, caf::response_promise promise) {
    self->request(id.runtime, 60s, key, std::string{"add"}, id.key)
        .then([promise](const std::string& answer) mutable { promise.deliver(answer); },
              [promise](const caf::error& error) mutable { promise.deliver(error); });
  };
  return {[=](const std::string& verb, const std::string& argument) {
            auto promise = self->make_response_promise();
            if (verb == "add" || verb == "leave") commit({.state = *text += argument}, promise);
            if (verb == "leave") self->send(id.runtime, groups::passivate{});
            if (verb == "read") promise.deliver(*text);
            if (verb == "erase") commit({.state = *text = ""}, promise);
            if (verb == "alarm")
              commit({.wake_after = milliseconds{std::stoll(argument)}}, promise);
            if (verb == "cancel") commit({.cancel_wake = true}, promise);
            if (verb == "hold") held->push_back(promise);
            if (verb == "hold" || verb == "block") seen->events.push(verb);
            if (verb == "block") seen->opened.wait();
            return promise;
          },
          // The test sends this directly to the actor.
          [=](const std::string& key) {
            for (const auto& promise : std::exchange(*held, {}))
              ask(key, promise);
          },
          [=](groups::wake) -> caf::result<void> {
            seen->events.push("wake " + id.key);
            if (*text == "fails once" && ++*refused_wakes == 1)
              return caf::make_error(caf::sec::runtime_error, std::string{"not now"});
            return caf::unit;
          }};
}

/// Connects the members of one actor system.
struct address_book {
  std::mutex mutex;
  std::map<std::string, caf::actor> members;
  std::atomic<bool> refuses_listen = false;
};

class local_network final : public groups::network {
public:
  local_network(std::shared_ptr<address_book> shared, std::string address)
      : shared_(std::move(shared)), address_(std::move(address)) {}

  caf::expected<std::string> listen(const caf::actor& member) override {
    if (shared_->refuses_listen) throw std::runtime_error{"the port is in use"};
    const std::lock_guard guard{shared_->mutex};
    shared_->members[address_] = member;
    return address_;
  }
  void close() noexcept override {
    const std::lock_guard guard{shared_->mutex};
    shared_->members.erase(address_);
  }
  caf::expected<caf::actor> connect(const std::string& address) override {
    const std::lock_guard guard{shared_->mutex};
    if (!shared_->members.contains(address)) throw std::runtime_error{"no route"};
    return shared_->members.at(address);
  }

private:
  const std::shared_ptr<address_book> shared_;
  const std::string address_;
};

inline std::string key_of(std::uint32_t partition, char letter = 'k') {
  std::string key{letter};
  while (groups::partition_of(key, 2) != partition)
    key += letter;
  return key;
}

struct notebook_world : pattern_world {
  notebook_world() : pattern_world("group", "/troupe/groups") {}
  ~notebook_world() { seen->gate.set_value(); }

  caf::actor add_member(const std::string& address,
                        std::function<caf::actor(const groups::entity&)> spawn) {
    options.network = std::make_shared<local_network>(network, address);
    return keep(groups::spawn_entities(app.system, servers, options, std::move(spawn)));
  }
  caf::actor add_member(const std::string& address) {
    return add_member(address, [&system = app.system, seen = seen](const groups::entity& id) {
      // An actor that blocks needs a thread of its own.
      auto actor = id.key.starts_with('b') ? system.spawn<caf::detached>(notebook, id, seen)
                                           : system.spawn(notebook, id, seen);
      seen->started.push({id, actor});
      return actor;
    });
  }

  /// Each answer, or error as "CODE: MESSAGE", goes to the returned channel.
  template <class... Values>
  texts begin_all(const caf::actor& member, int count, Values... values) {
    auto answers = std::make_shared<channel<std::string>>();
    app.system.spawn([=](caf::event_based_actor* self) {
      for (int i = 0; i < count; ++i)
        self->request(member, caf::infinite, values...)
            .then([=](const std::string& answer) { answers->push(answer); },
                  [=](const caf::error& error) { answers->push(to_string(to_call_error(error))); });
    });
    return answers;
  }
  texts begin(const caf::actor& member, const std::string& key, const std::string& verb,
              const std::string& argument = {}, int count = 1) {
    return begin_all(member, count, key, verb, argument);
  }
  std::string ask(const caf::actor& member, const std::string& key, const std::string& verb,
                  const std::string& argument = {}) {
    return begin(member, key, verb, argument)->pop();
  }

  template <class Condition>
  void await_member(const std::string& name, Condition condition) {
    call_until(groups::describe{"notes"}, [&](const groups::describe_result& group) {
      return std::ranges::any_of(group.members, [&](const groups::member_status& status) {
        return status.member == name && condition(status);
      });
    });
  }

  groups::entities_options options{.group = "notes", .partitions = 2, .durable = true};
  std::shared_ptr<address_book> network = std::make_shared<address_book>();
  std::shared_ptr<observations> seen = std::make_shared<observations>();
};

inline void stop(const caf::actor& member) {
  caf::anon_send_exit(member, caf::exit_reason::user_shutdown);
}

}  // namespace troupe::test::durable_entities
