// The register client without a server. tests/system/test_register.py tests it with real nodes, through the `quorate
// paxos` command.

#include "register/client/client.h"

#include <gtest/gtest.h>

namespace quorate::write_once {
namespace {

TEST(RegisterClientTest, ReportsWhyThereIsNoResponse) {
  EXPECT_EQ(RegisterClient({}).learn("k").error().code, ErrorCode::invalid);
  const Result<Decision> nowhere = RegisterClient({"nowhere"}).propose("k", "v");
  ASSERT_FALSE(nowhere);
  EXPECT_EQ(nowhere.error().code, ErrorCode::invalid);
  EXPECT_NE(nowhere.error().text.find("`nowhere`: must be host:port"), std::string::npos) << nowhere.error().text;
  const Result<Decision> nobody = RegisterClient({"127.0.0.1:1"}, std::chrono::seconds(1)).propose("k", "v");
  ASSERT_FALSE(nobody);
  EXPECT_EQ(nobody.error().code, ErrorCode::connection_refused);
  EXPECT_NE(nobody.error().text.find("127.0.0.1:1"), std::string::npos) << nobody.error().text;
}

}  // namespace
}  // namespace quorate::write_once
