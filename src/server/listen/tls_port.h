#pragma once
// The TLS settings of one port of a member, for the checks of its files: at `serve --check`, and while the member runs.

#include <string>
#include <vector>

#include "net/tls/settings.h"

namespace quorate::server {

struct TlsPort {
  std::string name{};  ///< see health::CertificateReport::port
  tls::Settings settings{};
  bool is_in_use = true;             ///< false: a start loads the files, but no URL has TLS
  std::vector<std::string> hosts{};  ///< only for the peer port: the hosts of its advertised URLs
};

}  // namespace quorate::server
