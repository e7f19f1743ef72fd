#include "net/tls/certificate_rules.h"

#include <algorithm>
#include <memory>
#include <utility>

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "base/text.h"
#include "env/posix/address.h"
#include "env/posix/input/text_file.h"
#include "net/tls/allowed_names.h"
#include "net/tls/certificate_files.h"
#include "net/tls/reverse_dns.h"

namespace quorate::tls {
namespace {

struct SubjectNames {
  std::vector<std::string> hosts;
  bool has_addresses = false;
  bool is_common_name = false;  ///< `hosts` has only the common name
};

SubjectNames subject_names_of(const X509& certificate, bool common_name_is_host) {
  SubjectNames found;
  for (AlternativeName& name : alternative_names_of(certificate)) {
    if (name.is_address) {
      found.has_addresses = true;
    } else {
      found.hosts.push_back(std::move(name.bytes));
    }
  }
  if (common_name_is_host && found.hosts.empty() && !found.has_addresses) {
    found.hosts.push_back(common_name_of(certificate));
    found.is_common_name = true;
  }
  return found;
}

std::string without_last_dot(std::string name) {
  if (name.ends_with('.')) {
    name.pop_back();
  }
  return name;
}

/// Matches a certificate name against a host by Go's rule, in which `*` matches the whole first label. OpenSSL's own
/// matching does not accept a trailing dot, `_` or `*.local`.
bool matches_host(std::string_view name, const std::string& host) {
  const auto equal = [](std::string_view a, std::string_view b) {
    const auto small = [](char c) { return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c; };
    return !a.empty() && std::ranges::equal(a, b, {}, small, small);
  };
  const std::string plain = without_last_dot(host);
  const std::size_t dot = plain.find('.');
  if (equal(name, host) || equal(name, plain)) {
    return true;
  }
  // A wildcard stands for exactly one label.
  const bool has_first_label = dot != 0 && dot != std::string::npos;
  return name.starts_with("*.") && has_first_label && equal(name.substr(1), plain.substr(dot));
}

/// True if the IP address `remote_host` belongs to one of `names`. First tries a reverse DNS lookup of the address,
/// which wildcard names need, and then a forward lookup of each name.
bool is_host_named(const std::string& remote_host, const std::vector<std::string>& names, bool allows_reverse_dns) {
  using posix::Lookup;
  const auto remote = posix::look_up({remote_host, 0}, Lookup::numeric_only);
  if (!remote) {
    return false;
  }
  const std::vector<std::string> found =
      allows_reverse_dns ? names_of_address(remote->front()) : std::vector<std::string>();
  const auto fits = [&found](const std::string& name) {
    return std::ranges::any_of(found, [&name](const std::string& one) {
      return name.starts_with("*.") ? one.ends_with(name.substr(1)) : one == name;
    });
  };
  return std::ranges::any_of(names, fits) || std::ranges::any_of(names, [&](const std::string& name) {
           const auto addresses = name.starts_with("*.") ? Result<std::vector<posix::SocketAddress>>()
                                                         : posix::look_up({name, 0}, Lookup::full);
           return addresses && std::ranges::find(*addresses, remote->front().text(), &posix::SocketAddress::text) !=
                                   addresses->end();
         });
}

class ShownCertificate final : public env::MemberCertificate {
 public:
  ShownCertificate(X509& certificate, bool common_name_is_host)
      : certificate_(certificate), common_name_is_host_(common_name_is_host) {}

  [[nodiscard]] bool is_valid_for(std::string_view address) const override {
    return tls::is_valid_for(certificate_, std::string(env::host_of(address)), common_name_is_host_);
  }

 private:
  X509& certificate_;
  const bool common_name_is_host_;
};

}  // namespace

std::vector<AlternativeName> alternative_names_of(const X509& certificate) {
  using Names = std::unique_ptr<GENERAL_NAMES, Deleter<&GENERAL_NAMES_free>>;
  const Names names(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(&certificate, NID_subject_alt_name, nullptr, nullptr)));
  std::vector<AlternativeName> found;
  for (int i = 0; names != nullptr && i < sk_GENERAL_NAME_num(names.get()); ++i) {
    int type = 0;
    const void* const value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names.get(), i), &type);
    if (type == GEN_DNS || type == GEN_IPADD) {
      const auto* const text = static_cast<const ASN1_STRING*>(value);
      found.push_back({.is_address = type == GEN_IPADD,
                       .bytes = {reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
                                 static_cast<std::size_t>(ASN1_STRING_length(text))}});
    }
  }
  return found;
}

std::string subject_of(const X509& certificate) {
  const BioOwner text(BIO_new(BIO_s_mem()));
  X509_NAME_print_ex(text.get(), X509_get_subject_name(&certificate), 0,
                     XN_FLAG_RFC2253 & ~static_cast<unsigned long>(ASN1_STRFLGS_ESC_MSB));
  char* bytes = nullptr;
  const long size = BIO_get_mem_data(text.get(), &bytes);
  return {bytes, static_cast<std::size_t>(size)};
}

