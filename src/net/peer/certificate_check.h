#pragma once
// Checks that the certificate of an accepted connection matches the member that the peer claims to be.
//
// Invariants:
// 1. A certificate authenticates a member if it is valid for the host of one of that member's URLs.
// 2. A certificate with an allowed name authenticates any member, unless it clearly belongs to a different one.
// 3. A certificate without an allowed name is always refused if it has no hosts or is for clients only.
// The connecting side needs no such check, because TLS has verified the certificate against the address that it dialed.
// Pure. The reasons are in docs/internals/decisions/certificates-of-members.md.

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

/// Checks a hello from `claimed`. Call it after validate_certificate().
[[nodiscard]] std::optional<Refusal> validate_claimed_id(const env::MemberCertificate& certificate, NodeId claimed,
                                                         std::span<const MemberNames> members);

/// Checks a members request with the URLs `joining`. If they belong to a known server, the requester claims to be that
/// server.
[[nodiscard]] std::optional<Refusal> validate_join_urls(const env::MemberCertificate& certificate,
                                                        std::string_view joining, std::span<const MemberNames> members);

}  // namespace quorate::peer
