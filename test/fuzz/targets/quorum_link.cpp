#include "actors/learner/readers/znodes.hpp"
#include "test/fuzz/targets.hpp"
#include "test/support/observer_rig.hpp"

namespace troupe::fuzz {
namespace {

/// A fuzzer rarely gets a digest right, so this applies transactions without comparing it.
void follow_unchecked(std::string_view transactions) {
  test::observer_rig rig;
  rig.copy.data().add_built_in_nodes();
  TROUPE_CHECK(!rig.copy.settle(), "an empty tree settles");
  rig.load_tree();
  zk::jute_reader input{transactions};
  for (auto at = zxid::of(1, 1); input.remaining() > 0; at = at.next()) {
    std::string transaction{input.buffer().value_or("")};
    if (transaction.size() >= 20) zk::store_big_endian(transaction.data() + 12, at.value);
    const auto applied = rig.copy.apply(at, transaction);
    if (!applied) return;
    const auto& data = rig.copy.data();
    TROUPE_CHECK(rig.served.replay(applied->converted).empty() &&
                     rig.served.committed().digest() == data.troupe_digest(),
                 "the tree follows each transaction that fits the copy");
    for (const auto encoding : zk_data::path_encodings) {
      TROUPE_CHECK(data.has_digest(zk_data::zookeeper_digest(data.nodes(), encoding)),
                   "the running digest is that of the content");
    }
  }
}

}  // namespace

void quorum_link(std::string_view input) {
  if (input.empty()) return;
  const unsigned mode = static_cast<unsigned char>(input.front());
  input.remove_prefix(1);
  if (mode % 4 == 2) return follow_unchecked(input);
  std::optional<zk_learner::digest_login> login;
  if (mode % 4 == 1) login = {"learner", "secret", "0a1b"};
  test::observer_rig rig{login};
  rig.wait({});
  for (const std::size_t chunk = 1 + (mode / 4); !input.empty();) {
    rig.receive(input.substr(0, chunk));
    input.remove_prefix(std::min(chunk, input.size()));
    if (rig.core.current() != test::observer_rig::state::serving || rig.submitted > 0) continue;
    // The recorded leaders answer these.
    const session_id session{0x7f00'0001'0000'0001};
    rig.submit(session, create_session_op{milliseconds{8000}});
    rig.submit(session, create_op{"/a", {}, {}});
    rig.core.claim({1, {0x1234}, milliseconds{4000}});
  }
}

}  // namespace troupe::fuzz
