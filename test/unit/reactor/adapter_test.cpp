// The contract of the CAF adapter. Every case holds on CAF 0.17 and on 1.1.
#include <chrono>
#include <concepts>
#include <cstdint>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>
#include <catch2/catch.hpp>

#include <troupe/adapter/actors.hpp>
#include <troupe/adapter/messages.hpp>
#include <troupe/embed/actor_thread.hpp>

#include "test/support/caf_world.hpp"

namespace adapter_test {

struct order {
  std::string item;
};
struct receipt {
  std::string item;
};
/// Has no handler, so the fallback takes it.
struct unlisted_order {
  std::string item;
};
struct parcel {
  std::vector<std::unique_ptr<int>> contents;
  std::promise<int> weight;
};
struct pause_until {
  std::future<void> resumed;
};

enum class shop_error : std::uint8_t { sold_out = 1, closed };

inline std::string to_string(shop_error code) {
  return code == shop_error::sold_out ? "sold_out" : "closed";
}

}  // namespace adapter_test

TROUPE_MESSAGE(adapter_test::parcel)
TROUPE_MESSAGE(adapter_test::receipt)
TROUPE_MESSAGE(adapter_test::pause_until)
TROUPE_MESSAGE(adapter_test::unlisted_order)
TROUPE_ERROR_CODES(adapter_test::shop_error, "shop")

template <std::same_as<adapter_test::order> T>
struct troupe::adapter::is_copyable_message<T> : std::true_type {};

namespace adapter_test {
namespace {

namespace adapter = troupe::adapter;

constexpr std::chrono::seconds max_wait{30};

/// What a `shop` records. Read it after a message from the shop, or after its end.
struct shop_record {
  std::thread::id thread;
  bool exited = false;
};

class shop final : public adapter::pinned_base {
public:
  shop(caf::actor_config& config, adapter::executor& home, shop_record* record)
      : pinned_base(config, home), record_(record) {}

  caf::behavior make_behavior() override {
    record_->thread = std::this_thread::get_id();
    adapter::set_fallback(*this, [this](const adapter::unmatched_message& message) -> caf::error {
      if (message.type == nullptr || *message.type != typeid(unlisted_order))
        return caf::make_error(shop_error::closed, message.describe());
      make_response_promise().deliver(
          receipt{static_cast<const unlisted_order*>(message.value)->item});
      return {};
    });
    return {[](order& wanted) -> caf::result<receipt> {
              if (wanted.item.empty())
                return caf::make_error(shop_error::sold_out, std::string{"no item"});
              return receipt{std::move(wanted.item)};
            },
            [](pause_until& pause) { pause.resumed.wait(); },
            [](parcel& sent) { sent.weight.set_value(*sent.contents.at(0)); }};
  }

  void on_exit() override { record_->exited = true; }

private:
  shop_record* record_;
};

template <class T>
T result_of(std::future<T> future) {
  REQUIRE(future.wait_for(max_wait) == std::future_status::ready);
  return future.get();
}

struct shop_fixture {
  shop_fixture() = default;
  shop_fixture(const shop_fixture&) = delete;
  shop_fixture& operator=(const shop_fixture&) = delete;
  ~shop_fixture() {
    caf::anon_send_exit(actor, caf::exit_reason::kill);
    client->wait_for(actor);
  }

  /// Returns the item of the receipt, or the error.
  template <class... Request>
  caf::expected<std::string> ask(Request... request) {
    caf::expected<std::string> result{std::string{}};
    client->request(actor, max_wait, std::move(request)...)
        .receive([&](const receipt& answer) { result = answer.item; },
                 [&](caf::error& error) { result = std::move(error); });
    return result;
  }

  [[nodiscard]] caf::strong_actor_ptr pointer() const {
    return caf::actor_cast<caf::strong_actor_ptr>(actor);
  }

