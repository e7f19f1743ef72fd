#include "net/peer/certificate_check.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/text.h"
#include "env/transport.h"

namespace quorate::peer {
namespace {

constexpr std::size_t kMaxShownName = 64;

/// The "host:port" of each URL or address. In the library, "name://NAME" is no address.
std::vector<std::string_view> addresses_in(std::string_view urls) {
  std::vector<std::string_view> addresses;
  for (std::string_view url : split_items(urls)) {
    if (url.starts_with("name://")) {
      continue;
    }
    if (const std::size_t scheme = url.find("://"); scheme != std::string_view::npos) {
      url.remove_prefix(scheme + 3);
    } else if (url.starts_with(env::kTlsPrefix)) {
      url.remove_prefix(env::kTlsPrefix.size());
    }
    addresses.push_back(url);
  }
  return addresses;
}

Refusal wrong_certificate(const env::MemberCertificate& certificate, const std::string& why) {
  std::string name = certificate.common_name.substr(0, kMaxShownName);
  std::ranges::replace_if(name, [](char c) { return c < 0x20 || c == 0x7F; }, '?');  // it is written to logs
  return {RefusalCode::wrong_certificate, "wrong certificate: `" + name + "` " + why};
}

std::string or_exceptions(const env::MemberCertificate& certificate) {
  return certificate.exceptions.empty() ? "" : ", or set " + std::string(certificate.exceptions);
}

/// `is_claimed` selects the entries of the member that the other side says it is.
template <class IsClaimed>
std::optional<Refusal> judge_entries(const env::MemberCertificate& certificate, std::span<const MemberNames> members,
                                     IsClaimed is_claimed) {
  // A single allowed name is shared by all members, even if one of them is called so.
  const bool tells_name = certificate.allowed_names > 1 && !certificate.common_name.empty();
  const MemberNames* owner = nullptr;
  std::string address;
  for (const MemberNames& member : members) {
    const std::vector<std::string_view> addresses = addresses_in(member.urls);
    const bool fits = (tells_name && member.name == certificate.common_name) ||
                      std::ranges::any_of(addresses, [&](auto one) { return certificate.is_valid_for(one); });
    if (!is_claimed(member)) {
      owner = fits && owner == nullptr ? &member : owner;
    } else if (fits) {
      return std::nullopt;
    } else if (address.empty() && !addresses.empty()) {
      address = addresses.front();
    }
  }
  const std::string problem = "is not valid for the member at " + address;
  if (owner != nullptr) {
    return wrong_certificate(certificate, problem + ", but for " + (owner->name.empty() ? owner->urls : owner->name) +
                                              "; give each member a certificate for its own host");
  }
  if (certificate.allowed_names > 0) {
    return std::nullopt;
  }
  return wrong_certificate(certificate, problem + "; issue one for that host" + or_exceptions(certificate));
}

}  // namespace

std::optional<Refusal> judge_certificate(const env::MemberCertificate& certificate) {
  if (certificate.allowed_names > 0 || (certificate.has_hosts && !certificate.is_only_for_clients)) {
    return std::nullopt;
  }
  const std::string why = certificate.has_hosts ? "is only for clients; a member needs serverAuth too"
                                                : "names no host; a member needs its host in subjectAltName";
  return wrong_certificate(certificate, why + or_exceptions(certificate));
}

std::optional<Refusal> judge_claim(const env::MemberCertificate& certificate, NodeId claimed,
                                   std::span<const MemberNames> members) {
  return judge_entries(certificate, members, [claimed](const MemberNames& member) { return member.node == claimed; });
}

std::optional<Refusal> judge_joining(const env::MemberCertificate& certificate, std::string_view joining,
                                     std::span<const MemberNames> members) {
  const auto is_claimed = [own = addresses_in(joining)](const MemberNames& member) {
    return std::ranges::find_first_of(own, addresses_in(member.urls)) != own.end();
  };
  return std::ranges::any_of(members, is_claimed) ? judge_entries(certificate, members, is_claimed) : std::nullopt;
}

}  // namespace quorate::peer
