// Tests the advice of `quorate doctor` by following it, after each pair of faults.
// docs/internals/testing.md#following-the-advice has the rules.

#include <functional>
#include <string>

#include <gtest/gtest.h>

#include "consensus/protocols/protocols.h"
#include "tests/model/advice/operator_for_test.h"

namespace quorate::advice {
namespace {

/// The machine that a fault hits.
struct Target {
  Site& site;
  Machine& machine;
  sim::Random& random;
  std::function<void()> restore_old_copy;

  /// A process that was running starts again afterwards.
  void while_stopped(const std::function<void()>& change_disk) const {
    const bool was_running = machine.is_running();
    machine.stop();
    change_disk();
    if (was_running) {
      machine.try_start();
    }
  }
};

struct Fault {
  std::string_view name;
  bool destroys_data;
  void (*inject)(const Target&);
};

constexpr Fault kFaults[] = {
    {"crash", false, [](const Target& at) { at.machine.stop(); }},
    {"power_failure", false,
     [](const Target& at) {
       at.machine.is_off = true;
       at.machine.stop();
     }},
    {"frozen_process", false, [](const Target& at) { at.machine.freeze(); }},
    {"partition", false, [](const Target& at) { at.site.cut_off(at.machine, /*from_doctor_too=*/false); }},
    {"dead_network", false, [](const Target& at) { at.site.cut_off(at.machine, /*from_doctor_too=*/true); }},
    // With the smaller amount, the member also drops log entries.
    {"full_disk", false,
     [](const Target& at) { at.machine.set_free_bytes((at.random.chance(1, 2) ? 100U : 1000U) << 20); }},
    {"unmounted_disk", false, [](const Target& at) { at.while_stopped([&] { at.machine.unmount_disk(); }); }},
    {"lost_disk", true, [](const Target& at) { at.while_stopped([&] { at.machine.lose_disk(); }); }},
    {"old_copy", true, [](const Target& at) { at.while_stopped(at.restore_old_copy); }},
    {"damaged_log", true,
     [](const Target& at) {
       at.while_stopped([&] { at.machine.disk().corrupt(sim::Disk::Corruption::flipped_bit, at.random.next()); });
     }},
    {"lost_machine", true,
     [](const Target& at) {
       at.machine.stop();
       at.site.cluster.lose(at.machine);
     }},
};

const Fault& fault_named(std::string_view name) { return *std::ranges::find(kFaults, name, &Fault::name); }

struct Case {
  const Fault& first;
  const Fault& second;
  std::uint32_t size = 3;
  bool is_same_member = false;
  std::uint64_t seed = 1;  ///< chooses the protocol, the members, and the time between the faults
};

/// Changes the problems before the operator reads them.
using Tamper = std::function<void(std::vector<doctor::Problem>&)>;

class Trial {
 public:
  explicit Trial(const Case& given)
      : case_(given),
        random_(sim::Random(given.seed)
                    .split(given.first.name)
                    .split(given.second.name)
                    .split(std::to_string(given.size) + (given.is_same_member ? "same" : ""))),
        protocol_(*protocols::ordered()[random_.between(0, protocols::ordered().size() - 1)]),
        site_(protocol_.cores, given.size, random_.next()) {}

  /// Returns what has gone wrong, followed by the transcript; empty if nothing has.
  std::string run(const Tamper& tamper = [](auto&) {}) {
    site_.note("seed " + std::to_string(case_.seed) + ", " + std::to_string(case_.size) + " members, " +
               std::string(protocol_.name()));
    inject_faults();
    const Status healed = follow_doctor(tamper).and_then([this] { return check_data(); });
    const std::string wrong = !site_.violation().empty() || healed ? site_.violation() : healed.error().text;
    return wrong.empty() ? "" : wrong + "\n" + site_.transcript + "at the end:" + site_.cluster.describe() + "\n";
  }

 private:
  static constexpr int kMaxRounds = 12;
  /// Between two runs of `doctor`.
  static constexpr int kElectionTimeoutsToSettle = 12;

  void inject_faults() {
    const std::size_t one = random_.between(0, case_.size - 1);
    const std::size_t other = case_.is_same_member ? one : (one + random_.between(1, case_.size - 1)) % case_.size;
    site_.write_through_each_member();
    const Target first{site_, *site_.members[one], random_, site_.members[one]->snapshot_disk()};
    const Target second{site_, *site_.members[other], random_, site_.members[other]->snapshot_disk()};
    site_.write_through_each_member();
    site_.wait(3);  // the peers learn what the copies lack
    inject(case_.first, first);
    if (random_.chance(2, 3)) {
      site_.wait(5);
      site_.note("the client writes");
      site_.write_through_each_member();
      site_.wait(3);
    }
    inject(case_.second, second);
    site_.wait(5);
    site_.write_through_each_member();
  }

