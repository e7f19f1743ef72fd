#include "node/health/file_findings.h"

#include <gtest/gtest.h>

#include "base/text.h"
#include "node/health/evaluation.h"
#include "node/health/reports_for_test.h"

namespace quorate::health {
namespace {

class FileFindingsTest : public ::testing::Test {
 protected:
  static constexpr std::uint64_t kAuthorityKey = 100;

  FileFindingsTest() {
    for (NodeReport& report : reports_) {
      report.certificates = {
          {.port = "peer", .file = "peer.crt", .validity_s = 1, .keys = {report.self.value(), kAuthorityKey}},
          {.port = "peer", .file = "ca.crt", .is_authority = true, .validity_s = 1, .keys = {kAuthorityKey}},
          {.port = "client", .file = "server.crt", .validity_s = 1}};
    }
  }

  CertificateReport& peer_certificate(std::size_t member) { return reports_[member - 1].certificates[0]; }
  CertificateReport& authority(std::size_t member) { return reports_[member - 1].certificates[1]; }
  std::string headlines() const {
    std::vector<Finding> findings;
    evaluate_files(ClusterSummary(reports_), findings);
    return join(findings, "; ", [](const Finding& one) { return one.headline; });
  }
  std::string blocker(std::uint64_t member) const {
    return find_restart_blocker(ClusterSummary(reports_), NodeId(member));
  }
  void cut_off_third() {
    for (NodeReport& report : reports_) {
      for (PeerReport& peer : report.peers) {
        peer.is_linked = report.self != NodeId(3) && peer.node != NodeId(3);
      }
    }
  }

  std::vector<NodeReport> reports_ = healthy_reports();
};

TEST_F(FileFindingsTest, valid_files_block_nothing) {
  EXPECT_TRUE(evaluate(ClusterSummary(reports_)).empty());
  EXPECT_EQ(blocker(1), "");
}

TEST_F(FileFindingsTest, an_expired_authority_is_named_instead_of_the_rejection_that_it_causes) {
  peer_certificate(3).rejection = "certificate has expired";
  EXPECT_EQ(headlines(), "the peer certificate of member n3 is unusable: certificate has expired");
  authority(3).validity_s = 0;
  EXPECT_EQ(headlines(), "the peer certificate authority of member n3 has expired");
}

TEST_F(FileFindingsTest, a_bad_peer_certificate_blocks_the_others_while_they_need_its_member) {
  peer_certificate(3).validity_s = -1;
  EXPECT_EQ(blocker(3), "it could not rejoin: the peer certificate of member n3 has expired");
  EXPECT_EQ(blocker(1), blocker(3));
  cut_off_third();
  EXPECT_NE(blocker(3), "");
  EXPECT_EQ(blocker(1), "");
}

TEST_F(FileFindingsTest, an_expired_certificate_for_clients_blocks_no_restart) {
  reports_[2].certificates[2].validity_s = -1;
  EXPECT_EQ(headlines(), "the certificate of member n3 has expired");
  EXPECT_EQ(blocker(3), "");
}

TEST_F(FileFindingsTest, files_that_a_start_refuses_block_only_their_member) {
  reports_[2].start_refusal = "no such file";
  EXPECT_EQ(blocker(3), "member n3 would not start again: no such file");
  EXPECT_EQ(blocker(1), "");
}

TEST_F(FileFindingsTest, a_link_disproves_an_uncertain_rejection) {
  peer_certificate(3).rejection = "unknown issuer";
  peer_certificate(3).may_be_accepted = true;
  EXPECT_EQ(headlines(), "");
  cut_off_third();
  EXPECT_EQ(headlines(), "the peer certificate of member n3 is unusable: unknown issuer");
}

TEST_F(FileFindingsTest, a_new_authority_must_be_in_the_files_of_all_members) {
  peer_certificate(3).keys = {3, 200};
  authority(3).keys = authority(2).keys = {kAuthorityKey, 200};
  EXPECT_EQ(headlines(), "member n1 does not trust the peer certificate of n3");
  EXPECT_NE(blocker(3), "");
  peer_certificate(3).keys.clear();
  EXPECT_EQ(headlines(), "") << "the chain is incomplete, so nothing is known";
}

TEST_F(FileFindingsTest, a_member_without_peers_needs_no_peer_certificate) {
  reports_ = healthy_reports(1);
  reports_[0].certificates = {{.port = "peer", .validity_s = -1, .rejection = "certificate has expired"}};
  EXPECT_EQ(headlines(), "");
}

TEST_F(FileFindingsTest, the_files_survive_the_encoding) {
  peer_certificate(1).validity_s = -5;
  peer_certificate(1).may_be_accepted = true;
  peer_certificate(1).keys = {UINT64_MAX};
  reports_[0].start_refusal = "no such file";
  EXPECT_EQ(decode_report(encode_report(reports_[0])), reports_[0]);
}

}  // namespace
}  // namespace quorate::health
