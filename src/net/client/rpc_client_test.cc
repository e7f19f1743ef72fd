#include "net/client/rpc_client.h"

#include <tuple>
#include <utility>

#include <gtest/gtest.h>

namespace quorate::client {
namespace {

TEST(Endpoint, AnErrorDoesNotQuoteThePassword) {
  const std::pair<std::string, std::string> rows[] = {
      {"https://user:secret@host:2379", "https://user:***@host:2379"},
      {"user:secret@host:2379", "user:***@host:2379"},
      {"http://user:se:c@r/et@host", "http://user:***@host"},
      {"http://user@host:port", "http://user@host:port"},
  };
  for (const auto& [given, shown] : rows) {
    const std::string text = Endpoint::parse(given).error().text;
    EXPECT_TRUE(text.starts_with("endpoint `" + shown + "`: ") && !text.contains("secret")) << text;
  }
}

TEST(RpcClient, TranslatesRefusalsToCodes) {
  using enum ErrorCode;
  const std::tuple<const char*, const char*, ErrorCode> rows[] = {
      {"12", "unknown service quorate.v1.Membership", unknown_service},
      {"3", "etcdserver: user name is empty", login_required},
      {"3", "etcdserver: revision of auth store is old", login_expired},
      {"16", "any text", login_expired},
      {"3", "etcdserver: authentication failed, invalid user ID or password", wrong_password},
      {"2", "auth: authentication failed, password was given for no password user", wrong_password},
      {"2", "auth: permission denied", permission_denied},
      {"7", "any text", permission_denied},
      {"9", "etcdserver: authentication is not enabled", auth_disabled},
      {"9", "etcdserver: user name already exists", name_taken},
      {"9", "etcdserver: role name already exists", name_taken},
      {"9", "etcdserver: too many learner members in cluster", too_many_learners},
      {"9", "etcdserver: lease already exists", refused},
      {"14", "quorate: cannot open a file: permission denied", refused},
      {"14", "connection refused", refused},
      {"", "", refused},
  };
  for (const auto& [status, message, code] : rows) {
    const Error error{code_of_refusal(status, message), message};
    EXPECT_EQ(error.code, code) << message;
    EXPECT_TRUE(error.is_refusal() && error.is_io()) << message;
  }
}

}  // namespace
}  // namespace quorate::client
