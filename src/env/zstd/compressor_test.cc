// The contract of env::Compressor, for the real one and for the simulator's.

#include "env/zstd/compressor.h"

#include <map>
#include <string>

#include <gtest/gtest.h>

#include "env/memory/run_length_compressor.h"
#include "env/posix/loop.h"

namespace quorate::env {
namespace {

class CompressorTest : public testing::TestWithParam<std::string> {
 protected:
  CompressorTest() {
    if (GetParam() == "zstd") {
      compressor_ = make_zstd_compressor(loop_->shared_task_runner());
    } else {
      compressor_ = std::make_unique<RunLengthCompressor>(*loop_, *loop_);
    }
  }

  Compressor::Done done() { return Compressor::Done::to<&CompressorTest::on_done>(this, ++jobs_); }
  void on_done(std::uint64_t job, Result<Buffer> result) {
    order_.push_back(job);
    results_.emplace(job, std::move(result));
  }
  Result<Buffer> await(const Compressor::Job& job) {
    while (!results_.contains(job->token())) {
      loop_->run_once(std::chrono::seconds(1));
    }
    return results_.at(job->token());
  }
  Buffer compressed(const std::string& bytes) {
    const Buffer whole = Buffer::copy_of(bytes);
    const std::size_t half = bytes.size() / 2;
    return await(compressor_->compress({whole.slice(0, half), whole.slice(half, bytes.size() - half)}, done())).value();
  }

  std::unique_ptr<posix::EventLoop> loop_ = posix::EventLoop::make().value();
  std::unique_ptr<Compressor> compressor_;
  std::uint64_t jobs_ = 0;
  std::vector<std::uint64_t> order_;
  std::map<std::uint64_t, Result<Buffer>> results_;
};

INSTANTIATE_TEST_SUITE_P(All, CompressorTest, testing::Values("zstd", "run_length"),
                         [](const auto& test) { return test.param; });

TEST_P(CompressorTest, RestoresTheInput) {
  for (const std::string& bytes : {std::string(), std::string("abbccc"), "a" + std::string(100'000, '\0') + "b"}) {
    EXPECT_EQ(await(compressor_->decompress(compressed(bytes), bytes.size(), done())).value().view(), bytes);
  }
}

TEST_P(CompressorTest, RefusesAnySizeButTheStatedOne) {
  const Buffer bomb = compressed(std::string(100'000, 'x'));
  EXPECT_LT(bomb.size(), 2000U);
  for (const std::size_t size : {0U, 99'999U, 100'001U}) {
    const Result<Buffer> result = await(compressor_->decompress(bomb, size, done()));
    ASSERT_FALSE(result) << size;
    EXPECT_EQ(result.error().code, ErrorCode::corrupt);
  }
}

TEST_P(CompressorTest, RefusesTruncatedInput) {
  const Buffer whole = compressed("text" + std::string(96, 'x'));
  for (std::size_t size = 0; size < whole.size(); ++size) {
    EXPECT_FALSE(await(compressor_->decompress(whole.slice(0, size), 100, done()))) << size;
  }
}

TEST_P(CompressorTest, CompletesInOrderAndSkipsDroppedJobs) {
  const Compressor::Job first = compressor_->compress({Buffer::adopt(std::string(100'000, 'x'))}, done());
  Compressor::Job second = compressor_->compress({}, done());
  const Compressor::Job third = compressor_->compress({}, done());
  second.reset();
  EXPECT_TRUE(order_.empty());
  ASSERT_TRUE(await(third));
  EXPECT_EQ(order_, (std::vector<std::uint64_t>{1, 3}));
}

}  // namespace
}  // namespace quorate::env
