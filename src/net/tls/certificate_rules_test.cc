#include "net/tls/certificate_rules.h"

#include <gtest/gtest.h>

#include "net/tls/certificates_for_test.h"

namespace quorate::tls::certificate_rules_test {
namespace {

Certificate issued(const CertificateRequest& request) { return make_certificate(request).value().certificate; }

TEST(CertificateRules, ANameOrAnAddressMatchesAsInGo) {
  const struct {
    const char* name;
    const char* host;
    bool matches;
  } rows[] = {
      {"AZ.example", "az.EXAMPLE", true},
      {"a.example", "b.example", false},
      {"a@", "a`", false},  // only letters have a case
      {"a[", "a{", false},
      {"a.example", "a.example.", true},
      {"a.example.", "a.example.", true},
      {"a.example", "a.examples", false},
      {"*.example", "a.example", true},
      {"*.example", "a.b.example", false},
      {"*.example", ".example", false},
      {"*.example", "example", false},
      {"*.0.0.1", "10.0.0.1", false},
      {"10.0.0.1", "10.0.0.1", true},
      {"10.0.0.1", "10.0.0.2", false},
      {"10.0.0.1", "::ffff:10.0.0.1", true},
      {"10.0.0.1", "fd00::10.0.0.1", false},
      {"fd00::1", "fd00:0::1", true},
      {"db1", "db1", true},  // also a hexadecimal number
  };
  for (const auto& row : rows) {
    EXPECT_EQ(is_valid_for(*issued({.hosts = {row.name}}), row.host, false), row.matches)
        << row.name << " " << row.host;
  }
}

TEST(CertificateRules, TheCommonNameIsAHostOnlyOnRequestAndWithoutOtherHosts) {
  for (const char* name : {"node", "10.0.0.1"}) {
    SCOPED_TRACE(name);
    const Certificate plain = issued({.common_name = name});
    EXPECT_TRUE(is_valid_for(*plain, name, true));
    EXPECT_FALSE(is_valid_for(*plain, name, false));
    for (const char* other : {"other", "10.0.0.2"}) {
      EXPECT_FALSE(is_valid_for(*plain, other, true));
      EXPECT_FALSE(is_valid_for(*issued({.common_name = name, .hosts = {other}}), name, true));
    }
  }
  EXPECT_FALSE(is_valid_for(*issued({}), "", true));
}

TEST(CertificateRules, OtherKindsOfNamesAreNoHosts) {
  const Certificate certificate = issued({.hosts = {"other,URI:node,DNS:10.0.0.1"}});
  EXPECT_FALSE(is_valid_for(*certificate, "node", false));
  EXPECT_FALSE(is_valid_for(*certificate, "10.0.0.1", false));
}

TEST(CertificateRules, TheLastCommonNameCounts) {
  const Certificate certificate(X509_new());
  EXPECT_EQ(common_name_of(*certificate), "");
  for (const char* name : {"first", "second"}) {
    X509_NAME_add_entry_by_NID(X509_get_subject_name(certificate.get()), NID_commonName, MBSTRING_ASC,
                               reinterpret_cast<const unsigned char*>(name), -1, -1, 0);
    EXPECT_EQ(common_name_of(*certificate), name);
  }
}

TEST(CertificateRules, AnAllowListAdmitsOnlyItsNames) {
  const Certificate certificate = issued({.common_name = "name", .hosts = {"host"}});
  EXPECT_TRUE(check_allowed(*certificate, {}));
  EXPECT_TRUE(check_allowed(*certificate, {.allowed_cns = {"other", "name"}}));
  EXPECT_FALSE(check_allowed(*certificate, {.allowed_cns = {"host"}}));
  EXPECT_TRUE(check_allowed(*certificate, {.allowed_hostnames = {"other", "host"}}));
  EXPECT_FALSE(check_allowed(*certificate, {.allowed_hostnames = {"name"}}));
}

// No row needs a name server.
TEST(CertificateRules, AClientConnectsFromAHostOfItsCertificate) {
  const struct {
    const char* host;
    const char* remote;
    bool is_accepted;
  } rows[] = {
      {"127.0.0.1", "127.0.0.1", true},  {"127.0.0.2", "127.0.0.1", false},
      {"localhost", "127.0.0.1", true},  {"localhost", "no address", false},
      {"*.example", "127.0.0.1", false}, {"127.1", "127.0.0.1", true},  // a name that only a forward lookup finds
      {"127.2", "127.0.0.1", false},
  };
  for (const auto& row : rows) {
    EXPECT_EQ(check_address(*issued({.hosts = {row.host}}), row.remote, {}).has_value(), row.is_accepted) << row.host;
  }
  EXPECT_TRUE(check_address(*issued({}), "127.0.0.1", {}));
}

TEST(CertificateRules, AMembersCertificateShowsItsHostsAndItsUsage) {
  const struct {
    CertificateRequest request;
    Settings settings;
    bool has_hosts, is_only_for_clients;
  } rows[] = {
      {{.hosts = {"node"}}, {}, true, false},
      {{.hosts = {"10.0.0.1"}}, {}, true, false},
      {{.usage = "clientAuth"}, {}, false, true},
      {{.usage = "clientAuth"}, {.client_cert_file = "client.pem"}, false, false},
  };
  for (const auto& row : rows) {
    const Certificate certificate = issued(row.request);
    const auto shown = member_certificate_of(*certificate, row.settings);
    EXPECT_EQ(shown->has_hosts, row.has_hosts);
    EXPECT_EQ(shown->is_only_for_clients, row.is_only_for_clients);
  }
}

TEST(CertificateRules, AFileOfRevocationListsIsReadCompletelyOrRefused) {
  const CertificateFolder folder;
  const auto read = [&folder](const char* name) { return read_revocation_lists(folder.path(name)); };
  folder.revoke("list.pem", 7);
  i2d_X509_CRL_bio(BioOwner(BIO_new_file(folder.path("list.der").c_str(), "wb")).get(),
                   read("list.pem").value().at(0).get());
  for (const char* name : {"list.pem", "list.der"}) {
    EXPECT_TRUE(is_revoked(*issued({.serial = 7}), read(name).value())) << name;
    EXPECT_FALSE(is_revoked(*issued({.serial = 8}), read(name).value())) << name;
  }
  std::ofstream(folder.path("list.pem"), std::ios::app) << "-----BEGIN X509 CRL-----\nAAAA\n";
  EXPECT_FALSE(read("list.pem")) << "its second list is truncated";
  EXPECT_FALSE(read("ca.pem"));
  EXPECT_FALSE(read("missing"));
}

}  // namespace
}  // namespace quorate::tls::certificate_rules_test
