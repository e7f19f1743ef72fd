#include "group/lineage/lineage.h"

#include <gtest/gtest.h>

#include "consensus/contract/membership_codec.h"
#include "group/lineage/lineage_message.h"

namespace quorate::group {
namespace {

Lineage::Run term_run(std::uint64_t first, std::uint64_t last, std::uint64_t term, std::optional<std::uint32_t> sum) {
  return {LogIndex(first), LogIndex(last), Term(term), sum};
}

Lineage two_terms() { return {{term_run(1, 9, 1, 11), term_run(10, 19, 2, 22)}}; }

TEST(Lineage, FindsTheFirstIndexOfAFork) {
  const struct {
    const char* name;
    Lineage other;
    std::uint64_t committed;
    std::uint64_t fork;
    bool terms_rise = true;
  } rows[] = {
      {"empty", {}, 0, 0},
      {"a prefix", {{term_run(1, 5, 1, 11)}}, 5, 0},
      {"the tail of a deposed leader", {{term_run(1, 12, 1, 11)}}, 9, 0},
      {"that tail is committed", {{term_run(1, 12, 1, 11)}}, 10, 10},
      {"another founding", {{term_run(1, 9, 1, 12)}}, 0, 1},
      {"two leaders in a term", {{term_run(1, 9, 1, 11), term_run(10, 10, 2, 23)}}, 0, 10},
      {"a term begins twice", {{term_run(1, 10, 1, 11), term_run(11, 12, 2, 22)}}, 9, 10},
      {"an old value between slots", {{term_run(1, 10, 1, 11), term_run(11, 12, 2, 23)}}, 9, 0, false},
      {"an unknown beginning", {{term_run(15, 30, 2, {})}}, 19, 0},
      {"an unknown beginning of another term", {{term_run(15, 30, 3, {})}}, 19, 15},
      {"no overlap", {{term_run(20, 30, 3, 33)}}, 30, 0},
  };
  for (const auto& row : rows) {
    EXPECT_EQ(find_fork(two_terms(), row.other, LogIndex(row.committed), row.terms_rise).value(), row.fork) << row.name;
    EXPECT_EQ(find_fork(row.other, two_terms(), LogIndex(row.committed), row.terms_rise).value(), row.fork) << row.name;
  }
}

TEST(Lineage, FindsTheLastCommonEntry) {
  const struct {
    const char* name;
    Lineage other;
    std::uint64_t index;
    std::uint64_t term;
  } rows[] = {
      {"empty", {}, 0, 0},
      {"a prefix", {{term_run(1, 9, 1, 11), term_run(10, 10, 2, 22)}}, 10, 2},
      {"the tail of a deposed leader", {{term_run(1, 12, 1, 11)}}, 9, 1},
      {"a term that the other lacks", {{term_run(1, 7, 1, 11), term_run(8, 12, 3, 33)}}, 7, 1},
      {"an unknown beginning", {{term_run(19, 30, 2, {})}}, 19, 2},
      {"no overlap", {{term_run(20, 30, 2, {})}}, 0, 0},
  };
  for (const auto& row : rows) {
    const EntryId common{LogIndex(row.index), Term(row.term)};
    EXPECT_EQ(last_common_entry(two_terms(), row.other), common) << row.name;
    EXPECT_EQ(last_common_entry(row.other, two_terms()), common) << row.name;
  }
}

TEST(Lineage, IsUnknownBeforeAnEntryThatItLacks) {
  EXPECT_EQ(two_terms().up_to({LogIndex(5), Term(1)}), Lineage{{term_run(1, 5, 1, 11)}});
  EXPECT_EQ(two_terms().up_to({LogIndex(5), Term(2)}), Lineage{{term_run(5, 5, 2, {})}});
  EXPECT_EQ(two_terms().up_to({LogIndex(25), Term(2)}), Lineage{{term_run(25, 25, 2, {})}});
  const Lineage with_gap{{term_run(1, 9, 1, 11), term_run(30, 39, 7, 77)}};
  EXPECT_EQ(with_gap.up_to({LogIndex(20), Term(4)}), (Lineage{{term_run(1, 9, 1, 11), term_run(20, 20, 4, {})}}));
}

TEST(Lineage, KeepsTheTimelineOfARestoredLog) {
  Lineage lineage{{term_run(1, 1, 1, {})}};
  EXPECT_EQ(lineage.timeline(), peer::ClusterTimeline());
  EXPECT_EQ(Lineage().timeline(), peer::ClusterTimeline());
  for (std::uint32_t term = 2; term < 20; ++term) {
    lineage.runs.push_back(term_run(term, term, term, 100 + term));
    lineage.shorten(4);
    EXPECT_EQ(lineage.timeline(), (peer::ClusterTimeline{LogIndex(2), 102}));
  }
  EXPECT_FALSE(lineage.covers(LogIndex(17)));
  EXPECT_TRUE(lineage.covers(LogIndex(18)));
}

TEST(Lineage, OlderVersionsReadTheBaseOfALog) {
  const consensus::Membership members{{NodeId(1)}, {}, {NodeId(2)}, {{1, NodeId(1), 3}}};
  const Buffer base = encode_log_base(members, two_terms());
  EXPECT_EQ(consensus::decode_membership(base.view()), members);
  EXPECT_EQ(lineage_in_log_base(base.view()), two_terms());
  EXPECT_EQ(lineage_in_log_base(consensus::encode_membership(members).view()), Lineage());
  EXPECT_EQ(encode_log_base(members, {}).view(), consensus::encode_membership(members).view());
  EXPECT_EQ(lineage_in_log_base("\x80"), Lineage());
}

TEST(Lineage, OnlyRunsInOrderAreRead) {
  const auto read_back = [](const Lineage& lineage) {
    codec::Writer writer;
    write_lineage(writer, lineage);
    codec::Reader reader(writer.view());
    return read_lineage(reader);
  };
  const Lineage valid{{term_run(1, 1, 1, {}), term_run(5, 9, 2, 0)}};
  EXPECT_EQ(read_back(valid), valid);
  EXPECT_FALSE(read_back({{term_run(1, 5, 1, 11), term_run(5, 9, 2, 22)}}));
  const Lineage reversed{{term_run(5, 4, 1, 11)}};
  EXPECT_FALSE(read_back(reversed));
  EXPECT_FALSE(decode_lineage_message(encode_lineage_message({0, LogSummary{.lineage = reversed}})));
  codec::Reader empty{ByteView()};
  EXPECT_FALSE(read_lineage(empty));
}

TEST(Lineage, AMessageIsReadWholeOrNotAtAll) {
  const LineageMessage message{
      7, LogSummary{3, two_terms(), 5, LogIndex(12), {LogIndex(19), Term(2)}, Term(4), {NodeId(1)}, true, false, true}};
  const std::string bytes = encode_lineage_message(message);
  EXPECT_EQ(decode_lineage_message(bytes), message);
  EXPECT_FALSE(decode_lineage_message(bytes + "\x80")) << "an incomplete added field";
  for (std::size_t size = 2; size < bytes.size(); ++size) {
    EXPECT_FALSE(decode_lineage_message(bytes.substr(0, size))) << size;
  }
}

}  // namespace
}  // namespace quorate::group
