#include "server/ui/questions.h"

#include <latch>
#include <memory>

#include <gtest/gtest.h>

namespace quorate::ui {
namespace {

TEST(Questions, equal_ones_share_an_answer_which_is_then_forgotten) {
  const std::unique_ptr<env_posix::EventLoop> loop = std::move(*env_posix::EventLoop::make());
  int asked = 0;
  int answered = 0;
  Questions questions(
      [&asked](const Question& question) {
        ++asked;
        return Answer{.json = question.name};
      },
      *loop);
  const Questions::Done done = [&answered](const Answer& answer) {
    EXPECT_EQ(answer.json, "cluster");
    ++answered;
  };
  questions.ask({.name = "cluster"}, done);
  questions.ask({.name = "cluster"}, done);
  EXPECT_EQ(questions.size(), 1U);
  // Nobody asks again. The loop ends when nothing is remembered.
  struct Watch {
    env_posix::EventLoop& loop;
    const Questions& questions;
    void look(std::uint64_t) {
      if (questions.size() == 0) {
        loop.stop();
      } else {
        (void)loop.arm(loop.now() + std::chrono::milliseconds(10), Callback<>::to<&Watch::look>(this));
      }
    }
  } watch{*loop, questions};
  watch.look(0);
  loop->run();
  EXPECT_EQ(asked, 1);
  EXPECT_EQ(answered, 2);
}

TEST(Questions, one_after_a_change_does_not_wait_for_an_earlier_answer) {
  const std::unique_ptr<env_posix::EventLoop> loop = std::move(*env_posix::EventLoop::make());
  std::latch may_list(1);
  Questions questions(
      [&may_list](const Question& question) {
        if (!question.is_change) {
          may_list.wait();
        }
        return Answer();
      },
      *loop);
  questions.ask({.name = "keys"}, [](const Answer&) {});
  questions.ask({.name = "put", .is_change = true}, [&loop](const Answer&) { loop->stop(); });
  loop->run();
  questions.ask({.name = "keys"}, [](const Answer&) {});
  EXPECT_EQ(questions.size(), 2U);
  may_list.count_down();
}

}  // namespace
}  // namespace quorate::ui
