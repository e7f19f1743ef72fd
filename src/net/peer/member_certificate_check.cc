#include "net/peer/member_certificate_check.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/text.h"
#include "env/address.h"
#include "env/transport.h"

namespace quorate::peer {
namespace {

constexpr std::size_t kMaxShownName = 64;

/// The "host:port" of a URL or an address.
std::string_view without_scheme(std::string_view url) {
  return url.starts_with(env::kTlsPrefix) ? url.substr(env::kTlsPrefix.size()) : env::without_scheme(url);
}

/// Returns the "host:port" of each URL in a comma-separated list. Skips "name://NAME" entries, which the library uses
/// and which are not addresses.
std::vector<std::string_view> addresses_in(std::string_view urls) {
  std::vector<std::string_view> addresses;
  for (std::string_view url : split_items(urls)) {
    if (!url.starts_with("name://")) {
      addresses.push_back(without_scheme(url));
    }
  }
  return addresses;
}

Refusal wrong_certificate(const env::MemberCertificate& certificate, const std::string& reason) {
  std::string name = certificate.common_name.substr(0, kMaxShownName);
  std::ranges::replace_if(name, [](char c) { return c < 0x20 || c == 0x7F; }, '?');  // the name is written to logs
  return {RefusalCode::wrong_certificate, "wrong certificate: `" + name + "` " + reason};
}

std::string or_exceptions(const env::MemberCertificate& certificate) {
  return certificate.exceptions.empty() ? "" : ", or set " + std::string(certificate.exceptions);
}

/// Checks that the certificate matches the member that the peer claims to be. `is_claimed` selects that member's
/// entries in `members`.
template <class IsClaimed>
std::optional<Refusal> validate_entries(const env::MemberCertificate& certificate, std::span<const MemberNames> members,
                                        IsClaimed is_claimed) {
  // The common name identifies a member only if several names are allowed. A single allowed name is shared by all
  // members, even if it equals the name of one of them.
  const bool identifies_member = certificate.allowed_names > 1 && !certificate.common_name.empty();
  const MemberNames* owner = nullptr;
  std::string address;
  for (const MemberNames& member : members) {
    const std::vector<std::string_view> addresses = addresses_in(member.urls);
    const bool fits = (identifies_member && member.name == certificate.common_name) ||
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

std::optional<Refusal> validate_certificate(const env::MemberCertificate& certificate) {
  if (certificate.allowed_names > 0 || (certificate.has_hosts && !certificate.is_only_for_clients)) {
    return std::nullopt;
  }
  const std::string reason = certificate.has_hosts ? "is only for clients; a member needs serverAuth too"
                                                   : "names no host; a member needs its host in subjectAltName";
  return wrong_certificate(certificate, reason + or_exceptions(certificate));
}

std::optional<Refusal> validate_claimed_id(const env::MemberCertificate& certificate, NodeId claimed,
                                           std::span<const MemberNames> members) {
  return validate_entries(certificate, members,
                          [claimed](const MemberNames& member) { return member.node == claimed; });
}

std::optional<Refusal> validate_join_urls(const env::MemberCertificate& certificate, std::string_view joining,
                                          std::span<const MemberNames> members) {
  // Check each URL separately, because auto-join identifies a joining server by any of its URLs, in any scheme.
  for (const std::string_view url : split_items(joining)) {
    const auto is_claimed = [address = without_scheme(url)](const MemberNames& member) {
      return std::ranges::count(addresses_in(member.urls), address) > 0;
    };
    if (std::ranges::any_of(members, is_claimed)) {
      if (std::optional<Refusal> refusal = validate_entries(certificate, members, is_claimed)) {
        return refusal;
      }
    }
  }
  return std::nullopt;
}

}  // namespace quorate::peer
