#include "runtime/program/cli/run.hpp"

#include <pthread.h>
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <kj/common.h>

#include <troupe/adapter/actors.hpp>
#include <troupe/base/text.hpp>
#include <troupe/embed/deployment.hpp>
#include <troupe/sdk/available_memory.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/sdk/sockets.hpp>

#include "runtime/base/exit_deadline.hpp"
#include "runtime/program/cli/block_cache.hpp"
#include "runtime/program/cli/migration.hpp"
#include "runtime/program/cli/own_directory.hpp"
#include "runtime/program/cli/port_conflict.hpp"
#include "runtime/program/cli/readiness.hpp"
#include "runtime/program/cli/reload_signal.hpp"
#include "runtime/program/cli/service_status.hpp"
#include "runtime/program/cli/temporary_server.hpp"
#include "runtime/program/cli/zookeeper_package.hpp"
#include "runtime/server/embed/host.hpp"
#include "runtime/base/observe/error_output.hpp"
#include "runtime/base/observe/process_facts.hpp"
#include "runtime/server/offline/restore_at_start.hpp"
#include "runtime/server/reactor/posix_disk.hpp"
#include <troupe/commands/exit_codes.hpp>

namespace troupe::cli {
namespace {

namespace log = sdk::log;

/// CAF's own threads have nothing to do here: every actor is pinned to a reactor.
struct system_config : caf::actor_system_config {
  system_config() { adapter::set_idle_scheduler(*this); }
};

/// Ends at the first signal with a staged stop, at the second at once.
class signal_watch {
public:
  signal_watch(kj::UnixEventPort& port, int number, std::function<void()> stop)
      : port_(port), number_(number), stop_(std::move(stop)), watch_(wait()) {}

private:
  kj::Promise<void> wait() {
    return port_.onSignal(number_)
        .then([this](siginfo_t) {
          log::info("signal", {{"number", number_}});
          stop_();
          return port_.onSignal(number_);
        })
        .then([this](siginfo_t) {
          log::warning("stopped_at_once", {{"signal", number_},
                                           {"reason", "a second signal ended the process"},
                                           {"do", "for a clean shutdown, send one signal and "
                                                  "wait"}});
          log::flush();
          ::_exit(128 + number_);
        })
        .eagerlyEvaluate(nullptr);
  }

  kj::UnixEventPort& port_;
  const int number_;
  const std::function<void()> stop_;
  kj::Promise<void> watch_;
};

/// Writes the state of every component to the log at each SIGUSR2: what a person looks at first
/// when nothing else answers.
class status_watch {
public:
  status_watch(kj::UnixEventPort& port, compose::deployment& target)
      : port_(port), target_(target), watch_(wait().eagerlyEvaluate(nullptr)) {}

private:
  kj::Promise<void> wait() {
    return port_.onSignal(SIGUSR2).then([this](siginfo_t) {
      target_.collect_status([](const std::vector<compose::component_status>& all) {
        for (const auto& one : all)
          log_status(one);
      });
      return wait();
    });
  }

  static void log_status(const compose::component_status& one) {
    std::vector<log::field> fields{{"component", one.name},
                                   {"type", one.type},
                                   {"ready", one.ready},
                                   {"restarts", one.restarts}};
    for (const auto& [key, value] : one.facts)
      fields.emplace_back(key, value);
    log::write(log::level::info, "status", fields);
  }

  kj::UnixEventPort& port_;
  compose::deployment& target_;
  kj::Promise<void> watch_;
};

/// Log rotation and service managers send SIGHUP to request a reload. It must not end the server.
kj::Promise<void> ignore_hangups(kj::UnixEventPort& port) {
  return port.onSignal(SIGHUP).then([&port](siginfo_t) {
    log::warning("reload_not_supported",
                 {{"hint", "SIGHUP is ignored; to reload, run `troupe reload` or send SIGUSR1"}});
    return ignore_hangups(port);
  });
}

compose::outcome run_with_signals(embed::host& host, const std::function<void()>& stop) {
  const signal_watch terminate{host.loop().event_port(), SIGTERM, stop};
  const signal_watch interrupt{host.loop().event_port(), SIGINT, stop};
  const status_watch status{host.loop().event_port(), host.deployment()};
  const reload_signal_watch reloads{host.loop().event_port(), host.deployment()};
  const auto hangups = ignore_hangups(host.loop().event_port()).eagerlyEvaluate(nullptr);
  return host.run();
}

/// Every client needs a descriptor. The soft limit is small for the sake of programs that cannot
/// count beyond it; this one can.
void raise_file_limit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur == limit.rlim_max) return;
  limit.rlim_cur = limit.rlim_max;
  if (setrlimit(RLIMIT_NOFILE, &limit) != 0)
    log::warning("file_limit_not_raised",
                 {{"do", "raise the limit on open files with LimitNOFILE or `ulimit -n`"}});
}

void report(const compose::plan& plan, const compose::outcome& outcome) {
  observe::error_output().write(formatted("troupe: {}: {}\n", plan.source, outcome.reason));
  auto status = "STATUS=Failed: " + outcome.reason;
  std::replace(status.begin(), status.end(), '\n', ' ');  // A line end would start another field.
  notify_service_manager(status);
}

/// A leader starts some ten workers and watchdogs. Their default stacks of 8 MiB count against a
/// resource limit, and would take most of the memory that the server's budgets leave.
void shrink_new_stacks() {
  pthread_attr_t attributes;
  if (::pthread_getattr_default_np(&attributes) != 0) return;
  ::pthread_attr_setstacksize(&attributes, 1 << 20);
  ::pthread_setattr_default_np(&attributes);
  ::pthread_attr_destroy(&attributes);
}

