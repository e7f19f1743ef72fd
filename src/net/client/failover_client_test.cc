// The decisions of the client, against scripted nodes.

#include "net/client/failover_client.h"

#include <set>
#include <utility>

#include <gtest/gtest.h>

namespace quorate::client {
namespace {

class FailoverClientTest : public testing::Test {
 protected:
  FailoverClient client_of(std::vector<std::string> endpoints = {"a", "b", "c"}) {
    const auto connect = [this](const std::string& node, const CallLimits&) { return connect_to_node(node); };
    return {std::move(endpoints), FailoverClient::Connect(connect), CallLimits{.call_timeout_ms = 700}};
  }
  /// The nodes that got a request since the last look, such as "a b ".
  std::string received() { return std::exchange(received_, ""); }

  std::set<std::string> down_;
  std::map<std::string, Error> errors_;  ///< of the nodes that get a request, and fail it
  int connections_ = 0;
  int timeout_ms_ = 0;  ///< of the last request

 private:
  /// A node responds with its name.
  Result<FailoverClient::Connection> connect_to_node(const std::string& node) {
    if (down_.contains(node)) {
      return fail(ErrorCode::connection_refused, node + " is down");
    }
    ++connections_;
    return FailoverClient::Connection(
        [this, node](std::string_view, std::string_view, int timeout_ms) -> Result<std::string> {
          received_ += node + " ";
          timeout_ms_ = timeout_ms;
          if (errors_.contains(node)) {
            return std::unexpected(errors_.at(node));
          }
          return node;
        });
  }

