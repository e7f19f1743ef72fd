// Walks the table of docs/reference/start.md, and tests the cases that the table's terms do not tell apart.

#include "cluster/start/start_decision.h"

#include <algorithm>
#include <fstream>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/text.h"

namespace quorate::cluster::start_decision_test {
namespace {

using group::JoinStatus;
using Terms = std::vector<std::string>;

const Terms kDisks{"empty", "unused", "member", "alone", "damaged", "damaged alone", "etcd's", "old", "data elsewhere"};
const Terms kSettings{"list",
                      "only itself",
                      "existing",
                      "new addresses",
                      "`--join`",
                      "standalone",
                      "`zoo.cfg`",
                      "library",
                      "library joins",
                      "members file",
                      "`--force-new-cluster`",
                      "`--force-new-peer-urls`"};
const Terms kPeers{"silent", "empty", "cluster", "remembers"};

std::uint64_t hash_of(ByteView bytes) { return std::hash<std::string_view>()(bytes); }

/// n1, n2, ... at these ports.
ServerList list_at(const std::vector<int>& ports) {
  ServerList list;
  for (const int port : ports) {
    list.push_back({"n" + std::to_string(list.size() + 1), "http://host:" + std::to_string(port)});
  }
  return list;
}

ClusterIdentity founded_by(const ServerList& list) {
  std::vector<BootstrapMember> members;
  for (const ListedServer& server : list) {
    members.push_back({server.name, {server.urls}});
  }
  return bootstrapped_identity(members, "n1", "", hash_of);
}

/// The start of n1.
struct Start {
  MemberSource source = MemberSource::flags;
  ServerList listed = list_at({1, 2, 3});
  bool joins = false;
  bool forces_new_cluster = false;
  bool forces_peer_urls = false;
  DiskFacts disk{};
  ServerList first = list_at({1, 2, 3});    ///< the members of the first start
  ServerList current = list_at({1, 2, 3});  ///< the members in the log; the first is this member
  bool is_damaged = false;
  std::string peers = "silent";

  [[nodiscard]] std::string name_at(const std::string& urls) const {
    const auto found = std::ranges::find(listed, urls, &ListedServer::urls);
    return found == listed.end() ? "" : found->name;
  }

  [[nodiscard]] NodeId id_of(const std::string& name) const {
    const ClusterIdentity identity = founded_by(first);
    const auto found = std::ranges::find(identity.members, name, &MemberIdentity::name);
    return found == identity.members.end() ? NodeId(hash_of(name)) : found->id;
  }

  [[nodiscard]] StartFacts local_facts() const {
    StartFacts facts{.settings = {.source = source,
                                  .name = "n1",
                                  .data_dir = "data",
                                  .own_urls = listed.front().urls,
                                  .listed = listed,
                                  .founder = founded_by(listed),
                                  .joins = joins,
                                  .forces_new_cluster = forces_new_cluster,
                                  .forces_peer_urls = forces_peer_urls},
                     .disk = disk};
    facts.disk.identity = founded_by(first);
    facts.disk.identity.bootstrapped = disk.identity.bootstrapped;
    for (MemberIdentity& member : facts.disk.identity.members) {
      member.name = name_at(member.peer_urls.front());
    }
    return facts;
  }

  [[nodiscard]] LogFacts read_log(const Opening& opening) const {
    LogFacts log{.cluster = opening.identity.cluster, .current = {.self = opening.identity.self}};
    for (const ListedServer& server : current) {
      const NodeId id = log.current.members.empty() ? opening.identity.self : NodeId(hash_of(server.name));
      log.current.members.push_back({id, server.name, server.urls, name_at(server.urls)});
    }
    log.current.has_lost_members = current.size() < first.size() || (opening.forces_new_cluster && current.size() > 1);
    if (opening.forces_new_cluster) {
      log.current.members.resize(1);
    }
    if (is_damaged) {
      log.records = fail(ErrorCode::corrupt, "the record store is damaged");
    }
    return log;
  }

