/// The statuses and stable codes of the API's errors.
#pragma once

#include <string>
#include <string_view>

#include "actors/gateway/http/api/message.hpp"

namespace troupe::http {

api_error bad_request(std::string detail);
api_error session_required(std::string_view purpose);
api_error error_of(error_code code, std::string path);
/// For one failed operation of a write.
api_error error_of(const write_result& result, std::string path);
/// For a failed condition on the czxid.
api_error creation_error(const write_result& result, std::string path);
/// `path` is used if the reply names no znode.
api_error error_of(const role::api::reply& reply, const std::string& path);

/// Says that the outcome is unknown if `error` refuses a repeated write without a retry record.
/// A denial has none, so that a caller without permission can add nothing to the log or the store.
void note_unsettled_repetition(api_error& error);

/// Returns the problem document (RFC 9457) on one line.
std::string problem_json(const api_error& error);
/// An ACL's refusal of a request without credentials becomes a challenge, with status 401.
api_response problem_response(api_error error, bool has_credentials);

/// The standard reason phrase of a status that the API uses.
const char* status_text(unsigned status) noexcept;

}  // namespace troupe::http
