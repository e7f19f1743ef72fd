#include "library/state/sessions.h"

#include <gtest/gtest.h>

namespace quorate::library {
namespace {

using Kind = Sessions::Known::Kind;

Sessions saved_and_loaded(const Sessions& sessions) {
  codec::Writer out;
  sessions.write(out);
  codec::Reader in(out.view());
  Sessions loaded;
  loaded.read(in);
  EXPECT_TRUE(in.finished());
  return loaded;
}

TEST(Sessions, ANumberIsNewOnlyIfItWasNeverApplied) {
  Sessions sessions;
  const std::uint64_t id = sessions.open(0, 1000, 0);
  sessions.remember(id, 1, "first");
  sessions.remember(id, 64, "later");
  sessions = saved_and_loaded(sessions);
  EXPECT_EQ(*sessions.look_up(id, 1, 0).reply, "first");
  EXPECT_EQ(sessions.look_up(id, 2, 0).kind, Kind::is_new);
  sessions.remember(id, 65, "");
  EXPECT_EQ(sessions.look_up(id, 1, 0).kind, Kind::forgotten);
  EXPECT_EQ(sessions.look_up(id, 2, 0).kind, Kind::is_new);
}

TEST(Sessions, ACommandRenewsItsSession) {
  Sessions sessions;
  const std::uint64_t idle = sessions.open(8, 1000, 0);
  const std::uint64_t busy = sessions.open(8, 1000, 0);
  EXPECT_EQ(sessions.look_up(busy, 1, 900).kind, Kind::is_new);
  sessions = saved_and_loaded(sessions);
  sessions.expire(1001);
  EXPECT_EQ(sessions.look_up(idle, 1, 1001).kind, Kind::no_session);
  EXPECT_EQ(sessions.look_up(busy, 1, 1001).kind, Kind::is_new);
}

TEST(Sessions, TooManyRepliesEndTheLargestSessionFirst) {
  Sessions sessions;
  const std::uint64_t older = sessions.open(2, 1000, 0);
  const std::uint64_t newer = sessions.open(4, 1000, 1);
  sessions.remember(newer, 1, std::string(Sessions::kMaxReplyBytes - 10, 'x'));
  sessions = saved_and_loaded(sessions);
  sessions.remember(older, 1, "small");
  EXPECT_EQ(sessions.look_up(older, 1, 1).kind, Kind::completed);
  EXPECT_EQ(sessions.look_up(newer, 1, 1).kind, Kind::no_session);
}

}  // namespace
}  // namespace quorate::library
