#pragma once
// A question of a running cluster's page to its server, and the answer.

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::ui {

struct ApiRequest {
  std::string name;                                             ///< "cluster", "keys"
  std::vector<std::pair<std::string, std::string>> parameters;  ///< decoded
  std::string token;       ///< the token of the logged-in user; empty: nobody has logged in
  bool is_change = false;  ///< asks to change something

  /// Empty if it was not given.
  [[nodiscard]] std::string_view parameter(std::string_view name) const;
};

struct ApiResponse {
  int status = 200;  ///< 401: the user must log in
  std::string json;
};

/// The questions that the services of a member answer at once, on its loop. By the name of the question.
using ApiHandlers = std::map<std::string, std::function<ApiResponse(const ApiRequest&)>, std::less<>>;

}  // namespace quorate::ui
