#include "zookeeper/service/audit/write_auditor.h"
#include "zookeeper/service/cluster_for_test.h"

namespace quorate::zookeeper {
namespace {

class WriteAuditorTest : public ::testing::Test {
 protected:
  using Lines = std::vector<std::string>;
  using Operation = tree::Operation;

  ZnodeConfig audited_config() {
    ZnodeConfig config;
    config.on_audit = [this](const AuditedWrite& write) {
      constexpr const char* kResults[] = {"", " failure", " unknown"};
      for (const AuditEvent& event : write.events) {
        lines.push_back(std::string(event.operation) + " " + std::string(event.path) +
                        (event.type.empty() ? "" : " " + std::string(event.type)) +
                        (event.descendants > 0 ? " +" + std::to_string(event.descendants) : "") +
                        kResults[std::to_underlying(write.result)] +
                        (write.kind == service::AuditKind::effect ? "" : " (limited)"));
      }
    };
    return config;
  }
  Lines take() {
    cluster.settle();
    return std::exchange(lines, {});
  }
  void hang_up() { std::exchange(client.connection, nullptr)->close(); }

  Lines lines;
  test::Cluster cluster{audited_config()};
  test::TestClient client{cluster, 2};
};

TEST_F(WriteAuditorTest, reports_the_changes_of_a_multi_and_nothing_else) {
  using namespace tree::test;
  client.submit(Operation::multi,
                multi_body({{Operation::create, create_body({.path = "/a"})},
                            {Operation::check, check_body("/a", 0)},
                            {Operation::try_erase, erase_body("/absent")},
                            {Operation::create2, create_body({.path = "/a/s-", .mode = tree::CreateMode{2}})},
                            {Operation::set_data, set_data_body("/a", "x")}}));
  client.submit(Operation::multi, multi_body({{Operation::check, check_body("/a", 1)}}));
  client.submit(Operation::multi, multi_body({}));
  client.submit(Operation::erase_recursive, erase_body("/a", 10));
  EXPECT_EQ(take(), (Lines{"create /a persistent", "create /a/s-0000000000 persistent_sequential", "setData /a",
                           "delete /a +1"}));
}

TEST_F(WriteAuditorTest, limits_failures) {
  using namespace tree::test;
  client.submit(Operation::set_acl, set_acl_body("/", {{31, {"sasl", std::string(40'000, 'x')}}}));
  client.erase("/absent");
  client.submit(Operation::multi, multi_body({{Operation::create, create_body({.path = "/a"})},
                                              {Operation::erase, erase_body("/absent")}}));
  EXPECT_EQ(take(), (Lines{"setAcl / failure (limited)", "delete /absent failure (limited)",
                           "multiOperation  failure (limited)"}));
}

TEST_F(WriteAuditorTest, reports_a_refused_reconfig) {
  client.submit(Operation::reconfigure, std::string(20, '\0'));
  EXPECT_EQ(take(), Lines{"reconfig /zookeeper/config failure (limited)"});
}

TEST_F(WriteAuditorTest, reports_the_outcome_after_the_client_has_left) {
  client.create({.path = "/a"});
  client.erase("/absent");
  hang_up();
  cluster.pass(std::chrono::seconds(2));
  EXPECT_EQ(take(), (Lines{"create /a persistent", "delete /absent failure (limited)"}));
}

TEST_F(WriteAuditorTest, reports_an_unknown_outcome_and_a_late_change) {
  client.create({.path = "/locked", .acl = {{1, {"world", "anyone"}}}});
  take();
  cluster[2].applies = false;
  client.create({.path = "/a"});
  client.create({.path = "/a/b"});
  client.create({.path = "/locked/a/b"});
  hang_up();
  cluster.pass(std::chrono::seconds(2));
  std::ranges::sort(lines);
  EXPECT_EQ(take(), (Lines{"create /a persistent unknown", "create /a/b persistent unknown",
                           "create /locked/a/b persistent unknown (limited)"}));
  cluster[2].applies = true;
  cluster[2].apply_committed();
  EXPECT_EQ(take(), (Lines{"create /a persistent", "create /a/b persistent",
                           "create /locked/a/b persistent failure (limited)"}));
}

TEST_F(WriteAuditorTest, every_member_reports_the_znodes_that_end_with_their_session) {
  client.create({.path = "/e", .mode = tree::CreateMode::ephemeral});
  client.create({.path = "/erased", .mode = tree::CreateMode::ephemeral});
  client.erase("/erased");
  take();
  client.submit(Operation::close_session, {});
  hang_up();
  cluster.pass(std::chrono::seconds(2));
  std::ranges::sort(lines);
  const std::string deleted = "ephemeralZNodeDeletionOnSessionCloseOrExpire /e";
  EXPECT_EQ(take(), (Lines{"closeSession ", deleted, deleted, deleted}));
}

}  // namespace
}  // namespace quorate::zookeeper
