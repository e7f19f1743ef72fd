#include "testing/runs/ensemble/copied_disks.h"

#include <algorithm>

namespace quorate::sim {
namespace {

constexpr int kElectionTimeoutsToSettle = 60;

void check_originals(Ensemble& ensemble) {
  if (!wait_until_linked(ensemble)) {
    ensemble.fail("I-24: a copy of a disk has expelled a member" + ensemble.describe());
  }
}

bool is_accepted_by_an_original(const Ensemble& ensemble, const SimHost& copy) {
  return !ensemble.hosts([&copy](const SimHost& original) { return original.is_linked_to(copy); }).empty();
}

}  // namespace

bool wait_until_linked(Ensemble& ensemble) {
  const std::vector<SimHost*> all = ensemble.hosts([](const SimHost&) { return true; });
  const auto has_all_links = [&](const SimHost* one) {
    return one->is_member() && !ensemble.is_paused(one->index()) &&
           std::ranges::all_of(all, [one](const SimHost* other) { return other == one || one->is_linked_to(*other); });
  };
  for (int i = 0; i < kElectionTimeoutsToSettle && !std::ranges::all_of(all, has_all_links); ++i) {
    ensemble.run_for(ensemble.election_timeout());
  }
  return std::ranges::all_of(all, has_all_links);
}

void start_clone(Ensemble& ensemble, SimHost& original) {
  ensemble.log_event("the operator starts a clone of " + original.name());
  ++ensemble.result().trace_points["sim.clone_started"];
  ensemble.test_servers = ensemble.servers;
  ensemble.test_error.clear();
  SimHost& clone = ensemble.copy_of(original);
  clone.start();
  if (!ensemble.run_until(5 * ensemble.election_timeout(), [&] { return !ensemble.test_error.empty(); })) {
    ensemble.fail(is_accepted_by_an_original(ensemble, clone)
                      ? "I-24: a copy of a disk has expelled the running " + original.name()
                      : "I-24: a refused copy of " + original.name() + " does not stop");
    return;
  }
  clone.crash();
  // Wait before crashing the original. Other servers may have postponed the clone's handshake, and may still be
  // checking whether the original is alive.
  ensemble.run_for(ensemble.election_timeout());
  original.crash();
  clone.start();
  ensemble.run_for(2 * ensemble.election_timeout());
  clone.crash();
  original.start();
  check_originals(ensemble);
}

void start_test_system(Ensemble& ensemble, const std::vector<SimHost*>& originals) {
  ensemble.log_event("the operator makes a test system of " + std::to_string(originals.size()) + " disks");
  ++ensemble.result().trace_points["sim.test_system_started"];
  ensemble.test_servers.clear();
  ensemble.test_error.clear();
  std::vector<SimHost*> copies;
  for (const SimHost* original : originals) {
    copies.push_back(&ensemble.copy_of(*original));
    ensemble.test_servers.push_back({original->name(), copies.back()->urls()});
  }
  originals.front()->crash();
  std::ranges::for_each(copies, &SimHost::start);
  const auto serves = [](const SimHost* copy) { return copy->is_member() && copy->tree().stats().is_serving; };
  for (int i = 0; i < kElectionTimeoutsToSettle && (i < 2 || !std::ranges::all_of(copies, serves)); ++i) {
    ensemble.run_for(ensemble.election_timeout());
    for (const SimHost* copy : copies) {
      if (is_accepted_by_an_original(ensemble, *copy)) {
        ensemble.fail("I-24: the copy of " + copy->name() + " has a file of its own, and has joined the originals");
        return;
      }
    }
  }
  if (!std::ranges::all_of(copies, serves)) {
    ensemble.fail("V-11: copies with a file of their own do not serve: " + copies.front()->describe() + " " +
                  ensemble.test_error);
  }
  std::ranges::for_each(copies, &SimHost::crash);
  originals.front()->start();
  check_originals(ensemble);
}

}  // namespace quorate::sim
