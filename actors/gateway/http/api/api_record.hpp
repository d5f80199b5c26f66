/// The record of a request to the API or to the console's files.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <kj/async.h>

#include <troupe/base/fifo.hpp>

#include "actors/gateway/http/api/api_context.hpp"
#include "actors/gateway/http/connection/request_record.hpp"

namespace troupe::http {

/// Receives the body, lets the host execute the request's plan, and sends the reply or the events.
/// It holds the request's shares of the gateway's budgets, and cancels an open call at its end.
class api_record final : public request_record {
public:
  api_record(connection_parts& connection, request_head& head, target&& requested);
  ~api_record() noexcept override;

private:
  void route() override;
  void on_body(std::string_view data, bool is_complete) override;
  void on_reply(role::api::reply& reply) override;
  void on_page(page& made) override;
  void on_changes(const role::api::changes& changes) override;
  void on_written() override;
  void on_timeout() override;
  void on_stop() override;
  void fail(api_error error) override;
  [[nodiscard]] bool needs_client() const noexcept override { return place_ != nullptr; }

  void check_body_size(std::uint64_t size);
  void reserve_room();
  void take_room();
  void continue_body();
  /// Runs `next` when it is the turn of `bytes`, and waits in the state `waiting` until then.
  void pace(request_state waiting, std::size_t bytes, void (api_record::*next)());

  void dispatch();
  void plan_recipe_route();
  void execute(api_plan plan);
  void call_host(request_state waiting, role::api::request message);
  void cancel_call();
  /// Takes the host's reply, or an error of the gateway in its place.
  void conclude(role::api::reply& reply);
  void check_reply(const role::api::reply& reply) const;
  void ask_zookeeper_clients(role::api::session_report report);

  void respond(api_response response);
  output_budget::queue& unsent();
  void send_events();
  void send_batch();
  void write_batch();

  api_context& api_;

  const std::optional<std::uint64_t> declared_bytes_;  ///< Empty for a chunked body.
  const bool expects_continue_;
  std::uint64_t received_bytes_ = 0;
  bool has_all_input_ = false;             ///< No further part of the body is read.
  std::unique_ptr<api_error> body_error_;  ///< Set once the body is known to be unacceptable.
  std::optional<input_budget::reservation> room_;  ///< Of a large body.

  api_plan plan_;
  bool is_watch_ = false;
  std::uint64_t open_call_ = 0;  ///< The token of the call that the host must cancel, or zero.
  std::unique_ptr<waiting_requests::place> place_;  ///< Of a watch, or of a call that may wait.
  sdk::timer eviction_;                             ///< Set once `place_` is lost.
  std::unique_ptr<role::api::session_report> sessions_;  ///< Set in the state `awaiting_page`.

  std::unique_ptr<output_budget::queue> unsent_;  ///< Of an open watch or a large response.
  fifo<std::size_t> unacknowledged_;  ///< `changes::bytes` of each batch of events in `unsent_`.
  bool writes_batch_ = false;         ///< The socket borrows the oldest batch of `unsent_`.
  std::string last_event_;            ///< Set once the watch has ended. It follows `unsent_`.

  kj::Promise<void> admission_ = nullptr;  ///< From the pacer.
  sdk::timer resumption_;                  ///< Ends a wait for room or for the pacer.
};

}  // namespace troupe::http
