#include "decisions/sources/program_jobs.hpp"

#include <troupe/base/text.hpp>

#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/rights.hpp"
#include "decisions/sources/jobs.hpp"

namespace scheduler {
namespace {

/// Returns null for a job that is missing or being deleted.
const job_definition* current_definition(book& with, const std::string& job) {
  const auto* const record = is_name(job) ? with.job(job) : nullptr;
  if (record == nullptr || record->deleted || record->revision == 0) return nullptr;
  return &with.definition(job, record->revision).job;
}

bool differs_beyond_job_set(const job_definition& stored, job_definition wanted) {
  wanted.job_set = stored.job_set;
  return wanted != stored;
}

[[noreturn]] void refuse_foreign_job(const job_definition& stored, std::uint32_t revision) {
  const auto& job = stored.name;
  refuse(troupe::error_code::bad_version,
         troupe::formatted("job \"{}\" has another definition, and its revision {} comes from {}; "
                           "`troupe tasks show {}` prints it. To keep it, remove the program's "
                           "call of define. To replace it, run `troupe tasks hand-over {}`",
                           job, revision,
                           stored.job_set.empty() ? "a job file or an operator"
                                                  : "`troupe tasks apply`",
                           job, job));
}

}  // namespace

bool is_new_definition(book& with, const job_definition& job) {
  const auto* const stored = current_definition(with, job.name);
  return stored == nullptr || *stored != job;
}

bool has_stored_keys(book& with, const job_definition& job) {
  const auto* const stored = current_definition(with, job.name);
  return stored != nullptr && !differs_beyond_job_set(*stored, job);
}

std::optional<std::uint32_t> identical_revision(book& with, job_definition job,
                                                const troupe::identities& caller) {
  auto& tree = with.tree();
  if (!is_name(job.name) || !may_read(tree, with.paths().job(job.name), caller) ||
      !tree.allows_object({}, with.paths().folder("jobs"), troupe::permission_read, caller))
    return std::nullopt;
  const auto* const stored = current_definition(with, job.name);
  if (stored == nullptr || differs_beyond_job_set(*stored, std::move(job))) return std::nullopt;
  const auto revision = with.job(stored->name)->revision;
  if (!may_read(tree, with.paths().definition(stored->name, revision), caller)) return std::nullopt;
  return revision;
}

std::uint32_t define_by_program(book& with, job_definition job, const troupe::identities& caller) {
  job.job_set.clear();
  if (const auto* const stored = current_definition(with, job.name)) {
    const auto& record = *with.job(job.name);
    if (!differs_beyond_job_set(*stored, job)) return record.revision;
    if (!record.by_program) refuse_foreign_job(*stored, record.revision);
  }
  const auto revision = define_job(with, job, caller);
  with.job(job.name)->by_program = true;
  return revision;
}

void hand_over_job(book& with, const std::string& job) {
  auto definition = newest_definition(with, job);
  definition.job_set.clear();
  define_job(with, definition);
  with.job(job)->by_program = true;
}

}  // namespace scheduler
