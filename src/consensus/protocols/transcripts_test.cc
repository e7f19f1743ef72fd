// Runs the scenarios of every protocol, src/consensus/*/testdata/*.txt (the language:
// simulator/scenarios/transcript.h). QUORATE_REWRITE=1 (or --rewrite) writes the actual output to the files.

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>

#include "consensus/protocols/each_protocol_for_test.h"
#include "simulator/scenarios/transcript.h"

namespace quorate::protocols {
namespace {

bool wants_rewrite() {
  const char* variable = std::getenv("QUORATE_REWRITE");
  if (variable != nullptr && *variable != '\0') {
    return true;
  }
  const std::vector<std::string> arguments = ::testing::internal::GetArgvs();
  return std::ranges::find(arguments, "--rewrite") != arguments.end();
}

std::string read_file(const std::filesystem::path& path) {
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

/// Raft and ZAB share src/consensus/replicated_log, with its trace points. The scenarios of Raft reach all of them.
bool is_reached_by_raft(const consensus::Protocol& protocol, std::string_view name) {
  const std::string raft = "raft" + std::string(name.substr(name.find('.')));
  return protocol.name() == "zab" && std::ranges::count(find("raft")->all_trace_points, raft) > 0;
}

class Transcripts : public ::testing::TestWithParam<const consensus::Protocol*> {};

TEST_P(Transcripts, EqualTheRunsAndReachEveryTracePoint) {
  const consensus::Protocol& protocol = *GetParam();
  const std::filesystem::path folder = "../" + std::string(protocol.name()) + "/testdata";
  ASSERT_TRUE(std::filesystem::is_directory(folder)) << "run this test in src/consensus/protocols";
  std::vector<std::filesystem::path> files;
  for (const auto& entry : std::filesystem::directory_iterator(folder)) {
    files.push_back(entry.path());
  }
  std::ranges::sort(files);
  std::set<std::string_view> trace_points;
  for (const std::filesystem::path& file : files) {
    SCOPED_TRACE(file.string());
    const std::string expected = read_file(file);
    const scenarios::Replay happened = scenarios::replay(protocol, expected);
    EXPECT_TRUE(happened.problems.empty()) << happened.problems.front();
    trace_points.insert(happened.trace_points.begin(), happened.trace_points.end());
    if (wants_rewrite()) {
      std::ofstream(file, std::ios::binary) << happened.text;
    } else {
      EXPECT_EQ(happened.text, expected) << "QUORATE_REWRITE=1 writes the file again";
    }
  }
  for (const std::string_view name : protocol.all_trace_points) {
    EXPECT_TRUE(trace_points.contains(name) || is_reached_by_raft(protocol, name)) << "no scenario reaches " << name;
  }
}

INSTANTIATE_TEST_SUITE_P(All, Transcripts, each(), name_of_case);

// This scenario is too large for a file.
TEST(DeferredAppends, HoldBackAtMost64KiB) {
  const auto is_deferred = [](std::size_t bytes) {
    const std::string steady_load =
        "> nodes 3 notice-delay 2 defer\n> start\n> link\n> fire n1 election\n> settle\n"
        "> quietly propose n1 x\n> settle\n";
    const std::string proposal = "> propose n1 " + std::string(bytes, 'y') + "\n";
    return scenarios::replay(*find("raft"), steady_load + proposal).text.contains("append_deferred 3 3");
  };
  EXPECT_TRUE(is_deferred(63U << 10));
  EXPECT_FALSE(is_deferred(65U << 10));
}

}  // namespace
}  // namespace quorate::protocols
