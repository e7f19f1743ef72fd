#include "base/release.h"

#include <gtest/gtest.h>

namespace quorate {
namespace {

TEST(Release, EverySupportedVersionHasOne) {
  for (Version version = kOldestVersion; version <= kNewestVersion; ++version) {
    EXPECT_EQ(version_of_release(release_of(version)).value_or(0), version);
    EXPECT_EQ(version_of_release(release_of(version) + ".12").value_or(0), version);
  }
  EXPECT_EQ(release_of(kOldestVersion - 1), "");
}

TEST(Release, AHoldAtTheLastUnsupportedOneMustBeReleasedFirst) {
  EXPECT_TRUE(version_of_release(kLastUnsupportedRelease).error().text.contains("release that hold first"));
}

TEST(Release, OtherTextsAreRefused) {
  for (const char* text : {"", "4", "0.4", "0.7", "0.7.1", "0.80", "3.5", "0.8.", "0.8.x", "0.8.0.0"}) {
    const Result<Version> version = version_of_release(text);
    ASSERT_FALSE(version) << text;
    EXPECT_TRUE(version.error().text.contains(kOldestRelease));
  }
}

}  // namespace
}  // namespace quorate
