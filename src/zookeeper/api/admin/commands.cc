#include "zookeeper/api/admin/commands.h"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <map>
#include <vector>

#include "base/text.h"
#include "codec/json.h"
#include "env/address.h"
#include "zookeeper/api/four_letter_words.h"
#include "zookeeper/api/number_format.h"

namespace quorate::zookeeper {
namespace {

/// Encodes numbers as JSON numbers, and everything else as strings.
std::string json_value(std::string_view value) {
  double number = 0;
  const auto [end, error] = std::from_chars(value.data(), value.data() + value.size(), number);
  const bool is_number = error == std::errc() && end == value.data() + value.size() && !value.contains('n');
  return is_number ? std::string(value) : json::text(value);
}

/// Calls `visit` with the key and the value of each line.
template <class Visit>
void for_each_pair(std::string_view lines, char separator, const Visit& visit) {
  for (const std::string_view line : split(lines, '\n')) {
    if (const std::size_t at = line.find(separator); at != std::string_view::npos) {
      visit(line.substr(0, at), line.substr(at + 1));
    }
  }
}

/// "clientPort" -> "client_port"
std::string in_snake_case(std::string_view name) {
  std::string snake;
  for (const char c : name) {
    if (std::isupper(static_cast<unsigned char>(c)) != 0) {
      snake += '_';
    }
    snake += static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  }
  return snake;
}

void configuration(json::Object& out, const ServerReport& server) {
  for_each_pair(server.info.settings(), '=', [&](std::string_view key, std::string_view value) {
    if (!key.starts_with("server.") && !key.ends_with("Size") && key != "version") {
      out.add(in_snake_case(key), json_value(value));
    }
  });
}

void environment(json::Object& out, const ServerReport& server) {
  out.text("zookeeper.version", server.version);
  for_each_pair(server.info.environment(), '=',
                [&](std::string_view key, std::string_view value) { out.text(key, value); });
}

void monitor(json::Object& out, const ServerReport& server) {
  constexpr std::string_view kPrefix = "zk_";
  for_each_pair(word_response("mntr", server), '\t', [&](std::string_view key, std::string_view value) {
    out.add(key.substr(kPrefix.size()), json_value(value));
  });
}

std::string connection_list(const ServerReport& server, bool is_brief) {
  std::vector<std::string> list;
  for (const ConnectionReport& connection : server.connections()) {
    json::Object one;
    one.text("remote_socket_address", connection.remote)
        .number("interest_ops", (connection.is_read ? 1 : 0) + (connection.has_unsent ? 4 : 0))
        .number("outstanding_requests", connection.pending)
        .number("packets_received", connection.traffic.received)
        .number("packets_sent", connection.traffic.sent);
    if (!is_brief) {
      const Latencies& latencies = connection.traffic.latencies;
      one.number("session_id", connection.session)
          .text("last_operation", short_name_of(connection.last.operation))
          .number("established", connection.established.unix_ms)
          .number("session_timeout", connection.timeout_ms)
          .number("last_cxid", connection.last.xid)
          .number("last_zxid", connection.last.zxid)
          .number("last_response_time", in_ms(connection.last.at.time_since_epoch()))
          .number("last_latency", in_ms(connection.last.latency))
          .number("min_latency", latencies.min_ms)
          .number("avg_latency", static_cast<std::int64_t>(latencies.average_ms()))
          .number("max_latency", latencies.max_ms);
    }
    list.push_back(one.done());
  }
  return json::list(list);
}

/// Lists all client connections. TLS connections are included in "connections", so "secure_connections" is empty.
void connections(json::Object& out, const ServerReport& server) {
  out.add("connections", connection_list(server, false)).add("secure_connections", "[]");
}

void dirs(json::Object& out, const ServerReport& server) {
  const DirectorySizes sizes = server.info.directory_sizes();
  out.number("datadir_size", sizes.data_bytes).number("logdir_size", sizes.log_bytes);
}

std::string paths_by_session(const Listing& listing) {
  json::Object all;
  for (const auto& [session, paths] : listing.by_session) {
    all.add(std::to_string(session), "[" + paths + "]");
  }
  return all.done();
}

/// Encodes a JSON object that maps each key to the list of its values.
std::string groups(const std::map<std::string, std::vector<std::string>>& values) {
  json::Object all;
  for (const auto& [key, items] : values) {
    all.add(key, json::list(items));
  }
  return all.done();
}

void dump(json::Object& out, const ServerReport& server) {
  std::map<std::string, std::vector<std::string>> expiring;
  for (const ZnodeSessionReport& session : server.service.report_sessions()) {
    if (session.remaining) {
      expiring[std::to_string(server.now.unix_ms + session.remaining->count())].push_back(std::to_string(session.id));
    }
  }
  out.add("expiry_time_to_session_ids", groups(expiring));
  out.add("session_id_to_ephemeral_paths", paths_by_session(server.listing));
}

void leader(json::Object& out, const ServerReport& server) {
  const AdminInfo info = server.info.admin();
  out.flag("is_leader", server.tree.is_leader).number("leader_id", info.leader_id).text("leader_ip", info.leader_ip);
}

void observers(json::Object& out, const ServerReport& server) {
  std::vector<std::string> list;
  for (const AdminInfo::Observer& one : server.info.admin().observers) {
    list.push_back(json::Object()
                       .text("remote_socket_address", one.address)
                       .number("sid", one.id)
                       .number("established", one.connected_ms)
                       .number("queued_packets", one.missing_entries)
                       .done());
  }
  out.number("synced_observers", server.info.ensemble().synced_observers).add("observers", json::list(list));
}

void system_properties(json::Object& out, const ServerReport& server) {
  for_each_pair(server.info.system_properties(), '=',
                [&](std::string_view key, std::string_view value) { out.text(key, value); });
}

std::string sizes_of(const SizeRange& range) {
  return json::Object()
      .number("last_buffer_size", range.last)
      .number("min_buffer_size", range.min)
      .number("max_buffer_size", range.max)
      .done();
}

void server_stats(json::Object& out, const ServerReport& server) {
  const ServerTraffic& traffic = server.traffic;
  const DirectorySizes sizes = server.info.directory_sizes();
  const std::string_view state = mode_of(server, server.info.ensemble());
  json::Object stats;
  stats.number("packets_sent", traffic.sent)
      .number("packets_received", traffic.received)
      .number("fsync_threshold_exceed_count", 0)
      .add("client_response_stats", sizes_of(traffic.response_bytes))
      .flag("provider_null", false)
      .number("uptime", in_ms(server.uptime))
      .text("server_state", state)
      .number("outstanding_requests", server.tree.pending)
      .number("min_latency", traffic.latencies.min_ms)
      .add("avg_latency", as_decimal(traffic.latencies.average_ms()))
      .number("max_latency", traffic.latencies.max_ms)
      .number("data_dir_size", sizes.data_bytes)
      .number("log_dir_size", sizes.log_bytes)
      .number("last_processed_zxid", server.tree.zxid)
      .number("num_alive_client_connections", server.connection_count)
      .number("auth_failed_count", traffic.failed_authentications)
      .number("non_mtlsremote_conn_count", traffic.plain_remote_connections)
      .number("non_mtlslocal_conn_count", traffic.plain_local_connections);
  out.text("version", server.version)
      .flag("read_only", server.tree.is_read_only)
      .add("server_stats", stats.done())
      .add("client_response", sizes_of(traffic.response_bytes));
  if (state == "leader") {
    out.add("proposal_stats", sizes_of(server.tree.proposals));
  }
  out.number("node_count", server.tree.nodes);
}

void stats(json::Object& out, const ServerReport& server) {
  server_stats(out, server);
  out.add("connections", connection_list(server, true)).add("secure_connections", "[]");
}

void voting_view(json::Object& out, const ServerReport& server) {
  json::Object all;
  for (const AdminInfo::Server& one : server.info.admin().servers) {
    if (!one.votes) {
      continue;
    }
    all.add(std::to_string(one.id), json::Object()
                                        .add("server_addresses", json::list({json::text(one.address)}))
                                        .add("election_addresses", json::list({json::text(one.election)}))
                                        .text("client_address", one.clients)
                                        .text("learner_type", "participant")
                                        .done());
  }
  out.add("current_config", all.done());
}

void watches(json::Object& out, const ServerReport& server) {
  out.add("session_id_to_watched_paths", paths_by_session(server.listing));
}

void watches_by_path(json::Object& out, const ServerReport& server) {
  out.add("path_to_session_ids", "{" + server.listing.by_path + "}");
}

void watch_summary(json::Object& out, const ServerReport& server) {
  const DataWatchCounts& counts = server.tree.data_watches;
  out.number("num_connections", counts.connections).number("num_paths", counts.paths);
  out.number("num_total_watches", counts.watches);
}

/// Encodes `address` as ZooKeeper's address set. A ZooKeeper server may have several addresses; a Quorate member
/// reports one.
std::string address_set(std::string_view address) {
  const Result<env::Address> parsed = env::Address::parse(address);
  if (!parsed) {
    return json::Object().flag("empty", true).done();
  }
  const std::string one = json::text(address);
  const std::string list = json::list({one});
  return json::Object()
      .flag("empty", false)
      .add("all_addresses", list)
      .add("wildcard_addresses", json::list({json::text(env::Address{"0.0.0.0", parsed->port}.text())}))
      .add("all_ports", json::list({std::to_string(parsed->port)}))
      .add("all_host_strings", json::list({json::text(parsed->host)}))
      .add("reachable_address", one)
      .add("all_reachable_addresses", list)
      .add("all_reachable_addresses_or_all", list)
      .add("reachable_or_one", one)
      .add("one", one)
      .done();
}

void zabstate(json::Object& out, const ServerReport& server) {
  const AdminInfo info = server.info.admin();
  const auto self = std::ranges::find(info.servers, info.own_id, &AdminInfo::Server::id);
  const AdminInfo::Server known = self == info.servers.end() ? AdminInfo::Server() : *self;
  const auto zxid = static_cast<std::uint64_t>(server.tree.zxid);
  out.number("myid", info.own_id)
      .flag("is_leader", server.tree.is_leader)
      .add("quorum_address", address_set(known.address))
      .add("election_address", address_set(known.election))
      .text("client_address", known.clients)
      .flag("voting", info.votes)
      .text("last_zxid", in_hex(server.tree.zxid))
      .number("zab_epoch", zxid >> 32U)
      .number("zab_counter", zxid & 0xFFFF'FFFFU)
      .text("zabstate", server.tree.has_leader ? "broadcast" : "election");
}

void nothing(json::Object& /*out*/, const ServerReport& /*server*/) {}

struct Command {
  std::string_view name;
  std::string_view other_names;  ///< separated by spaces
  void (*handler)(json::Object& out, const ServerReport& server);
  bool needs_leader = true;
};

constexpr Command kCommands[] = {
    {"configuration", "conf config", configuration},
    {"connection_stat_reset", "crst", nothing},
    {"connections", "cons", connections},
    {"dirs", "", dirs},
    {"dump", "", dump},
    {"environment", "env envi", environment, false},
    {"get_trace_mask", "gtmk",
     [](json::Object& out, const ServerReport& server) { out.number("tracemask", server.trace_mask); }, false},
    // AdminServer itself handles `hash` and the commands that change something or send a file.
    {"hash", "", nothing},
    {"initial_configuration", "icfg",
     [](json::Object& out, const ServerReport& server) {
       out.text("initial_configuration", server.info.admin().server_lines);
     }},
    {"is_read_only", "isro",
     [](json::Object& out, const ServerReport& server) { out.flag("read_only", server.tree.is_read_only); }},
    {"last_snapshot", "lsnp",
     [](json::Object& out, const ServerReport& server) {
       const SavedState& saved = server.tree.saved;
       out.text("zxid", in_hex(saved.zxid).substr(2)).number("timestamp", saved.unix_s);
     }},
    {"leader", "lead", leader},
    {"monitor", "mntr", monitor, false},
    {"observer_connection_stat_reset", "orst", nothing},
    {"observers", "obsr", observers},
    {"restore", "rest", nothing},
    {"ruok", "", nothing},
    {"server_stats", "srvr", server_stats},
    {"set_trace_mask", "stmk", nothing},
    {"shed_connections", "shed", nothing},
    {"snapshot", "snap", nothing},
    {"stat_reset", "srst", nothing},
    {"stats", "stat", stats},
    {"system_properties", "sysp", system_properties, false},
    {"voting_view", "", voting_view},
    {"watch_summary", "wchs", watch_summary},
    {"watches", "wchc", watches},
    {"watches_by_path", "wchp", watches_by_path},
    {"zabstate", "", zabstate},
};

}  // namespace

std::string_view admin_command_of(std::string_view name) {
  const std::string wanted = " " + std::string(name) + " ";
  const auto found = std::ranges::find_if(kCommands, [&](const Command& command) {
    return command.name == name || (" " + std::string(command.other_names) + " ").contains(wanted);
  });
  return found == std::end(kCommands) ? std::string_view() : found->name;
}

std::optional<Listing> listing_for_admin_command(std::string_view command) {
  const std::string_view word = std::ranges::find(kCommands, command, &Command::name)->other_names;
  return Listing::for_word(word.empty() ? command : word).transform([](const Listing& one) {
    return Listing{.form = one.form, .is_json = true};
  });
}

std::string list_admin_commands(std::string_view url) {
  std::string html;
  for (const Command& command : kCommands) {
    html += "<a href=\"" + std::string(url) + "/" + std::string(command.name) + "\">" + std::string(command.name) +
            "</a>\n<br/>\n";
  }
  return html;
}

std::string admin_command_response(std::string_view command, const ServerReport& server) {
  const Command& known = *std::ranges::find(kCommands, command, &Command::name);
  if (known.needs_leader && !server.tree.is_serving && !server.tree.is_read_only) {
    return refuse_admin_command(command, "This ZooKeeper instance is not currently serving requests");
  }
  json::Object out;
  out.text("command", command).add("error", "null");
  known.handler(out, server);
  return out.done() + "\n";
}

std::string refuse_admin_command(std::string_view command, std::string_view error) {
  return json::Object().text("command", command).text("error", error).done() + "\n";
}

}  // namespace quorate::zookeeper
