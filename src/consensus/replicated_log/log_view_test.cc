#include "consensus/replicated_log/log_view.h"

#include <vector>

#include <gtest/gtest.h>

namespace quorate::consensus {
namespace {

LogView make(std::initializer_list<std::uint64_t> terms, EntryId discarded = {}) {
  LogView log(discarded);
  for (const std::uint64_t term : terms) {
    log.append(Term(term));
  }
  return log;
}

std::vector<std::uint64_t> terms(const LogView& log) {
  std::vector<std::uint64_t> result;
  for (LogIndex at = log.discarded().index.next(); at <= log.last_index(); at = at.next()) {
    result.push_back(log.term_at(at).value_or(Term()).value());
  }
  return result;
}

using Terms = std::vector<std::uint64_t>;

TEST(log_view, knows_terms_by_index) {
  const LogView log = make({1, 1, 3, 3, 3, 4});
  EXPECT_EQ(terms(log), (Terms{1, 1, 3, 3, 3, 4}));
  EXPECT_EQ(log.term_at(LogIndex(0)), Term(0));
  EXPECT_FALSE(log.term_at(LogIndex(7)));
  EXPECT_EQ(log.last(), (EntryId{LogIndex(6), Term(4)}));
  EXPECT_EQ(LogView().last(), EntryId{});
}

TEST(log_view, truncates) {
  LogView log = make({1, 1, 3, 3, 4});
  log.truncate_from(LogIndex(4));
  EXPECT_EQ(terms(log), (Terms{1, 1, 3}));
  log.truncate_from(LogIndex(9));
  EXPECT_EQ(terms(log), (Terms{1, 1, 3}));
  log.append(Term(5), 2);
  EXPECT_EQ(terms(log), (Terms{1, 1, 3, 5, 5}));
  log.truncate_from(LogIndex(1));
  EXPECT_EQ(log.last(), EntryId{});
}

TEST(log_view, discards_at_every_index) {
  const Terms all = {1, 1, 3, 3, 3, 4};
  for (std::uint64_t index = 1; index <= all.size(); ++index) {
    LogView log = make({1, 1, 3, 3, 3, 4});
    const EntryId id{LogIndex(index), Term(all[index - 1])};
    log.discard_below(id);
    EXPECT_EQ(log.discarded(), id);
    EXPECT_EQ(terms(log), Terms(all.begin() + static_cast<std::ptrdiff_t>(index), all.end())) << index;
    EXPECT_EQ(log.term_at(id.index), id.term);
    EXPECT_FALSE(log.term_at(id.index.previous()));
    EXPECT_EQ(log.last(), (EntryId{LogIndex(6), Term(4)}));
    log.append(Term(4));
    EXPECT_EQ(log.last(), (EntryId{LogIndex(7), Term(4)})) << index;
    EXPECT_EQ(log.term_at(LogIndex(7)), Term(4));
  }
}

TEST(log_view, finds_where_logs_can_agree) {
  const LogView log = make({1, 1, 3, 3, 5});
  EXPECT_EQ(log.last_at_or_below(LogIndex(9), Term(9)), (EntryId{LogIndex(5), Term(5)}));
  EXPECT_EQ(log.last_at_or_below(LogIndex(4), Term(9)), (EntryId{LogIndex(4), Term(3)}));
  EXPECT_EQ(log.last_at_or_below(LogIndex(5), Term(4)), (EntryId{LogIndex(4), Term(3)}));
  EXPECT_EQ(log.last_at_or_below(LogIndex(5), Term(2)), (EntryId{LogIndex(2), Term(1)}));
  EXPECT_EQ(log.last_at_or_below(LogIndex(5), Term(0)), EntryId{});
  EXPECT_EQ(log.last_at_or_below(LogIndex(0), Term(9)), EntryId{});
  LogView cut = log;
  cut.discard_below({LogIndex(2), Term(1)});
  EXPECT_EQ(cut.last_at_or_below(LogIndex(1), Term(9)), (EntryId{LogIndex(2), Term(1)}));
  EXPECT_EQ(cut.last_at_or_below(LogIndex(5), Term(2)), (EntryId{LogIndex(2), Term(1)}));
}

TEST(log_view, broken_promises_stop_the_process) {
  LogView log = make({3});
  EXPECT_DEATH(log.append(Term(2)), "never fall");
  EXPECT_DEATH(log.discard_below({LogIndex(1), Term(1)}), "only what the log has");
  EXPECT_DEATH(log.truncate_from(LogIndex(0)), "cannot be cut off");
}

}  // namespace
}  // namespace quorate::consensus
