#pragma once
// Handles the API requests of the web UI (src/server/ui) by querying the members like any other client. The members
// therefore decide what a user may see.
//
// Blocking and thread-safe.

#include <string>

#include "cluster/client.h"
#include "net/client/security.h"
#include "server/ui/api.h"

namespace quorate {

struct ApiHandlerConfig {
  std::string endpoints;  ///< as for ClusterClient; keys are read from the first endpoint
  /// The credentials for requests that carry no token. They are used only if they include a login, or if
  /// `certificate_counts` lets the client certificate identify the user. Otherwise such requests are unauthenticated.
  client::Security security;
  bool certificate_counts = false;
  bool may_write = false;  ///< the web UI may offer writes; not used by a member's built-in web UI
};

class ApiHandler {
 public:
  explicit ApiHandler(ApiHandlerConfig source) : source_(std::move(source)) {}

  [[nodiscard]] ui::ApiResponse respond(const ui::ApiRequest& api_request) const;

 private:
  [[nodiscard]] client::Security security_for(const ui::ApiRequest& api_request) const;
  [[nodiscard]] ui::ApiResponse change(const ui::ApiRequest& api_request) const;
  [[nodiscard]] ui::ApiResponse describe_features() const;
  [[nodiscard]] ui::ApiResponse collect_messages(const ui::ApiRequest& api_request) const;
  [[nodiscard]] std::string first_endpoint() const { return source_.endpoints.substr(0, source_.endpoints.find(',')); }

  const ApiHandlerConfig source_;
};

}  // namespace quorate
