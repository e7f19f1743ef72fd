#pragma once
// A gRPC client connected to an Api over a service whose responses the test chooses. Owned by a test.

#include <memory>
#include <string>

#include <gtest/gtest.h>

#include "etcd/api/server/api.h"
#include "etcd/rpc.pb.h"
#include "etcd/service/fake_service_for_test.h"
#include "net/rpc/client_memory.h"
#include "net/rpc/h2_client_for_test.h"
#include "net/rpc/service_for_test.h"

namespace quorate::etcd {

namespace pb = etcdserverpb;

class ApiTest : public ::testing::Test {
 protected:
  ApiTest() : api({.cluster = ClusterId(0xC1), .self = NodeId(7), .client_memory = &memory}, service, time, time) {
    service.core.term = Term(3);
    service.core.leader = NodeId(7);
    service.core.commit = LogIndex(42);
    service.core.membership.voters = {NodeId(7), NodeId(8), NodeId(9)};
    service.member_urls_now = {{NodeId(7), "http://p1:1"}, {NodeId(8), "http://p2:1"}, {NodeId(9), "http://p3:1"}};
    wire = std::make_unique<rpc::testing::Wire>(api, http);
    run();
  }

  void run() {
    wire->now = time.instant;
    wire->run();
  }
  template <class Message>
  std::int32_t unary(std::string_view path, const Message& request, const rpc::testing::Headers& extra = {}) {
    const std::int32_t stream = wire->client.unary(path, request.SerializeAsString(), extra);
    run();
    return stream;
  }
  const rpc::testing::Response& response(std::int32_t stream) { return wire->client.response(stream); }
  /// The `index`-th message of a stream.
  template <class Message>
  Message message(std::int32_t stream, std::size_t index = 0) {
    Message result;
    EXPECT_GT(response(stream).messages.size(), index);
    if (response(stream).messages.size() > index) {
      EXPECT_TRUE(result.ParseFromString(response(stream).messages[index]));
    }
    return result;
  }
  service::Response ok(std::int64_t revision, const google::protobuf::Message& body) {
    return {.revision = revision, .term = Term(3), .body = Buffer::copy_of(body.SerializeAsString())};
  }
  void respond(std::size_t index, const service::Response& response) {
    service.respond(index, response);
    run();
  }

  testing::FakeTime time;
  testing::FakeService service;
  rpc::ClientMemory memory{1U << 30, time, time, [](std::string_view, std::size_t) {}};
  Api api;
  rpc::testing::TestHttp http;
  std::unique_ptr<rpc::testing::Wire> wire;
};

}  // namespace quorate::etcd
