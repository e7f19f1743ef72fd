#include "ranges/service/messages.h"

#include <gtest/gtest.h>

namespace quorate::ranges {
namespace {

TEST(KeySpaceMessages, AnEmptyMessageIsNotAKeySpaceMessage) {
  const Buffer message = encode_key_space_message(ResyncRequest{});
  EXPECT_TRUE(is_key_space_message(message.view()));
  EXPECT_FALSE(is_key_space_message(message.view().substr(0, 0)));
}

}  // namespace
}  // namespace quorate::ranges