  troupe::test::caf_world world;
  shop_record record;
  troupe::embed::actor_thread thread{world.system};
  caf::actor actor =
      caf::actor_cast<caf::actor>(troupe::sdk::spawn_pinned<shop>(thread.unit(), &record));
  caf::scoped_actor client{world.system};
};

TEST_CASE_METHOD(shop_fixture, "adapter: declared structs are requests and results", "[adapter]") {
  const auto answer = ask(order{"tea"});
  REQUIRE(static_cast<bool>(answer));
  CHECK(*answer == "tea");
}

TEST_CASE_METHOD(shop_fixture, "adapter: an error keeps its code and text", "[adapter]") {
  const auto answer = ask(order{});
  REQUIRE_FALSE(static_cast<bool>(answer));
  const caf::error& error = answer.error();
  CHECK((error == shop_error::sold_out));
  CHECK_FALSE((error == shop_error::closed));
  CHECK(adapter::has_category<shop_error>(error));
  CHECK_FALSE(adapter::has_category<shop_error>(caf::sec::request_timeout));
  CHECK_FALSE(adapter::has_category<shop_error>(caf::error{}));
  CHECK(adapter::error_text(error) == "no item");
}

TEST_CASE_METHOD(shop_fixture, "adapter: the fallback answers or refuses", "[adapter]") {
  const auto refused = ask(receipt{}, 42);
  REQUIRE_FALSE(static_cast<bool>(refused));
  CHECK((refused.error() == shop_error::closed));
  CHECK_THAT(adapter::error_text(refused.error()), Catch::Contains("42"));

  const auto answer = ask(unlisted_order{"jam"});
  REQUIRE(static_cast<bool>(answer));
  CHECK(*answer == "jam");
}

TEST_CASE_METHOD(shop_fixture, "adapter: a handle sends a move-only struct", "[adapter]") {
  parcel sent;
  sent.contents.push_back(std::make_unique<int>(7));
  auto weight = sent.weight.get_future();
  troupe::handle<parcel>{pointer()}.send(std::move(sent));
  const auto received = result_of(std::move(weight));
  CHECK(received == 7);
}

TEST_CASE_METHOD(shop_fixture, "adapter: a shared copyable message is copied", "[adapter]") {
  const auto shared = caf::make_message(order{"tea"});
  auto taken = shared;
  taken.get_mutable_as<order>(0).item = "jam";
  CHECK(shared.get_as<order>(0).item == "tea");
  CHECK(taken.get_as<order>(0).item == "jam");
}

TEST_CASE_METHOD(shop_fixture, "adapter: a response does not pull the requester onto the reactor",
                 "[adapter]") {
  const auto ran_on = std::make_shared<std::promise<std::thread::id>>();
  std::promise<void> resume_shop;
  troupe::handle<pause_until>{pointer()}.send(pause_until{resume_shop.get_future()});
  world.system.spawn([ran_on, target = actor](caf::event_based_actor* self) {
    self->request(target, caf::infinite, order{"tea"}).then([ran_on](const receipt&) {
      ran_on->set_value(std::this_thread::get_id());
    });
  });
  // CAF's one thread runs this actor after the requester, which is then idle and must be woken.
  client->wait_for(world.system.spawn([](caf::event_based_actor*) {}));
  resume_shop.set_value();
  const auto requester_thread = result_of(ran_on->get_future());
  CHECK(requester_thread != record.thread);
}

TEST_CASE_METHOD(shop_fixture, "adapter: on_exit returns before a monitor is notified",
                 "[adapter]") {
  const auto exited = std::make_shared<std::promise<bool>>();
  actor->attach_functor([this, exited](const caf::error&) { exited->set_value(record.exited); });
  caf::anon_send_exit(actor, caf::exit_reason::kill);
  CHECK(result_of(exited->get_future()));
}

TEST_CASE("adapter: timers arrive in the order of their delays", "[adapter]") {
  troupe::test::caf_world world;
  const auto arrived = std::make_shared<std::promise<std::string>>();
  world.system.spawn([arrived](caf::event_based_actor* self) -> caf::behavior {
    adapter::send_after(*self, std::chrono::hours{1}, receipt{"late"});
    adapter::send_after(*self, std::chrono::milliseconds{1}, receipt{"early"});
    return {[arrived, self](const receipt& first) {
      arrived->set_value(first.item);
      self->quit();
    }};
  });
  CHECK(result_of(arrived->get_future()) == "early");
}

}  // namespace
}  // namespace adapter_test
