#pragma once
// Tikv.UnsafeDestroyRange: erases all versions and locks of an interval, one range at a time.
//
// The call names no range, and a client sends it to each node. Each node erases the whole interval through the ranges'
// leaders, because leaders may change meanwhile. The caller promises not to use these keys during the call.
// Owned by the Api, on the loop.

#include <cstddef>
#include <cstdint>
#include <list>
#include <string>
#include <string_view>

#include "env/timer.h"
#include "net/rpc/server.h"
#include "ranges/tikv/api_context.h"
#include "ranges/tikv/task_grant.h"

namespace quorate::ranges::tikv {

class DestroyRangeHandler {
 public:
  explicit DestroyRangeHandler(Context& context) : context_(context) {}
  ~DestroyRangeHandler();
  DestroyRangeHandler(const DestroyRangeHandler&) = delete;
  DestroyRangeHandler& operator=(const DestroyRangeHandler&) = delete;

  /// Serves the call, and completes it either immediately or asynchronously.
  void serve(rpc::Call& call, ByteView message);

 private:
  struct Walk final : rpc::CallOwner {
    explicit Walk(DestroyRangeHandler& all)
        : handler(&all), timer(all.context_.loop, Callback<>::to<&Walk::step>(this)) {}
    void begin(std::uint64_t);
    void step(std::uint64_t);
    void on_reply(std::uint64_t, const Reply& reply);
    void on_call_gone(rpc::Call& call) override;
    void try_again();
    // finish() and forget() destroy this object.
    void finish(std::string_view error);
    void forget();

    DestroyRangeHandler* const handler;
    std::list<Walk>::iterator self;
    rpc::Call* call = nullptr;
    std::string from;  ///< start of the remaining interval, as a plain key
    std::string to;
    std::string step_to;  ///< end key of the EraseRange in progress
    Instant until;        ///< deadline for the current range
    env::Timer timer;
    TaskGrant grant;
    Ticket ticket = 0;
  };

  Context& context_;
  std::list<Walk> walks_;
};

}  // namespace quorate::ranges::tikv
