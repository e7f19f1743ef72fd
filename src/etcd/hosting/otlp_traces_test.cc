// The header `traceparent`, as W3C Trace Context describes it. tests/system/test_traces.py receives the spans.

#include "etcd/hosting/otlp_traces.h"

#include <gtest/gtest.h>

namespace quorate::etcd {
namespace {

const std::string kTrace = "0af7651916cd43dd8448eb211c80319c";
const std::string kSpan = "b7ad6b7169203331";

TEST(TraceParentTest, IsRead) {
  const std::optional<TraceParent> parent = parse_trace_parent("00-" + kTrace + "-" + kSpan + "-01");
  ASSERT_TRUE(parent.has_value());
  EXPECT_EQ(parent->trace_id, "\x0a\xf7\x65\x19\x16\xcd\x43\xdd\x84\x48\xeb\x21\x1c\x80\x31\x9c");
  EXPECT_EQ(parent->span_id, "\xb7\xad\x6b\x71\x69\x20\x33\x31");
  EXPECT_TRUE(parent->is_sampled);
  EXPECT_TRUE(parse_trace_parent("cc-" + kTrace + "-" + kSpan + "-03-later")->is_sampled);
  EXPECT_FALSE(parse_trace_parent("00-" + kTrace + "-" + kSpan + "-00")->is_sampled);
  EXPECT_FALSE(parse_trace_parent("00-" + kTrace + "-" + kSpan + "-02")->is_sampled);
}

TEST(TraceParentTest, IsIgnoredIfItIsInvalid) {
  const std::string zeros(32, '0');
  for (const std::string& header :
       {std::string(), std::string("00"), "00-" + kTrace + "-" + kSpan, "ff-" + kTrace + "-" + kSpan + "-01",
        "0g-" + kTrace + "-" + kSpan + "-01", "00-" + zeros + "-" + kSpan + "-01",
        "00-" + kTrace + "-" + zeros.substr(16) + "-01", "00-" + kTrace + "-" + kSpan + "-0x",
        "00-" + kTrace + "-" + kSpan + "-01-later", "00-" + kTrace + "-" + kSpan + "-011",
        "00_" + kTrace + "-" + kSpan + "-01", "00-0AF7651916cd43dd8448eb211c80319c-" + kSpan + "-01"}) {
    EXPECT_FALSE(parse_trace_parent(header).has_value()) << header;
  }
}

}  // namespace
}  // namespace quorate::etcd
