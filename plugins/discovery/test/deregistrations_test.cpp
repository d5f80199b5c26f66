/// The records that keep a deregistered instance from returning.
#include <catch2/catch.hpp>

#include <string>

#include <troupe/testing/recipe_fixture.hpp>

#include "component.hpp"
#include "schemas/discovery.capnp.h"

namespace {

class registrants : public troupe::testing::recipe_fixture {
public:
  registrants() : recipe_fixture(1, services::register_types, "/s", "type: recipe.discovery") {}

  auto add(const std::string& id, std::uint64_t resumes = 0, std::int64_t ttl_ms = 3'600'000) {
    return call(&calls::registerRequest, {}, [&](auto params) {
      params.setService("web");
      params.setId(id);
      params.setAddress("host");
      params.setPort(80);
      params.setTtlMs(ttl_ms);
      params.setResumes(resumes);
    });
  }

  /// Returns the token of the registration that has ended.
  std::uint64_t add_and_deregister(const std::string& id) {
    const auto token = add(id)->getToken();
    REQUIRE(deregister(id));
    return token;
  }

  bool deregister(const std::string& id, std::uint64_t token = 0) {
    const auto answer = call(&calls::deregisterRequest, {}, [&](auto params) {
      params.setService("web");
      params.setId(id);
      params.setToken(token);
    });
    return answer->getRemoved();
  }

  /// Returns the token of the registration that has expired.
  std::uint64_t drain_and_expire(const std::string& id) {
    const auto token = add(id, 0, 1000)->getToken();
    REQUIRE(on(&calls::drainRequest, id).error == troupe::error_code::ok);
    run_for(std::chrono::seconds{2});
    return token;
  }

  bool is_draining(const std::string& id) {
    return on(&calls::getRequest, id)->getInstance().getState() ==
           troupe::api::discovery::State::DRAINING;
  }

private:
  using calls = troupe::api::discovery::Services::Client;

  template <class Params, class Results>
  troupe::testing::reply<Results> on(troupe::sdk::request_function<calls, Params, Results> method,
                                     const std::string& id) {
    return call(method, {}, [&](auto params) {
      params.setService("web");
      params.setId(id);
    });
  }
};

TEST_CASE("a deregistration is remembered for 10 to 20 minutes", "[simulation]") {
  using std::chrono::minutes;
  using troupe::error_code;
  registrants test;
  const auto early = test.add_and_deregister("early");
  test.run_for(minutes{9});
  const auto late = test.add_and_deregister("late");
  CHECK(test.add("early", early).error == error_code::no_node);
  test.run_for(minutes{10});
  CHECK(test.add("early", early).error == error_code::ok);
  CHECK(test.add("late", late).error == error_code::no_node);
  test.run_for(minutes{2});
  CHECK(test.add("late", late).error == error_code::ok);
}

TEST_CASE("an instance that is deregistered after its expiry gets no traffic", "[simulation]") {
  registrants test;
  const auto token = test.drain_and_expire("a");
  CHECK_FALSE(test.deregister("a"));
  CHECK(test.add("a", token).error == troupe::error_code::no_node);
  // A loop of heartbeats registers again without `resumes`.
  test.add("a")->getId();
  CHECK(test.is_draining("a"));
}

TEST_CASE("a replaced registrant's exit leaves its successor's drain", "[simulation]") {
  registrants test;
  const auto replaced = test.add("a")->getToken();
  const auto successor = test.drain_and_expire("a");
  CHECK_FALSE(test.deregister("a", replaced));
  test.add("a", successor)->getId();
  CHECK(test.is_draining("a"));
}

}  // namespace