  void inject(const Fault& fault, const Target& target) {
    site_.note(std::string(fault.name) + " on " + target.machine.name());
    fault.inject(target);
  }

  Status follow_doctor(const Tamper& tamper) {
    for (int round = 0; round < kMaxRounds; ++round) {
      site_.wait(kElectionTimeoutsToSettle);
      doctor::Diagnosis diagnosis = site_.run_doctor();
      if (diagnosis.is_healthy()) {
        return {};
      }
      tamper(diagnosis.problems);
      site_.note("doctor: " + diagnosis.tolerance_text());
      for (const doctor::Problem& problem : diagnosis.problems) {
        site_.note("  * " + problem.cause.headline);
        for (const health::Finding& consequence : problem.consequences) {
          site_.note("    consequence: " + consequence.headline);
        }
        site_.note("    impact: " + problem.cause.impact + "\n    action: " + problem.cause.advice);
      }
      QUORATE_TRY(check_last_line(diagnosis));
      QUORATE_TRY(operator_.follow(diagnosis.problems));
    }
    return fail(ErrorCode::invalid, "the advice does not heal the cluster");
  }

  Status check_last_line(const doctor::Diagnosis& diagnosis) {
    if (!diagnosis.tolerated_failures || !diagnosis.partial_outage.empty()) {
      return {};
    }
    const std::size_t spare = *diagnosis.tolerated_failures;
    const std::size_t serving = site_.write_through_each_member();
    if (serving < (spare == 0 ? 1 : case_.size / 2 + 1 + spare)) {
      return fail(ErrorCode::invalid,
                  std::to_string(serving) + " members accept writes, but doctor says: " + diagnosis.tolerance_text());
    }
    return {};
  }

  Status check_data() {
    const bool has_lost_two_copies = case_.first.destroys_data && case_.second.destroys_data && !case_.is_same_member;
    const std::optional<std::int64_t> promised = operator_.promised_revision;
    if (promised && !has_lost_two_copies) {
      return fail(ErrorCode::invalid, "the advice gives up writes, although only one copy of the data was harmed");
    }
    for (const Machine* member : site_.members) {
      const std::optional<Site::Writes> missing =
          site_.write(*member) ? site_.writes_missing_at(*member) : std::nullopt;
      if (!missing) {
        return fail(ErrorCode::invalid, "doctor finds no problem, but " + member->name() + " does not serve");
      }
      for (const auto& [key, revision] : *missing) {
        if (!promised || revision <= *promised) {
          return fail(ErrorCode::invalid, "revision " + std::to_string(revision) + " is lost without a warning");
        }
      }
    }
    if (site_.run_doctor().tolerated_failures != case_.size / 2) {
      return fail(ErrorCode::invalid, "the cluster tolerates fewer failures than before");
    }
    return {};
  }

  const Case case_;
  sim::Random random_;
  const consensus::Protocol& protocol_;
  Site site_;
  Operator operator_{site_};
};

/// 1, or GoogleTest's seed with --gtest_shuffle.
std::uint64_t seed_of_run() {
  return GTEST_FLAG_GET(shuffle) ? static_cast<std::uint64_t>(testing::UnitTest::GetInstance()->random_seed()) : 1;
}

class AdviceTest : public testing::TestWithParam<std::tuple<std::size_t, std::size_t>> {};

TEST_P(AdviceTest, heals_the_cluster_or_announces_the_loss) {
  const Fault& first = kFaults[std::get<0>(GetParam())];
  const Fault& second = kFaults[std::get<1>(GetParam())];
  for (const Case& one : {Case{first, second, 3, false, seed_of_run()}, Case{first, second, 3, true, seed_of_run()},
                          Case{first, second, 5, false, seed_of_run()}}) {
    if (const std::string wrong = Trial(one).run(); !wrong.empty()) {
      ADD_FAILURE() << wrong;
    }
  }
}

std::string name_of_pair(const testing::TestParamInfo<AdviceTest::ParamType>& info) {
  return std::string(kFaults[std::get<0>(info.param)].name) + "_then_" +
         std::string(kFaults[std::get<1>(info.param)].name);
}
INSTANTIATE_TEST_SUITE_P(Pairs, AdviceTest,
                         testing::Combine(testing::Range<std::size_t>(0, std::size(kFaults)),
                                          testing::Range<std::size_t>(0, std::size(kFaults))),
                         name_of_pair);

TEST(WrongAdviceTest, two_actions_in_the_wrong_order_fail) {
  const Case two_faults{fault_named("lost_disk"), fault_named("frozen_process")};
  EXPECT_EQ(Trial(two_faults).run(), "");
  const std::string wrong = Trial(two_faults).run([](auto& problems) { std::ranges::reverse(problems); });
  EXPECT_TRUE(wrong.starts_with("the operator cannot remove")) << wrong;
}

}  // namespace
}  // namespace quorate::advice
