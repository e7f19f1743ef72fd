#include "net/tls/self_check.h"

#include <algorithm>
#include <chrono>
#include <ctime>

#include <gtest/gtest.h>

#include "net/tls/certificates_for_test.h"

namespace quorate::tls {
namespace {

class SelfCheck : public ::testing::Test {
 protected:
  static constexpr std::chrono::hours kHour{1};

  std::vector<CheckedFile> as_peer() const { return check_own_peer_files(settings_, {"127.0.0.1"}).value(); }
  void renew(CertificateRequest request) const {
    request.hosts = {"127.0.0.1"};
    files_.issue("server", request);
  }
  static bool has_expired(const CheckedFile& file) { return file.expires_at_s < std::time(nullptr); }

  CertificateFolder files_;
  Settings settings_ = files_.strict_server();
};

TEST_F(SelfCheck, GoodFilesPassAndShareTheKeyOfTheirAuthority) {
  const std::vector<CheckedFile> found = as_peer();
  ASSERT_EQ(found.size(), 2U);
  EXPECT_EQ(found[0].rejection, "");
  EXPECT_FALSE(has_expired(found[0]) || has_expired(found[1]));
  ASSERT_TRUE(found[1].is_authority);
  EXPECT_TRUE(std::ranges::contains(found[0].keys, found[1].keys.at(0)));
}

TEST_F(SelfCheck, AnExpiredCertificate) {
  renew({.begins_in = -2 * kHour, .valid_for = kHour});
  EXPECT_TRUE(has_expired(as_peer()[0]));
  EXPECT_FALSE(has_expired(as_peer()[1]));
}

TEST_F(SelfCheck, OnlyTheAuthorityInUseCounts) {
  const KeyAndCertificate good = std::move(files_.authority);
  const KeyAndCertificate old =
      *make_certificate({.common_name = "old", .begins_in = -2 * kHour, .valid_for = kHour, .is_ca = true});
  files_.write("ca.pem", old.certificate_pem() + good.certificate_pem());
  EXPECT_FALSE(has_expired(as_peer()[1]));
  const KeyAndCertificate leaf = *make_certificate({.hosts = {"127.0.0.1"}}, &old);
  files_.write("server.pem", leaf.certificate_pem());
  files_.write("server-key.pem", leaf.key_pem());
  EXPECT_TRUE(has_expired(as_peer()[1]));
}

TEST_F(SelfCheck, AnIntermediateCertificateLimitsItsFile) {
  const KeyAndCertificate middle = *make_certificate(
      {.common_name = "middle", .begins_in = -2 * kHour, .valid_for = kHour, .is_ca = true}, &files_.authority);
  const KeyAndCertificate leaf = *make_certificate({.hosts = {"127.0.0.1"}}, &middle);
  files_.write("server.pem", leaf.certificate_pem() + middle.certificate_pem());
  files_.write("server-key.pem", leaf.key_pem());
  EXPECT_TRUE(has_expired(as_peer()[0]));
  EXPECT_EQ(as_peer()[0].keys.size(), 3U);
}

TEST_F(SelfCheck, ACertificateOnlyForServersServesClientsButNotPeers) {
  renew({.usage = "serverAuth"});
  EXPECT_EQ(check_own_files(settings_)->front().rejection, "");
  EXPECT_TRUE(as_peer()[0].rejection.contains("clientAuth")) << as_peer()[0].rejection;
  EXPECT_TRUE(as_peer()[0].is_rejection_certain);
  settings_.client_cert_file = files_.path("client.pem");
  settings_.client_key_file = files_.path("client-key.pem");
  ASSERT_EQ(as_peer().size(), 3U);
  EXPECT_EQ(as_peer()[0].rejection + as_peer()[1].rejection, "");
}

TEST_F(SelfCheck, ClientsRejectACertificateThatIsNotValidYetOrNotForServers) {
  renew({.begins_in = kHour});
  EXPECT_TRUE(check_own_files(settings_)->front().rejection.contains("not yet valid"));
  renew({.usage = "clientAuth"});
  EXPECT_TRUE(check_own_files(settings_)->front().rejection.contains("serverAuth"));
}

TEST_F(SelfCheck, ARevokedCertificate) {
  renew({.serial = 7});
  settings_.crl_file = files_.path("crl.pem");
  files_.revoke("crl.pem", 8);
  EXPECT_EQ(as_peer()[0].rejection, "");
  files_.revoke("crl.pem", 7);
  EXPECT_TRUE(as_peer()[0].rejection.contains("revoked"));
}

TEST_F(SelfCheck, AMissingAuthorityIsUncertainBecauseThePeersMayHaveIt) {
  files_.write("ca.pem", CertificateFolder::make_authority("first").certificate_pem());
  const CheckedFile own = as_peer()[0];
  EXPECT_NE(own.rejection, "");
  EXPECT_FALSE(own.is_rejection_certain);
  EXPECT_TRUE(own.keys.empty());
}

TEST_F(SelfCheck, WrongNamesAreUncertain) {
  const CheckedFile elsewhere = check_own_peer_files(settings_, {"10.0.0.9"})->front();
  EXPECT_EQ(elsewhere.rejection, "it is not valid for 10.0.0.9");
  EXPECT_FALSE(elsewhere.is_rejection_certain);
  settings_.allowed_cns = {"member"};
  EXPECT_TRUE(as_peer()[0].rejection.contains("is not allowed"));
  EXPECT_FALSE(as_peer()[0].is_rejection_certain);
  renew({.common_name = "member"});
  EXPECT_EQ(as_peer()[0].rejection, "");
}

TEST_F(SelfCheck, FilesThatCannotBeLoadedAreAnError) {
  EXPECT_TRUE(check_own_files({})->empty());
  settings_.key_file = files_.path("client-key.pem");
  EXPECT_FALSE(check_own_files(settings_));
  EXPECT_FALSE(check_own_peer_files(settings_, {}));
}

}  // namespace
}  // namespace quorate::tls