/// Lets the allocator keep large blocks while the server reuses them.
class large_block_reuse {
public:
  large_block_reuse(sdk::timers& timers, std::optional<std::uint64_t> memory) : timers_(timers) {
    constexpr std::uint64_t max_bytes = 32 << 20;
    large_blocks.set_budget(memory ? std::min(max_bytes, *memory / 32) : max_bytes);
    release_idle_blocks();
  }

private:
  void release_idle_blocks() {
    large_blocks.release_idle();
    timer_ = timers_.after(std::chrono::seconds{1}, [this] { release_idle_blocks(); });
  }

  sdk::timers& timers_;
  sdk::timer timer_;
};

/// The C++ library's own report of an uncaught exception could wait for standard error for ever.
/// This one allocates nothing either, because the exception may be `bad_alloc`.
[[noreturn]] void report_uncaught_exception() noexcept {
  exit_deadline deadline;
  deadline.set();
  log::flush();
  try {
    if (const auto thrown = std::current_exception()) std::rethrow_exception(thrown);
    std::fputs("terminate called without an active exception\n", stderr);
  } catch (const std::exception& error) {
    std::fprintf(stderr, "terminate called after an uncaught exception: %s\n", error.what());
  } catch (...) {
    std::fputs("terminate called after an uncaught exception of an unknown type\n", stderr);
  }
  deadline.cancel();
  std::abort();
}

/// Logs what depends on ZooKeeper's package, and returns it as status values for `troupe doctor`.
role::overview::values report_package_risks(const compose::plan& plan) {
  role::overview::values status;
  for (const auto& [kind, message, advice] : package_risks(plan)) {
    log::warning("deployment_warning", {{"at", plan.source}, {"reason", message}, {"do", advice}});
    status.emplace_back("zookeeper_package:" + kind, message);
    status.emplace_back("zookeeper_package_advice:" + kind, advice);
  }
  return status;
}

}  // namespace

int run_deployment(const compose::plan& plan, compose::plan_source read_again,
                   temporary_server* temporary) {
  block_nonfatal_signals();
  if (const auto foreign = check_own_directory(plan.data_dir, plan.zookeeper_data_dir)) {
    report(plan, {.clean = false, .reason = foreign->message});
    return exit_failure;
  }
  if (const auto conflict = check_port_conflict(plan)) {
    compose::outcome refused;
    refused.reason = conflict->message;
    report(plan, refused);
    return exit_port_conflict;
  }
  // Before signals are captured, so that SIGTERM ends a long import. The next start repeats it.
  auto bad = import_from_zookeeper(plan);
  if (!bad) bad = offline::restore_at_start(plan);
  if (bad) {
    compose::outcome refused;
    refused.reason = bad->message;
    report(plan, refused);
    return exit_failure;
  }
  embed::report_plugin_crashes();
  std::set_terminate(report_uncaught_exception);
  // Before any thread exists, so that all inherit the mask and only the reactor takes the signals.
  kj::UnixEventPort::captureSignal(SIGTERM);
  kj::UnixEventPort::captureSignal(SIGINT);
  kj::UnixEventPort::captureSignal(SIGUSR2);
  kj::UnixEventPort::captureSignal(SIGHUP);
  ::signal(SIGPIPE, SIG_IGN);
  // Whoever reaches the limit of file sizes is told so by the write, and can say it.
  ::signal(SIGXFSZ, SIG_IGN);
  raise_file_limit();

  reactor::posix_disk root{"/"};
  const auto memory = sdk::available_memory(root);
  const auto process_status = [memory, volume = observe::volume_bytes_of(plan.data_dir),
                               risks = report_package_risks(plan)] {
    auto status = observe::process_status(memory, volume, observe::log_output_status());
    status.insert(status.end(), risks.begin(), risks.end());
    return status;
  };
  system_config config;
  caf::actor_system system{config};
  compose::outcome outcome;
  {
    std::optional<status_notifier> notifier;
    // A member is ready without a quorum: otherwise `systemctl start` of the first member would
    // block until the operator had started the second. The status says whether the member serves.
    embed::host host{system,
                     plan,
                     {.on_ready =
                          [&] {
                            notify_service_manager("READY=1");
                            notifier.emplace(host.deployment(), host.loop().ports().timers);
                            if (temporary)
                              temporary->start(host.deployment(), host.loop().ports().timers);
                          },
                      .process_facts = observe::process_facts,
                      .read_file = std::move(read_again),
                      .process_status = process_status}};
    large_block_reuse reuse{host.loop().ports().timers, memory};
    shrink_new_stacks();  // The reactors, which run the recipes, exist already.
    const auto cancel_timers = [&] {
      if (notifier) notifier->stop();
      if (temporary) temporary->cancel();
    };
    KJ_DEFER(cancel_timers());  // The timers must end before the host's reactor.
    outcome = run_with_signals(host, [&] {
      notify_service_manager("STOPPING=1");
      cancel_timers();
      host.deployment().stop();
    });
    if (outcome.stuck) {
      // Whatever holds the component up would hold up the end of its thread as well, perhaps for
      // ever; and a server manager that waits for this process could not start another.
      report(plan, outcome);
      log::flush();
      ::_exit(exit_failure);
    }
  }
  if (outcome.clean && temporary && !temporary->failure().empty())
    outcome = {.clean = false, .reason = temporary->failure()};
  if (outcome.clean) return exit_ok;
  report(plan, outcome);
  return exit_failure;
}

}  // namespace troupe::cli
