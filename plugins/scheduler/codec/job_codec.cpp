#include "codec/job_codec.hpp"

#include <algorithm>

#include <capnp/any.h>
#include <schemas/scheduler.capnp.h>

#include <troupe/base/text.hpp>

#include "codec/amounts.hpp"
#include "codec/capnp_bytes.hpp"
#include "codec/job_reader.hpp"
#include "codec/record_sizes.hpp"
#include "core/znodes/records.hpp"

namespace scheduler {

namespace {

/// The sizes of `Job` and `Task` in format version 3. A definition without later keys keeps them,
/// and so has the bytes that release 0.3.0 writes.
constexpr std::uint16_t v3_job_words = 9, v3_job_pointers = 5;
constexpr std::uint16_t v3_task_words = 12, v3_task_pointers = 8;
/// `Job` has grown by pointers in version 4, and by a word for `tenant_limit`.
constexpr std::uint16_t v4_job_pointers = 11;
constexpr unsigned tasks_pointer = 1;  ///< The position of `Job.tasks`.

bool has_v3_size(const job_definition& job) {
  const auto has_no_variables = [](const auto& definition) {
    return definition.env.empty() && definition.secrets.empty();
  };
  return has_no_variables(job) && std::ranges::all_of(job.tasks, has_no_variables) &&
         job.parameters.empty() && job.skip_dates.empty() && job.on_failure == failure_action{} &&
         job.job_set.empty();
}

void put_variables(const variables& env, capnp::List<wire::Variable>::Builder to) {
  unsigned i = 0;
  for (const auto& [name, value] : env) {
    to[i].setName(text_of(name));
    to[i++].setValue(text_of(value));
  }
}

/// `to` is a job or a task.
void put_environment(const variables& env, const std::vector<std::string>& secrets, auto to) {
  if (!env.empty()) put_variables(env, to.initEnv(static_cast<unsigned>(env.size())));
  if (!secrets.empty()) put_texts(to.initSecrets(static_cast<unsigned>(secrets.size())), secrets);
}

void read_environment(auto from, variables& env, std::vector<std::string>& secrets) {
  for (const auto variable : from.getEnv())
    env[string_of(variable.getName())] = string_of(variable.getValue());
  for (const auto name : from.getSecrets())
    secrets.push_back(string_of(name));
}

/// Touches no field that the job does not use, because `to` may be too short for it.
void put_v4_keys(const job_definition& job, wire::Job::Builder to) {
  if (!job.parameters.empty()) to.setParameters(data_of(job.parameters));
  put_environment(job.env, job.secrets, to);
  if (!job.skip_dates.empty())
    put_texts(to.initSkipDates(static_cast<unsigned>(job.skip_dates.size())), job.skip_dates);
  if (const auto& action = job.on_failure; action != failure_action{}) {
    auto stored = to.initOnFailure();
    if (!action.webhook.empty()) stored.setWebhook(text_of(action.webhook));
    if (!action.queue.empty()) stored.setQueue(text_of(action.queue));
    if (!action.topic.empty()) stored.setTopic(text_of(action.topic));
    if (!action.job.empty()) stored.setJob(text_of(action.job));
    if (!action.receiver.empty()) stored.setReceiver(text_of(action.receiver));
  }
  if (!job.job_set.empty()) to.setJobSet(text_of(job.job_set));
}

void read_v4_keys(wire::Job::Reader from, job_definition& to) {
  to.parameters = string_of(from.getParameters());
  read_environment(from, to.env, to.secrets);
  for (const auto date : from.getSkipDates())
    to.skip_dates.push_back(string_of(date));
  const auto action = from.getOnFailure();
  to.on_failure = {string_of(action.getWebhook()), string_of(action.getQueue()),
                   string_of(action.getTopic()), string_of(action.getJob()),
                   string_of(action.getReceiver())};
  to.job_set = string_of(from.getJobSet());
}

void put(const demand& what, wire::Demand::Builder to) {
  put_amounts(what.needs, to.initNeeds(static_cast<unsigned>(what.needs.size())));
  put_texts(to.initLabels(static_cast<unsigned>(what.labels.size())), what.labels);
  to.setApart(text_of(what.apart));
  to.setPool(text_of(what.pool));
  put_amounts(what.costs, to.initCosts(static_cast<unsigned>(what.costs.size())));
  to.setSpread(text_of(what.spread));
}

demand demand_of(wire::Demand::Reader from) {
  demand what;
  what.needs = amounts_of(from.getNeeds());
  for (const auto label : from.getLabels())
    what.labels.push_back(string_of(label));
  what.apart = string_of(from.getApart());
  what.pool = string_of(from.getPool());
  what.costs = amounts_of(from.getCosts());
  what.spread = string_of(from.getSpread());
  return what;
}

void put(const retry_rules& rules, wire::Task::Builder to) {
  to.setMostAttempts(rules.most_attempts);
  to.setBackoffMs(rules.backoff);
  to.setLongestBackoffMs(rules.longest_backoff);
  to.setGrowthPercent(rules.growth_percent);
  to.setMostLosses(rules.most_losses);
  auto errors = to.initErrors(static_cast<unsigned>(rules.errors.size()));
  for (unsigned i = 0; i < errors.size(); ++i) {
    errors[i].setErrorClass(text_of(rules.errors[i].error_class));
    errors[i].setRetry(rules.errors[i].retry);
    errors[i].setBackoffMs(rules.errors[i].backoff);
  }
}

retry_rules retry_of(wire::Task::Reader from) {
  retry_rules rules;
  rules.most_attempts = from.getMostAttempts();
  rules.backoff = from.getBackoffMs();
  rules.longest_backoff = from.getLongestBackoffMs();
  rules.growth_percent = from.getGrowthPercent();
  rules.most_losses = from.getMostLosses();
  for (const auto one : from.getErrors())
    rules.errors.push_back({string_of(one.getErrorClass()), one.getRetry(), one.getBackoffMs()});
  return rules;
}

void put(const task_definition& task, wire::Task::Builder to) {
  to.setName(text_of(task.name));
  to.setPayload(data_of(task.payload));
  put_texts(to.initUpstream(static_cast<unsigned>(task.upstream.size())), task.upstream);
  to.setRule(static_cast<std::uint8_t>(task.rule));
  to.setPriority(task.priority);
  to.setWeight(task.weight);
  to.setDelayMs(task.delay);
  to.setEachOf(text_of(task.each_of));
  to.setMostItems(task.most_items);
  to.setShards(task.shards);
  put(task.needs, to.initDemand());
  to.setNear(text_of(task.near));
  put(task.retry, to);
  to.setScheduleToStartMs(task.limits.schedule_to_start);
  to.setStartToCloseMs(task.limits.start_to_close);
  to.setScheduleToCloseMs(task.limits.schedule_to_close);
  to.setHeartbeatMs(task.limits.heartbeat);
  to.setPromiseMs(task.promise);
  if (!task.command.empty()) to.setCommand(text_of(task.command));
  to.setResult(task.discards_result ? wire::ResultMode::NONE : wire::ResultMode::KEEP);
  // These are spare bits of version 3.
  to.setWaitForChildren(task.wait_for_children);
  to.setCronEnvironment(task.cron_environment);
  to.setStrictSecrets(task.strict_secrets);
  put_environment(task.env, task.secrets, to);
}

void put_tasks(const job_definition& job, wire::Job::Builder root) {
  const auto count = static_cast<unsigned>(job.tasks.size());
  if (has_v3_size(job)) {
    auto pointer = capnp::AnyStruct::Builder{kj::mv(root)}.getPointerSection()[tasks_pointer];
    auto tasks = pointer.initAsListOfAnyStruct(v3_task_words, v3_task_pointers, count);
    for (unsigned i = 0; i < count; ++i)
      put(job.tasks[i], tasks[i].as<wire::Task>());
    return;
  }
  auto tasks = root.initTasks(count);
  for (unsigned i = 0; i < count; ++i)
    put(job.tasks[i], tasks[i]);
}

bool read(wire::Task::Reader from, task_definition& to) {
  to.name = string_of(from.getName());
  to.payload = string_of(from.getPayload());
  for (const auto before : from.getUpstream())
    to.upstream.push_back(string_of(before));
  to.priority = from.getPriority();
  to.weight = from.getWeight();
  to.delay = from.getDelayMs();
  to.each_of = string_of(from.getEachOf());
  to.most_items = from.getMostItems();
  to.shards = from.getShards();
  to.needs = demand_of(from.getDemand());
  to.near = string_of(from.getNear());
  to.retry = retry_of(from);
  to.limits = {from.getScheduleToStartMs(), from.getStartToCloseMs(), from.getScheduleToCloseMs(),
               from.getHeartbeatMs()};
  to.promise = from.getPromiseMs();
  to.command = string_of(from.getCommand());
  to.discards_result = from.getResult() == wire::ResultMode::NONE;
  to.wait_for_children = from.getWaitForChildren();
  to.cron_environment = from.getCronEnvironment();
  to.strict_secrets = from.getStrictSecrets();
  read_environment(from, to.env, to.secrets);
  return read_enum(from.getRule(), 4, to.rule) && from.getResult() <= wire::ResultMode::NONE;
}

}  // namespace

void put(const job_definition& job, wire::Job::Builder root) {
  root.setName(text_of(job.name));
  put_tasks(job, root);
  root.setSchedule(text_of(job.schedule));
  root.setZone(text_of(job.zone));
  root.setRepeatDst(job.repeat_dst);
  root.setSpreadMs(job.spread);
  root.setMisfire(static_cast<std::uint8_t>(job.misfire.policy));
  root.setMostMissed(job.misfire.most_missed);
  root.setToleranceMs(job.misfire.tolerance);
  root.setStartDeadlineMs(job.misfire.start_deadline);
  root.setOverlap(static_cast<std::uint8_t>(job.overlap.policy));
  root.setMostActive(job.overlap.most_active);
  root.setMostQueued(job.overlap.most_queued);
  root.setGraceMs(job.grace);
  root.setCancelGraceMs(job.cancel_grace);
  root.setDaysKept(job.days_kept);
  put_texts(root.initFollows(static_cast<unsigned>(job.follows.size())), job.follows);
  root.setFollowRule(static_cast<std::uint8_t>(job.follow_rule));
  root.setPromiseMs(job.promise);
  // These are spare bits of version 3.
  root.setUniqueKeys(job.unique_keys);
  root.setStrictSecrets(job.strict_secrets);
  root.setBacklog(job.overlap.backlog);
  if (job.overlap.tenant_limit != 0) root.setTenantLimit(job.overlap.tenant_limit);
  put_v4_keys(job, root);
}

std::optional<job_definition> job_of(wire::Job::Reader root) {
  job_definition job;
  job.name = string_of(root.getName());
  for (const auto one : root.getTasks())
    if (!read(one, job.tasks.emplace_back())) return std::nullopt;
  job.schedule = string_of(root.getSchedule());
  job.zone = string_of(root.getZone());
  job.repeat_dst = root.getRepeatDst();
  job.spread = root.getSpreadMs();
  job.misfire.most_missed = root.getMostMissed();
  job.misfire.tolerance = root.getToleranceMs();
  job.misfire.start_deadline = root.getStartDeadlineMs();
  job.overlap.most_active = root.getMostActive();
  job.overlap.most_queued = root.getMostQueued();
  job.overlap.backlog = root.getBacklog();
  job.overlap.tenant_limit = root.getTenantLimit();
  job.grace = root.getGraceMs();
  job.cancel_grace = root.getCancelGraceMs();
  job.days_kept = root.getDaysKept();
  for (const auto one : root.getFollows())
    job.follows.push_back(string_of(one));
  job.promise = root.getPromiseMs();
  job.unique_keys = root.getUniqueKeys();
  job.strict_secrets = root.getStrictSecrets();
  read_v4_keys(root, job);
  if (!read_enum(root.getMisfire(), 3, job.misfire.policy) ||
      !read_enum(root.getOverlap(), 4, job.overlap.policy) ||
      !read_enum(root.getFollowRule(), 4, job.follow_rule)) {
    return std::nullopt;
  }
  return job;
}

troupe::blob encode(const job_definition& job) {
  return encoded<capnp::AnyPointer>([&](capnp::AnyPointer::Builder pointer) {
    put(job, init_record<wire::Job>(pointer, job.overlap.tenant_limit != 0, v3_job_words,
                                    has_v3_size(job) ? v3_job_pointers : v4_job_pointers));
  });
}

std::optional<std::string> definition_size_error(const job_definition& job) {
  constexpr std::size_t max_definition_bytes = 0xfffff;
  const auto bytes = encode(job).size();
  if (bytes <= max_definition_bytes) return std::nullopt;
  return troupe::formatted("job \"{}\": its definition takes {} bytes, but the limit is {}; move "
                           "long commands and payloads to files, or split the job",
                           job.name, bytes, max_definition_bytes);
}

std::optional<job_definition> decode_job(std::string_view bytes) {
  return decoded<wire::Job>(bytes, [](wire::Job::Reader root) { return job_of(root); });
}

troupe::blob encode(const class_record& what) {
  return encoded<wire::ClassRecord>([&](wire::ClassRecord::Builder root) {
    put(what.needs, root.initDemand());
    root.setWeight(what.weight);
    root.setObstacle(text_of(what.obstacle));
    root.setJob(text_of(what.job));
    root.setOvertaken(what.is_overtaken);
    root.setHasPlacement(what.has_placement);
    root.setPatient(what.needs.is_patient);
  });
}

std::optional<class_record> decode_class(std::string_view bytes) {
  return decoded<wire::ClassRecord>(
      bytes, [](wire::ClassRecord::Reader root) -> std::optional<class_record> {
        class_record what{string_of(root.getJob()), demand_of(root.getDemand()), root.getWeight(),
                          string_of(root.getObstacle()), root.getOvertaken(),
                          root.getHasPlacement()};
        what.needs.is_patient = root.getPatient();
        return what;
      });
}

}  // namespace scheduler
