#include "codec/prometheus_text.h"

#include <array>
#include <limits>

#include <gtest/gtest.h>

namespace quorate::codec {
namespace {

TEST(PrometheusText, TheSamplesOfAMetricAreAdjacent) {
  PrometheusText out;
  EXPECT_EQ(out.text(), "");
  out.gauge("up", "Is up.", 1, {{"to", "a"}, {"kind", "peer"}});
  out.counter("sent_total", "", 7);
  out.gauge("up", "Is up.", 0, {{"to", "b"}, {"kind", ""}});
  EXPECT_EQ(out.text(), R"(# HELP up Is up.
# TYPE up gauge
up{to="a",kind="peer"} 1
up{to="b",kind=""} 0
# TYPE sent_total counter
sent_total 7
)");
}

TEST(PrometheusText, LabelValuesAndHelpAreEscaped) {
  PrometheusText out;
  out.gauge("m", "a\\b \"c\"\nd", 1, {{"key", "a\\b \"c\"\né"}});
  EXPECT_EQ(out.text(), R"(# HELP m a\\b "c"\nd
# TYPE m gauge
m{key="a\\b \"c\"\né"} 1
)");
}

TEST(PrometheusText, NumbersHaveSixteenDigits) {
  using Limits = std::numeric_limits<double>;
  const std::pair<double, std::string> rows[] = {
      {0, "0"},
      {-3, "-3"},
      {0.1 + 0.2, "0.3"},
      {0.000125, "0.000125"},
      {0.0000625, "6.25e-05"},
      {1e6, "1000000"},
      {9007199254740992.0, "9007199254740992"},
      {18446744073709551615.0, "1.844674407370955e+19"},
      {Limits::lowest(), "-1.797693134862316e+308"},
      {Limits::infinity(), "+Inf"},
      {-Limits::infinity(), "-Inf"},
      {Limits::quiet_NaN(), "Nan"},
  };
  for (const auto& [value, text] : rows) {
    PrometheusText out;
    out.gauge("m", "", value);
    EXPECT_EQ(out.text(), "# TYPE m gauge\nm " + text + "\n");
  }
}

TEST(PrometheusText, BucketsAreCumulativeAndEndWithInfinity) {
  static constexpr std::array<std::int64_t, 2> kBounds{500, 2000};
  Histogram values(kBounds);
  values.add(500, 2);
  values.add(750);
  values.add(9000);
  PrometheusText out;
  out.histogram("time", "", values, 1000, {{"op", "put"}});
  out.histogram_of_totals("time", "", 3, 0.5);
  EXPECT_EQ(out.text(), R"(# TYPE time histogram
time_count{op="put"} 4
time_sum{op="put"} 10.75
time_bucket{op="put",le="0.5"} 2
time_bucket{op="put",le="2"} 3
time_bucket{op="put",le="+Inf"} 4
time_count 3
time_sum 0.5
time_bucket{le="+Inf"} 3
)");
}

TEST(PrometheusText, ASummaryHasItsQuantiles) {
  PrometheusText out;
  out.summary("time", "", 2, 7, {{0.5, 3}, {0.99, 4}});
  EXPECT_EQ(out.text(), R"(# TYPE time summary
time_count 2
time_sum 7
time{quantile="0.5"} 3
time{quantile="0.99"} 4
)");
}

}  // namespace
}  // namespace quorate::codec
