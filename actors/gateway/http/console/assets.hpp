/// Serves the files of the web console, which the build embeds in the library.
#pragma once

#include <string>
#include <string_view>

#include "actors/gateway/http/api/message.hpp"

namespace troupe::http {

/// The pages that plugins bring are below this path.
inline constexpr std::string_view console_pages_prefix = "/ui/pages/";
inline constexpr const char* javascript_type = "text/javascript; charset=utf-8";

[[nodiscard]] std::string console_page_path(const std::string& component);
/// Whether `console_asset` answers this path.
[[nodiscard]] bool is_console_asset(std::string_view path) noexcept;
/// Whether the request asks for `/` as HTML.
[[nodiscard]] bool is_browser_at_root(const api_request& request);

/// Throws `api_error` for an unknown file or a wrong method.
api_response console_asset(const api_request& request);
/// Returns `bytes` with the console's security policy and an ETag, or status 304.
api_response console_file(const api_request& request, std::string_view bytes,
                          const char* media_type);

}  // namespace troupe::http
