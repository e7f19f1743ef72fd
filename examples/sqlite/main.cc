// The replicated SQLite's program: one member with an HTTP frontend on localhost. README.md shows its use.

#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <iostream>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

#include <httplib.h>
#include <quorate/node.h>

#include "database.h"

namespace {

using httplib::Request;
using httplib::Response;

constexpr quorate::GroupNumber kGroup = 1;
constexpr const char* kUsage = R"(usage: sqlite start   NAME HTTP_PORT MEMBER=HOST:PORT...
       sqlite join    NAME HTTP_PORT MEMBER=HOST:PORT...
       sqlite restore NAME BACKUP    MEMBER=HOST:PORT...
       sqlite import  NAME DIRECTORY MEMBER=HOST:PORT...
)";

void fail(Response& response, const quorate::Error& error) {
  switch (error.code) {
    case quorate::ErrorCode::refused: response.status = 400; break;
    case quorate::ErrorCode::session_expired: response.status = 410; break;
    case quorate::ErrorCode::io: response.status = 500; break;
    case quorate::ErrorCode::not_done:
    case quorate::ErrorCode::stopped: response.status = 503; break;
    case quorate::ErrorCode::unknown: response.status = 504; break;
  }
  response.set_content(error.text + "\n", "text/plain");
}

void respond(Response& response, const quorate::Result<std::string>& result) {
  if (!result) return fail(response, result.error());
  response.set_content(*result, "text/plain");
}

void respond(Response& response, const quorate::Result<void>& result) {
  if (!result) fail(response, result.error());
}

quorate::Group<Database> with_timeout_of(const Request& request, const quorate::Group<Database>& database) {
  if (!request.has_header("Timeout-Ms")) return database;
  return database.with_timeout(std::chrono::milliseconds(request.get_header_value<std::uint64_t>("Timeout-Ms")));
}

/// With the headers Session and Number, the client may retry the request on any member.
quorate::Result<std::string> submit(const quorate::Group<Database>& database, const Request& request) {
  if (!request.has_header("Session")) return database.submit(request.body).get();
  const quorate::Once once{request.get_header_value<std::uint64_t>("Session"),
                           request.get_header_value<std::uint64_t>("Number")};
  return database.submit(request.body, once).get();
}

void serve_sql(httplib::Server& http, const quorate::Group<Database>& database) {
  http.Post("/execute", [database](const Request& request, Response& response) {
    const auto reply = submit(with_timeout_of(request, database), request);
    if (!reply) return fail(response, reply.error());
    response.status = reply->rfind("ok", 0) == 0 ? 200 : 400;
    response.set_content(reply->substr(reply->find('\n') + 1), "text/plain");
  });
  http.Post("/query", [database](const Request& request, Response& response) {
    const auto query = [sql = request.body](const Database& state) { return state.query(sql); };
    respond(response, with_timeout_of(request, database).read(query).get());
  });
  http.Post("/sessions", [database](const Request&, Response& response) {
    const auto session = database.open_session().get();
    if (!session) return fail(response, session.error());
    respond(response, std::to_string(*session) + "\n");
  });
}

std::string describe(const quorate::NodeStatus& node, const quorate::GroupStatus& group) {
  std::ostringstream out;
  out << "leader " << group.leader << "\nterm " << group.term << "\napplied " << group.applied << "\n";
  for (const quorate::MemberStatus& member : node.members) {
    out << (member.is_voter ? "voter " : "learner ") << member.name << " " << member.address << " " << member.metadata
        << "\n";
  }
  if (const auto& stopped = node.stopped ? node.stopped : group.stopped) out << "stopped " << stopped->text << "\n";
  return out.str();
}

void serve_operators(httplib::Server& http, const quorate::Node& node, const quorate::Group<Database>& database) {
  http.Put("/members/([^/]+)", [&node](const Request& request, Response& response) {
    const quorate::Member member{request.matches[1].str(), request.body};
    respond(response, (request.has_param("learner") ? node.add_learner(member) : node.add_member(member)).get());
  });
  http.Post("/members/([^/]+)/(promote|demote)", [&node](const Request& request, Response& response) {
    const std::string name = request.matches[1].str();
    respond(response, (request.matches[2] == "promote" ? node.promote_member(name) : node.demote_member(name)).get());
  });
  http.Delete("/members/([^/]+)", [&node](const Request& request, Response& response) {
    respond(response, node.remove_member(request.matches[1].str()).get());
  });
  http.Get("/status", [&node, database](const Request&, Response& response) {
    respond(response, describe(node.status(), database.status()));
  });
  http.Get("/metrics", [&node](const Request&, Response& response) { respond(response, node.metrics()); });
  http.Post("/backups", [database](const Request&, Response& response) {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    const quorate::Path file = std::filesystem::absolute("sqlite-" + std::to_string(now.count()) + ".backup");
    const auto index = database.backup(file).get();
    if (!index) return fail(response, index.error());
    respond(response, file.string() + "\n");
  });
}

quorate::Options options_of(const std::vector<std::string>& words) {
  quorate::Options options;
  options.max_command_bytes = 16 << 20;
  options.join = words[0] == "join";
  options.name = words[1];
  options.directory = words[1];
  for (std::size_t i = 3; i < words.size(); ++i) {
    const std::size_t sign = words[i].find('=');
    options.members.push_back({words[i].substr(0, sign), words[i].substr(sign + 1)});
  }
  options.on_log = [](quorate::Severity, std::string_view line) { std::cerr << std::string(line) + "\n"; };
  return options;
}

void serve(quorate::Options options, int port) {
  options.metadata = "http://localhost:" + std::to_string(port);
  options.on_members = [](const std::vector<quorate::MemberStatus>& members) {
    std::string line = "the members are";
    for (const quorate::MemberStatus& member : members)
      line += " " + member.name + (member.is_voter ? "" : "(learner)");
    std::cerr << line + "\n";
  };
  auto node = quorate::Node::open(options).value();
  const auto database = node.group<Database>(kGroup).value();
  httplib::Server http;
  http.set_tcp_nodelay(true);
  http.set_payload_max_length(options.max_command_bytes);
  serve_sql(http, database);
  serve_operators(http, node, database);
  if (http.listen("127.0.0.1", port) || (errno == EADDRNOTAVAIL && http.listen("::1", port))) return;
  throw std::runtime_error("cannot listen on port " + std::to_string(port));
}

}  // namespace

int main(int count, char** arguments) try {
  setenv("TZ", "UTC", 1);  // for 'localtime' in SQL
  const std::vector<std::string> words(arguments + 1, arguments + count);
  const std::string verb = words.size() >= 4 ? words[0] : "";
  if (verb == "start" || verb == "join") {
    serve(options_of(words), std::stoi(words[2]));
  } else if (verb == "restore") {
    quorate::Node::restore(options_of(words), {{kGroup, words[2]}}).value();
  } else if (verb == "import") {
    quorate::Node::import_files(options_of(words), {{kGroup, words[2]}}).value();
  } else {
    std::cerr << kUsage;
    return 2;
  }
} catch (const std::exception& error) {
  std::cerr << "sqlite: " << error.what() << "\n";
  return 1;
}