  [[nodiscard]] Result<group::MembersReply> respond(const std::string& question, bool is_first) const {
    if (peers == "silent" || (peers == "remembers" && !is_first)) {
      return fail(ErrorCode::io, "does not respond");
    }
    if (peers == "empty") {
      return group::MembersReply{.cluster = ClusterId(1), .configuration = {}, .join_status = JoinStatus::no_data};
    }
    const bool is_own_cluster = disk.state == DiskState::used && current.size() > 1;
    group::MembersReply reply{.cluster = is_own_cluster ? founded_by(first).cluster : ClusterId(77),
                              .configuration = {},
                              .join_status = peers == "cluster" ? JoinStatus::member : JoinStatus::not_listed};
    for (const ListedServer& server : listed) {
      const NodeId id = is_own_cluster ? id_of(server.name) : NodeId(hash_of(server.name));
      reply.configuration.membership.voters.push_back(id);
      reply.configuration.member_urls.push_back({id, server.urls});
    }
    std::ranges::sort(reply.configuration.membership.voters);
    reply.listed_urls = peers == "remembers" && question.starts_with("?has run") ? "has run" : "";
    return reply;
  }

  [[nodiscard]] std::vector<PeerReport> ask(const std::vector<std::string>& addresses,
                                            const std::string& question) const {
    std::vector<PeerReport> reports;
    for (const std::string& address : addresses) {
      PeerReport report{address, respond(question, reports.empty())};
      if (report.reply) {
        report.identity = joined_identity(*report.reply, "n1", [this](const auto& urls) { return name_at(urls[0]); });
      }
      reports.push_back(std::move(report));
    }
    return reports;
  }

  /// Runs the loop of start_decision.h until it ends, waits, or changes the disk.
  [[nodiscard]] Result<StartPlan> run() const {
    StartFacts facts = local_facts();
    const bool has_data = peers == "cluster" || peers == "remembers";
    while (true) {
      Result<StartPlan> plan = decide_start(facts);
      QUORATE_TRY(plan);
      const bool search_ends = source != MemberSource::members_file || peers != "silent";
      if (plan->step == StartStep::read_log) {
        facts.log = read_log(plan->opening);
      } else if (plan->step == StartStep::ask_peers) {
        facts.peers = ask(plan->addresses, plan->question);
      } else if (plan->step == StartStep::search_peers && search_ends) {
        facts.peers = has_data ? ask({"host:2"}, "") : std::vector<PeerReport>();
      } else if (plan->step == StartStep::ask_to_join && peers == "cluster") {
        facts.peers = ask({"host:2"}, "");
      } else {
        return plan;
      }
    }
  }

  [[nodiscard]] std::string outcome() const {
    const Result<StartPlan> plan = run();
    if (!plan) {
      return "refuse";
    }
    switch (plan->step) {
      case StartStep::take_over: return "take over";
      case StartStep::migrate: return "migrate";
      case StartStep::repair: return "repair";
      case StartStep::bootstrap: return "bootstrap";
      case StartStep::join: return "join";
      case StartStep::resume: return "resume";
      case StartStep::move: return "move";
      case StartStep::recover: return "recover";
      default: return "wait";
    }
  }

