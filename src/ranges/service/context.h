#pragma once
// The objects that the parts of a node's key space share. Owned by the key space, on the loop.

#include <cstdint>
#include <utility>

#include "node/node.h"
#include "ranges/service/key_space.h"

namespace quorate::ranges {

struct Context {
  Context(node::Node& the_node, KeySpaceOptions the_options)
      : node(the_node),
        options(std::move(the_options)),
        self(the_node.identity().self),
        incarnation(the_node.options().host.mesh.instance.incarnation),
        election_timeout(the_node.options().core.election_timeout),
        request_timeout(the_node.options().service.request_timeout),
        clock(the_node.environment().clock),
        loop(the_node.environment().loop) {}

  [[nodiscard]] Instant now() const { return clock.now(); }
  /// Also the id of a proposal or read. No number is used twice in an incarnation, also if a replica returns.
  [[nodiscard]] Ticket new_ticket() { return ++last_ticket; }
  void trace(std::string_view name, RangeId range, std::uint64_t more = 0) const {
    node.environment().traces.trace({name, range.value(), more});
  }

  node::Node& node;
  const KeySpaceOptions options;
  const NodeId self;
  const Incarnation incarnation;
  const Duration election_timeout;
  const Duration request_timeout;
  const env::Clock& clock;
  env::Loop& loop;
  Extension* extension = nullptr;  ///< may be null
  KeySpaceCounts counts;
  std::uint64_t changes = 0;  ///< see KeySpace::changes()
  Ticket last_ticket = 0;
  bool is_stopping = false;  ///< the node gives its leaderships away
  bool is_closed = false;    ///< no timer fires any more
};

/// A timer that fires at the earliest of the times that were asked for.
class Timer {
 public:
  Timer(Context& context, Callback<> fired) : context_(context), fired_(fired) {}
  ~Timer() { context_.loop.cancel(id_); }
  Timer(const Timer&) = delete;
  Timer& operator=(const Timer&) = delete;

  void fire_after(Duration pause) { fire_at(context_.now() + pause); }
  void fire_at(Instant time) {
    if (id_ == 0 || time < due_) {
      context_.loop.cancel(id_);
      due_ = time;
      id_ = context_.loop.arm(time, Callback<>::to<&Timer::on_fired>(this));
    }
  }

 private:
  void on_fired(std::uint64_t) {
    id_ = 0;
    if (!context_.is_closed) {
      fired_();
    }
  }

  Context& context_;
  const Callback<> fired_;
  env::TimerId id_ = 0;
  Instant due_;
};

}  // namespace quorate::ranges
