#include "actors/gateway/http/api/encoding_cache.hpp"

#include <chrono>
#include <utility>

#include <xxhash.h>

namespace troupe::http {

encoding_cache::encoding_cache(sdk::timers& timers, std::size_t max_recent_bytes,
                               sdk::counter reuses)
    : timers_(timers), max_recent_bytes_(max_recent_bytes), reuses_(std::move(reuses)) {}

shared_payload encoding_cache::get(std::string_view context, const blob& source,
                                   const std::function<std::string()>& encode) {
  const auto matches = [&](const shared_payload& known) {
    return known && known->context == context && known->source == source;
  };
  if (auto known = last_reused_.lock(); matches(known)) return reuse(std::move(known));
  const std::uint64_t hash = XXH3_64bits_withSeed(source.view().data(), source.size(),
                                                  XXH3_64bits(context.data(), context.size()));
  if (const auto found = index_.find(hash); found != index_.end()) {
    if (auto known = found->second.lock(); matches(known)) return reuse(std::move(known));
    return std::make_shared<payload>(payload{encode()});
  }
  const auto release = [this, hash](const payload* unused) {
    index_.erase(hash);
    delete unused;
  };
  auto text = encode();
  text.shrink_to_fit();
  shared_payload made{new payload{std::move(text), std::string{context}, source}, release};
  index_.emplace(hash, made);
  retain(made);
  return made;
}

shared_payload encoding_cache::reuse(shared_payload known) {
  known->reused = true;
  last_reused_ = known;
  reuses_.add();
  return known;
}

/// A fast receiver is done with a payload before the next slice of receivers asks for it.
void encoding_cache::retain(const shared_payload& made) {
  recent_.push_back(made);
  recent_bytes_ += made->memory();
  // The oldest does not count, so a payload above the limit is retained too.
  while (recent_bytes_ - recent_.front()->memory() > max_recent_bytes_) {
    recent_bytes_ -= recent_.front()->memory();
    recent_.pop_front();
  }
  if (expiry_) return;
  expiry_ = timers_.after(std::chrono::seconds{1}, [this] {
    recent_.clear();
    recent_bytes_ = 0;
    expiry_.reset();
  });
}

}  // namespace troupe::http
