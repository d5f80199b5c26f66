// An embedded client whose application does not keep up with its events.
#include <chrono>
#include <future>

#include <catch2/catch.hpp>

#include "runtime/server/embed/client_core.hpp"

namespace troupe::embed {

TEST_CASE("embedded client: on_state reports that the queue of events overflowed") {
  std::promise<void> release;
  std::promise<client::session_state> lost;
  const auto released = release.get_future().share();
  client::listener settings;
  settings.on_event = [released](const client::event&) { released.wait(); };
  settings.on_state = [&lost](client::session_state state) { lost.set_value(state); };
  const auto core = std::make_shared<client_core>(settings);
  auto announced = lost.get_future();

  for (std::size_t sent = 0; sent < notifier::max_waiting + 2; ++sent)
    core->on_event({});
  CHECK(core->state() == client::session_state::lost);
  release.set_value();
  const auto status = announced.wait_for(std::chrono::seconds{60});
  core->leave();
  REQUIRE(status == std::future_status::ready);
  CHECK(announced.get() == client::session_state::lost);
  CHECK_THAT(core->wait_open({}).error().message, Catch::Contains("too many events"));
}

}  // namespace troupe::embed
