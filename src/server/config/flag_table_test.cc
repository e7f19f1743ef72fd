// The table of flags, and the document that is generated from it.

#include "server/config/flag_table.h"

#include <cstdlib>
#include <fstream>
#include <set>
#include <sstream>

#include <gtest/gtest.h>

namespace quorate::server {
namespace {

TEST(FlagTable, EachFlagIsListedOnceWithItsMeaning) {
  std::set<std::string_view> names;
  for (const FlagSpec& flag : serve_flags()) {
    EXPECT_TRUE(names.insert(flag.name).second) << flag.name;
    EXPECT_FALSE(flag.meaning.empty()) << flag.name;
    EXPECT_EQ(flag.effect == FlagEffect::acts, flag.set != nullptr) << flag.name;
    EXPECT_TRUE(is_default(flag, flag.default_text)) << flag.name;
  }
}

/// QUORATE_REWRITE=1 writes the document again.
TEST(FlagTable, TheDocumentIsUpToDate) {
  const std::string path = "../../docs/reference/configuration.md";
  const std::string begin =
      "<!-- made from src/server/config/flag_table.cc: QUORATE_REWRITE=1 quorate_server_test -->\n";
  std::stringstream page;
  page << std::ifstream(path).rdbuf();
  const std::size_t at = page.str().find(begin);
  ASSERT_NE(at, std::string::npos) << path;
  const std::string wanted = page.str().substr(0, at) + begin + "\n" + flags_as_markdown();
  const char* const rewrite = std::getenv("QUORATE_REWRITE");
  if (rewrite != nullptr && *rewrite != '\0') {
    std::ofstream(path) << wanted;
    return;
  }
  EXPECT_TRUE(page.str() == wanted) << path << " is not what the table says; write it again with QUORATE_REWRITE=1";
}

}  // namespace
}  // namespace quorate::server
