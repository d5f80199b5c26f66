#include "decisions/calls/native.hpp"

#include <troupe/base/text.hpp>

#include "core/znodes/text.hpp"
#include "decisions/calls/guard.hpp"
#include "decisions/nodes/restored_workers.hpp"
#include "decisions/nodes/rights.hpp"
#include "decisions/workers/watching.hpp"

namespace scheduler {

using troupe::error_code;

void check_owner(book& with, const std::string& worker, troupe::session_id session) {
  const auto facts = with.tree().node(with.paths().worker(worker));
  if (!is_name(worker) || !facts || facts->stat.ephemeral_owner != session) {
    refuse(error_code::no_auth,
           troupe::formatted("the worker \"{}\" is not registered by this session; register it",
                             worker.substr(0, 80)));
  }
}

void register_worker(book& with, const std::string& worker, const std::string& record,
                     troupe::session_id session, const troupe::identities& caller) {
  if (!is_name(worker)) {
    refuse(error_code::bad_arguments,
           troupe::formatted(
               "\"{}\" is not a valid worker name; use 1 to 64 of the characters a-z A-Z 0-9 _ -",
               worker.substr(0, 80)));
  }
  if (const auto read = read_worker(record); !read) {
    refuse(error_code::bad_arguments,
           troupe::formatted("worker \"{}\": {}", worker, read.error().message));
  }
  const auto path = with.paths().worker(worker);
  auto facts = with.tree().node(path);
  // A worker can neither resume nor close the session that a backup has brought back.
  if (facts && facts->stat.ephemeral_owner != session && is_unconfirmed(with, *facts)) {
    must(with.tree().remove(path, troupe::any_version), "remove", path);
    facts.reset();
  }
  if (facts && facts->stat.ephemeral_owner != session) {
    refuse(error_code::node_exists,
           troupe::formatted("the worker \"{}\" is registered by session {}; wait until that "
                             "session has ended, or choose another name",
                             worker, to_string(facts->stat.ephemeral_owner)));
  }
  if (facts) {
    must(with.tree().set_data(path, troupe::blob{record}, troupe::any_version), "write", path);
  } else {
    const auto why = no_more_workers(with.tree(), with.paths());
    if (why && !has_share_of(with.tree(), with.paths(), "workers", most_workers, caller)) {
      refuse(error_code::quota_exceeded, *why);
    }
    lose_running_tasks(with, worker);
    troupe::create_op op;
    op.path = path;
    op.data = troupe::blob{record};
    op.kind = troupe::node_kind::ephemeral;
    must(with.tree().create(std::move(op), session).error, "create", path);
  }
  greet(with, worker);
}

std::vector<inbox_entry> inbox_of(book& with, const std::string& worker,
                                  troupe::session_id session) {
  check_owner(with, worker, session);
  std::vector<inbox_entry> found;
  const auto folder = with.paths().inbox(worker);
  for (const auto& name : with.tree().children(folder))
    if (const auto facts = with.tree().node(folder + "/" + name))
      found.push_back({name, facts->data, facts->stat.czxid});
  return found;
}

}  // namespace scheduler
