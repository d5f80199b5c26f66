// usage: embed_lock DEPLOYMENT.yaml
#include <iostream>

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/scoped_actor.hpp>

#include <troupe/embed/deployment.hpp>
#include <troupe/embed/session.hpp>
#include <troupe/recipes/lock.hpp>

int main(int argc, char** argv) {
  if (argc != 2) return 2;
  caf::actor_system_config config;
  caf::actor_system system{config};
  troupe::embed::settings settings;
  settings.overrides = {"clients.listen=127.0.0.1:0", "native.listen=127.0.0.1:0",
                        "http.listen=127.0.0.1:0"};
  troupe::embed::deployment deployment{system, troupe::embed::yaml::file(argv[1]), settings};
  if (deployment.wait_ready()) return 1;

  const caf::scoped_actor self{system};
  const auto session = troupe::spawn_session(self.ptr(), troupe::endpoint{deployment});
  self->request(session, caf::infinite, troupe::locks::acquire{.locks = {{"/troupe/locks/stock"}}})
      .receive(
          [](const troupe::locks::acquire_result& held) {
            std::cout << "holds " << held.locks.front().path << '\n';
          },
          [](const caf::error& error) { std::cerr << to_string(error) << '\n'; });
  return 0;
}
