#include "doctor/expiry_findings.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "node/health/file_findings.h"

namespace quorate::doctor {
namespace {

constexpr std::chrono::seconds kExpiryNotice = std::chrono::days(30);

struct ExpiringFile {
  CertificateReport first;  ///< of the member on which it expires first
  std::vector<NodeId> members;
};

Finding expiry_finding(const ClusterSummary& summary, const ExpiringFile& file) {
  const CertificateReport& certificate = file.first;
  const std::string names = summary.names_of(file.members);
  const auto days = std::chrono::round<std::chrono::days>(std::chrono::seconds(certificate.validity_s)).count();
  const std::string when = days == 0 ? "within a day" : "in " + std::to_string(days) + (days == 1 ? " day" : " days");
  return {
      .kind = "certificate_ends",
      .headline = "the " + certificate_noun(certificate) + (file.members.size() == 1 ? " of member " : " of members ") +
                  names + (certificate.validity_s <= 0 ? " has expired" : " expires " + when),
      .impact = certificate.port == kPeerPort ? "after that, no member can join, or rejoin after a restart"
                                              : "after that, new connections of clients fail",
      .advice = certificate.file.empty() ? "replace the files named by --cert-file and --key-file; no restart is needed"
                                         : renewal_advice(certificate, names)};
}

}  // namespace

void evaluate_expiry(const ClusterSummary& summary, const std::map<std::uint64_t, MemberProbe>& probes,
                     std::vector<Finding>& findings) {
  std::map<std::pair<std::string, std::string>, ExpiringFile> files;
  const auto add = [&files](NodeId member, const CertificateReport& certificate) {
    if (certificate.validity_s < kExpiryNotice.count()) {
      ExpiringFile& file = files[{certificate_noun(certificate), certificate.file}];
      if (file.members.empty() || certificate.validity_s < file.first.validity_s) {
        file.first = certificate;
      }
      file.members.push_back(member);
    }
  };
  for (const NodeReport& node : summary.reports()) {
    for (const CertificateReport& certificate : node.certificates) {
      if (!is_expiry_a_fault(node, certificate)) {
        add(node.self, certificate);
      }
    }
    if (const auto probe = probes.find(node.self.value());
        probe != probes.end() && probe->second.certificate_validity) {
      add(node.self, {.port = std::string(kClientPort), .validity_s = probe->second.certificate_validity->count()});
    }
  }
  for (const auto& [key, file] : files) {
    findings.push_back(expiry_finding(summary, file));
  }
}

}  // namespace quorate::doctor
