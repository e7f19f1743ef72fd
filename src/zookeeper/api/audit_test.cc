#include "zookeeper/api/audit.h"

#include <gtest/gtest.h>

#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/stat.h"
#include "zookeeper/tree/write_request.h"

namespace quorate::zookeeper {
namespace {

using tree::ErrorCode;
using tree::MultiHeader;
using tree::Operation;

void write_create(tree::JuteWriter& out, std::string_view path, std::int32_t flags) {
  out.string(path);
  out.buffer("data");
  out.count(1);
  out.int32(31);
  out.string("world");
  out.string("anyone");
  out.int32(flags);
}

std::string text_of(const std::vector<AuditEvent>& events) {
  std::string text;
  for (const AuditEvent& event : events) {
    text += std::string(event.operation) + " " + event.path + " " + std::string(event.type) + " " + event.acl +
            (event.has_failed ? "failed" : "") + "\n";
  }
  return text;
}

std::string text_of(Operation operation, const tree::JuteWriter& request, ErrorCode error = ErrorCode::ok,
                    ByteView response = {}) {
  return text_of(audit_events(std::to_underlying(operation), request.view(), error, response));
}

TEST(audit, names_what_a_write_has_changed) {
  tree::JuteWriter create;
  write_create(create, "/a-", 3);
  tree::JuteWriter created;
  created.string("/a-0000000007");
  EXPECT_EQ(text_of(Operation::create, create, ErrorCode::ok, created.view()),
            "create /a-0000000007 ephemeral_sequential \n");
  EXPECT_EQ(text_of(Operation::create, create, ErrorCode::no_auth), "create /a- ephemeral_sequential failed\n");

  tree::JuteWriter acl;
  acl.string("/a");
  acl.count(4);
  acl.int32(31);
  acl.string("world");
  acl.string("anyone");
  acl.int32(3);
  acl.string("sasl");
  acl.string("bob");
  for (const char* scheme : {"digest", "auth"}) {
    acl.int32(1);
    acl.string(scheme);
    acl.string("eve:secret");
  }
  acl.int32(-1);
  EXPECT_EQ(text_of(Operation::set_acl, acl), "setAcl /a  world:anyone:cdrwasasl:bob:rwdigest:eve:rauth::r\n");

  tree::JuteWriter path;
  path.string("/a");
  path.int32(-1);
  EXPECT_EQ(text_of(Operation::erase, path), "delete /a  \n");
  EXPECT_EQ(text_of(Operation::exists, path), "");
  EXPECT_EQ(text_of(Operation::reconfigure, path, ErrorCode::no_auth), "reconfig   failed\n");
}

TEST(audit, names_each_node_of_a_multi) {
  tree::JuteWriter request;
  MultiHeader{std::to_underlying(Operation::create2), false, -1}.write(request);
  write_create(request, "/s-", 2);
  MultiHeader{std::to_underlying(Operation::check), false, -1}.write(request);
  request.string("/c");
  request.int32(0);
  MultiHeader{std::to_underlying(Operation::set_data), false, -1}.write(request);
  request.string("/d");
  request.buffer("x");
  request.int32(-1);
  MultiHeader{.is_last = true}.write(request);

  tree::JuteWriter response;
  MultiHeader{std::to_underlying(Operation::create2), false, 0}.write(response);
  response.string("/s-0000000001");
  tree::Stat().write(response);
  MultiHeader{std::to_underlying(Operation::check), false, 0}.write(response);
  MultiHeader{std::to_underlying(Operation::set_data), false, 0}.write(response);
  tree::Stat().write(response);
  MultiHeader{.is_last = true}.write(response);
  EXPECT_EQ(text_of(Operation::multi, request, ErrorCode::ok, response.view()),
            "create /s-0000000001 persistent_sequential \nsetData /d  \n");

  tree::JuteWriter errors;
  MultiHeader{std::to_underlying(Operation::error), false, 0}.write(errors);
  errors.int32(0);
  EXPECT_EQ(text_of(Operation::multi, request, ErrorCode::ok, errors.view()), "multiOperation   failed\n");
}

TEST(audit, names_users_without_their_passwords) {
  EXPECT_EQ(user_names({{"ip", "10.0.0.1"}, {"digest", "bob:aGFzaA="}, {"sasl", "alice"}}), "10.0.0.1,bob,alice");
}

}  // namespace
}  // namespace quorate::zookeeper
