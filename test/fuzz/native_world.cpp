#include "test/fuzz/native_world.hpp"

#include <utility>
#include <variant>

#include <kj/debug.h>

#include <troupe/base/check.hpp>
#include <troupe/sdk/ports.hpp>

#include "actors/tree/change_reader.hpp"
#include "actors/tree/codec/txn_codec.hpp"

namespace troupe::fuzz {
namespace {

constexpr std::uint32_t native_lane = 3;
constexpr std::uint64_t link_number = 1;

/// Small, so that fuzzed conversations come to all of them.
rpc::link_limits small_link_limits() {
  rpc::link_limits limits;
  limits.message_bytes = 4096;
  limits.batch_operations = 16;
  limits.data_bytes = 512;
  limits.reply_bytes = 2048;
  limits.sessions = 2;
  limits.streams = 2;
  limits.stream_bytes = 512;
  limits.open_calls = 24;
  limits.outstanding_operations = 24;
  limits.outstanding_bytes = 8192;
  limits.unsent_bytes = 2048;
  limits.unsent_event_bytes = 4096;
  return limits;
}

tree::tree_options small_window() {
  tree::tree_options options;
  options.change_window_bytes = 4096;
  return options;
}

}  // namespace

struct native_world::clock final : sdk::clock {
  [[nodiscard]] monotonic_time now() const override { return at; }
  [[nodiscard]] wall_time wall() const override { return {1'700'000'000'000}; }
  monotonic_time at{std::chrono::seconds{100}};
};
struct native_world::entropy final : sdk::entropy {
  std::uint64_t number() override { return ++last; }
  std::string secret(std::size_t size) override { return std::string(size, 's'); }
  std::uint64_t last = 0;
};
struct native_world::timers final : sdk::timers {
  sdk::timer after(nanoseconds, std::function<void()>) override { return nullptr; }
};
struct native_world::workers final : sdk::workers {
  std::uint32_t new_lane(std::string, sdk::priority) override { return 0; }
  void run(std::uint32_t, std::function<void()>, std::function<void()>) override {}
};
struct native_world::network final : kj::Network {
  kj::Promise<kj::Own<kj::NetworkAddress>> parseAddress(kj::StringPtr, kj::uint) override {
    KJ_UNIMPLEMENTED("there is one connection");
  }
  kj::Own<kj::NetworkAddress> getSockaddr(const void*, kj::uint) override {
    KJ_UNIMPLEMENTED("there is one connection");
  }
  kj::Own<kj::Network> restrictPeers(kj::ArrayPtr<const kj::StringPtr>,
                                     kj::ArrayPtr<const kj::StringPtr>) override {
    KJ_UNIMPLEMENTED("there is one connection");
  }
};

native_world::native_world()
    : clock_(std::make_unique<clock>()), entropy_(std::make_unique<entropy>()),
      timers_(std::make_unique<timers>()), workers_(std::make_unique<workers>()),
      network_(std::make_unique<network>()),
      ports_{*clock_, *entropy_, *timers_, *workers_, disk_, *network_, kj_timer_},
      tree_(small_window()), limits_(small_link_limits()),
      desk_({native_lane, limits_.reply_bytes, limits_.stream_bytes}, 1, [] {}) {
  tree_.set_server({1}, 1);
  tree_.lead(1, "a secret of the deployment");
  tree_.lane_began(native_lane);
  role::broadcast::serving_changed serving;
  serving.serving = serving.leading = serving.writable = true;
  serving.mode = role::broadcast::server_mode::standalone;
  serving.server = {1};
  serving.start = 1;
  desk_.at(clock_->at);
  desk_.on(serving);
  auto pipe = kj::newTwoWayPipe();
  client_ = kj::mv(pipe.ends[0]);
  auto recipes = std::make_shared<rpc::call_router>(rpc::call_router::ports{});
  link_ = rpc::new_link(ports_, kj::mv(pipe.ends[1]), {link_number, "10.0.0.7:5", "10.0.0.7"},
                        desk_, std::move(recipes), limits_, static_cast<rpc::link_owner&>(*this));
  reading_ = listen().eagerlyEvaluate([](kj::Exception&&) { /* the link is gone */ });
  link_->advance();
}

native_world::~native_world() = default;

kj::Promise<void> native_world::listen() {
  return client_->tryRead(piece_, 1, sizeof piece_).then([this](std::size_t got) {
    output_.append(piece_, got);
    return got == 0 ? kj::Promise<void>{kj::READY_NOW} : listen();
  });
}

void native_world::send(std::string_view bytes) {
  auto all = kj::heapArray<char>(bytes.data(), bytes.size());
  writing_ = writing_
                 .then([this, bytes = kj::mv(all)]() mutable {
                   auto written = client_->write(bytes.begin(), bytes.size());
                   return written.attach(kj::mv(bytes));
                 })
                 .eagerlyEvaluate([](kj::Exception&&) { /* the link is gone */ });
}

void native_world::end_input() {
  writing_ = writing_.then([this] { client_->shutdownWrite(); })
                 .eagerlyEvaluate([](kj::Exception&&) { /* the same */ });
}

void native_world::pass(nanoseconds time) {
  clock_->at.since_start += time;
  desk_.at(clock_->at);
  desk_.tick(false);
  if (link_) link_->tick(clock_->at);
}

void native_world::turn() {
  scope_.poll();
  while (link_ && std::exchange(changed_, false)) {
    read_bytes_ = 0;
    link_->write();
    link_->advance();
    if (link_->done()) link_.reset();
    scope_.poll();
  }
  desk_.begin_stream_slice();
  if (desk_.has_turn()) carry_out(desk_.take_turn());
  scope_.poll();
}

void native_world::carry_out(rpc::desk_turn&& turn) {
  if (turn.admission_due) desk_.admit_backlog();
  for (auto& one : turn.reads.requests)
    tree_.read(native_lane, {one.sequence, one.after, one.connection, one.session,
                             std::move(one.who), std::move(one.op)});
  for (const auto& one : turn.identities)
    tree_.watcher_identities(one.watcher, one.who);
  hand_over();
  for (const auto& one : turn.questions) {
    auto question = one;
    using start = role::tree::read_changes::start;
    if (one.from == start::now) question.after = tree_.committed().applied();
    auto answer = one.from == start::contents
                      ? tree::read_contents(tree_.committed(), question)
                      : tree::read_changes(tree_.committed(), tree_.changes(), question);
    desk_.on(answer);
  }
  for (const auto& one : turn.gone.watchers)
    tree_.watcher_gone(one);
  for (auto& one : turn.writes.requests)
    write(one.origin.sequence, one.session, std::move(one.who), one.request_id, std::move(one.op));
  for (const auto& one : turn.opens.sessions)
    write(one.origin.sequence, session_id{++last_session_}, nullptr, 0,
          create_session_op{one.timeout});
  for (const auto& one : turn.resumes) {
    role::session::resumed answer;
    answer.sequence = one.sequence;
    desk_.on(answer);
  }
}

void native_world::write(std::uint64_t sequence, session_id of, identities who,
                         std::uint64_t request_id, write_op op) {
  ++wall_.ms;
  auto outcome = tree_.preparing().prepare(
      {{{1}, 1, native_lane, sequence}, of, std::move(who), request_id, std::move(op)}, wall_);
  if (auto* refusal = std::get_if<verdict>(&outcome)) {
    tree_.deliver(std::move(*refusal));
  } else {
    const auto decided = tree::codec::decode(tree::codec::encode(std::get<txn>(outcome)).body);
    TROUPE_CHECK(decided, "what the leader decides can be read by the others");
    tree_.deliver(*decided);
  }
  hand_over();
}

void native_world::hand_over() {
  using namespace tree::effect;
  role::tree::output told;
  told.applied = tree_.committed().applied();
  for (auto& any : tree_.take_effects()) {
    if (auto* done = std::get_if<write_outcome>(&any)) {
      told.items.emplace_back(role::tree::write_reply{done->sequence, done->zxid,
                                                      std::move(done->results), done->is_multi,
                                                      std::move(done->reply)});
    } else if (auto* read = std::get_if<read_outcome>(&any)) {
      told.items.emplace_back(role::tree::read_reply{read->sequence, read->connection, read->zxid,
                                                     std::move(read->result)});
    } else if (auto* opened = std::get_if<session_outcome>(&any)) {
      told.items.emplace_back(role::tree::session_reply{opened->sequence, opened->zxid,
                                                        opened->error, opened->session,
                                                        opened->timeout, opened->password});
    } else if (auto* happened = std::get_if<event>(&any)) {
      role::tree::watch_event one{happened->kind, happened->path, happened->zxid, {}};
      for (const auto& watcher : happened->watchers)
        one.connections.push_back(watcher.connection);
      told.items.emplace_back(std::move(one));
    } else if (auto* closed = std::get_if<session_closed>(&any)) {
      told.items.emplace_back(role::tree::session_ended{closed->session, closed->cause});
    }
  }
  desk_.on(told);
}

void native_world::finish() {
  if (link_) link_->end("the input is over", false);
  changed_ = true;
  for (int i = 0; i < 20 && link_; ++i) {
    turn();
    pass(std::chrono::seconds{1});
  }
  TROUPE_CHECK(!link_, "a conversation that was ended comes to its end");
  if (desk_.has_turn()) carry_out(desk_.take_turn());
  scope_.poll();
  TROUPE_CHECK(desk_.sessions() == 0, "no session is in a connection that is gone");
  TROUPE_CHECK(desk_.totals().outstanding == 0, "what is outstanding is counted");
  TROUPE_CHECK(desk_.following().size() == 0, "no stream outlives its connection");
  TROUPE_CHECK(desk_.following().held(link_number) == 0, "what is held is counted");
  const auto& state = tree_.committed();
  TROUPE_CHECK(state.digest() == state.recomputed_digest(), "the digest follows every change");
  TROUPE_CHECK(tree_.watches().size() == 0, "watches go with their connection");
}

}  // namespace troupe::fuzz
