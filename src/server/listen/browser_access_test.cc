// Host names and origins, in every form in which a browser may send them.

#include "server/listen/browser_access.h"

#include <gtest/gtest.h>

#include "net/rpc/service_for_test.h"

namespace quorate::server {
namespace {

class BrowserAccessTest : public ::testing::Test {
 protected:
  rpc::HttpResponse send_request(std::string_view host, bool is_encrypted = false, std::string_view origin = {},
                                 std::string_view method = "GET") {
    BrowserAccess access(options, pages, log);
    const auto responder = std::make_shared<rpc::testing::TestResponder>();
    rpc::HttpRequest request{.method = std::string(method), .target = "/version", .is_encrypted = is_encrypted};
    request.headers = {{"host", std::string(host)}};
    if (!origin.empty()) {
      request.headers.emplace_back("origin", origin);
    }
    access.on_request(std::move(request), responder);
    EXPECT_EQ(responder->response_count, 1);
    return responder->response;
  }
  std::string allowed_origin(std::string_view origin) {
    for (const auto& [name, value] : send_request("localhost", false, origin).headers) {
      if (name == "Access-Control-Allow-Origin") {
        return value;
      }
    }
    return {};
  }

  ClientOptions options;
  rpc::testing::TestHttp pages;
  EventLog log{LogFormat::json, "fatal", {}};
};

TEST_F(BrowserAccessTest, OnlyListedHostsMayBeAsked) {
  EXPECT_EQ(send_request("anything").status, 200);
  options.host_whitelist = {"localhost", "10.0.0.1", "::1"};
  for (const std::string_view host : {"localhost", "localhost:2379", "10.0.0.1:80", "[::1]:2379"}) {
    EXPECT_EQ(send_request(host).status, 200) << host;
  }
  for (const std::string_view host : {"", ":", "evil.example", "evil.example:2379", "localhost.evil.example:2379",
                                      "localhost@evil.example", "[::2]:2379", "[", "[:", "]:1"}) {
    EXPECT_EQ(send_request(host).status, 421) << host;
    EXPECT_EQ(send_request(host, true).status, 200) << host;
  }
}

TEST_F(BrowserAccessTest, OnlyPagesOfListedOriginsMayReadResponses) {
  EXPECT_EQ(allowed_origin("https://ui.example"), "");
  options.cors = {"https://ui.example"};
  EXPECT_EQ(allowed_origin("https://ui.example"), "https://ui.example");
  EXPECT_EQ(allowed_origin("https://evil.example"), "");
  EXPECT_EQ(allowed_origin(""), "");
  options.cors = {"*"};
  EXPECT_EQ(allowed_origin("https://evil.example"), "*");
  EXPECT_EQ(allowed_origin(""), "*");
}

TEST_F(BrowserAccessTest, ResponsesToPagesMayLast) {
  options.cors = {"*"};
  BrowserAccess access(options, pages, log);
  const auto responder = std::make_shared<rpc::testing::TestResponder>();
  access.on_request({.method = "POST", .target = "/later"}, responder);
  pages.later.at(0)->set_long_lived();
  EXPECT_TRUE(responder->is_long_lived);
}

TEST_F(BrowserAccessTest, QuestionsOfBrowsersDoNotReachThePages) {
  options.cors = {"*"};
  EXPECT_EQ(send_request("localhost", false, "https://ui.example", "OPTIONS").status, 200);
  options.host_whitelist = {"localhost"};
  EXPECT_EQ(send_request("evil.example", false, "https://ui.example", "OPTIONS").status, 421);
  EXPECT_TRUE(pages.requests.empty());
}

TEST_F(BrowserAccessTest, OnlyTheOwnAndListedOriginsMayOpenAWebSocket) {
  options.cors = {"https://ui.example"};
  BrowserAccess access(options, pages, log);
  for (const auto& [origin, status] : {
           std::pair("", 200),
           std::pair("http://NODE:2379", 200),
           std::pair("https://ui.example", 200),
           std::pair("https://evil.example", 403),
           std::pair("http://node:8080", 403),
           std::pair("node:2379", 403),
           std::pair("null", 403),
       }) {
    const auto responder = std::make_shared<rpc::testing::TestResponder>();
    rpc::HttpRequest request{.method = "GET", .target = "/version"};
    request.headers = {{"host", "node:2379"}, {"origin", origin}, {"upgrade", "websocket"}, {"connection", "upgrade"}};
    access.on_request(std::move(request), responder);
    EXPECT_EQ(responder->response.status, status) << origin;
  }
  EXPECT_EQ(pages.requests.size(), 3U);
}

TEST_F(BrowserAccessTest, NoOtherOriginMayReadTheWebUi) {
  options.cors = {"*"};
  const auto responder = std::make_shared<rpc::testing::TestResponder>();
  BrowserAccess(options, pages, log).on_request({.method = "GET", .target = "/ui/"}, responder);
  EXPECT_EQ(responder->response_count, 1);
  EXPECT_TRUE(responder->response.headers.empty());
}

}  // namespace
}  // namespace quorate::server
