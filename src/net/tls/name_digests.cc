#include "net/tls/name_digests.h"

#include <algorithm>
#include <string>
#include <string_view>

#include <arpa/inet.h>

#include "base/hash.h"
#include "base/text.h"
#include "net/tls/certificate_rules.h"

namespace quorate::tls {
namespace {

/// A collision only hides a finding, so the hash need not be cryptographic.
std::uint64_t digest_of_name(std::string_view name) {
  Hasher hasher;
  hasher.add(name);
  return hasher.value();
}

std::uint64_t digest_of_common_name(const std::string& name) { return digest_of_name("CN=" + name); }

std::uint64_t digest_of_host(std::string_view host) {
  host.remove_suffix(host.ends_with('.') ? 1 : 0);
  return digest_of_name("DNS=" + lower_case(host));
}

/// An IPv4 address equals its IPv4-mapped IPv6 form, so only the last four bytes count.
std::uint64_t digest_of_address(std::string_view bytes) {
  return digest_of_name("IP=" + std::string(bytes.substr(bytes.size() - std::min(bytes.size(), sizeof(in_addr)))));
}

}  // namespace

std::vector<std::uint64_t> name_digests_of(const X509& certificate) {
  std::vector<std::uint64_t> digests{digest_of_common_name(common_name_of(certificate))};
  for (const AlternativeName& name : alternative_names_of(certificate)) {
    digests.push_back(name.is_address ? digest_of_address(name.bytes) : digest_of_host(name.bytes));
  }
  return digests;
}

std::vector<std::uint64_t> name_digests_of(const AllowedNames& allowed) {
  std::vector<std::uint64_t> digests;
  digests.reserve(allowed.size());
  for (const std::string& name : allowed.common_names) {
    digests.push_back(digest_of_common_name(name));
  }
  for (const std::string& host : allowed.hostnames) {
    std::string address(sizeof(in6_addr), '\0');
    if (::inet_pton(AF_INET6, (host.contains(':') ? host : "::ffff:" + host).c_str(), address.data()) == 1) {
      digests.push_back(digest_of_address(address));
      continue;
    }
    digests.push_back(digest_of_host(host));
    if (const std::size_t dot = host.find('.'); dot != std::string::npos) {
      digests.push_back(digest_of_host("*" + host.substr(dot)));
    }
  }
  return digests;
}

}  // namespace quorate::tls
