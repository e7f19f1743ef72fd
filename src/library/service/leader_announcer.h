#pragma once
// Decides which leader the user is told about (v1::Options::on_leader).
//
// Invariant: this member is announced only while its state machine runs, and has applied all commands that were
// committed before its election. A linearizable read shows that, with every protocol.
// Owned by the group's service, on the loop.

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "env/timer.h"
#include "library/service/apply_queue.h"
#include "service/engine/request_engine.h"

namespace quorate::library {

class LeaderAnnouncer {
 public:
  /// `on_announced` is called when leader() has become this member.
  LeaderAnnouncer(service::EngineContext& context, service::RequestEngine& engine, ApplyQueue& apply_queue,
                  std::function<void()> on_announced)
      : context_(context), engine_(engine), apply_queue_(apply_queue), on_announced_(std::move(on_announced)) {}

  /// Call when the leader or the state machine's status may have changed.
  void on_changed();
  [[nodiscard]] NodeId leader() const;

 private:
  void begin_read(std::uint64_t);
  void on_read(std::uint64_t term, const service::Response& response);

  service::EngineContext& context_;
  service::RequestEngine& engine_;
  ApplyQueue& apply_queue_;
  const std::function<void()> on_announced_;
  std::optional<Term> led_term_;  ///< set while this member leads with a running state machine
  bool is_announced_ = false;
  env::Timer timer_{context_.loop, Callback<>::to<&LeaderAnnouncer::begin_read>(this)};
};

}  // namespace quorate::library
