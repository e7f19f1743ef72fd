#pragma once
// The rules about the members' files as they are on disk: certificates, certificate authorities and the configuration
// file. A running member hides their defects, because its links stay open and it keeps the files that it has loaded.
// A part of evaluation.h.

#include <string>
#include <string_view>
#include <vector>

#include "node/health/cluster_summary.h"

namespace quorate::health {

/// CertificateReport::port of the peer links, and of the client URLs.
inline constexpr std::string_view kPeerPort = "peer";
inline constexpr std::string_view kClientPort = "client";

inline constexpr std::string_view kStartRefusedFinding = "start_refused";

/// Adds the defects that exist now. Certificates that only expire soon are warnings of src/doctor.
void evaluate_files(const ClusterSummary& summary, std::vector<Finding>& findings);

/// True if the certificate has expired, and someone needs it. A member without peers needs no peer certificate.
[[nodiscard]] bool is_expiry_a_fault(const NodeReport& node, const CertificateReport& certificate);

/// True for the findings of evaluate_files() that prevent new links between members.
[[nodiscard]] bool prevents_links(const Finding& finding);

/// Why `member` would not come back after a restart; empty if the reports show no reason.
[[nodiscard]] std::string find_restart_blocker(const ClusterSummary& summary, NodeId member);

/// Such as "peer certificate authority". The client URLs just have a "certificate".
[[nodiscard]] std::string certificate_noun(const CertificateReport& certificate);
/// `members`: their names.
[[nodiscard]] std::string renewal_advice(const CertificateReport& certificate, const std::string& members);

}  // namespace quorate::health