  std::string received_;
};

TEST_F(FailoverClientTest, EveryCallFailsWithoutEndpoints) {
  FailoverClient client = client_of({});
  for (const auto call : {&FailoverClient::call_current, &FailoverClient::call_reachable, &FailoverClient::call_any,
                          &FailoverClient::change}) {
    EXPECT_EQ((client.*call)("/path", "").error().text, "no endpoint given");
  }
}

TEST_F(FailoverClientTest, AnAttemptRunsOnceForEachNodeUntilItSucceeds) {
  FailoverClient client = client_of();
  std::string wanted = "a";
  const auto attempt = [&](const std::string& node) { return client.call(node, "/path", "") == wanted; };
  client.set_position(1);
  EXPECT_TRUE(client.try_each(attempt));
  EXPECT_EQ(received(), "b c a ");
  EXPECT_TRUE(client.try_each(attempt));
  EXPECT_EQ(received(), "a ");
  EXPECT_EQ(connections_, 3) << "the connection to the current node is kept";
  wanted = "none";
  EXPECT_FALSE(client.try_each(attempt));
  EXPECT_EQ(received(), "a b c ");
}

TEST_F(FailoverClientTest, ACallToOneNodeKeepsItsConnectionUntilItFails) {
  FailoverClient client = client_of();
  EXPECT_EQ(client.call("b", "/path", ""), "b");
  client.set_call_timeout(900);
  EXPECT_EQ(client.call("b", "/path", ""), "b");
  EXPECT_EQ(connections_, 1);
  EXPECT_EQ(timeout_ms_, 900);
  errors_["b"] = {ErrorCode::no_response, "silent"};
  EXPECT_FALSE(client.call("b", "/path", ""));
  errors_.clear();
  EXPECT_EQ(client.call("b", "/path", ""), "b");
  EXPECT_EQ(connections_, 2);
  EXPECT_EQ(client.current(), "a");
}

TEST_F(FailoverClientTest, EachFailureOfTheCurrentNodeMovesOnInACircle) {
  FailoverClient client = client_of();
  down_ = {"a"};
  errors_["b"] = {ErrorCode::refused, "no leader"};
  EXPECT_EQ(client.call_current("/path", "").error().text, "a is down");
  EXPECT_EQ(client.call_current("/path", "").error().text, "no leader");
  EXPECT_EQ(client.call_current("/path", ""), "c");
  EXPECT_EQ(client.call_current("/path", ""), "c");
  client.use_next();
  EXPECT_EQ(client.current(), "a");
}

TEST_F(FailoverClientTest, ARequestThatWasSentIsNotSentToTheNextNode) {
  for (const auto call : {&FailoverClient::call_reachable, &FailoverClient::change}) {
    for (const ErrorCode code : {ErrorCode::no_response, ErrorCode::refused, ErrorCode::io}) {
      FailoverClient client = client_of();
      down_ = {"a"};
      errors_["b"] = {code, "failed"};
      EXPECT_EQ((client.*call)("/path", "").error().code, code);
      EXPECT_EQ(received(), "b ");
    }
  }
}

TEST_F(FailoverClientTest, AfterAFailedRequestTheNextReachableNodeIsCalled) {
  FailoverClient client = client_of();
  errors_["a"] = {ErrorCode::no_response, "silent"};
  down_ = {"b"};
  EXPECT_FALSE(client.call_reachable("/path", ""));
  EXPECT_EQ(client.call_reachable("/path", ""), "c");
}

TEST_F(FailoverClientTest, IfAllNodesAreDownTheLastErrorIsReturned) {
  down_ = {"a", "b", "c"};
  for (const auto call : {&FailoverClient::call_reachable, &FailoverClient::call_any, &FailoverClient::change}) {
    FailoverClient client = client_of();
    EXPECT_EQ((client.*call)("/path", "").error().text, "c is down");
    EXPECT_EQ(client.current(), "a");
  }
}

TEST_F(FailoverClientTest, ARepeatableRequestGoesOnAndThenStartsWithTheNodeThatResponded) {
  FailoverClient client = client_of();
  errors_["a"] = {ErrorCode::no_response, "silent"};
  EXPECT_EQ(client.call_any("/path", ""), "b");
  EXPECT_EQ(client.call_any("/path", ""), "b");
  EXPECT_EQ(received(), "a b b ");
  errors_ = {{"b", {ErrorCode::refused, "no quorum"}}, {"c", {ErrorCode::refused, "no quorum"}}};
  EXPECT_EQ(client.call_any("/path", ""), "a");
  EXPECT_EQ(received(), "b c a ");
}

TEST_F(FailoverClientTest, TheErrorOfANodeThatIsDownHidesNoOther) {
  down_ = {"a", "c"};
  for (const ErrorCode code : {ErrorCode::no_response, ErrorCode::refused, ErrorCode::login_required}) {
    errors_["b"] = {code, "failed"};
    EXPECT_EQ(client_of().call_any("/path", "").error().code, code);
  }
}

TEST_F(FailoverClientTest, MissingRightsAreReportedBeforeASilentNode) {
  errors_ = {{"a", {ErrorCode::no_response, "silent"}}, {"b", {ErrorCode::wrong_password, "wrong"}}};
  EXPECT_EQ(client_of({"a", "b"}).call_any("/path", "").error().text, "wrong");
  EXPECT_EQ(client_of({"b", "a"}).call_any("/path", "").error().text, "wrong");
}

TEST_F(FailoverClientTest, ChangesAndRepeatableRequestsUseNoOldConnection) {
  FailoverClient client = client_of();
  EXPECT_TRUE(client.call_current("/path", ""));
  EXPECT_TRUE(client.change("/path", ""));
  EXPECT_EQ(timeout_ms_, 10'000);
  EXPECT_TRUE(client.call_any("/path", ""));
  EXPECT_EQ(timeout_ms_, 700);
  EXPECT_EQ(connections_, 3);
}

TEST_F(FailoverClientTest, AChangeSaysIfItsOutcomeIsUnknown) {
  errors_["a"] = {ErrorCode::no_response, "silent"};
  EXPECT_EQ(client_of().change("/path", "").error().text,
            "the outcome is unknown: silent; the change may still take effect, so check before you repeat it");
  errors_["a"] = {ErrorCode::refused, "etcdserver: request timed out"};
  EXPECT_TRUE(client_of().change("/path", "").error().text.starts_with("the outcome is unknown"));
  errors_["a"] = {ErrorCode::refused, "etcdserver: no leader"};
  EXPECT_EQ(client_of().change("/path", "").error().text, "etcdserver: no leader");
}

TEST_F(FailoverClientTest, ADeniedChangeIsTriedAgainOnlyAtUnixSockets) {
  errors_["a"] = {ErrorCode::permission_denied, "denied"};
  EXPECT_EQ(client_of({"a", "b", "unix:c"}).change("/path", ""), "unix:c");
  EXPECT_EQ(received(), "a unix:c ");
  down_ = {"unix:c"};
  EXPECT_EQ(client_of({"a", "b", "unix:c"}).change("/path", "").error().text, "denied");
}

TEST_F(FailoverClientTest, KnownEndpointsKeepTheirPlaceUntilTheyAreReplaced) {
  FailoverClient client = client_of({"a", "b"});
  client.use_next();
  client.add_endpoint("a");
  client.add_endpoint("c");
  EXPECT_EQ(client.endpoints(), (std::vector<std::string>{"a", "b", "c"}));
  EXPECT_EQ(client.current(), "b");
  client.set_endpoints({"c"});
  EXPECT_EQ(client.current(), "c");
}

TEST_F(FailoverClientTest, ACopyHasTheCurrentEndpointAndItsOwnConnections) {
  FailoverClient client = client_of();
  client.use_next();
  EXPECT_EQ(client.call_current("/path", ""), "b");
  EXPECT_EQ(FailoverClient(client).call_current("/path", ""), "b");
  EXPECT_EQ(connections_, 2);
}

}  // namespace
}  // namespace quorate::client
