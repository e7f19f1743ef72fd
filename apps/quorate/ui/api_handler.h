#pragma once
// Answers the questions of a cluster's page (src/server/ui) by asking the members, as any client does. So the members
// decide what a user may see.
//
// Blocking; used by several threads at once.

#include <string>

#include "cluster/client.h"
#include "net/client/security.h"
#include "server/ui/api.h"

namespace quorate {

struct ApiHandlerConfig {
  std::string endpoints;  ///< as for ClusterClient; keys are read at the first one
  /// A question without a token gets the rights of these credentials, if they include a login or `certificate_counts`
  /// is set. Otherwise the question is sent without a login.
  client::Security security;
  bool certificate_counts = false;
  bool may_write = false;  ///< the page may offer changes; a member's own page decides this itself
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
