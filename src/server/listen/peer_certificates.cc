#include "server/listen/peer_certificates.h"

#include <algorithm>
#include <tuple>
#include <vector>

#include "net/peer/member_certificate_check.h"
#include "net/tls/certificate_rules.h"
#include "net/tls/encoded_chain.h"

namespace quorate::server {

bool PeerCertificates::is_of_member(ByteView chain) {
  if (chain.empty() || settings_.trusted_ca_file.empty()) {
    return false;
  }
  if (credentials_ == nullptr) {
    credentials_ = tls::Credentials::load(settings_).value_or(nullptr);
  }
  if (credentials_ == nullptr) {
    return false;
  }
  std::ignore = credentials_->refresh();  // the peer port reports unusable files, and also keeps the previous ones
  const tls::Certificate leaf = tls::verify_encoded_chain(chain, *credentials_->for_server());
  if (leaf == nullptr) {
    return false;
  }
  const std::unique_ptr<env::MemberCertificate> certificate = tls::member_certificate_of(*leaf, settings_);
  std::vector<peer::MemberNames> members;
  for (const consensus::MemberUrls& member : node_.member_sync().members().urls()) {
    members.push_back({member.node, node_.name_of(member.node), member.urls});
  }
  const auto is_holder = [&](const peer::MemberNames& member) {
    return !peer::validate_claimed_id(*certificate, member.node, members).has_value();
  };
  return !peer::validate_certificate(*certificate).has_value() && std::ranges::any_of(members, is_holder);
}

}  // namespace quorate::server