  [[nodiscard]] std::string refusal() const {
    const Result<StartPlan> plan = run();
    return plan ? "" : plan.error().text;
  }
};

const OtherData kElsewhere{{ErrorCode::foreign, "there is data elsewhere"}};

Start start_with(const std::string& disk, const std::string& settings, const std::string& peers) {
  Start start{.joins = settings == "existing" || settings == "`--join`" || settings == "library joins",
              .forces_new_cluster = settings == "`--force-new-cluster`",
              .forces_peer_urls = settings == "`--force-new-peer-urls`",
              .disk = {.state = DiskState::used},
              .is_damaged = disk.starts_with("damaged"),
              .peers = peers};
  if (disk.ends_with("alone")) {
    start.first = start.current = list_at({1});
  } else if (disk == "empty") {
    start.disk.state = DiskState::empty;
  } else if (disk == "unused") {
    start.disk.state = DiskState::unused;
  } else if (disk == "etcd's") {
    start.disk.state = DiskState::original;
  } else if (disk == "old") {
    start.disk.state = DiskState::old;
  } else if (disk == "data elsewhere") {
    start.disk = {.other_data = {kElsewhere}};
  }
  if (settings == "only itself" || settings == "`--join`") {
    start.listed = list_at({1});
  } else if (settings == "standalone") {
    start.listed = list_at({0});
  } else if (settings == "new addresses" || start.forces_peer_urls) {
    start.listed = list_at({11, 12, 13});
  }
  if (settings == "`--join`") {
    start.source = MemberSource::join;
  } else if (settings == "standalone" || settings == "`zoo.cfg`") {
    start.source = MemberSource::server_list;
  } else if (settings == "members file") {
    start.source = MemberSource::members_file;
  } else if (settings.starts_with("library")) {
    start.source = MemberSource::library;
  }
  return start;
}

/// The cells of the rows under "Outcomes".
std::vector<Terms> documented_rows() {
  std::ifstream page("../../docs/reference/start.md");
  std::vector<Terms> rows;
  for (std::string line; std::getline(page, line) && line != "## Disk";) {
    if (line.starts_with("| ") && !line.starts_with("| Disk")) {
      Terms& cells = rows.emplace_back();
      for (const std::string_view cell : split(std::string_view(line).substr(1, line.size() - 2), '|')) {
        cells.emplace_back(cell.substr(1, cell.size() - 2));
      }
    }
  }
  return rows;
}

bool has_term(const std::string& cell, const std::string& term) {
  return cell == "any" || std::ranges::count(split_items(cell), term) > 0;
}

TEST(StartDecisionTest, EachCombinationHasTheDocumentedOutcome) {
  const std::vector<Terms> rows = documented_rows();
  std::set<const Terms*> used;
  for (const std::string& disk : kDisks) {
    for (const std::string& settings : kSettings) {
      for (const std::string& peers : kPeers) {
        SCOPED_TRACE(disk + " | " + settings + " | " + peers);
        const auto row = std::ranges::find_if(rows, [&](const Terms& cells) {
          return has_term(cells[0], disk) && has_term(cells[1], settings) && has_term(cells[2], peers);
        });
        ASSERT_NE(row, rows.end());
        const Start start = start_with(disk, settings, peers);
        EXPECT_EQ(start.outcome(), (*row)[3]) << start.refusal();
        used.insert(&*row);
      }
    }
  }
  EXPECT_EQ(used.size(), rows.size()) << "a row never applies";
}

TEST(StartDecisionTest, TheCurrentMembersDecideOnARepair) {
  Start start = start_with("damaged", "only itself", "silent");
  start.first = list_at({1});
  EXPECT_EQ(start.outcome(), "repair") << "the founder of a cluster that has grown";
  start = start_with("damaged", "list", "silent");
  start.current = list_at({1});
  EXPECT_TRUE(start.refusal().starts_with("the record store is damaged; no other member can repair it"))
      << "the last member of a cluster that has shrunk";
}

TEST(StartDecisionTest, ADiskThatKeepsDamagingItsStoresIsNotRepairedForever) {
  const Start start = start_with("damaged", "list", "silent");
  StartFacts facts = start.local_facts();
  facts.log = start.read_log({.identity = facts.disk.identity});
  facts.log->stores_set_aside = 2;
  EXPECT_EQ(decide_start(facts).value().step, StartStep::repair);
  facts.log->stores_set_aside = 3;
  EXPECT_FALSE(decide_start(facts));
}

TEST(StartDecisionTest, AStoreIsSetAsideOnceInAStart) {
  const Start start = start_with("damaged", "list", "silent");
  StartFacts facts = start.local_facts();
  facts.log = start.read_log({.identity = facts.disk.identity});
  facts.has_repaired = true;
  EXPECT_FALSE(decide_start(facts));
}

TEST(StartDecisionTest, TheListMayBeTheCurrentOneOrTheFirstOne) {
  Start start = start_with("member", "list", "silent");
  start.current = list_at({11, 12, 13});
  ASSERT_EQ(start.outcome(), "resume");
  EXPECT_EQ(start.run()->notices.size(), 1U) << "the list of the first start is stale";
  start.listed = start.current;
  ASSERT_EQ(start.outcome(), "resume");
  EXPECT_TRUE(start.run()->notices.empty());
}

TEST(StartDecisionTest, ARefusedMoveNamesItsFlag) {
  Start start = start_with("member", "new addresses", "silent");
  EXPECT_TRUE(start.refusal().contains("--force-new-peer-urls"));
  start.joins = true;
  EXPECT_TRUE(start.refusal().contains("--force-new-peer-urls")) << "`existing` cannot form the cluster";
  start.listed = list_at({2, 3, 1});
  EXPECT_TRUE(start.refusal().contains("--force-new-peer-urls")) << "the members have each other's addresses";
}

TEST(StartDecisionTest, AMoveNeedsAllMembers) {
  Start start = start_with("member", "`--force-new-peer-urls`", "silent");
  start.listed.pop_back();
  EXPECT_TRUE(start.refusal().contains("all other members in --initial-cluster"));
}

TEST(StartDecisionTest, AForcedMemberTakesItsAdvertisedAddress) {
  Start start = start_with("member", "`--force-new-cluster`", "silent");
  start.listed = list_at({11, 12, 13});
  const ServerList addresses = start.run()->opening.new_addresses;
  ASSERT_EQ(addresses.size(), 1U);
  EXPECT_EQ(addresses[0].urls, "http://host:11");
}

TEST(StartDecisionTest, TheDirectoryOfAnotherMemberIsRefused) {
  Start start = start_with("member", "list", "silent");
  std::swap(start.current[0], start.current[1]);
  std::swap(start.first[0].urls, start.first[1].urls);
  EXPECT_TRUE(start.refusal().contains("belongs to member n2 at http://host:2, but --name=n1")) << start.refusal();
}

TEST(StartDecisionTest, AMemberThatHasJoinedFoundsNoCluster) {
  for (const char* settings : {"list", "only itself", "standalone", "`zoo.cfg`"}) {
    Start start = start_with("unused", settings, "silent");
    start.disk.identity.bootstrapped = false;
    EXPECT_EQ(start.outcome(), "join") << settings;
  }
}

TEST(StartDecisionTest, AServerWithOnlyItsOwnLineWaitsForTheOthers) {
  Start start = start_with("member", "`zoo.cfg`", "silent");
  start.listed.resize(1);
  EXPECT_EQ(start.outcome(), "resume");
  EXPECT_FALSE(start.run()->opening.forces_new_cluster);
}

TEST(StartDecisionTest, AServerThatHasLeftItsEnsembleDoesNotServeBesideIt) {
  Start start = start_with("alone", "`zoo.cfg`", "cluster");
  start.first = list_at({1, 2, 3});
  EXPECT_TRUE(start.refusal().contains("second cluster"));
  start.peers = "silent";
  EXPECT_EQ(start.outcome(), "resume") << "the survivor of a lost quorum";
}

TEST(StartDecisionTest, AFounderThatIsAloneYieldsToTheClusterThatItHadGrown) {
  for (const char* settings : {"list", "existing", "`zoo.cfg`"}) {
    const Start start = start_with("alone", settings, "remembers");
    StartFacts facts = start.local_facts();
    facts.log = start.read_log({.identity = facts.disk.identity});
    facts.peers = start.ask({"host:2", "host:3"}, "n1");
    facts.peers->front().reply->cluster = facts.log->cluster;
    facts.peers->front().reply->configuration.member_urls.front().node = facts.disk.identity.self;
    const Result<StartPlan> plan = decide_start(facts);
    ASSERT_FALSE(plan) << settings;
    EXPECT_TRUE(plan.error().text.contains("has lost its data")) << plan.error().text;
  }
}

TEST(StartDecisionTest, OtherDataStopsOnlyWhatCouldHideIt) {
  Start start = start_with("member", "list", "cluster");
  start.disk.other_data = {kElsewhere};
  EXPECT_EQ(start.outcome(), "refuse");
  start.disk.is_imported = true;
  EXPECT_EQ(start.outcome(), "resume");

  const OtherData unconfigured{kElsewhere.refusal, /*is_configured=*/false};
  for (const auto& [disk, settings, outcome] :
       {std::tuple("member", "list", "resume"), std::tuple("empty", "existing", "join"),
        std::tuple("empty", "only itself", "refuse")}) {
    start = start_with(disk, settings, "cluster");
    start.disk.other_data = {unconfigured};
    EXPECT_EQ(start.outcome(), outcome) << disk << ", " << settings;
  }
}

}  // namespace
}  // namespace quorate::cluster::start_decision_test
