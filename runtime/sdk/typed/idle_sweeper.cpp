#include <troupe/sdk/idle_sweeper.hpp>

#include <algorithm>
#include <memory>

#include <troupe/base/check.hpp>
#include <troupe/base/expired_names.hpp>

namespace troupe::sdk {
namespace {

constexpr milliseconds sweep_step_pause{10};
/// A new leader's first pass learns the age of zxids. Before the second one, waiting calls reach
/// that leader, and the other recipes offer their objects.
constexpr milliseconds first_sweep_pause{5000};
constexpr std::uint64_t default_idle_limit = 10'000;
constexpr std::size_t max_due_objects = 64;

expired_names read_expired_names(txn& in, const znode& record) {
  const auto found = in.find(record);
  return expired_names{found ? found->data.view() : ""};
}

class sweep_task final : public leader_task {
public:
  sweep_task(leader_context& context, std::shared_ptr<idle_sweeper> sweeper)
      : context_(context), sweeper_(std::move(sweeper)) {
    run();
  }

private:
  void run() {
    const auto pause = std::make_shared<milliseconds>();
    context_.decide(
        "patrol", [sweeper = sweeper_, pause](txn& in) { *pause = sweeper->step(in); },
        [this, pause](error_code error, const std::string&) {
          next_ = context_.start_timer(error == error_code::ok ? *pause : idle_sweeper::poll_pause,
                                       [this] { run(); });
        });
  }

  leader_context& context_;
  const std::shared_ptr<idle_sweeper> sweeper_;
  timer next_;
};

}  // namespace

struct idle_sweeper::step_work {
  std::int64_t measured_znodes = 0;
  std::vector<std::pair<std::string, std::int64_t>> removed;

  [[nodiscard]] bool is_enough(const txn& in) const {
    constexpr std::size_t max_writes = 500;
    constexpr std::int64_t max_measured_znodes = 1000;
    return in.writes() > max_writes || measured_znodes > max_measured_znodes;
  }
};

milliseconds idle_sweeper::step(txn& in) {
  TROUPE_CHECK(policy_.period.count() > 0, "a mount that keeps all objects has no sweeper");
  if (!policy_.is_timed && in.room() == nullptr) return clock_.pause();
  if (epoch_ != in.id().epoch()) begin_term(in);
  if (!pass_ && in.elapsed().ms >= next_pass_.ms) {
    static_cast<void>(clock_.begin_pass(in));
    pass_ = pass{};
  }
  const bool has_offers = !policy_.is_timed && in.room()->offers_in(in.mount().path()) > 0;
  step_work work;
  bool is_busy = false;
  if (pass_) {
    continue_pass(in, work);
    is_busy = pass_ || (!policy_.is_timed && work.measured_znodes > 0);
  } else if (has_offers && passes_ > 1) {
    is_busy = remove_due(in, work);
  }
  if (!work.removed.empty()) {
    auto names = read_expired_names(in, record(in));
    const auto before = names.encode();
    for (const auto& [path, number] : work.removed)
      names.add(path, number);
    if (const auto text = names.encode(); text != before) in.put(record(in), text);
  }
  if (is_busy) return sweep_step_pause;
  return std::clamp<milliseconds>(next_pass_ - in.elapsed(), sweep_step_pause,
                                  has_offers ? poll_pause : clock_.pause());
}

void idle_sweeper::begin_term(txn& in) {
  epoch_ = in.id().epoch();
  passes_ = 0;
  pass_.reset();
  static_cast<void>(clock_.begin_pass(in));
  // A timed pass removes at once, and waiting calls need a moment to reach a new leader.
  next_pass_ = policy_.is_timed ? in.elapsed() + clock_.pause() : in.elapsed();
  if (policy_.is_timed || kind_.record.empty()) return;
  const zxid stored{static_cast<std::uint64_t>(read_expired_names(in, record(in)).idle_before())};
  if (stored < in.id()) clock_.horizon_ = std::max(clock_.horizon_, stored);
}

void idle_sweeper::continue_pass(txn& in, step_work& work) {
  auto& listed = pass_->listed;
  if (listed.empty() && !pass_->has_listed_all) {
    const auto page = kind_.list(in, pass_->position);
    listed.assign(page.begin(), page.end());
    pass_->has_listed_all = pass_->position.empty();
  }
  while (!listed.empty() && !work.is_enough(in)) {
    const auto object = std::move(listed.front());
    listed.pop_front();
    auto data = inspect(in, object, work);
    if (!data) continue;
    if (policy_.is_timed) {
      remove(in, object, work);
      continue;
    }
    pass_->newest_use = std::max(pass_->newest_use, data->last_used);
    if (kind_.limit) data->counted = kind_.limit(in).counted.path();
    in.room()->offer(object.path(), *std::move(data));
  }
  if (listed.empty() && pass_->has_listed_all) end_pass(in);
}

void idle_sweeper::end_pass(txn& in) {
  const auto newest_use = pass_->newest_use;
  pass_.reset();
  const bool is_first = ++passes_ == 1 && !policy_.is_timed;
  next_pass_ =
      in.elapsed() + (is_first ? std::min(first_sweep_pause, clock_.pause()) : clock_.pause());
  if (policy_.is_timed) return;
  in.room()->end_pass(in.mount().path());
  if (kind_.record.empty() || newest_use == zxid{}) return;
  // Otherwise the next leader might need a whole period to find these objects idle.
  const auto idle_before =
      static_cast<std::int64_t>(std::min(newest_use.value + 1, clock_.horizon_.value));
  auto names = read_expired_names(in, record(in));
  if (names.idle_before() >= idle_before) return;
  names.set_idle_before(idle_before);
  in.put(record(in), names.encode());
}

bool idle_sweeper::remove_due(txn& in, step_work& work) {
  auto& room = *in.room();
  const auto due = room.due(in.mount().path(), surplus(in), max_due_objects);
  for (auto next = due.begin(); next != due.end() && !work.is_enough(in); ++next) {
    room.withdraw(next->path);
    const znode object{next->path};
    if (!inspect(in, object, work)) continue;
    const auto writes = in.writes();
    remove(in, object, work);
    if (in.writes() > writes) room.note_removal(next->limit, in.elapsed());
  }
  return !due.empty();
}

std::optional<reclaimable> idle_sweeper::inspect(txn& in, const znode& object, step_work& work) {
  auto data = kind_.inspect(in, object, clock_);
  if (data) work.measured_znodes += data->size.znodes;
  return data;
}

void idle_sweeper::remove(txn& in, const znode& object, step_work& work) {
  const auto number = kind_.remove(in, object, clock_);
  if (number > 0 && !kind_.record.empty() && !in.find(object))
    work.removed.emplace_back(object.path(), number);
}

std::uint64_t idle_sweeper::surplus(txn& in) const {
  auto count = in.room()->offers_in(in.mount().path()), max = default_idle_limit;
  if (kind_.limit) {
    const auto limit = kind_.limit(in);
    count = count_objects(in, limit);
    max = limit.max;
  }
  return count - std::min(count, max / 2);
}

znode idle_sweeper::record(const txn& in) const {
  return znode{in.mount().path() + "/" + kind_.record};
}

void remove_idle_objects(recipe& owner, idle_policy policy, idle_kind kind) {
  if (policy.period.count() == 0) return;
  owner.while_leading(
      [sweeper = std::make_shared<idle_sweeper>(policy, std::move(kind))](leader_context& context) {
        return std::make_unique<sweep_task>(context, sweeper);
      });
}

}  // namespace troupe::sdk
