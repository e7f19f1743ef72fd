#pragma once
// Decides as which member the other side of an accepted connection may speak.
//
// Invariants:
// 1. A certificate speaks for a member if it is valid for the host of one of that member's URLs.
// 2. A certificate with an allowed name speaks for any member, unless it is evidently that of another one.
// 3. Without an allowed name, a certificate that has no hosts or is only for clients gets a refusal and nothing else.
// The side that connects needs no such rule: TLS has checked the certificate for the address that it dialled.
// Pure. The reasons are in docs/internals/decisions/certificates-of-members.md.

#include <optional>
#include <span>
#include <string_view>

#include "base/ids.h"
#include "env/member_certificate.h"
#include "net/peer/handshake.h"
#include "net/peer/mesh.h"

namespace quorate::peer {

/// Refuses a certificate that cannot be that of any member. The text tells nothing about the cluster.
[[nodiscard]] std::optional<Refusal> validate_certificate(const env::MemberCertificate& certificate);

/// Checks a hello from `claimed`. Call it after validate_certificate().
[[nodiscard]] std::optional<Refusal> validate_claimed_id(const env::MemberCertificate& certificate, NodeId claimed,
                                                 std::span<const MemberNames> members);

/// Checks a question with the URLs `joining`. If they are those of a known server, the asker claims to be that server.
[[nodiscard]] std::optional<Refusal> validate_join_urls(const env::MemberCertificate& certificate, std::string_view joining,
                                                   std::span<const MemberNames> members);

}  // namespace quorate::peer
