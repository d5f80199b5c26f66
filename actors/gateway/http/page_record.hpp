/// The record of a request for a page outside the API.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "actors/gateway/http/connection/request_record.hpp"

namespace troupe::http {

/// With this argument a command runs even if it is disabled, so clients cannot pass it.
inline constexpr const char* for_metrics = "for_metrics";

/// Returns the identities for the page of a recipe, null for another page, or the refusal.
result<identities, page> guard_page(connection_identity& identity, api_request& request);

/// A page ignores the body of its request.
class page_record final : public request_record {
public:
  /// `requested` is empty if the target does not parse.
  page_record(connection_parts& connection, request_head& head, std::optional<target> requested);

private:
  /// What the overview includes. Only `findings` involves the other members.
  enum class overview_kind : std::uint8_t { plain, metrics, findings };
  using page_maker = std::function<page(const role::findings::report&)>;

  void route() override;
  void on_page(page& made) override;
  void on_overview(const role::findings::report& report) override;
  void on_timeout() override;

  void serve_own_page();
  void ask_overview(overview_kind kind, page_maker make);
  void ask_command(const target& command);
  void ask_recipe(identities caller);

  std::uint64_t overview_ = 0;  ///< The token of the overview, in the state `awaiting_overview`.
  page_maker make_;             ///< Makes the page from that overview.
};

}  // namespace troupe::http
