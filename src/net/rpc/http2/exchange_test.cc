// Tests plain HTTP requests over HTTP/2, as browsers and curl send them over TLS.

#include "net/rpc/http2/exchange.h"

#include <string>

#include <gtest/gtest.h>

#include "net/rpc/h2_client_for_test.h"
#include "net/rpc/service_for_test.h"

namespace quorate::rpc {
namespace {

using testing::Headers;
using testing::Response;

class Http2ExchangeTest : public ::testing::Test, public HttpProducer {
 protected:
  std::int32_t send_request(std::string_view path, std::string_view body = {}, const std::string& method = "POST") {
    const std::int32_t stream =
        wire.client.open(path, {{":method", method}, {"content-type", "application/json"}, {"x-own", "1"}});
    wire.client.send_raw(stream, body);
    wire.client.half_close(stream);
    wire.run();
    return stream;
  }
  const Response& response(std::int32_t stream) { return wire.client.response(stream); }

  void on_client_gone() override { ++gone; }
  void on_writable() override { ++writable; }

  testing::TestHandler handler;
  testing::TestHttp http;
  testing::Wire wire{handler, http, ServerLimits{.max_http_body_bytes = 100'000}};
  int gone = 0;
  int writable = 0;
};

TEST_F(Http2ExchangeTest, RespondsToAWholeRequest) {
  const auto stream = send_request("/page?x=1", "body");
  EXPECT_EQ(response(stream).header(":status"), "200");
  EXPECT_EQ(response(stream).header("content-type"), "text/plain");
  EXPECT_EQ(response(stream).header("content-length"), "20");
  EXPECT_EQ(response(stream).unparsed, "POST /page?x=1 body\n");
  EXPECT_TRUE(response(stream).is_closed);
  EXPECT_EQ(http.requests.at(0).method, "POST");
  const auto& headers = http.requests.at(0).headers;
  EXPECT_NE(std::ranges::find(headers, std::pair<std::string, std::string>("x-own", "1")), headers.end());
  EXPECT_NE(std::ranges::find(headers, std::pair<std::string, std::string>("host", "test")), headers.end());
  EXPECT_EQ(handler.begun, 0);
}

TEST_F(Http2ExchangeTest, RespondsToAHeadRequestWithoutABody) {
  const auto stream = send_request("/page", "", "HEAD");
  EXPECT_EQ(response(stream).header(":status"), "200");
  EXPECT_EQ(response(stream).unparsed, "");
  EXPECT_TRUE(response(stream).is_closed);
}

TEST_F(Http2ExchangeTest, SendsAResponseInPieces) {
  const auto stream = send_request("/later");
  HttpResponder& responder = *http.later.at(0);
  responder.begin({.body = "first "});
  wire.run();
  EXPECT_EQ(response(stream).unparsed, "first ");
  responder.add("second");
  wire.run();
  EXPECT_EQ(response(stream).unparsed, "first second");
  EXPECT_FALSE(response(stream).is_closed);
  responder.end();
  wire.run();
  EXPECT_TRUE(response(stream).is_closed);
  EXPECT_EQ(response(stream).error, 0U);
  EXPECT_EQ(response(stream).status(), "") << "no trailers of gRPC";
}

TEST_F(Http2ExchangeTest, ResetsAResponseThatCannotBeCompleted) {
  const auto stream = send_request("/later");
  http.later.at(0)->begin({.body = "first "});
  http.later.at(0)->abort();
  wire.run();
  EXPECT_EQ(response(stream).error, static_cast<std::uint32_t>(NGHTTP2_INTERNAL_ERROR));
}

TEST_F(Http2ExchangeTest, NotifiesAProducerOfItsClient) {
  const auto stream = send_request("/later");
  HttpResponder& responder = *http.later.at(0);
  responder.set_producer(this);
  wire.client.reads_data = false;
  responder.begin({.body = std::string(200'000, 'x')});
  wire.run();
  EXPECT_GT(responder.unsent_bytes(), kResumeBelowBytes);
  EXPECT_EQ(writable, 0);
  wire.client.reads_data = true;
  nghttp2_session_consume(wire.client.session(), stream, response(stream).unparsed.size());
  wire.run();
  EXPECT_EQ(writable, 1);
  wire.client.reset(stream);
  wire.run();
  EXPECT_EQ(gone, 1);
  responder.add("late");
  responder.end();
  wire.run();
}

TEST_F(Http2ExchangeTest, BoundsTheBody) {
  EXPECT_EQ(response(send_request("/page", std::string(100'000, 'x'))).header(":status"), "200");
  EXPECT_EQ(response(send_request("/page", std::string(100'001, 'x'))).header(":status"), "413");
  EXPECT_EQ(http.requests.size(), 1U);
}

TEST_F(Http2ExchangeTest, GivesUpABodyThatDoesNotArrive) {
  const auto stream = wire.client.open("/page", {{"content-type", "application/json"}});
  wire.client.send_raw(stream, "half");
  wire.run();
  wire.pass(ServerLimits{}.message_timeout + std::chrono::seconds(1));
  wire.run();
  EXPECT_EQ(response(stream).header(":status"), "408");
  EXPECT_TRUE(http.requests.empty());
}

}  // namespace
}  // namespace quorate::rpc
