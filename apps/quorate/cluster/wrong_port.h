#pragma once
// Detects why an endpoint does not respond as a member's client port, to improve the error message: it is another kind
// of port, its certificate has expired, or it rejects the client certificate.
//
// Blocking. The probes use new connections, and change nothing.

#include <chrono>
#include <optional>
#include <string>

#include "base/result.h"
#include "net/client/tcp_connect.h"

namespace quorate {

/// Returns a more helpful error for a call to `endpoint` that failed with `error`, or else `error` itself.
[[nodiscard]] Error explain_wrong_port(const std::string& endpoint, const client::Security& security, Error error);

/// The remaining validity of the certificate that the port shows, whoever has signed it. None without TLS.
[[nodiscard]] std::optional<std::chrono::seconds> probe_certificate_validity(client::Endpoint endpoint);

}  // namespace quorate
