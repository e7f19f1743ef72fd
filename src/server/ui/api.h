#pragma once
// The API request and response types of the web UI.

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::ui {

/// The result of a login.
struct Credentials {
  std::string token;
  /// Only after a login without a quorum: the token of each member that was reachable, by its host and port. It is
  /// empty if that member refused the password.
  std::map<std::string, std::string> member_tokens{};
};

struct ApiRequest {
  std::string name;                                             ///< such as "cluster" or "keys"
  std::vector<std::pair<std::string, std::string>> parameters;  ///< URL-decoded names and values
  std::string token;                                   ///< the logged-in user's token; empty if no user is logged in
  bool is_change = false;                              ///< true for a write
  std::string remote{};                                ///< the visitor's address
  std::string common_name{};                           ///< of the visitor's certificate
  std::map<std::string, std::string> member_tokens{};  ///< see Credentials

  /// The value of the parameter `name`; empty if it is missing.
  [[nodiscard]] std::string_view parameter(std::string_view name) const;
};

struct ApiResponse {
  int status = 200;  ///< the HTTP status; 401 means that the user must log in
  std::string json;
  std::optional<Credentials> login{};  ///< set by a successful login; the browser gets a session id instead of `json`
};

/// Handlers that a member's services run synchronously on the loop, by request name.
using ApiHandlers = std::map<std::string, std::function<ApiResponse(const ApiRequest&)>, std::less<>>;

}  // namespace quorate::ui
