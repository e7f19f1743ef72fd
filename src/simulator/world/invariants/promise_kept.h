#pragma once
// I-42 A promise is never broken. A replica that promised to accept nothing from lower terms keeps that promise in
// later incarnations too (Lamport 2001, 2.2, P1a; Ongaro and Ousterhout 2014, 5.1). For protocols that say which
// messages imply a promise (CoreFactory::promise_in).
//
// A promise binds the current incarnation as soon as the core emits it. It binds later incarnations once the message
// was sent. A replica is exempt if it reports that disk damage destroyed the record of its promises.

#include <algorithm>
#include <deque>
#include <map>
#include <string>
#include <utility>

#include "simulator/world/invariants/invariant.h"

namespace quorate::sim {

class PromiseKept : public Invariant {
 public:
  using PromiseIn = std::optional<consensus::ImpliedPromise> (*)(ByteView message);
  explicit PromiseKept(PromiseIn promise_in) : promise_in_(promise_in) {}
  [[nodiscard]] std::string_view id() const override { return "I-42"; }

  [[nodiscard]] std::string on_effect(const ReplicaId& replica, const consensus::Effect& effect,
                                      const consensus::Core& core) override {
    const auto* send = std::get_if<consensus::Send>(&effect);
    const std::optional<consensus::ImpliedPromise> promise =
        send == nullptr ? std::nullopt : promise_in_(send->message.view());
    if (!promise || promise->kind == consensus::ImpliedPromise::Kind::proposed) {
      return {};
    }
    Promises& promises = promises_[replica];
    if (core.status().loss.kind == consensus::Loss::Kind::promises) {
      promises.reported.clear();
    }
    const std::string cell(promise->cell);
    const Ballot ballot{promise->term, promise->incarnation};
    if (promise->kind == consensus::ImpliedPromise::Kind::promised) {
      promises.held.push_back({send->after, cell, ballot});
      release(promises);
      return {};
    }
    Ballot promised = promises.reported[cell];
    for (const Held& held : promises.held) {
      promised = held.cell == cell ? std::max(promised, held.ballot) : promised;
    }
    if (ballot >= promised) {
      return {};
    }
    return "node " + std::to_string(replica.node) + " of group " + std::to_string(replica.group.value()) +
           " accepts from term " + std::to_string(promise->term.value()) + " after it had promised " +
           std::to_string(promised.first.value());
  }

  void on_durable(const ReplicaId& replica, WriteSeq write_seq) override {
    Promises& promises = promises_[replica];
    promises.durable = write_seq;
    release(promises);
  }

  void on_ended(const EndedReplicas& ended) override {
    for (auto& [replica, promises] : promises_) {
      if (ended.contains(replica)) {
        promises.held.clear();
        promises.durable = WriteSeq();
      }
    }
  }

 private:
  using Ballot = std::pair<Term, Incarnation>;
  /// A promise whose message is held back until the write `after` is durable.
  struct Held {
    WriteSeq after;
    std::string cell;
    Ballot ballot;
  };
  struct Promises {
    std::map<std::string, Ballot> reported;  ///< for each cell, the highest promise that was sent
    WriteSeq durable;                        ///< the last durable write of this incarnation
    std::deque<Held> held;
  };
  static void release(Promises& promises) {
    while (!promises.held.empty() && promises.held.front().after <= promises.durable) {
      Ballot& reported = promises.reported[promises.held.front().cell];
      reported = std::max(reported, promises.held.front().ballot);
      promises.held.pop_front();
    }
  }

  PromiseIn promise_in_;
  std::map<ReplicaId, Promises> promises_;
};

}  // namespace quorate::sim
