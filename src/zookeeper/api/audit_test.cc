#include "zookeeper/api/audit.h"

#include <gtest/gtest.h>

namespace quorate::zookeeper {
namespace {

std::vector<std::string> audit_records_of(const std::vector<tree::Identity>& identities, AuditedWrite write,
                                          int times = 1) {
  const std::string encoded = tree::Caller::encode(identities);
  write.identities = encoded;
  std::vector<std::string> records;
  AuditFormatter format([&](service::AuditKind, const json::Object& record) { records.push_back(record.done()); });
  for (int i = 0; i < times; ++i) {
    format(write);
  }
  return records;
}

tree::AclEntry audited_entry(std::int32_t permissions, const std::string& scheme, const std::string& id) {
  tree::AclEntry entry;
  entry.permissions = permissions;
  entry.grantee = {scheme, id};
  return entry;
}

TEST(audit, has_zookeepers_fields_and_no_passwords) {
  const tree::Acl acl = {audited_entry(31, "world", "anyone"), audited_entry(3, "sasl", "b\tob"),
                         audited_entry(1, "digest", "eve:secret"), audited_entry(1, "auth", "eve:secret")};
  EXPECT_EQ(
      audit_records_of({{"ip", "10.0.0.1"}, {"digest", "bob:aGFzaA="}, {"sasl", "al\nice"}},
                       {.session = 1, .zxid = 2, .events = {{.operation = "setAcl", .path = "/a", .acl = acl}}}),
      std::vector<std::string>{
          R"({"session":"0x1","user":"10.0.0.1,bob,al\\x0aice","ip":"10.0.0.1","operation":"setAcl","znode":"/a",)"
          R"("acl":"world:anyone:cdrwasasl:b\\x09ob:rwdigest:eve:rauth::r","result":"success","zxid":"0x2"})"});
}

TEST(audit, padding_hides_nothing_of_an_effect_and_does_not_enlarge_other_records) {
  const std::string padding(3000, '\xe9');
  const std::string path = "/" + padding + "x";
  const std::vector<tree::Identity> identities = {{"ip", "10.0.0.1"}, {"digest", padding + ":h"}, {"sasl", "mallory"}};
  const AuditEvent event{.operation = "setAcl",
                         .path = path,
                         .acl = {audited_entry(1, "sasl", padding), audited_entry(31, "world", "anyone")}};
  const std::vector<std::string> effects = audit_records_of(identities, {.events = {event, {.operation = "delete"}}});
  EXPECT_TRUE(effects.at(0).contains(",mallory"));
  EXPECT_TRUE(effects.at(0).contains("world:anyone:cdrwa"));
  EXPECT_TRUE(effects.at(0).contains(bytes_to_hex(codec::sha256(path))));
  EXPECT_LT(effects.at(1).size(), 1000U);
  EXPECT_LT(audit_records_of(identities, {.events = {{.operation = "delete"}}}, 2).at(1).size(), 1000U);
  EXPECT_LT(audit_records_of(identities, {.kind = service::AuditKind::refusal, .events = {event}}).at(0).size(), 7000U);
}

}  // namespace
}  // namespace quorate::zookeeper
