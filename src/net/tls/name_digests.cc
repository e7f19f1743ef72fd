#include "net/tls/name_digests.h"

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>

#include <arpa/inet.h>
#include <openssl/x509v3.h>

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

std::string_view bytes_of_name(const ASN1_STRING* name) {
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(name)),
          static_cast<std::size_t>(ASN1_STRING_length(name))};
}

}  // namespace

std::vector<std::uint64_t> name_digests_of(const X509& certificate) {
  const std::unique_ptr<GENERAL_NAMES, Deleter<&GENERAL_NAMES_free>> names(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(&certificate, NID_subject_alt_name, nullptr, nullptr)));
  std::vector<std::uint64_t> digests{digest_of_common_name(common_name_of(certificate))};
  for (int i = 0; names != nullptr && i < sk_GENERAL_NAME_num(names.get()); ++i) {
    int type = 0;
    const void* const value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names.get(), i), &type);
    if (type == GEN_DNS || type == GEN_IPADD) {
      const std::string_view bytes = bytes_of_name(static_cast<const ASN1_STRING*>(value));
      digests.push_back(type == GEN_DNS ? digest_of_host(bytes) : digest_of_address(bytes));
    }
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
