#include "runtime/sdk/leader/leadership.hpp"

#include <troupe/base/check.hpp>
#include <troupe/base/znode_path.hpp>

namespace troupe::sdk::leader {
namespace {

constexpr milliseconds watch_retry_delay{50};

}  // namespace

void leadership::start() {
  TROUPE_CHECK(state_ == lead_state::following, "a recipe starts after its previous term");
  state_ = lead_state::starting;
  request_watch();
}

void leadership::request_watch() {
  watch_token_ = read_(add_watch_op{mount_, watch_mode::persistent_recursive});
}

bool leadership::watch_answered(std::uint64_t token, error_code error) {
  if (state_ != lead_state::starting || token != watch_token_) return false;
  if (error == error_code::ok) return true;
  retry_ = timers_.after(watch_retry_delay, [this] { request_watch(); });
  return false;
}

void leadership::begin_term(bool halted) {
  TROUPE_CHECK(state_ == lead_state::starting, "a term begins when the mount's watch is set");
  state_ = halted ? lead_state::halted : lead_state::serving;
  term_ = std::make_shared<term>(term{true, term_->seen});
  retry_.reset();
}

lead_state leadership::step_down() {
  TROUPE_CHECK(term_->lasts == leads(), "a term lasts while the recipe leads");
  if (leads()) {
    read_(remove_watches_op{mount_, watch_selector::persistent_recursive});
    watch_subtrees({});
  }
  const auto previous = state_;
  exit();
  return previous;
}

void leadership::exit() {
  state_ = lead_state::following;
  term_->lasts = false;
  retry_.reset();
}

void leadership::watch_subtrees(std::set<std::string> paths) {
  std::erase_if(paths, [&](const auto& path) { return is_at_or_below(path, mount_); });
  for (const auto& path : paths)
    if (subtrees_.erase(path) == 0) read_(add_watch_op{path, watch_mode::persistent_recursive});
  for (const auto& path : std::exchange(subtrees_, std::move(paths)))
    read_(remove_watches_op{path, watch_selector::persistent_recursive});
}

}  // namespace troupe::sdk::leader