std::string common_name_of(const X509& certificate) {
  const X509_NAME* const subject = X509_get_subject_name(&certificate);
  int last = -1;
  for (int at = -1; (at = X509_NAME_get_index_by_NID(subject, NID_commonName, at)) >= 0;) {
    last = at;
  }
  if (last < 0) {
    return {};
  }
  unsigned char* text = nullptr;
  const int size = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, last)));
  std::string name = size < 0 ? "" : std::string(reinterpret_cast<const char*>(text), static_cast<std::size_t>(size));
  OPENSSL_free(text);
  return name;
}

bool is_valid_for(X509& certificate, const std::string& host, bool common_name_is_host) {
  const SubjectNames names = subject_names_of(certificate, common_name_is_host);
  // env::ip_bytes() is too lenient here: it reads 010.0.0.1 as 10.0.0.1, but the system connects to 8.0.0.1.
  // An IPv4 address equals its IPv4-mapped IPv6 form, such as ::ffff:10.0.0.1.
  in6_addr address{};
  if (::inet_pton(AF_INET6, host.c_str(), &address) == 1 ||
      (host.contains('.') && ::inet_pton(AF_INET6, ("::ffff:" + host).c_str(), &address) == 1)) {
    constexpr std::size_t kIpv4At = 12;
    if (X509_check_ip(&certificate, address.s6_addr, sizeof address, 0) == 1) {
      return true;
    }
    if (IN6_IS_ADDR_V4MAPPED(&address) &&
        X509_check_ip(&certificate, address.s6_addr + kIpv4At, sizeof address - kIpv4At, 0) == 1) {
      return true;
    }
    return names.is_common_name && names.hosts.front() == host;
  }
  return std::ranges::any_of(names.hosts, [&host](const std::string& name) { return matches_host(name, host); });
}

Status check_allowed(X509& certificate, const Settings& settings) {
  const std::string name = common_name_of(certificate);
  const AllowedNames allowed = allowed_names_of(settings);
  if (!allowed.common_names.empty() && !std::ranges::contains(allowed.common_names, name)) {
    return fail(ErrorCode::invalid, "the certificate's common name `" + name + "` is not allowed");
  }
  const bool has_host =
      allowed.hostnames.empty() || std::ranges::any_of(allowed.hostnames, [&](const std::string& host) {
        return is_valid_for(certificate, host, /*common_name_is_host=*/false);
      });
  return has_host ? Status()
                  : fail(ErrorCode::invalid, "the certificate of `" + name + "` has none of the allowed host names " +
                                                 join(allowed.hostnames, ", "));
}

Status check_address(X509& certificate, const std::string& remote_host, const Settings& settings) {
  const SubjectNames names = subject_names_of(certificate, settings.common_name_is_host);
  // A certificate without host names and addresses is not bound to a machine.
  if (names.hosts.empty() && !names.has_addresses) {
    return {};
  }
  if (is_valid_for(certificate, remote_host, settings.common_name_is_host) ||
      (!names.hosts.empty() && is_host_named(remote_host, names.hosts, settings.allows_reverse_dns))) {
    return {};
  }
  return fail(ErrorCode::invalid, "the client's address " + remote_host + " is not in its certificate" +
                                      (names.hosts.empty() ? "" : ", which names " + join(names.hosts, ", ")));
}

std::unique_ptr<env::MemberCertificate> member_certificate_of(X509& certificate, const Settings& settings) {
  auto shown = std::make_unique<ShownCertificate>(certificate, settings.common_name_is_host);
  const SubjectNames names = subject_names_of(certificate, settings.common_name_is_host);
  const bool can_serve = (X509_get_extended_key_usage(&certificate) & (XKU_ANYEKU | XKU_SSL_SERVER)) != 0;
  shown->common_name = common_name_of(certificate);
  shown->has_hosts = names.has_addresses || !names.hosts.empty();
  shown->is_only_for_clients = !can_serve && settings.client_cert_file.empty();
  shown->allowed_names = allowed_names_of(settings).size();
  shown->exceptions = settings.member_exceptions;
  return shown;
}

Result<std::vector<RevocationList>> read_revocation_lists(const std::string& path) {
  const std::string what = "certificate revocation list '" + path + "': ";
  const Result<std::string> bytes = posix::read_small_file(path);
  if (!bytes) {
    return fail(ErrorCode::invalid, "certificate revocation list: " + bytes.error().text);
  }
  std::vector<RevocationList> lists;
  const auto* at = reinterpret_cast<const unsigned char*>(bytes->data());
  if (RevocationList binary(d2i_X509_CRL(nullptr, &at, static_cast<long>(bytes->size()))); binary != nullptr) {
    lists.push_back(std::move(binary));
    return lists;
  }
  ERR_clear_error();
  const BioOwner file = pem_reader(*bytes);
  while (RevocationList next{PEM_read_bio_X509_CRL(file.get(), nullptr, nullptr, nullptr)}) {
    lists.push_back(std::move(next));
  }
  const bool is_at_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
  const std::string reason = take_openssl_error();
  return is_at_end && !lists.empty() ? Result<std::vector<RevocationList>>(std::move(lists))
                                     : fail(ErrorCode::invalid, what + reason);
}

bool is_revoked(const X509& certificate, const std::vector<RevocationList>& lists) {
  return std::ranges::any_of(lists, [&](const RevocationList& list) {
    X509_REVOKED* entry = nullptr;
    return X509_CRL_get0_by_serial(list.get(), &entry, X509_get0_serialNumber(&certificate)) != 0;
  });
}

}  // namespace quorate::tls
