#include "actors/gateway/rpc/codec/link_context.hpp"

#include <utility>

namespace troupe::rpc::codec {
namespace {

class release_of_link final : public recipe_release {
public:
  explicit release_of_link(std::shared_ptr<link_context> link)
      : link_(std::move(link)), number_(link_->dropped.begin()) {}
  ~release_of_link() override {
    if (!lost_) link_->dropped.end(number_);
  }
  release_of_link(const release_of_link&) = delete;
  release_of_link& operator=(const release_of_link&) = delete;
  void lost() override {
    if (!std::exchange(lost_, true)) link_->dropped.lose();
  }

private:
  const std::shared_ptr<link_context> link_;
  const std::uint64_t number_;
  bool lost_ = false;
};

}  // namespace

std::shared_ptr<recipe_release> link_context::new_release() {
  return std::make_shared<release_of_link>(shared_from_this());
}

void link_context::answer(std::unique_ptr<batch> one) {
  outstanding_operations -= one->result.operations();
  if (board && waiting.empty() && has_room()) return answer_now(std::move(one));
  waiting_bytes += one->result.bytes;
  waiting.push(std::move(one));
}

void link_context::answer_waiting() {
  while (!waiting.empty() && has_room()) {
    auto next = waiting.pop();
    waiting_bytes -= next->result.bytes;
    answer_now(std::move(next));
  }
}

void link_context::answer_now(std::unique_ptr<batch> one) {
  promised_bytes += one->result.bytes;
  auto& whole = *one;
  whole.answer(std::move(one));
}

}  // namespace troupe::rpc::codec
