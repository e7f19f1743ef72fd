#include "consensus/multipaxos/describe.h"

#include "base/match.h"
#include "consensus/contract/take_number.h"
#include "consensus/multipaxos/acceptor_state.h"
#include "consensus/multipaxos/ballot.h"
#include "consensus/multipaxos/wire.h"

namespace quorate::multipaxos {

namespace {

std::string number(std::uint64_t value) { return std::to_string(value); }

std::string words(Term ballot) {
  const Ballot parts = Ballot::of(ballot);
  if (ballot.is_none()) {
    return "none";
  }
  return number(parts.round) + (parts.member == 0 ? ".nobody" : ".n" + number(parts.member));
}

std::string slots(LogIndex first, LogIndex last) {
  return number(first.value()) + (first == last ? "" : ".." + number(last.value()));
}

std::string probe_words(std::uint64_t probe) { return probe == 0 ? "" : " (probe " + number(probe) + ")"; }

std::string purpose_of(const Heartbeat& heartbeat) {
  if (heartbeat.is_probe != 0) {
    return " as a probe";
  }
  return heartbeat.regular ? "" : " for reads";
}

}  // namespace

std::string describe_message(ByteView message) {
  const std::optional<Message> decoded = decode(message);
  if (!decoded) {
    return "(no message)";
  }
  const std::string ballot = words(std::visit([](const auto& one) { return one.ballot; }, *decoded));
  const auto conditional = [](bool yes) { return std::string(yes ? " if all others do" : ""); };
  return std::visit(
      Match{[&](const PreVoteRequest&) { return "would you promise " + ballot + "?"; },
            [&](const PreVoteResponse& m) {
              return std::string(m.granted ? "would promise " : "would not promise ") + words(m.requested) +
                     conditional(m.conditional) + ", has promised " + ballot;
            },
            [&](const Prepare& m) {
              return "prepare " + ballot + " from slot " + number(m.first.value()) +
                     (m.by_transfer ? ", by transfer" : "") + probe_words(m.probe);
            },
            [&](const Promise& m) {
              return "promise " + ballot + conditional(m.conditional) + ", decided " + number(m.decided.value()) +
                     ", last " + number(m.last.value());
            },
            [&](const PromisedRun& m) {
              return "promise " + ballot + ", behind " + number(m.after.value()) + " accepted in " + words(m.accepted);
            },
            [&](const Refused& m) { return "refused " + words(m.requested) + ", has promised " + ballot; },
            [&](const Accept& m) { return "accept in " + ballot + ", decided " + number(m.decided.value()); },
            [&](const Accepted& m) { return "accepted " + slots(m.first, m.last) + " in " + ballot; },
            [&](const Decide& m) { return "decided " + number(m.decided.value()) + " in " + ballot; },
            [&](const LearnRequest& m) {
              return "what was decided at " + slots(m.first, m.last) + "?" +
                     (m.term.is_none() ? "" : " has " + words(m.term)) + probe_words(m.probe);
            },
            [&](const Learned& m) { return "decided at " + slots(m.first, m.last); },
            [&](const Confirmed& m) { return "decided at " + slots(m.first, m.last) + " is " + words(m.term); },
            [&](const Heartbeat& m) {
              return "heartbeat in " + ballot + ", round " + number(m.round) + purpose_of(m) + ", decided " +
                     number(m.decided.value()) + ", minimum match " + number(m.min_match.value());
            },
            [&](const HeartbeatResponse& m) {
              return "heartbeat answered in " + ballot + ", round " + number(m.round) + ", decided " +
                     number(m.decided.value()) + ", durable " + number(m.durable_decided.value());
            },
            [&](const DecideAck& m) { return "decide ack " + number(m.durable_decided.value()); },
            [&](const ReadRequest& m) { return "read " + number(m.number) + "?"; },
            [&](const ReadResponse& m) {
              return "read " + number(m.number) + (m.served ? " at " + number(m.index.value()) : " refused");
            },
            [&](const ProbeResponse& m) { return "probe " + number(m.probe) + " answered"; },
            [&](const CampaignNow&) { return "campaign now, after " + ballot; }},
      *decoded);
}

std::string describe_state(ByteView blob) {
  const AcceptorState state = decode_acceptor_state(blob).value_or(AcceptorState{});
  if (state.promised.is_none()) {
    return "promised nothing";
  }
  std::string text = "promised " + words(state.promised);
  for (const TermRuns::Run& vote : state.votes) {
    text += ", " + slots(vote.first, vote.last) + " accepted in " + words(vote.term);
  }
  return text;
}

std::optional<Buffer> parse_state(std::string_view words) {
  if (words == "promised nothing") {
    return encode(AcceptorState{});
  }
  const std::optional<std::uint64_t> round = consensus::take_number(words, "promised ");
  const std::optional<std::uint64_t> member = consensus::take_number(words, ".n");
  if (!round || !member || !words.empty()) {
    return std::nullopt;
  }
  return encode(AcceptorState{.promised = Ballot{*round, static_cast<std::uint32_t>(*member)}.term(),
                              .proposer = NodeId(*member),
                              .votes = {}});
}

}  // namespace quorate::multipaxos
