#include "decisions/nodes/timers.hpp"

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "decisions/nodes/chunked_list.hpp"

namespace scheduler {

namespace {

/// When the bucket of something that happens at `at` is due: not after it where it is far away, and
/// at most 100 ms after it where it is near.
instant bucket_of(instant at, instant now) {
  const auto distance = at - now;
  const auto down = [&](instant step) { return at / step * step; };
  if (distance <= 10'000) return (at + 99) / 100 * 100;
  if (distance <= 1'000'000) return down(10'000);
  if (distance <= 1'000'000'000) return down(1'000'000);
  return down(100'000'000);
}

std::string bucket_name(instant when) { return troupe::formatted("{:015}", when); }

instant number_of(std::string_view name) { return troupe::take_number<instant>(name).value_or(0); }

/// The bucket in timers/<bucket>/<chunk>/<entry>.
instant bucket_in(std::string_view path) {
  return number_of(troupe::base_name(troupe::parent_path(troupe::parent_path(path))));
}

/// Entries of a bucket that are set aside: so many are passed over.
constexpr std::size_t most_aside = 512;
/// The pause between two samples of a bucket that has more.
constexpr duration bucket_sample_pause = 100;

bool is_aside(book& with, std::string_view entry) {
  if (with.aside().scopes().empty()) return false;
  if (with.aside().has(scope_of_timer(with.paths(), entry))) return true;
  const auto owner = owner_of(troupe::base_name(entry));
  if (owner.task) return with.aside().has_run(with.paths(), owner.task->job, owner.task->run);
  if (owner.run) return with.aside().has_run(with.paths(), owner.run->job, owner.run->run);
  if (!owner.followed_job.empty() && with.aside().has_job(with.paths(), owner.followed_job))
    return true;
  return owner.job && with.aside().has_job(with.paths(), *owner.job);
}

struct bucket_entries {
  std::vector<std::string> paths;
  bool is_partial = false;  ///< Further entries were not examined.
};

/// Returns the first entries of a bucket that are not quarantined. Behind too many quarantined
/// ones, it examines a random chunk, so that repeated calls find every entry.
bucket_entries entries_of(book& with, const std::string& bucket, std::size_t most) {
  const auto extra = with.aside().scopes().empty() ? 0 : most_aside;
  const auto is_hidden = [&](const auto& entry) { return is_aside(with, entry); };
  std::size_t accesses = 0;
  bucket_entries found{first_of(with.tree(), bucket, most + extra, accesses)};
  found.is_partial = found.paths.size() == most + extra;
  std::erase_if(found.paths, is_hidden);
  if (found.paths.empty() && found.is_partial) {
    const auto chunks = with.tree().children(bucket);
    const auto chunk = bucket + "/" + chunks[with.random() % chunks.size()];
    for (const auto& name : with.tree().children(chunk))
      found.paths.push_back(chunk + "/" + name);
    std::erase_if(found.paths, is_hidden);
  }
  if (found.paths.size() > most) found.paths.resize(most);
  return found;
}

}  // namespace

std::string timer_of(const task_name& task) { return "t." + entry_of(task); }
std::string timer_of(std::string_view job) { return "j." + std::string{job}; }
std::string timer_of(std::string_view job, std::string_view run) {
  return "r." + std::string{job} + "." + std::string{run};
}

std::string scope_of_timer(const layout& paths, std::string_view path) {
  if (const auto job = owner_of(troupe::base_name(path)).job) return paths.trigger(*job);
  const auto run = scope_of(paths, path);
  return run ? *run + "/~timers" : std::string{path};
}

void arm(book& with, const std::string& entry, instant at, std::string& present) {
  const auto bucket = bucket_of(at, with.elapsed());
  // An early entry is as good: it is armed again when it comes up.
  if (at != 0 && !present.empty()) {
    const auto now_in = bucket_in(present);
    if (now_in <= bucket && now_in > with.elapsed()) return;
    if (now_in == bucket) return;
  }
  const auto folder = with.paths().folder("timers");
  if (!present.empty()) remove_entry(with.tree(), present, folder);
  present.clear();
  if (at != 0) present = append(with.tree(), folder + "/" + bucket_name(bucket), entry);
}

bool is_armed_after(std::string_view present, instant at) {
  return bucket_in(present) > bucket_of(at, at);
}

std::vector<std::string> due_timers(book& with, std::size_t most) {
  const auto folder = with.paths().folder("timers");
  std::vector<std::string> found;
  for (const auto& bucket : with.tree().children(folder)) {
    if (found.size() >= most || number_of(bucket) > with.elapsed()) break;
    const auto more = entries_of(with, folder + "/" + bucket, most - found.size()).paths;
    found.insert(found.end(), more.begin(), more.end());
  }
  return found;
}

std::optional<instant> next_timer(book& with) {
  const auto folder = with.paths().folder("timers");
  std::optional<instant> next_sample;
  for (const auto& bucket : with.tree().children(folder)) {
    const auto when = number_of(bucket);
    if (when > with.elapsed()) return std::min(when, next_sample.value_or(when));
    // A due bucket with only quarantined entries would come up at once, and again, for ever.
    const auto entries = entries_of(with, folder + "/" + bucket, 1);
    if (!entries.paths.empty()) return when;
    if (entries.is_partial) next_sample = with.elapsed() + bucket_sample_pause;
  }
  return next_sample;
}

}  // namespace scheduler
