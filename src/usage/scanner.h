#pragma once
// A member's side of `quorate usage` for one service: it serves pages (messages.h) from a Source, as background work.
//
// Invariants:
//   1. A loop iteration reads one slice at most, however many clients wait. The pauses follow env/pacing.h.
//   2. A page ends kPageTime after its call has arrived, so a client that goes away leaves little work.
//   3. The waiting calls are limited.
// Owned by the service, on the loop. Destroy it in node::Service::close().

#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <optional>

#include "env/clock.h"
#include "env/pacing.h"
#include "env/timer.h"
#include "usage/source.h"

namespace quorate::usage {

class Scanner {
 public:
  static constexpr Duration kPageTime = std::chrono::milliseconds(200);
  static constexpr std::size_t kMaxCalls = 16;

  /// `source` must outlive the scanner.
  Scanner(Source& source, const env::Clock& clock, env::Loop& loop, std::function<env::Headroom()> headroom);

  /// Register it as call_of() the service.
  [[nodiscard]] service::OperatorCall call();

 private:
  struct Call {
    Scan scan;
    Instant deadline;
    service::OperatorCall::Done done;
  };

  [[nodiscard]] Result<Scan> admit(ByteView message, const service::OperatorCaller& caller);
  void serve(const Buffer& message, const service::OperatorCaller& caller, service::OperatorCall::Done done);
  void read_slice(std::uint64_t);
  void on_slice(std::uint64_t, Status status);

  std::deque<Call> calls_;  ///< the first is being served
  Source& source_;
  const env::Clock& clock_;
  const std::function<env::Headroom()> headroom_;
  std::optional<Instant> slice_began_;  ///< set while Source::read_slice() is on the stack
  env::Timer timer_;
};

}  // namespace quorate::usage
