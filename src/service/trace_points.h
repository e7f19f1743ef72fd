#pragma once
// Trace points of the request engine and the key-value service: each important decision has a name, is traced when it
// is taken, and is counted by the simulator.

#include <string_view>

#include "consensus/contract/trace_names.h"

namespace quorate::service {

inline constexpr std::string_view kTracePrefix = "service.";

/// The comments say what the numbers a and b of the event mean.
QUORATE_TRACE_POINTS(
    TracePoint,
    write_waits,              ///< for a leader, a link or room; a: the leader, if known
    write_forwarded,          ///< to leader a
    write_dropped,            ///< without effect; a: the request id
    write_never_appended,     ///< request a reached its deadline and will never be appended
    write_timed_out,          ///< request a reached its deadline, and may still happen
    forward_refused,          ///< the leader refused; a: the request, b: the reason
    forwarded_write_void,     ///< request a: a later term than b began before it was appended
    foreign_write_proposed,   ///< a: the forwarding node; b: its request number
    foreign_write_dropped,    ///< a: the request id
    write_refused_to_origin,  ///< to node a, for reason b
    round_began,              ///< a: number of reads in the round
    round_dropped,            ///< a: number of reads in the round
    round_not_answered,       ///< a: number of reads in the round
    read_timed_out,           ///< request a
    batch_sent,               ///< a: number of items, b: size in bytes
    batch_not_sent,           ///< a: number of items that the link did not take
    greeted,                  ///< node a, whose incarnation is not known
    greeting_received,        ///< from node a
    message_repeated,         ///< from node a, number b: ignored
    expiry_begins,            ///< this node leads now; a: number of leases or sessions
    expired,                  ///< a: the id of a lease or session
    expiry_check_late,        ///< the process was suspended; a: delay in nanoseconds
    question_forwarded,       ///< a renewal or a question about an expiry, to leader a
    watcher_sink_full,        ///< watcher a
    watcher_caught_up,        ///< watcher a
    watcher_compacted,        ///< watcher a ends, because its next revision was compacted
    slice_shared,             ///< watcher a shares the slice of another watcher
    cluster_version_changed,  ///< to version a

    // The following trace points are rare. They need values out of memory, a core that drops proposals that may still
    // have effect, a full node or queue, a misbehaving client, or a message of another incarnation.
    read_fetches,                      ///< request a waits for records
    watcher_fetches,                   ///< watcher a waits for records
    write_unknown,                     ///< dropped, but may have effect; a: the request id
    unknown_executed,                  ///< request a had effect after all
    renewal_waits,                     ///< a: the id that is being ended, because it has expired
    expiry_failed,                     ///< a: the id that could not be ended; it will be tried again
    question_after_term,               ///< request a: this node does not lead any more, or leads in a later term
    message_to_earlier_incarnation,    ///< from node a
    message_from_earlier_incarnation,  ///< a: the sender
    message_malformed,                 ///< from node a
    item_unknown,                      ///< from node a, of kind b: a later version sent it
    critical_field_unknown,            ///< a: the sender, which runs a later version, b: field number
    write_refused,                     ///< before anything was done; a: the Outcome
    no_space_raised,                   ///< a: bytes in the store
    pushed_back,                       ///< the replica has no room
    abandoned,                         ///< a: the Stage
    watchers_resynced,                 ///< a snapshot replaced the state; a: number of watchers
    member_change_forwarded,           ///< to leader a
    member_change_seen,        ///< leader a was deposed and did not answer, but the requested change is committed
    member_change_proposed,    ///< a: the request
    member_change_refused,     ///< a: the Outcome
    refused_before_caught_up,  ///< a: the RequestKind
    writes_batched             ///< several writes of a ZooKeeper client share a command; a: its size in bytes
)

}  // namespace quorate::service
