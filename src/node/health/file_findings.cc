#include "node/health/file_findings.h"

#include <algorithm>

namespace quorate::health {
namespace {

constexpr const char* kImpactOnPeers =
    "open links still work, but new ones fail, so a member that restarts cannot rejoin. Restart no member now";

bool is_needed(const NodeReport& node, const CertificateReport& certificate) {
  return certificate.port != kPeerPort || !node.peers.empty();
}

Finding certificate_finding(const NodeReport& node, const CertificateReport& certificate) {
  const bool is_for_peers = certificate.port == kPeerPort;
  const bool has_expired = certificate.validity_s <= 0;
  const std::string subject = certificate_noun(certificate) + " of member " + node.name;
  return {.urgency = Urgency::now,
          .kind = std::string(is_for_peers ? "peer_" : "") + "certificate_" + (has_expired ? "expired" : "unusable"),
          .headline = has_expired ? "the " + subject + " has expired"
                                  : "the " + subject + " is unusable: " + certificate.rejection,
          .impact = is_for_peers ? kImpactOnPeers : "open connections still work, but new ones of clients fail",
          .advice = has_expired ? renewal_advice(certificate, node.name)
                                : "correct '" + certificate.file + "' or the CA file on " + node.name +
                                      "; no restart is needed",
          .resolved_message = "the " + subject + " is valid again",
          .member = node.self};
}

/// Adds one finding for each port with a defect. An expiry comes first, because it also causes a rejection.
void evaluate_certificates(const NodeReport& node, std::vector<Finding>& findings) {
  const bool has_link = std::ranges::any_of(node.peers, &PeerReport::is_linked);
  std::vector<std::string> reported_ports;
  for (const bool wants_expired : {true, false}) {
    for (const CertificateReport& certificate : node.certificates) {
      const bool is_rejected = !certificate.rejection.empty() && !(certificate.may_be_accepted && has_link);
      const bool has_defect = wants_expired ? certificate.validity_s <= 0 : is_rejected;
      if (has_defect && is_needed(node, certificate) && !std::ranges::contains(reported_ports, certificate.port)) {
        findings.push_back(certificate_finding(node, certificate));
        reported_ports.push_back(certificate.port);
      }
    }
  }
}

/// Lists the members other than `node` that have such a certificate. Empty if there is none.
std::string peers_with(const ClusterSummary& summary, const NodeReport& node, const auto& is_such) {
  std::vector<NodeId> peers;
  for (const NodeReport& other : summary.reports()) {
    if (other.self != node.self && std::ranges::any_of(other.certificates, is_such)) {
      peers.push_back(other.self);
    }
  }
  return peers.empty() ? "" : summary.names_of(peers);
}

void evaluate_allowed_names(const ClusterSummary& summary, const NodeReport& node, std::vector<Finding>& findings) {
  const auto is_disallowed = [&allowed = node.allowed_peer_names](const CertificateReport& one) {
    return !allowed.empty() && !one.names.empty() && std::ranges::find_first_of(one.names, allowed) == one.names.end();
  };
  if (const std::string names = peers_with(summary, node, is_disallowed); !names.empty()) {
    findings.push_back(
        {.urgency = Urgency::now,
         .kind = "peer_certificate_not_allowed",
         .headline = "the settings of member " + node.name + " do not allow the peer certificate of " + names,
         .impact = "with these settings, it has no link to " + names + ". Restart no member now",
         .advice = "add the name in the certificate of " + names +
                   " to --peer-cert-allowed-cn or --peer-cert-allowed-hostname on " + node.name +
                   ", and reload its settings",
         .member = node.self});
  }
}

/// Compares the member's CA file with the certificates of the others. During a change of the CA, each member's files
/// may be consistent, and yet the members reject each other.
void evaluate_trust(const ClusterSummary& summary, const NodeReport& node, std::vector<Finding>& findings) {
  const auto authorities = std::ranges::find_if(
      node.certificates, [](const CertificateReport& one) { return one.port == kPeerPort && one.is_authority; });
  if (authorities == node.certificates.end()) {
    return;
  }
  const auto is_untrusted = [&authorities](const CertificateReport& one) {
    return one.port == kPeerPort && !one.is_authority && !one.keys.empty() &&
           std::ranges::find_first_of(one.keys, authorities->keys) == one.keys.end();
  };
  if (const std::string names = peers_with(summary, node, is_untrusted); !names.empty()) {
    findings.push_back({.urgency = Urgency::now,
                        .kind = "peer_certificate_untrusted",
                        .headline = "member " + node.name + " does not trust the peer certificate of " + names,
                        .impact = kImpactOnPeers,
                        .advice = "add the certificate authority of " + names + " to '" + authorities->file + "' on " +
                                  node.name + "; no restart is needed",
                        .member = node.self});
  }
}

}  // namespace

std::string certificate_noun(const CertificateReport& certificate) {
  return (certificate.port == kClientPort ? "" : certificate.port + " ") +
         (certificate.is_authority ? "certificate authority" : "certificate");
}

std::string renewal_advice(const CertificateReport& certificate, const std::string& members) {
  const std::string file = "'" + certificate.file + "'";
  return certificate.is_authority ? "add a renewed certificate authority to " + file + " on " + members +
                                        ", and reissue the certificates if its key is new; no restart is needed"
                                  : "renew " + file + " and its key on " + members + "; no restart is needed";
}

bool is_expiry_a_fault(const NodeReport& node, const CertificateReport& certificate) {
  return certificate.validity_s <= 0 && is_needed(node, certificate);
}

bool prevents_links(const Finding& finding) { return finding.kind.starts_with("peer_certificate_"); }

void evaluate_files(const ClusterSummary& summary, std::vector<Finding>& findings) {
  for (const NodeReport& node : summary.reports()) {
    if (!node.start_refusal.empty()) {
      findings.push_back({.kind = std::string(kStartRefusedFinding),
                          .headline = "member " + node.name + " would not start again: " + node.start_refusal,
                          .impact = "it still runs with the files that it has read earlier. Do not restart it now",
                          .advice = "correct the file on " + node.name +
                                    "; `quorate serve --check` with the member's flags shows whether it would start",
                          .resolved_message = "member " + node.name + " has usable files again",
                          .member = node.self});
    }
    const auto first = std::ssize(findings);
    evaluate_certificates(node, findings);
    if (std::none_of(findings.begin() + first, findings.end(), prevents_links)) {
      evaluate_trust(summary, node, findings);
      evaluate_allowed_names(summary, node, findings);
    }
  }
}

/// A link needs the certificates of both ends, so the defects of the members that it must reach count too.
std::string find_restart_blocker(const ClusterSummary& summary, NodeId member) {
  std::vector<Finding> findings;
  evaluate_files(summary, findings);
  std::ranges::stable_partition(findings, [member](const Finding& one) { return one.member == member; });
  for (const Finding& finding : findings) {
    if (finding.kind == kStartRefusedFinding && finding.member == member) {
      return finding.headline;
    }
    if (prevents_links(finding) && (finding.member == member || summary.takes_part(finding.member))) {
      return "it could not rejoin: " + finding.headline;
    }
  }
  return {};
}

}  // namespace quorate::health
