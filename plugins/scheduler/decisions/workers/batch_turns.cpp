#include "decisions/workers/batch_turns.hpp"

namespace scheduler {

void batch_turns::begin_anew() noexcept {
  vain_ = 0;
  due_ = true;
}

void batch_turns::count(const batch_reply& batch) {
  after_worker_ = batch.last_worker;
  // Classes stay until all workers came by: if both went on in step, some would never meet.
  if (++stayed_ >= batch.worker_turns) {
    stayed_ = 0;
    after_class_ = batch.last_class;
  }
  vain_ = batch.given_out > 0 ? 0 : vain_ + 1;
  // The first classes may have had most of their turn before, and need another one then.
  const auto begun = batch.class_turns > 1 ? batch.worker_turns - 1 : 0;
  due_ = vain_ < begun + batch.class_turns * batch.worker_turns;
}

}  // namespace scheduler
