#include "server/ui/api_dispatcher.h"

#include <latch>
#include <memory>

#include <gtest/gtest.h>

namespace quorate::ui {
namespace {

TEST(ApiDispatcher, equal_ones_share_a_response_which_is_then_forgotten) {
  const std::unique_ptr<posix::EventLoop> loop = std::move(*posix::EventLoop::make());
  int requested = 0;
  int completed = 0;
  ApiDispatcher dispatcher(
      [&requested](const ApiRequest& api_request) {
        ++requested;
        return ApiResponse{.json = api_request.name};
      },
      *loop);
  const ApiDispatcher::Done done = [&completed](const ApiResponse& response) {
    EXPECT_EQ(response.json, "cluster");
    ++completed;
  };
  dispatcher.dispatch({.name = "cluster"}, done);
  dispatcher.dispatch({.name = "cluster"}, done);
  EXPECT_EQ(dispatcher.size(), 1U);
  // No further requests arrive. The loop stops once the cache is empty.
  struct Watch {
    posix::EventLoop& loop;
    const ApiDispatcher& dispatcher;
    void poll(std::uint64_t) {
      if (dispatcher.size() == 0) {
        loop.stop();
      } else {
        (void)loop.arm(loop.now() + std::chrono::milliseconds(10), Callback<>::to<&Watch::poll>(this));
      }
    }
  } watch{*loop, dispatcher};
  watch.poll(0);
  loop->run();
  EXPECT_EQ(requested, 1);
  EXPECT_EQ(completed, 2);
}

TEST(ApiDispatcher, one_after_a_change_does_not_wait_for_an_earlier_response) {
  const std::unique_ptr<posix::EventLoop> loop = std::move(*posix::EventLoop::make());
  std::latch may_list(1);
  ApiDispatcher dispatcher(
      [&may_list](const ApiRequest& api_request) {
        if (!api_request.is_change) {
          may_list.wait();
        }
        return ApiResponse();
      },
      *loop);
  dispatcher.dispatch({.name = "keys"}, [](const ApiResponse&) {});
  dispatcher.dispatch({.name = "put", .is_change = true}, [&loop](const ApiResponse&) { loop->stop(); });
  loop->run();
  dispatcher.dispatch({.name = "keys"}, [](const ApiResponse&) {});
  EXPECT_EQ(dispatcher.size(), 2U);
  may_list.count_down();
}

}  // namespace
}  // namespace quorate::ui
