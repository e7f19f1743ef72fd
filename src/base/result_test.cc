#include "base/result.h"

#include <gtest/gtest.h>

namespace quorate {
namespace {

TEST(Error, KeepsItsCodeAndPartsWhenWrapped) {
  const Error inner = fail(ErrorCode::connection_refused, "a; b: c", "do this; then that").error();
  const Error error = inner.with_context("unix:/x;y").with_context("status");
  EXPECT_EQ(error.code, ErrorCode::connection_refused);
  EXPECT_EQ(error.text, "status: unix:/x;y: a; b: c; do this; then that");
  EXPECT_EQ(error.without_advice(), "status: unix:/x;y: a; b: c");
  EXPECT_EQ(error.cause(), "a; b: c");
}

TEST(Error, AdviceIsReplaced) {
  const Error error = fail(ErrorCode::io, "failed", "wait").error();
  EXPECT_EQ(error.with_advice("retry").text, "failed; retry");
  EXPECT_EQ(error.with_advice("").text, "failed");
}

}  // namespace
}  // namespace quorate
