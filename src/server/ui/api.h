#pragma once
// The API request and response types of the web UI.

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::ui {

struct ApiRequest {
  std::string name;                                             ///< such as "cluster" or "keys"
  std::vector<std::pair<std::string, std::string>> parameters;  ///< URL-decoded names and values
  std::string token;          ///< the logged-in user's token; empty if no user is logged in
  bool is_change = false;     ///< true for a write
  std::string remote{};       ///< the visitor's address
  std::string common_name{};  ///< of the visitor's certificate

  /// The value of the parameter `name`; empty if it is missing.
  [[nodiscard]] std::string_view parameter(std::string_view name) const;
};

struct ApiResponse {
  int status = 200;  ///< the HTTP status; 401 means that the user must log in
  std::string json;
};

/// Handlers that a member's services run synchronously on the loop, by request name.
using ApiHandlers = std::map<std::string, std::function<ApiResponse(const ApiRequest&)>, std::less<>>;

}  // namespace quorate::ui
