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
  EXPECT_FALSE(may_query("evil", "https://host4:2888"));
  EXPECT_FALSE(may_query("evil", "https://evil:2888,name://host4:2888"));
  EXPECT_FALSE(may_query("host1", "https://host1:2888,https://host4:2888"));
}

}  // namespace
}  // namespace quorate::peer
