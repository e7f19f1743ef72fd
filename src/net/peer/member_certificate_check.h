#pragma once
// Checks that the certificate of an accepted connection matches the member that the peer claims to be.
//
// Invariants:
// 1. A certificate authenticates a member if it is valid for the host of one of that member's URLs.
// 2. A certificate with a name from the operator's allow list authenticates any member, unless it clearly belongs to a
//    different one.
// 3. A certificate without an allowed name is always refused if it has no hosts or is for clients only.
// The connecting side needs no such check, because TLS has verified the certificate against the address that it dialed.
// Pure. The reasons are in docs/internals/design/security.md#peer-certificates.

#include <optional>
#include <span>
#include <string_view>

#include "base/ids.h"
#include "env/member_certificate.h"
#include "net/peer/handshake.h"
#include "net/peer/mesh.h"

namespace quorate::peer {

/// Refuses a certificate that cannot belong to any member. The refusal reveals nothing about the cluster.
[[nodiscard]] std::optional<Refusal> validate_certificate(const env::MemberCertificate& certificate);

/// Checks that the certificate belongs to the member `claimed`, which the hello names as its sender. Call it after
/// validate_certificate().
[[nodiscard]] std::optional<Refusal> validate_claimed_id(const env::MemberCertificate& certificate, NodeId claimed,
                                                         std::span<const MemberNames> members);

/// Checks the certificate of a node that asks to join with the peer URLs `joining`. If a URL belongs to a known server,
/// the certificate must be valid for that server.
[[nodiscard]] std::optional<Refusal> validate_join_urls(const env::MemberCertificate& certificate,
                                                        std::string_view joining, std::span<const MemberNames> members);

}  // namespace quorate::peer
