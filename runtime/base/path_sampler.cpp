#include <troupe/base/path_sampler.hpp>

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include <troupe/base/check.hpp>

namespace troupe {
namespace {

/// Returns one of an operation's paths, or an empty one if it has none.
class path_picker {
public:
  explicit path_picker(prng& random) : random_(random) {}

  template <class... Ops>
  std::string_view operator()(const std::variant<Ops...>& op) const {
    return std::visit(*this, op);
  }
  template <class Op>
  std::string_view operator()(const std::vector<Op>& ops) const {
    return ops.empty() ? std::string_view{} : (*this)(ops[random_.below(ops.size())]);
  }
  std::string_view operator()(const multi_op& op) const { return (*this)(op.items); }
  std::string_view operator()(const multi_read_op& op) const { return (*this)(op.items); }
  std::string_view operator()(const script_op& op) const { return (*this)(op.steps); }
  std::string_view operator()(const script_step& step) const { return (*this)(step.what); }
  std::string_view operator()(const choose_op& op) const {
    return (*this)(op.then.empty() ? op.otherwise : op.then);
  }
  std::string_view operator()(const create_if_absent_op& op) const { return op.node.path; }
  std::string_view operator()(const create_with_parents_op& op) const { return op.node.path; }
  /// These two have a path, but do not access its znode.
  std::string_view operator()(const sync_op&) const { return {}; }
  std::string_view operator()(const access_op&) const { return {}; }
  template <class Op>
  std::string_view operator()([[maybe_unused]] const Op& op) const {
    if constexpr (requires { op.path; })
      return op.path;
    else
      return {};
  }

private:
  prng& random_;
};

/// Returns `path`, or its deepest ancestor within the sampler's limits.
std::string_view sampled_part(std::string_view path) {
  if (path.size() > path_sampler::max_path_bytes)
    path = path.substr(0, std::max<std::size_t>(path.rfind('/', path_sampler::max_path_bytes), 1));
  std::size_t depth = 0;
  for (auto slash = path.find('/'); slash != path.npos; slash = path.find('/', slash + 1))
    if (++depth > path_sampler::max_path_depth) return path.substr(0, slash);
  return path;
}

}  // namespace

sampled_seconds path_sampler::window(monotonic_time now) {
  if (now >= second_ends_) begin_second(now);
  return complete_;
}

void path_sampler::begin_second(monotonic_time now) {
  const std::int64_t second = now.since_start / std::chrono::seconds{1};
  const auto expected =
      second == current_.second + 1 ? current_.samples.size() * current_.weight : 0;
  if (!current_.samples.empty())
    complete_.push_back(std::make_shared<const sampled_second>(std::move(current_)));
  std::erase_if(complete_,
                [&](const auto& past) { return past->second < second - window_seconds; });
  current_ = {second, 1 + expected / (max_samples * 3 / 4)};
  skip_ = random_.below(current_.weight);
  second_ends_.since_start = std::chrono::seconds{second + 1};
}

/// The mean gap is the weight.
std::size_t path_sampler::next_gap() { return 1 + random_.below(2 * current_.weight - 1); }

void path_sampler::take(const read_op& op, session_id session, const identities& caller) {
  keep(path_picker{random_}(op), false, session, caller);
}

void path_sampler::take(const write_op& op, session_id session, const identities& caller) {
  keep(path_picker{random_}(op), true, session, caller);
}

void path_sampler::keep(std::string_view path, bool is_write, session_id session,
                        const identities& caller) {
  if (!caller || !path.starts_with('/')) return;
  auto part = sampled_part(path);
  // The name of a sequential znode may be empty before it gets its number.
  if (part.size() > 1 && part.ends_with('/')) part.remove_suffix(1);
  auto& samples = current_.samples;
  samples.push_back({std::string{part}, part.size() != path.size(), is_write, session, caller});
  while (samples.size() == max_samples) {
    std::erase_if(samples, [this](const auto&) { return random_.chance(1, 2); });
    current_.weight *= 2;
  }
  TROUPE_CHECK(samples.size() < max_samples, "the samples of a second are bounded");
}

}  // namespace troupe
