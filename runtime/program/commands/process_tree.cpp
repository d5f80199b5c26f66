#include <troupe/commands/process_tree.hpp>

#include <utility>

#include "runtime/program/commands/keeper.hpp"

namespace troupe::cli {

process_tree::process_tree(const process_tree_options& options, const ending_signals& signals)
    : pool_(options.keepers),
      keeper_(pool_ != nullptr ? pool_->start(options, signals, line_)
                               : start_keeper(detached_command(options), signals, line_)) {}

process_tree::~process_tree() noexcept {
  line_ = nullptr;  // The keeper kills the tree when its socket closes.
  if (keeper_ > 0) pool_ != nullptr ? pool_->retire(keeper_) : await_exit(keeper_);
}

void process_tree::terminate() const { tell_keeper(line_.get(), {keeper_order::kind::end_all}); }

void process_tree::request_exit() const { tell_keeper(line_.get(), {keeper_order::kind::drain}); }

int process_tree::wait() {
  const auto pid = std::exchange(keeper_, -1);
  return pool_ != nullptr ? pool_->wait(pid) : code_of(pid);
}

}  // namespace troupe::cli
