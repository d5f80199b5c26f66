// The commands of a third-party plugin. GREETER_NAME renames `greet`, to provoke a name clash.
#include <cstdlib>
#include <memory>

#include <troupe/commands/plugin.hpp>

namespace {

namespace cli = troupe::cli;

void add_greeter_commands(cli::command_host& host) {
  const auto* const renamed = std::getenv("GREETER_NAME");
  const auto path = std::make_shared<std::string>();
  auto& greet = *host.root.add_subcommand(renamed != nullptr ? renamed : "greet",
                                          "Greet the name that is stored in a znode");
  greet.add_option("PATH", *path, "The znode")->required();
  greet.group("Manners")->example("greet /name");
  greet.complete_with([](cli::session&, const std::vector<std::string>&) {
    return std::vector<std::string>{"suggested"};
  });
  greet.callback([take = host.take, path] {
    take([path](cli::workplace& at) {
      const auto node = at.with.read(troupe::get_data_op{*path});
      if (node.error != troupe::error_code::ok) return cli::refused(at, *path, node.error);
      at.show.text("greeting", "hello " + std::string{node.data.view()});
      return cli::exit_ok;
    });
  });

  for (auto* const parent : {&host.root, host.root.find_subcommand("member")}) {
    parent->add_subcommand("wave", "Greet without a server")
        ->callback([take = host.take_standalone] {
          take([](cli::standalone_workplace& at) {
            at.show.text("greeting", "hello");
            return cli::exit_ok;
          });
        });
  }
}

}  // namespace

TROUPE_COMMANDS(add_greeter_commands)
