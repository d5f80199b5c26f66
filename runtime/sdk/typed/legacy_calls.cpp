#include "runtime/sdk/typed/legacy_calls.hpp"

#include <memory>
#include <string>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

namespace troupe::sdk::typed::legacy_calls {
namespace {

/// Its key is the number of the generation to remove, or empty for all of them.
constexpr const char* forget_batch = "sdk.forget_calls";
/// Longer than the retries of a call with the longest wait.
constexpr milliseconds removal_delay = std::chrono::minutes{10};

znode calls_znode(txn& in) {
  return znode{private_znodes::child(in.mount().path(), private_znodes::calls)};
}

znode results_znode(txn& in, std::uint64_t generation, std::uint64_t request_id) {
  return calls_znode(in) / std::to_string(generation) /
         (std::to_string(in.session().value) + "-" + std::to_string(request_id));
}

/// The data of the znode `calls` begins with that number.
std::optional<std::uint64_t> newest_generation(txn& in) {
  const auto found = in.find(calls_znode(in));
  if (!found) return std::nullopt;
  auto text = found->data.view();
  return take_number<std::uint64_t>(text).value_or(0);
}

/// Removes the znodes once no leader has written them for a while.
class removal_task final : public leader_task {
public:
  explicit removal_task(leader_context& context) : context_(context) { check_later(); }

private:
  static void check(txn& in) {
    const auto found = in.find(calls_znode(in));
    if (found &&
        in.elapsed() - in.elapsed_at(found->stat.mzxid, {found->stat.mtime_ms}) >= removal_delay)
      in.start_batch(forget_batch, {});
  }
  void check_later() {
    next_ = context_.start_timer(removal_delay, [this] {
      context_.decide("remove old calls", check,
                      [this](error_code, const std::string&) { check_later(); });
    });
  }

  leader_context& context_;
  timer next_;
};

}  // namespace

std::optional<blob> recall(txn& in, std::uint64_t request_id) {
  const auto newest = request_id == 0 ? std::nullopt : newest_generation(in);
  if (!newest) return std::nullopt;
  auto found = in.find(results_znode(in, *newest, request_id));
  if (!found && *newest > 0) found = in.find(results_znode(in, *newest - 1, request_id));
  if (!found) return std::nullopt;
  return found->data;
}

void define(recipe& defined) {
  defined.on_batch(forget_batch, [](txn& in, const std::string& generation) {
    const auto top = generation.empty() ? calls_znode(in) : calls_znode(in) / generation;
    return in.remove_some(top) ? progress::done : progress::more;
  });
  defined.while_leading(
      [](leader_context& context) { return std::make_unique<removal_task>(context); });
}

}  // namespace troupe::sdk::typed::legacy_calls
