// The work queue's program: one member with an HTTP frontend on localhost. README.md shows its use.

#include <cerrno>
#include <chrono>
#include <iostream>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

#include <httplib.h>
#include <quorate/node.h>

#include "queue.h"

namespace {

using httplib::Request;
using httplib::Response;

constexpr quorate::GroupNumber kGroup = 1;
constexpr const char* kUsage = R"(usage: queue start   NAME HTTP_PORT MEMBER=HOST:PORT...
       queue join    NAME HTTP_PORT MEMBER=HOST:PORT...
       queue restore NAME BACKUP    MEMBER=HOST:PORT...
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

/// With the headers Session and Number, the client may retry the request on any member.
quorate::Result<std::string> submit(const quorate::Group<Queue>& queue, const Request& request, std::string command) {
  if (!request.has_header("Session")) return queue.submit(std::move(command)).get();
  const quorate::Once once{request.get_header_value<std::uint64_t>("Session"),
                           request.get_header_value<std::uint64_t>("Number")};
  return queue.submit(std::move(command), once).get();
}

void serve_jobs(httplib::Server& http, const quorate::Group<Queue>& queue) {
  http.Post("/jobs", [queue](const Request& request, Response& response) {
    respond(response, submit(queue, request, "add " + request.body));
  });
  http.Post("/leases",
            [queue](const Request& request, Response& response) { respond(response, submit(queue, request, "take")); });
  http.Delete(R"(/jobs/(\d+))", [queue](const Request& request, Response& response) {
    respond(response, submit(queue, request, "finish " + request.matches[1].str()));
  });
  http.Get("/jobs", [queue](const Request&, Response& response) { respond(response, queue.read(&Queue::jobs).get()); });
  http.Post("/sessions", [queue](const Request&, Response& response) {
    const auto session = queue.open_session().get();
    if (!session) return fail(response, session.error());
    respond(response, std::to_string(*session) + "\n");
  });
}

std::string describe(const quorate::NodeStatus& node, const quorate::GroupStatus& group) {
  std::ostringstream out;
  out << "leader " << group.leader << "\nterm " << group.term << "\napplied " << group.applied << "\n";
  for (const quorate::MemberStatus& member : node.members) {
    out << (member.is_voter ? "voter " : "learner ") << member.name << " " << member.address << "\n";
  }
  if (const auto& stopped = node.stopped ? node.stopped : group.stopped) out << "stopped " << stopped->text << "\n";
  return out.str();
}

void serve_operators(httplib::Server& http, const quorate::Node& node, const quorate::Group<Queue>& queue) {
  http.Put("/members/([^/]+)", [&node](const Request& request, Response& response) {
    respond(response, node.add_member({request.matches[1].str(), request.body}).get());
  });
  http.Delete("/members/([^/]+)", [&node](const Request& request, Response& response) {
    respond(response, node.remove_member(request.matches[1].str()).get());
  });
  http.Get("/status", [&node, queue](const Request&, Response& response) {
    respond(response, describe(node.status(), queue.status()));
  });
  http.Get("/metrics", [&node](const Request&, Response& response) { respond(response, node.metrics()); });
  http.Post("/backups", [queue](const Request&, Response& response) {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    const quorate::Path file = std::filesystem::absolute("queue-" + std::to_string(now.count()) + ".backup");
    const auto index = queue.backup(file).get();
    if (!index) return fail(response, index.error());
    respond(response, file.string() + "\n");
  });
}

quorate::Options options_of(const std::vector<std::string>& words) {
  quorate::Options options;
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

void serve(const quorate::Options& options, int port) {
  auto node = quorate::Node::open(options).value();
  const auto queue = node.group<Queue>(kGroup).value();
  httplib::Server http;
  http.set_payload_max_length(options.max_command_bytes);
  serve_jobs(http, queue);
  serve_operators(http, node, queue);
  if (http.listen("127.0.0.1", port) || (errno == EADDRNOTAVAIL && http.listen("::1", port))) return;
  throw std::runtime_error("cannot listen on port " + std::to_string(port));
}

}  // namespace

int main(int count, char** arguments) try {
  const std::vector<std::string> words(arguments + 1, arguments + count);
  const std::string verb = words.size() >= 4 ? words[0] : "";
  if (verb == "start" || verb == "join") {
    serve(options_of(words), std::stoi(words[2]));
  } else if (verb == "restore") {
    quorate::Node::restore(options_of(words), {{kGroup, words[2]}}).value();
  } else {
    std::cerr << kUsage;
    return 2;
  }
} catch (const std::exception& error) {
  std::cerr << "queue: " << error.what() << "\n";
  return 1;
}
