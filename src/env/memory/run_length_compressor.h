#pragma once
// The Compressor of the simulator and of tests. It needs no library and no thread, and its jobs take virtual time.
//
// Format: two equal bytes are followed by the number of further repetitions, in one byte.

#include <deque>

#include "env/clock.h"
#include "env/compressor.h"
#include "env/timer.h"

namespace quorate::env {

class RunLengthCompressor final : public Compressor {
 public:
  RunLengthCompressor(Loop& loop, const Clock& clock)
      : clock_(clock), timer_(loop, Callback<>::to<&RunLengthCompressor::complete_next>(this)) {}

  [[nodiscard]] Job compress(std::vector<Buffer> parts, Done done) override;
  [[nodiscard]] Job decompress(Buffer compressed, std::size_t size_bytes, Done done) override;

  Duration time_per_job = std::chrono::microseconds(200);

 private:
  struct Pending {
    Job::weak_type job;
    Result<Buffer> result;
  };

  [[nodiscard]] Job complete_later(Result<Buffer> result, Done done);
  void complete_next(std::uint64_t);

  const Clock& clock_;
  Timer timer_;
  std::deque<Pending> pending_;
};

}  // namespace quorate::env
