// Tests HTTP/1.1 on the gRPC port: responses, and the rejection of requests that two parsers could read differently.

#include <memory>
#include <string>

#include <gtest/gtest.h>

#include "net/rpc/connection/sniffing_connection.h"
#include "net/rpc/h2_client_for_test.h"
#include "net/rpc/server.h"
#include "net/rpc/service_for_test.h"

namespace quorate::rpc {
namespace {

using testing::TestHandler;
using testing::TestHttp;
using testing::TestOutput;

class Http1Test : public ::testing::Test {
 protected:
  void connect(const ServerLimits& limits = {}) {
    output.bytes.clear();
    connection = make_connection(limits, handler, http, output);
    is_open = true;
  }
  /// Sends the bytes and returns the response.
  std::string send_request(std::string_view bytes) {
    is_open = connection->receive(Buffer::copy_of(bytes), now);
    is_open = connection->flush() && is_open;
    return std::exchange(output.bytes, {});
  }
  std::string status_of(std::string_view bytes) {
    connect();
    const std::string response = send_request(bytes);
    return response.size() < 12 ? "none" : response.substr(9, 3);
  }

  TestHandler handler;
  TestHttp http;
  TestOutput output;
  std::unique_ptr<Connection> connection;
  Instant now{};
  bool is_open = true;
};

TEST_F(Http1Test, RespondsAndKeepsTheConnection) {
  connect();
  EXPECT_EQ(send_request("GET /health?x=1 HTTP/1.1\r\nHost: a\r\n\r\n"),
            "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: 17\r\n\r\nGET /health?x=1 \n");
  EXPECT_TRUE(is_open);
  EXPECT_EQ(send_request("GET /b HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"),
            "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: 8\r\nConnection: close\r\n\r\nGET /b \n");
  EXPECT_FALSE(is_open);
}

TEST_F(Http1Test, ATlsClientIsRefusedAtItsFirstByte) {
  EXPECT_EQ(status_of(std::string_view("\x16\x03\x01\x02\0", 5)), "400");
  EXPECT_FALSE(is_open);
}

TEST_F(Http1Test, TakesABodyInPieces) {
  connect();
  EXPECT_EQ(send_request("POST /p HTTP/1.1\r\nhOsT: a\r\nContent-Length: 5\r\nX: \t y \r\n\r\nhe"), "");
  EXPECT_NE(send_request("llo").find("POST /p hello\n"), std::string::npos);
  ASSERT_EQ(http.requests.size(), 1U);
  EXPECT_EQ(http.requests[0].headers[0].first, "host");
  EXPECT_EQ(http.requests[0].headers[2].second, "y");
}

TEST_F(Http1Test, ReadsTheSameFromSingleBytes) {
  connect();
  std::string all;
  for (const char byte : std::string("GET /a HTTP/1.1\r\nHost: a\r\n\r\nGET /b HTTP/1.1\r\nHost: a\r\n\r\n")) {
    all += send_request({&byte, 1});
  }
  EXPECT_NE(all.find("GET /a"), std::string::npos);
  EXPECT_NE(all.find("GET /b"), std::string::npos);
}

TEST_F(Http1Test, RespondsToRequestsInTheirOrder) {
  connect();
  EXPECT_EQ(send_request("GET /later HTTP/1.1\r\nHost: a\r\n\r\nGET /next HTTP/1.1\r\nHost: a\r\n\r\n"), "");
  ASSERT_EQ(http.later.size(), 1U);
  http.later[0]->respond({.status = 503, .body = "first\n"});
  EXPECT_TRUE(output.flush_requested);
  EXPECT_TRUE(connection->flush());
  EXPECT_LT(output.bytes.find("503 Service Unavailable"), output.bytes.find("GET /next"));
  http.later[0]->respond({});  // a second response is ignored
}

TEST_F(Http1Test, ServesAPipelineOnlyAsItsClientReads) {
  connect();
  output.holds_back = true;
  const std::string request = "GET /" + std::string(10'000, 'x') + " HTTP/1.1\r\nHost: a\r\n\r\n";
  std::string pipeline;
  for (int i = 0; i < 100; ++i) {
    pipeline += request;
  }
  EXPECT_TRUE(connection->receive(Buffer::copy_of(pipeline), now));
  EXPECT_TRUE(connection->flush());
  EXPECT_EQ(http.requests.size(), 7U);
  EXPECT_FALSE(output.is_reading);
  for (int i = 0; i < 100; ++i) {
    EXPECT_LE(output.bytes.size(), kResumeBelowBytes + request.size() + 100);
    output.bytes.clear();
    EXPECT_TRUE(connection->flush());
  }
  EXPECT_EQ(http.requests.size(), 100U);
  EXPECT_TRUE(output.is_reading);
}

TEST_F(Http1Test, ClosesAPipelineOnlyBehindAResponseWithoutEnd) {
  connect();
  send_request("GET /later HTTP/1.1\r\nHost: a\r\n\r\n" + std::string(100'000, 'G'));
  EXPECT_TRUE(is_open && connection->check_timeouts(now));
  http.later[0]->set_long_lived();
  EXPECT_FALSE(connection->check_timeouts(now));
}

TEST_F(Http1Test, ForgetsResponsesForConnectionsThatAreGone) {
  connect();
  send_request("GET /later HTTP/1.1\r\nHost: a\r\n\r\n");
  connection.reset();
  output.flush_requested = false;
  http.later.at(0)->respond({});
  EXPECT_FALSE(output.flush_requested);
  EXPECT_EQ(output.bytes, "");
}

TEST_F(Http1Test, LeavesOutTheBodyForHead) {
  connect();
  const std::string response = send_request("HEAD /x HTTP/1.1\r\nHost: a\r\n\r\n");
  EXPECT_TRUE(response.ends_with("Content-Length: 9\r\n\r\n")) << response;
}

TEST_F(Http1Test, SendsContinueWhenAsked) {
  connect();
  EXPECT_EQ(send_request("POST /p HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n"),
            "HTTP/1.1 100 Continue\r\n\r\n");
  EXPECT_NE(send_request("ok").find("200 OK"), std::string::npos);
}

TEST_F(Http1Test, ReadsABodyInChunks) {
  const std::string request =
      "POST /p HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n"
      "3\r\nabc\r\nA;x=y\r\n0123456789\r\n0\r\nTrailer: t\r\n\r\nGET /next HTTP/1.1\r\nHost: a\r\n\r\n";
  connect();
  std::string responses = send_request(request);
  EXPECT_NE(responses.find("POST /p abc0123456789\n"), std::string::npos) << responses;
  EXPECT_NE(responses.find("GET /next \n"), std::string::npos) << responses;
  connect();
  responses.clear();
  for (const char byte : request) {  // however the bytes arrive
    responses += send_request({&byte, 1});
  }
  EXPECT_NE(responses.find("POST /p abc0123456789\n"), std::string::npos) << responses;
  EXPECT_NE(responses.find("GET /next \n"), std::string::npos) << responses;
}

/// A producer of a streamed response that records its events.
class Producer : public HttpProducer {
 public:
  void on_client_gone() override { ++gone; }
  void on_writable() override { ++writable; }
  int gone = 0;
  int writable = 0;
};

TEST_F(Http1Test, SendsAResponseInPieces) {
  connect();
  EXPECT_EQ(send_request("GET /later HTTP/1.1\r\nHost: a\r\n\r\nGET /next HTTP/1.1\r\nHost: a\r\n\r\n"), "");
  HttpResponder& responder = *http.later.at(0);
  responder.begin({.content_type = "application/json", .body = "one"});
  EXPECT_TRUE(std::exchange(output.flush_requested, false));
  EXPECT_EQ(send_request(""),
            "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n3\r\none\r\n");
  responder.add(std::string(17, 'x'));
  EXPECT_EQ(send_request(""), "11\r\n" + std::string(17, 'x') + "\r\n");
  EXPECT_EQ(http.requests.size(), 1U) << "the next request waits";
  responder.end();
  EXPECT_TRUE(output.flush_requested);
  EXPECT_TRUE(send_request("").starts_with("0\r\n\r\nHTTP/1.1 200 OK"));
  EXPECT_TRUE(is_open);
}

TEST_F(Http1Test, EndsTheResponseOfAnOldClientWithTheConnection) {
  connect();
  send_request("GET /later HTTP/1.0\r\nConnection: keep-alive\r\n\r\n");
  http.later.at(0)->begin({.body = "one"});
  http.later.at(0)->end();
  EXPECT_EQ(send_request(""), "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nConnection: close\r\n\r\none");
  EXPECT_FALSE(is_open);
}

TEST_F(Http1Test, AnAbortedResponseHasNoEnd) {
  connect();
  send_request("GET /later HTTP/1.1\r\nHost: a\r\n\r\n");
  http.later.at(0)->begin({.body = "one"});
  http.later.at(0)->abort();
  EXPECT_TRUE(send_request("").ends_with("3\r\none\r\n"));
  EXPECT_FALSE(is_open);
}

TEST_F(Http1Test, NotifiesAProducerOfItsClient) {
  connect();
  send_request("GET /later HTTP/1.1\r\nHost: a\r\n\r\n");
  Producer producer;
  HttpResponder& responder = *http.later.at(0);
  responder.set_producer(&producer);
  responder.begin({});
  output.holds_back = true;
  responder.add(std::string(kResumeBelowBytes + 1, 'x'));
  EXPECT_GT(responder.unsent_bytes(), kResumeBelowBytes);
  EXPECT_TRUE(connection->flush());
  EXPECT_EQ(producer.writable, 0);
  output.holds_back = false;
  connection->on_drained();
  EXPECT_EQ(producer.writable, 1);
  connection.reset();
  EXPECT_EQ(producer.gone, 1);
  responder.add("late");
  responder.end();
}

TEST_F(Http1Test, RefusesAmbiguousRequests) {
  EXPECT_EQ(status_of("GET /x HTTP/1.1\r\n\r\n"), "400");                        // no Host header
  EXPECT_EQ(status_of("GET /x HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n"), "400");  // two Host headers
  EXPECT_EQ(status_of("GET  /x HTTP/1.1\r\nHost: a\r\n\r\n"), "400");            // two spaces
  EXPECT_EQ(status_of("GET /x HTTP/1.1\r\nHost : a\r\n\r\n"), "400");            // space before colon
  EXPECT_EQ(status_of("GET /x HTTP/1.1\r\nHost: a\r\n b: c\r\n\r\n"), "400");    // folded line
  EXPECT_EQ(status_of("GET /x HTTP/1.1\r\nHost: a\nB: c\r\n\r\n"), "400");       // bare LF
  EXPECT_EQ(status_of("POST /x HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n"), "400");
  EXPECT_EQ(status_of("POST /x HTTP/1.1\r\nHost: a\r\nContent-Length: +1\r\n\r\n"), "400");
  EXPECT_EQ(status_of("POST /x HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: gzip, chunked\r\n\r\n"), "501");
  const std::string chunked = "POST /x HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n";
  EXPECT_EQ(status_of(chunked + "Content-Length: 1\r\n\r\n"), "400");
  EXPECT_EQ(status_of(chunked + "Transfer-Encoding: chunked\r\n\r\n"), "400");
  EXPECT_EQ(status_of(chunked + "\r\n1\nx"), "400");      // bare LF
  EXPECT_EQ(status_of(chunked + "\r\n0x1\r\nx"), "400");  // no digits
  EXPECT_EQ(status_of(chunked + "\r\n-1\r\nx"), "400");
  EXPECT_EQ(status_of(chunked + "\r\n1\r\nxy\r\n"), "400");  // more than the size says
  EXPECT_EQ(status_of(chunked + "\r\n\r\n"), "400");
  EXPECT_EQ(status_of(chunked + "\r\n0\r\n" + std::string(5000, 'a')), "400");  // endless trailers
  EXPECT_EQ(status_of("GET /x HTTP/2.0\r\nHost: a\r\n\r\n"), "505");
  EXPECT_EQ(status_of("\x16\x03\x01\x02\r\n\r\n"), "400");  // TLS
  EXPECT_TRUE(http.requests.empty());
}

TEST_F(Http1Test, BoundsHeadAndBody) {
  const std::string start = "GET /x HTTP/1.1\r\nHost: a\r\nX: ";
  const ServerLimits limits{.max_http_body_bytes = 100, .max_header_bytes = 1000};
  for (const int more : {-1, 0, 1}) {
    connect(limits);
    const std::string head =
        start + std::string(1000 - start.size() + static_cast<std::size_t>(more), 'x') + "\r\n\r\n";
    EXPECT_EQ(send_request(head).substr(9, 3), more <= 0 ? "200" : "431") << more;
  }
  for (const int size : {99, 100, 101}) {
    connect(limits);
    const std::string request = "POST /x HTTP/1.1\r\nHost: a\r\nContent-Length: " + std::to_string(size) + "\r\n\r\n" +
                                std::string(static_cast<std::size_t>(size), 'b');
    EXPECT_EQ(send_request(request).substr(9, 3), size <= 100 ? "200" : "413") << size;
  }
  connect(limits);
  EXPECT_EQ(
      send_request("POST /x HTTP/1.1\r\nHost: a\r\nContent-Length: 999999999999999999999999\r\n\r\n").substr(9, 3),
      "400");
}

TEST_F(Http1Test, ClosesSlowAndIdleConnections) {
  connect();
  send_request("GET /x HT");
  EXPECT_TRUE(connection->check_timeouts(now + std::chrono::seconds(10)));
  EXPECT_FALSE(connection->check_timeouts(now + std::chrono::seconds(11)));
  connect();
  send_request("GET /x HTTP/1.1\r\nHost: a\r\n\r\n");
  EXPECT_TRUE(connection->check_timeouts(now + std::chrono::seconds(60)));
  EXPECT_FALSE(connection->check_timeouts(now + std::chrono::minutes(10)));
}

}  // namespace
}  // namespace quorate::rpc
