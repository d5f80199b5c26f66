#include "codec/asked_codec.hpp"

#include <schemas/scheduler.capnp.h>

#include "codec/capnp_bytes.hpp"

namespace scheduler {

std::vector<kept_answer> decode_answers(std::string_view bytes) {
  auto all = decoded<wire::AskedRecord>(
      bytes, [](wire::AskedRecord::Reader root) -> std::optional<std::vector<kept_answer>> {
        std::vector<kept_answer> found;
        for (const auto one : root.getAnswers())
          found.push_back({one.getRequest(), troupe::blob{string_of(one.getResults())}});
        return found;
      });
  return all ? std::move(*all) : std::vector<kept_answer>{};
}

}  // namespace scheduler
