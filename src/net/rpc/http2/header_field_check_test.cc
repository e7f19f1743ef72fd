// Tests which header fields are allowed in a gRPC call, and which in other HTTP/2 requests.

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "net/rpc/h2_client_for_test.h"
#include "net/rpc/service_for_test.h"

namespace quorate::rpc {
namespace {

using testing::Headers;

class Http2FieldsTest : public ::testing::Test {
 protected:
  /// A frame for the first stream. nghttp2's client would fix or refuse most of what these tests send.
  static std::string raw_frame(char type, char flags, const std::string& payload) {
    return std::string{
               0, static_cast<char>(payload.size() >> 8), static_cast<char>(payload.size()), type, flags, 0, 0, 0, 1} +
           payload;
  }
  static std::string block_of(const Headers& fields) {
    std::string block;
    for (const auto& [name, value] : fields) {
      block += '\0' + (static_cast<char>(name.size()) + name) + (static_cast<char>(value.size()) + value);
    }
    return block;
  }

  /// Sends a request with one message. True if it was served; else its stream must have been reset.
  bool is_served(const Headers& fields, const std::string& last_frame = raw_frame(0, 1, {})) {
    testing::TestHandler handler;
    testing::TestHttp http;
    testing::Wire wire(handler, http);
    wire.run();
    wire.feed(raw_frame(1, 4, block_of(fields)) + raw_frame(0, 0, testing::framed("x")) + last_frame);
    const bool served = handler.half_closed + http.requests.size() == 1;
    EXPECT_TRUE(wire.is_open);
    EXPECT_EQ(wire.output.ends,
              served ? std::vector<std::string>{} : std::vector<std::string>{"stream PROTOCOL_ERROR"});
    return served;
  }
  static Headers call(Headers more) {
    more.insert(more.begin(), {{":method", "POST"}, {":path", "/test.Service/Chat"}});
    more.emplace_back("content-type", "application/grpc");
    return more;
  }
  static Headers page(Headers more, const std::string& path = "/page", const std::string& method = "POST") {
    more.insert(more.begin(), {{":method", method}, {":scheme", "http"}, {":path", path}});
    return more;
  }

  const std::vector<std::string> odd_authorities = {"#initially=[127.0.0.1:2379;127.0.0.1:22379]",
                                                    "/run/etcd.sock",
                                                    "http://host:2379",
                                                    "",
                                                    "a b",
                                                    " a",
                                                    "b\xC3\xBC"};
};

TEST_F(Http2FieldsTest, ACallMayHaveAnyAuthority) {
  for (const std::string& authority : odd_authorities) {
    EXPECT_TRUE(is_served(call({{":scheme", "http"}, {":authority", authority}}))) << authority;
    EXPECT_TRUE(is_served(call({{":scheme", "http"}, {"host", authority}}))) << authority;
  }
  EXPECT_TRUE(is_served(call({})));
}

TEST_F(Http2FieldsTest, OnlyACallMayHaveWhatGosServerIgnores) {
  EXPECT_TRUE(is_served(call({{":scheme", ""}, {":authority", "a"}})));
  for (const auto& field : Headers{{"te", "trailers, deflate"},
                                   {"user-agent", " grpc-go/1.7.5 "},
                                   {"content-length", "0"},
                                   {"content-length", "6x"},
                                   {"keep-alive", "timeout=5"},
                                   {"upgrade", "websocket"},
                                   {"transfer-encoding", "chunked"}}) {
    EXPECT_TRUE(is_served(call({{":authority", "a"}, field}))) << field.first;
    EXPECT_FALSE(is_served(page({{":authority", "a"}, field}))) << field.first;
  }
  EXPECT_TRUE(is_served(page({{":authority", "a"}, {"te", "trailers"}, {"content-length", "6"}})));
}

TEST_F(Http2FieldsTest, OtherRequestsNeedAValidHostAndPath) {
  EXPECT_TRUE(is_served(page({{":authority", "[::1]:2379"}})));
  EXPECT_TRUE(is_served(page({{"host", "a"}})));
  for (const std::string& authority : odd_authorities) {
    EXPECT_FALSE(is_served(page({{":authority", authority}, {"host", "localhost"}}))) << authority;
    EXPECT_FALSE(is_served(page({{"host", authority}}))) << authority;
  }
  EXPECT_FALSE(is_served(page({})));
  EXPECT_FALSE(is_served(page({{"host", "a"}, {"host", "b"}})));
  EXPECT_FALSE(is_served(page({{"host", "a"}}, "page")));
  EXPECT_FALSE(is_served(page({{"host", "a"}}, "/a b")));
  EXPECT_FALSE(is_served(page({{"host", "a"}}, "/page", "")));
}

TEST_F(Http2FieldsTest, MalformedFieldsResetTheStream) {
  for (const Headers& fields : std::vector<Headers>{{{":authority", "a\r\nb"}},
                                                    {{":authority", "a"}, {":authority", "b"}},
                                                    {{":authority", "a"}, {":path", "/other"}},
                                                    {{"k", "v"}, {":authority", "a"}},
                                                    {{":authority", "a"}, {":status", "200"}},
                                                    {{":authority", "a"}, {"Token", "v"}},
                                                    {{":authority", "a"}, {"", "v"}},
                                                    {{":authority", "a"}, {"token", std::string("a\0b", 3)}},
                                                    {{":authority", "a"}, {"connection", "close"}}}) {
    EXPECT_FALSE(is_served(call(fields))) << fields.back().first;
    EXPECT_FALSE(is_served(page(fields))) << fields.back().first;
  }
  EXPECT_FALSE(is_served({{":method", "POST"}, {"content-type", "application/grpc"}}));
}

TEST_F(Http2FieldsTest, TrailersEndTheRequestAndHaveNoPseudoFields) {
  const Headers fields = page({{"host", "a"}});
  EXPECT_TRUE(is_served(fields, raw_frame(1, 5, block_of({{"k", "v"}}))));
  EXPECT_FALSE(is_served(fields, raw_frame(1, 4, block_of({{"k", "v"}})) + raw_frame(0, 1, {})));
  EXPECT_FALSE(is_served(fields, raw_frame(1, 5, block_of({{":authority", "b"}}))));
}

}  // namespace
}  // namespace quorate::rpc
