#include "register/store/register.h"

#include <vector>

#include <gtest/gtest.h>

namespace quorate::write_once {
namespace {

struct RecordingObserver : RegisterObserver {
  void on_decided(const Buffer& key, const Buffer& value) override {
    reported.emplace_back(std::string(key.view()) + "=" + std::string(value.view()));
  }
  std::vector<std::string> reported;
};

Buffer bytes(std::string_view text) { return Buffer::copy_of(text); }

TEST(register_of_keys, stores_decisions_and_reports_them) {
  RecordingObserver reported;
  Register keys(reported);
  keys.decide(bytes("k"), bytes("v"));
  keys.decide(bytes("empty"), Buffer());
  keys.decide(bytes("k"), bytes("v"));
  EXPECT_EQ(keys.find("k"), bytes("v"));
  EXPECT_EQ(keys.find("empty"), Buffer()) << "a value may be empty";
  EXPECT_EQ(keys.find("other"), std::nullopt);
  EXPECT_EQ(keys.size(), 2U);
  EXPECT_EQ(reported.reported, (std::vector<std::string>{"k=v", "empty=", "k=v"}))
      << "a late proposer wants to hear it, too";
}

TEST(register_of_keys, never_accepts_another_value) {
  RecordingObserver reported;
  Register keys(reported);
  keys.decide(bytes("k"), bytes("v"));
  EXPECT_DEATH(keys.decide(bytes("k"), bytes("w")), "decided once");
}

}  // namespace
}  // namespace quorate::write_once
