#pragma once
// Listen and advertise URLs, as given in flags. Plain data and pure functions.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace quorate::server {

/// A parsed URL: "http://host:port", "https://host:port", "unix://path" or "unixs://path" (with TLS).
struct Url {
  std::string scheme;
  std::string host;  ///< the host, or the path of a unix socket
  std::uint16_t port = 0;

  [[nodiscard]] std::string address() const;  ///< "host:port", IPv6 hosts in brackets; "unix:path"
  [[nodiscard]] std::string text() const;     ///< the whole URL
  /// address(), prefixed with env::kTlsPrefix if the URL uses TLS.
  [[nodiscard]] std::string transport_address() const;
  [[nodiscard]] bool is_unix() const { return scheme == "unix" || scheme == "unixs"; }
  [[nodiscard]] bool is_secure() const { return scheme == "https" || scheme == "unixs"; }
  [[nodiscard]] bool is_loopback() const;  ///< reachable only from this machine
  [[nodiscard]] bool is_wildcard() const;  ///< 0.0.0.0 or ::, valid for listening but not for connecting
};

/// Accepts http and https URLs with host and port but no path, and unix sockets.
[[nodiscard]] Result<Url> parse_url(std::string_view flag, std::string_view text);
/// Parses a comma-separated list of URLs, and removes duplicates.
[[nodiscard]] Result<std::vector<Url>> parse_urls(std::string_view flag, std::string_view comma_separated);

/// Joins the URLs with commas, as in flags.
[[nodiscard]] std::string urls_text(const std::vector<Url>& urls);
[[nodiscard]] std::vector<std::string> url_texts(const std::vector<Url>& urls);

}  // namespace quorate::server
