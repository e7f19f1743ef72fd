#include "simulator/world/observed_core.h"

#include <utility>
#include <variant>
#include <vector>

namespace quorate::sim {
namespace {

using consensus::CellCore;
using consensus::Core;

/// Wraps a core and reports to the observer. `Kind` is the wrapped interface: Core or CellCore.
template <class Kind>
class ObservedCore : public Kind {
 public:
  ObservedCore(std::unique_ptr<Core> core, const ReplicaId& replica, CoreObserver& observer)
      : core_(std::move(core)), replica_(replica), observer_(observer) {}

  void step(Instant now, const consensus::Input& input) override {
    if (const auto* persisted = std::get_if<consensus::Persisted>(&input)) {
      observer_.on_core_durable(replica_, persisted->write_seq);
    } else if (const auto* receive = std::get_if<consensus::Receive>(&input)) {
      observer_.on_core_receive(replica_, *receive);
    }
    core_->step(now, input);
  }
  void take_effects(std::vector<consensus::Effect>& out) override {
    const std::size_t before = out.size();
    core_->take_effects(out);
    for (std::size_t i = before; i < out.size(); ++i) {
      observer_.on_core_effect(replica_, out[i], *core_);
    }
  }
  [[nodiscard]] consensus::CoreStatus status() const override { return core_->status(); }
  [[nodiscard]] std::vector<consensus::MemberProgress> progress() const override { return core_->progress(); }
  [[nodiscard]] std::vector<consensus::AcceptedRun> uncommitted_slots() const override {
    return core_->uncommitted_slots();
  }
  void hash_into(Hasher& hasher) const override { core_->hash_into(hasher); }

 protected:
  std::unique_ptr<Core> core_;
  ReplicaId replica_;
  CoreObserver& observer_;
};

class ObservedLog final : public ObservedCore<Core> {
 public:
  using ObservedCore::ObservedCore;
  [[nodiscard]] std::unique_ptr<Core> clone() const override {
    return std::make_unique<ObservedLog>(core_->clone(), replica_, observer_);
  }
};

class ObservedCells final : public ObservedCore<CellCore> {
 public:
  using ObservedCore::ObservedCore;
  [[nodiscard]] std::unique_ptr<Core> clone() const override {
    return std::make_unique<ObservedCells>(core_->clone(), replica_, observer_);
  }
  void propose(std::span<const consensus::CellProposal> batch) override { cells_of(*core_).propose(batch); }
  void read(const consensus::CellRead& read) override { cells_of(*core_).read(read); }
  void take_outcomes(std::vector<consensus::CellOutcome>& out) override {
    const std::size_t before = out.size();
    cells_of(*core_).take_outcomes(out);
    for (std::size_t i = before; i < out.size(); ++i) {
      if (const auto* chosen = std::get_if<consensus::Chosen>(&out[i])) {
        observer_.on_core_chosen(replica_, *chosen, *core_);
      }
    }
  }
};

template <class Observed, class Make>
auto watch(const Make& make, CoreObserver& observer) {
  return [make, &observer](const consensus::CoreConfig& config, consensus::PersistedState state) {
    const ReplicaId replica{config.self.value(), config.group};
    observer.on_core_start(replica, config, state);
    return std::make_unique<Observed>(make(config, std::move(state)), replica, observer);
  };
}

}  // namespace

consensus::CoreFactory with_observer(const consensus::CoreFactory& factory, CoreObserver& observer) {
  consensus::CoreFactory result = factory;
  if (factory.keeps_log()) {
    result.make = watch<ObservedLog>(factory.make, observer);
  } else {
    result.make_cells = watch<ObservedCells>(factory.make_cells, observer);
  }
  return result;
}

}  // namespace quorate::sim
