#include "zookeeper/api/four_letter_words.h"

#include <algorithm>
#include <chrono>
#include <concepts>
#include <cstdio>
#include <ctime>
#include <map>
#include <utility>

#include "zookeeper/api/mntr_metrics.h"
#include "zookeeper/api/number_format.h"
#include "zookeeper/tree/jute.h"

namespace quorate::zookeeper {
namespace {

using tree::Operation;

/// Formats a date as Java does: "Wed Dec 23 20:28:31 UTC 2026".
std::string as_date(std::int64_t unix_s) {
  const auto time = static_cast<std::time_t>(unix_s);
  std::tm parts{};
  gmtime_r(&time, &parts);
  char text[40];
  std::strftime(text, sizeof text, "%a %b %d %H:%M:%S UTC %Y", &parts);
  return text;
}

// ---- srvr, stat, cons -----------------------------------------------------------------------------------------

std::string version_line(const ServerReport& server) {
  return "Zookeeper version: " + server.version + "\n" +
         (server.tree.is_read_only ? "READ-ONLY mode; serving only read-only clients\n" : "");
}

std::string shown(const Latencies& latencies) {
  return std::to_string(latencies.min_ms) + "/" + as_decimal(latencies.average_ms()) + "/" +
         std::to_string(latencies.max_ms);
}

std::string state_lines(const ServerReport& server) {
  const std::string_view mode = mode_of(server, server.info.ensemble());
  std::string text = "Latency min/avg/max: " + shown(server.traffic.latencies) +
                     "\nReceived: " + std::to_string(server.traffic.received) +
                     "\nSent: " + std::to_string(server.traffic.sent) +
                     "\nConnections: " + std::to_string(server.connection_count) +
                     "\nOutstanding: " + std::to_string(server.tree.pending) + "\nZxid: " + in_hex(server.tree.zxid) +
                     "\nMode: " + std::string(mode) + "\nNode count: " + std::to_string(server.tree.nodes) + "\n";
  if (mode == "leader") {
    const SizeRange& sizes = server.tree.proposals;
    text += "Proposal sizes last/min/max: " + std::to_string(sizes.last) + "/" + std::to_string(sizes.min) + "/" +
            std::to_string(sizes.max) + "\n";
  }
  return text;
}

std::string srvr(const ServerReport& server) { return version_line(server) + state_lines(server); }

std::string begin_of_line(const ConnectionReport& connection) {
  const int interest = (connection.is_read ? 1 : 0) + (connection.has_unsent ? 4 : 0);  // as in Java's SelectionKey
  return " /" + connection.remote + "[" + std::to_string(interest) + "](queued=" + std::to_string(connection.pending) +
         ",recved=" + std::to_string(connection.traffic.received) + ",sent=" + std::to_string(connection.traffic.sent);
}

std::string stat(const ServerReport& server) {
  std::string text = version_line(server) + "Clients:\n";
  for (const ConnectionReport& connection : server.connections()) {
    text += begin_of_line(connection) + ")\n";
  }
  return text + "\n" + state_lines(server);
}

std::string cons(const ServerReport& server) {
  std::string text;
  for (const ConnectionReport& connection : server.connections()) {
    text += begin_of_line(connection);
    if (connection.session != 0) {
      const LastResponse& last = connection.last;
      const Latencies& latencies = connection.traffic.latencies;
      text += ",sid=" + in_hex(connection.session) + ",lop=" + std::string(short_name_of(last.operation)) +
              ",est=" + std::to_string(connection.established.unix_ms) +
              ",to=" + std::to_string(connection.timeout_ms) +
              (last.xid < 0 ? "" : ",lcxid=" + in_hex(std::int64_t{last.xid})) + ",lzxid=" + in_hex(last.zxid) +
              ",lresp=" + std::to_string(in_ms(last.at.time_since_epoch())) +
              ",llat=" + std::to_string(in_ms(last.latency)) + ",minlat=" + std::to_string(latencies.min_ms) +
              ",avglat=" + as_decimal(latencies.average_ms()) + ",maxlat=" + std::to_string(latencies.max_ms);
    }
    text += ")\n";
  }
  return text + "\n";
}

// ---- mntr -----------------------------------------------------------------------------------------------------

std::string mntr(const ServerReport& server) {
  std::string text;
  const auto line = [&text](std::string_view part, const ServerMetric& metric, std::string_view value) {
    text.append("zk_").append(part).append(metric.key).append(metric.key.empty() ? "" : "_").append(metric.name);
    text.append("\t").append(value).append("\n");
  };
  for (const ServerMetric& metric : metrics_of(server)) {
    if (const auto* const summary = std::get_if<ServerMetric::Summary>(&metric.value)) {
      for (const auto& [part, value] : parts_of(*summary)) {
        line(part, metric, value);
      }
    } else {
      line("", metric, text_of(metric));
    }
  }
  return text;
}

// ---- sessions and watches -------------------------------------------------------------------------------------

/// Lists ids by the time at which they expire. ZooKeeper groups them by tick; this class groups them by second.
class ExpirySets {
 public:
  explicit ExpirySets(WallTime now) : now_(now) {}
  void add(std::int64_t remaining_ms, std::string line) {
    sets_[(now_.unix_ms + remaining_ms) / 1000 + 1].push_back(std::move(line));
    ++size_;
  }
  [[nodiscard]] std::string text() const {
    std::string text = " Sets (" + std::to_string(sets_.size()) + ")/(" + std::to_string(size_) + "):\n";
    for (const auto& [second, lines] : sets_) {
      text += std::to_string(lines.size()) + " expire at " + as_date(second) + ":\n";
      for (const std::string& line : lines) {
        text += "\t" + line + "\n";
      }
    }
    return text;
  }

