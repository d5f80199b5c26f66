#include <troupe/sdk/idle_sweeper.hpp>

#include <algorithm>
#include <chrono>
#include <memory>

#include <troupe/base/check.hpp>
#include <troupe/base/expired_names.hpp>
#include <troupe/base/znode_path.hpp>

namespace troupe::sdk {
namespace {

constexpr milliseconds sweep_step_pause{10};
/// A new leader's first pass learns the age of zxids. Before the second one, waiting calls reach
/// that leader, and the other recipes offer their objects.
constexpr milliseconds first_sweep_pause{5000};
constexpr std::uint64_t default_idle_limit = 10'000;
constexpr std::size_t max_due_objects = 64;
/// The least time between two stored readings. A shorter period needs none.
constexpr milliseconds reading_interval = std::chrono::minutes{10};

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

idle_sweeper::idle_sweeper(idle_policy policy, idle_kind kind)
    : policy_(policy), kind_(std::move(kind)), clock_(policy.period) {
  if (!policy.is_timed && policy.short_period.count() > 0 && policy.short_period < policy.period)
    short_clock_.emplace(policy.short_period);
}

milliseconds idle_sweeper::step(txn& in) {
  TROUPE_CHECK(policy_.period.count() > 0, "a mount that keeps all objects has no sweeper");
  if (!policy_.is_timed && in.room() == nullptr) return clock_.pause();
  if (epoch_ != in.id().epoch()) begin_term(in);
  if (!pass_ && in.elapsed().ms >= next_pass_.ms) begin_pass(in);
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
  // A timed pass removes at once, and waiting calls need a moment to reach a new leader.
  next_pass_ = policy_.is_timed ? in.elapsed() + clock_.pause() : in.elapsed();
  if (!kind_.record.empty()) load_ages(in);
  static_cast<void>(clock_.begin_pass(in));
}

void idle_sweeper::load_ages(txn& in) {
  const auto stored = read_expired_names(in, record(in));
  const zxid idle_before{static_cast<std::uint64_t>(stored.idle_before())};
  if (!policy_.is_timed && idle_before < in.id())
    clock_.horizon_ = std::max(clock_.horizon_, idle_before);
  for (auto* const clock : {&clock_, short_clock_ ? &*short_clock_ : nullptr}) {
    if (clock == nullptr) continue;
    for (const auto& [next, at_ms] : stored.readings()) {
      const std::pair reading{wall_time{at_ms}, zxid{static_cast<std::uint64_t>(next)}};
      if (reading.second <= in.id() && at_ms <= in.elapsed().ms)
        clock->readings_.push_back(reading);
    }
    std::ranges::sort(clock->readings_, {}, [](const auto& reading) { return reading.first.ms; });
  }
}

void idle_sweeper::begin_pass(txn& in) {
  static_cast<void>(clock_.begin_pass(in));
  if (short_clock_) static_cast<void>(short_clock_->begin_pass(in));
  if (!policy_.is_timed && kind_.limit) {
    in.room()->set_min_idle(kind_.limit(in).counted.path(),
                            short_clock_ ? policy_.short_period : policy_.period);
  }
  pass_ = pass{};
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
    clock_.has_refused_ = false;
    auto data = inspect(in, object, work);
    if (clock_.has_refused_) {
      ++pass_->undated;
      pass_->lacks_room =
          pass_->lacks_room || policy_.is_timed ||
          !in.room()->limit_above(object.path(), room_access::fill::nine_tenths).empty();
    }
    if (!data) continue;
    if (policy_.is_timed) {
      remove(in, object, work, idle_age::old);
      continue;
    }
    if (data->age == idle_age::old)
      pass_->newest_use = std::max(pass_->newest_use, data->last_used);
    offer(in, object, *std::move(data));
  }
  if (listed.empty() && pass_->has_listed_all) end_pass(in);
}

void idle_sweeper::offer(txn& in, const znode& object, reclaimable data) {
  if (kind_.limit && !data.recent_messages) data.counted = kind_.limit(in).counted.path();
  in.room()->offer(object.path(), std::move(data));
}

void idle_sweeper::end_pass(txn& in) {
  const auto ended = *std::exchange(pass_, std::nullopt);
  const bool is_first = ++passes_ == 1 && !policy_.is_timed;
  next_pass_ =
      in.elapsed() + (is_first ? std::min(first_sweep_pause, clock_.pause()) : clock_.pause());
  if (!policy_.is_timed) in.room()->end_pass(in.mount().path());
  if (!kind_.record.empty()) store_ages(in, ended);
}

/// A stat has no time for a change of the children. Without the record, each new leader would need
/// a whole period to find such an object idle.
void idle_sweeper::store_ages(txn& in, const pass& ended) {
  bool needs_reading = ended.lacks_room;
  if (!needs_reading && ended.undated > 0) {
    const auto own = count(in);
    needs_reading = own.count + (kind_.limit ? 0 : ended.undated) >= own.max - own.max / 10;
  }
  needs_reading = needs_reading && policy_.period >= reading_interval;
  if (!needs_reading && ended.newest_use == zxid{}) return;
  auto names = read_expired_names(in, record(in));
  const auto idle_before =
      static_cast<std::int64_t>(std::min(ended.newest_use.value + 1, clock_.horizon_.value));
  const bool raises = ended.newest_use != zxid{} && names.idle_before() < idle_before;
  if (raises) names.set_idle_before(idle_before);
  const expired_names::reading now{static_cast<std::int64_t>(in.id().value), in.elapsed().ms};
  if (needs_reading && !names.readings().empty()) {
    // A restored history can hold readings from the future, which `add_reading` drops.
    const milliseconds age{now.at_ms - names.readings().back().at_ms};
    needs_reading = age.count() < 0 || age >= reading_interval;
  }
  if (needs_reading) names.add_reading(now, policy_.period.count());
  if (raises || needs_reading) in.put(record(in), names.encode());
}

bool idle_sweeper::remove_due(txn& in, step_work& work) {
  auto& room = *in.room();
  const auto due = room.due(in.mount().path(), count(in), in.elapsed(), max_due_objects);
  for (auto next = due.objects.begin(); next != due.objects.end() && !work.is_enough(in); ++next) {
    const znode object{next->path};
    auto data = inspect(in, object, work);
    if (data && (data->age < next->min_age || data->top != next->top)) {
      offer(in, object, *std::move(data));
      continue;
    }
    // A topic offers its remaining messages again, and notes their removal itself.
    if (data && !data->recent_messages) room.note_removal(next->path, next->limit, in.elapsed());
    room.withdraw(next->path);
    if (data) remove(in, object, work, data->age);
  }
  return !due.objects.empty() || due.awaits_members;
}

/// Tries the longest period first.
std::optional<reclaimable> idle_sweeper::inspect(txn& in, const znode& object, step_work& work) {
  const auto inspect_at = [&](idle_clock& clock, idle_age age) {
    auto data = kind_.inspect(in, object, clock);
    if (data) data->age = age;
    return data;
  };
  auto data = inspect_at(clock_, idle_age::old);
  if (!data && short_clock_) data = inspect_at(*short_clock_, idle_age::recent);
  if (!data && !policy_.is_timed && policy_.short_period.count() > 0) {
    idle_clock any_age{milliseconds{0}};
    data = inspect_at(any_age, idle_age::young);
  }
  if (!data) return data;
  work.measured_znodes += data->size.znodes;
  if (data->top.empty() || !is_at_or_below(object.path(), data->top)) data->top = object.path();
  return data;
}

void idle_sweeper::remove(txn& in, const znode& object, step_work& work, idle_age age) {
  TROUPE_CHECK(age == idle_age::old || (age == idle_age::recent && short_clock_),
               "a young object stays");
  const auto number = kind_.remove(in, object, age == idle_age::old ? clock_ : *short_clock_);
  if (number > 0 && !kind_.record.empty() && !in.find(object))
    work.removed.emplace_back(object.path(), number);
}

room_access::object_count idle_sweeper::count(txn& in) const {
  if (!kind_.limit) return {in.room()->offers_in(in.mount().path()), default_idle_limit};
  const auto limit = kind_.limit(in);
  return {count_objects(in, limit), limit.max};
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
