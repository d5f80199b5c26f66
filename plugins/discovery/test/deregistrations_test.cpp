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

  auto add(const std::string& id, std::uint64_t resumes = 0) {
    return call(&calls::registerRequest, {}, [&](auto params) {
      params.setService("web");
      params.setId(id);
      params.setAddress("host");
      params.setPort(80);
      params.setTtlMs(3'600'000);
      params.setResumes(resumes);
    });
  }

  /// Returns the token of the registration that has ended.
  std::uint64_t add_and_deregister(const std::string& id) {
    const auto token = add(id)->getToken();
    const auto answer = call(&calls::deregisterRequest, {}, [&](auto params) {
      params.setService("web");
      params.setId(id);
    });
    REQUIRE(answer->getRemoved());
    return token;
  }

private:
  using calls = troupe::api::discovery::Services::Client;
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

}  // namespace