 private:
  const WallTime now_;
  std::map<std::int64_t, std::vector<std::string>> sets_;
  std::size_t size_ = 0;
};

std::string list_sessions(const ServerReport& server, const std::vector<ZnodeSessionReport>& sessions) {
  if (!server.tree.is_leader) {
    std::string text = "Global Sessions(" + std::to_string(sessions.size()) + "):\n";
    for (const ZnodeSessionReport& session : sessions) {
      text += in_hex(session.id) + "\t" + std::to_string(session.timeout_ms) + "ms\n";
    }
    return text;
  }
  ExpirySets sets(server.now);
  for (const ZnodeSessionReport& session : sessions) {
    sets.add(session.remaining.value_or(std::chrono::milliseconds()).count(), in_hex(session.id));
  }
  return "Session" + sets.text();
}

/// Lists each session id, followed by `colon` and then the session's paths.
std::string list_by_session(const Listing& listing, std::string_view colon) {
  std::string text;
  for (const auto& [session, lines] : listing.by_session) {
    text.append(in_hex(session)).append(colon).append("\n").append(lines);
  }
  return text;
}

std::string dump(const ServerReport& server) {
  ExpirySets connections(server.now);
  for (const ConnectionReport& connection : server.connections()) {
    connections.add(in_ms(connection.remaining),
                    "ip: /" + connection.remote + " sessionId: " + in_hex(connection.session));
  }
  return "SessionTracker dump:\n" + list_sessions(server, server.service.report_sessions()) +
         "ephemeral nodes dump:\nSessions with Ephemerals (" + std::to_string(server.listing.by_session.size()) +
         "):\n" + list_by_session(server.listing, ":") + "Connections dump:\nConnections" + connections.text();
}

std::string wchs(const ServerReport& server) {
  const DataWatchCounts& counts = server.tree.data_watches;
  return std::to_string(counts.connections) + " connections watching " + std::to_string(counts.paths) +
         " paths\nTotal watches:" + std::to_string(counts.watches) + "\n";
}

std::string wchc(const ServerReport& server) { return list_by_session(server.listing, "") + "\n"; }

std::string wchp(const ServerReport& server) { return server.listing.by_path + "\n"; }

// ---- other words ----------------------------------------------------------------------------------------------

std::string envi(const ServerReport& server) {
  return "Environment:\nzookeeper.version=" + server.version + "\n" + server.info.environment();
}

std::string dirs(const ServerReport& server) {
  const DirectorySizes sizes = server.info.directory_sizes();
  return "datadir_size: " + std::to_string(sizes.data_bytes) + "\nlogdir_size: " + std::to_string(sizes.log_bytes) +
         "\n";
}

std::string trace_mask(const ServerReport& server) { return std::to_string(server.trace_mask); }

struct Word {
  std::string_view name;
  std::string (*handler)(const ServerReport& server);
  bool needs_leader = true;
};

constexpr Word kWords[] = {
    // Helm charts use `ruok` as a readiness check during a rolling restart. So it does not say "imok" while this server
    // still lacks a vote that it should have.
    {"ruok", [](const ServerReport& server) -> std::string { return server.tree.lacks_votes ? "" : "imok"; }, false},
    {"isro",
     [](const ServerReport& server) -> std::string {
       if (server.tree.is_serving) {
         return "rw";
       }
       return server.tree.is_read_only ? "ro" : "null";
     },
     false},
    {"envi", envi, false},
    {"gtmk", trace_mask, false},
    {"stmk", trace_mask, false},
    {"conf", [](const ServerReport& server) { return server.info.settings(); }},
    {"srvr", srvr},
    {"stat", stat},
    {"cons", cons},
    {"mntr", mntr},
    {"dirs", dirs},
    {"dump", dump},
    {"wchs", wchs},
    {"wchc", wchc},
    {"wchp", wchp},
    {"crst", [](const ServerReport&) -> std::string { return "Connection stats reset.\n"; }},
    {"srst", [](const ServerReport&) -> std::string { return "Server stats reset.\n"; }},
    // Responds like ZooKeeper with digest.enabled=false. Quorate members compare their states in another way.
    {"hash", [](const ServerReport&) -> std::string { return ""; }},
};

const Word& find_word(std::string_view name) { return *std::ranges::find(kWords, name, &Word::name); }

}  // namespace

std::string_view mode_of(const ServerReport& server, const EnsembleStatus& ensemble) {
  if (server.tree.is_read_only) {
    return "read-only";
  }
  if (ensemble.is_alone()) {
    return "standalone";
  }
  if (!ensemble.votes) {
    return "observer";
  }
  if (server.tree.is_leader) {
    return "leader";
  }
  return "follower";
}

std::string_view short_name_of(std::int32_t operation) {
  switch (static_cast<Operation>(operation)) {
    case Operation::close_session: return "CLOS";
    case Operation::create:
    case Operation::create2:
    case Operation::create_container:
    case Operation::create_ttl: return "CREA";
    case Operation::erase:
    case Operation::delete_container: return "DELE";
    case Operation::exists: return "EXIS";
    case Operation::get_data: return "GETD";
    case Operation::set_data: return "SETD";
    case Operation::get_acl: return "GETA";
    case Operation::set_acl: return "SETA";
    case Operation::get_children:
    case Operation::get_children2: return "GETC";
    case Operation::sync: return "SYNC";
    case Operation::ping: return "PING";
    case Operation::check: return "CHEC";
    case Operation::multi: return "MULT";
    case Operation::multi_read: return "MLTR";
    case Operation::reconfigure: return "RECO";
    case Operation::check_watches: return "CHKW";
    case Operation::remove_watches: return "REMW";
    case Operation::set_watches: return "SETW";
    case Operation::set_watches2: return "STW2";
    case Operation::add_watch: return "ADDW";
    case Operation::get_ephemerals: return "GETE";
    case Operation::get_all_children_number: return "GETACN";
    case Operation::who_am_i: return "HOMI";
    default: return operation == kConnectOperation ? "SESS" : "NA";
  }
}

std::string word_of(std::int32_t length) {
  tree::JuteWriter bytes;
  bytes.int32(length);
  return bytes.take();
}

bool is_known_word(std::string_view word) { return std::ranges::find(kWords, word, &Word::name) != std::end(kWords); }

bool may_have_long_text(std::string_view word) {
  return word == "cons" || word == "stat" || word == "dump" || word == "wchc" || word == "wchp";
}

std::string rejection_for_word(std::string_view word, const std::vector<std::string>& allowed, bool is_serving) {
  const bool is_allowed = word == "srvr" || std::ranges::any_of(allowed, [word](std::string_view one) {
                            return one == "*" || one == word;
                          });
  if (!is_allowed) {
    return std::string(word) + " is not executed because it is not in the whitelist.\n";
  }
  return find_word(word).needs_leader && !is_serving ? "This ZooKeeper instance is not currently serving requests\n"
                                                     : "";
}

std::string word_response(std::string_view word, const ServerReport& server) { return find_word(word).handler(server); }

}  // namespace quorate::zookeeper
