#include "backup/storage/aws.h"

#include <gtest/gtest.h>

#include "base/text.h"

namespace quorate::backup {
namespace {

std::string listing_with(const std::string& elements) {
  return "<ListBucketResult>" + elements + "</ListBucketResult>";
}

TEST(AwsTest, AnElementLosesItsEscapes) {
  EXPECT_EQ(element_of("<A>1</A><B>a&amp;b&#43;&#x3D;&unknown;</B>", "B"), "a&b+=&unknown;");
  EXPECT_EQ(element_of("<A>1</A>", "B"), "");
}

TEST(AwsTest, AListingHasOnlyThePlainNamesInItsFolder) {
  const std::string xml = listing_with(
      "<Prefix>p/</Prefix><Key>p/object</Key><Key>p/..</Key><Key>p/a/b</Key><Key>q/other</Key><Prefix>p/folder/</"
      "Prefix>");
  EXPECT_EQ(join(parse_listing(xml, "p/")->names, " "), "object folder");
}

TEST(AwsTest, AnIncompleteResponseIsNoListing) {
  EXPECT_FALSE(parse_listing("<ListBucketResult><Key>p/object</Key>", "p/"));
  EXPECT_FALSE(parse_listing("<html></html>", "p/"));
}

TEST(AwsTest, AListingEndsOnlyIfNothingSaysThatItContinues) {
  const auto is_truncated = [](const std::string& elements) {
    return parse_listing(listing_with(elements), "p/")->is_truncated;
  };
  EXPECT_FALSE(is_truncated(""));
  EXPECT_FALSE(is_truncated("<IsTruncated> False </IsTruncated><NextMarker>m</NextMarker>"));
  EXPECT_TRUE(is_truncated("<IsTruncated>1</IsTruncated>"));
  EXPECT_TRUE(is_truncated("<NextContinuationToken>t</NextContinuationToken>"));
  EXPECT_TRUE(is_truncated("<NextMarker>m</NextMarker>"));
}

}  // namespace
}  // namespace quorate::backup
