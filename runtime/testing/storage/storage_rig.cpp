#include "runtime/testing/storage/storage_rig.hpp"

#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <string>
#include <system_error>

#include <troupe/base/text.hpp>
#include <troupe/sdk/component_context.hpp>

#include "runtime/server/embed/builtins.hpp"
#include "runtime/testing/merged_plan.hpp"

namespace troupe::testing {
namespace {

constexpr auto rig_deployment = R"(
troupe: 1
node: { id: 1, data_dir: data }
components:
  log: { type: storage.wal, first_segment_bytes: 8KiB, segment_bytes: 16KiB }
  test_probe: { type: testing.storage_probe, wires: { storage: log } }
)";

}  // namespace

class storage_rig::probe final : public sdk::pinned_actor {
public:
  probe(caf::actor_config& config, sdk::reactor_unit& home, sdk::component_context& context,
        storage_rig& rig)
      : sdk::pinned_actor(config, home, context.number, context.supervisor), rig_(rig) {
    rig_.storage_ = context.wire<role::storage::actor>("storage");
  }

  caf::behavior make_behavior() override { return collect(rig_.inbox_); }
  void on_exit() override { rig_.storage_.reset(); }

private:
  template <class... Answers>
  caf::behavior collect(std::tuple<std::deque<Answers>...>& inbox) {
    return handlers<role::component::actor>(
        [&inbox](Answers& m) { std::get<std::deque<Answers>>(inbox).push_back(std::move(m)); }...,
        [this](const role::component::start&) { attach_all(); },
        [this](const role::component::stop&) { finish(); },
        [this](const role::component::report_status& m) {
          supervisor_.send(role::component::status_report{m.token, number_, {}});
        });
  }

  void attach_all() {
    rig_.send(role::storage::attach_snapshots{self<role::storage::snapshot_client>()});
    rig_.send(role::storage::attach_log{self<role::storage::log_client>()});
    rig_.send(role::storage::attach_history{self<role::storage::history_client>()});
    report_ready();
  }

  storage_rig& rig_;
};

storage_rig::temporary_directory::temporary_directory() {
  auto name = (std::filesystem::temp_directory_path() / "troupe-storage-XXXXXX").string();
  if (::mkdtemp(name.data()) == nullptr)
    throw std::system_error{errno, std::generic_category(), "cannot create " + name};
  path = name;
}

storage_rig::temporary_directory::~temporary_directory() {
  std::error_code ignored;
  std::filesystem::remove_all(path, ignored);
}

storage_rig::storage_rig(const composition& storage, std::uint64_t seed)
    : world_(seed), server_(world_.add_server("server")) {
  register_builtin_types(types_);
  if (storage.add) storage.add(types_);
  types_.add({.name = "testing.storage_probe",
              .summary = "Receives the answers of a storage.",
              .gives = {"storage_probe", 1},
              .needs = {{"storage", {role::storage::name, role::storage::version}}},
              .factory = [this](sdk::component_context& context) {
                return sdk::component_instance{
                    sdk::spawn_pinned<probe>(context.unit, context, *this)};
              }});
  plan_ = merged_plan(formatted("plugins: [ {} ]{}", storage.plugins, rig_deployment),
                      storage.components, types_);
  plan_.data_dir = (root_.path / "data").string();
  std::filesystem::create_directory(plan_.data_dir);
}

void storage_rig::open() {
  inbox_ = {};
  server_.start(plan_);
  wait_until([this] { return server_.ready(); });
}

void storage_rig::kill() {
  const auto copy = root_.path / "copy";
  std::filesystem::copy(plan_.data_dir, copy, std::filesystem::copy_options::recursive);
  server_.crash();
  std::filesystem::remove_all(plan_.data_dir);
  std::filesystem::rename(copy, plan_.data_dir);
}

void storage_rig::wait_until(const std::function<bool()>& done) {
  world_.run_until([&] { return done() || !server_.running(); }, std::chrono::minutes{1});
  if (!server_.running()) throw storage_violation{"the server stops: " + server_.failure()};
  if (!done()) throw storage_violation{"no answer arrives within a simulated minute"};
}

}  // namespace troupe::testing
