/// An attempt, in the records of tasks and of the history.
#pragma once

#include <schemas/scheduler.capnp.h>

#include "codec/capnp_bytes.hpp"
#include "core/znodes/records.hpp"

namespace scheduler {

inline void put_stored_attempt(const attempt_record& attempt, wire::Attempt::Builder to) {
  to.setNumber(attempt.number);
  to.setFence(attempt.fence);
  to.setWorker(text_of(attempt.worker));
  to.setAssigned(attempt.assigned);
  to.setStarted(attempt.started);
  to.setEnded(attempt.ended);
  to.setWhy(static_cast<std::uint8_t>(attempt.why));
  to.setError(text_of(attempt.error));
  to.setExplanation(text_of(attempt.explanation));
  to.setLog(text_of(attempt.log));
  if (!attempt.note.empty()) to.setNote(text_of(attempt.note));
}

inline bool read_stored_attempt(wire::Attempt::Reader from, attempt_record& to) {
  to.number = from.getNumber();
  to.fence = from.getFence();
  to.worker = string_of(from.getWorker());
  to.assigned = from.getAssigned();
  to.started = from.getStarted();
  to.ended = from.getEnded();
  to.error = string_of(from.getError());
  to.explanation = string_of(from.getExplanation());
  to.log = string_of(from.getLog());
  to.note = string_of(from.getNote());
  return read_enum(from.getWhy(), reasons, to.why);
}

}  // namespace scheduler
