#include "net/peer/member_certificate_check.h"

#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

namespace quorate::peer {
namespace {

class CertificateOfHost final : public env::MemberCertificate {
 public:
  explicit CertificateOfHost(std::string host) : host_(std::move(host)) { has_hosts = true; }
  [[nodiscard]] bool is_valid_for(std::string_view address) const override { return address.starts_with(host_ + ":"); }

 private:
  std::string host_;
};

bool may_query(const std::string& host, std::string_view urls) {
  const std::vector<MemberNames> members{{NodeId(1), "server.1", "https://host1:2888"},
                                         {NodeId(), "server.4", "https://host4:2888"},
                                         {NodeId(2), "a", "member://host2:2888,name://a"}};
  return !validate_join_urls(CertificateOfHost(host), urls, members);
}

TEST(certificate_check, each_url_of_a_joining_server_is_a_claim) {
  EXPECT_TRUE(may_query("host4", "https://host4:2888"));
  EXPECT_TRUE(may_query("host2", "member://host2:2888,name://a"));
  EXPECT_TRUE(may_query("host4", "https://host4:2888,https://unknown:2888"));
  EXPECT_FALSE(may_query("evil", "https://host4:2888"));
  EXPECT_FALSE(may_query("evil", "tls:host4:2888"));
  EXPECT_FALSE(may_query("evil", "https://evil:2888,name://host4:2888"));
  EXPECT_FALSE(may_query("host1", "https://host1:2888,https://host4:2888"));
}

TEST(certificate_check, a_member_needs_a_server_certificate_with_hosts_or_an_allowed_name) {
  CertificateOfHost certificate("host1");
  EXPECT_FALSE(validate_certificate(certificate));
  certificate.common_name = "a b\n\x7F";
  certificate.is_only_for_clients = true;
  EXPECT_EQ(validate_certificate(certificate).value().text,
            "wrong certificate: `a b??` is only for clients; a member needs serverAuth too");
  certificate.is_only_for_clients = false;
  certificate.has_hosts = false;
  certificate.exceptions = "--flag";
  EXPECT_TRUE(validate_certificate(certificate).value().text.ends_with("subjectAltName, or set --flag"));
  certificate.allowed_names = 1;
  EXPECT_FALSE(validate_certificate(certificate));
}

TEST(certificate_check, a_certificate_proves_only_its_own_member) {
  const std::vector<MemberNames> members{{NodeId(1), "one", "name://label:1"},  {NodeId(1), "one", "tls:host1:1"},
                                         {NodeId(1), "one", "https://alias:1"}, {NodeId(2), "two", "https://host2:1"},
                                         {NodeId(3), "", "https://host3:1"},    {NodeId(4), "four", "https://host2:2"}};
  const struct {
    const char* description;
    const char* host;
    const char* common_name;
    std::size_t allowed_names;
    const char* result;
  } rows[] = {
      {"its host", "host1", "", 0, "accepted"},
      {"its second host", "alias", "", 0, "accepted"},
      {"an unknown host", "other", "", 0, "at host1:1; issue one"},
      {"a name is no host", "label", "", 0, "issue one"},
      {"its name, without an allow list", "other", "one", 0, "issue one"},
      {"an allowed name", "other", "shared", 1, "accepted"},
      {"the only allowed name is shared", "other", "two", 1, "accepted"},
      {"an allowed name with another member's host", "host2", "one", 1, "but for two;"},
      {"the host of a member without a name", "host3", "", 0, "but for https://host3:1;"},
      {"its own of several allowed names", "host2", "one", 2, "accepted"},
      {"another member's allowed name", "other", "two", 2, "but for two;"},
      {"an empty name is no member's", "other", "", 2, "accepted"},
  };
  for (const auto& row : rows) {
    CertificateOfHost certificate(row.host);
    certificate.common_name = row.common_name;
    certificate.allowed_names = row.allowed_names;
    const std::optional<Refusal> refusal = validate_claimed_id(certificate, NodeId(1), members);
    const std::string result = refusal ? refusal->text : "accepted";
    EXPECT_TRUE(result.contains(row.result)) << row.description << ": " << result;
  }
}

}  // namespace
}  // namespace quorate::peer
