#include "server/ui/questions.h"

#include <algorithm>
#include <exception>
#include <utility>

namespace quorate::ui {
namespace {

constexpr std::string_view kOnce = "once ";  // begins the ids of questions whose answers are not remembered

/// Equal questions of the same user have the same id.
std::string id_of(const Question& question) {
  std::string id = question.name + '\n' + question.token;
  for (const auto& [name, value] : question.parameters) {
    id += '\n' + std::to_string(value.size()) + ' ' + name + ' ' + value;
  }
  return id;
}

/// If threads or memory run out, only this answer fails. The node keeps running.
Answer answer_safely(const std::function<Answer(const Question&)>& answer, const Question& question) {
  try {
    return answer(question);
  } catch (const std::exception&) {
    return {.status = 503, .json = R"({"error":"this machine has no threads or no memory left"})"};
  }
}

}  // namespace

Questions::Questions(std::function<Answer(const Question&)> answer, env_posix::EventLoop& loop)
    : answer_(std::move(answer)), loop_(loop) {}

void Questions::ask(Question question, Done done) {
  // Logins are not remembered: their id would have the password. A change is carried out each time.
  const bool is_shared = question.name != "login" && !question.is_change;
  const std::string id = is_shared ? std::to_string(answered_once_) + ' ' + id_of(question)
                                   : std::string(kOnce) + std::to_string(++asked_once_);
  if (const auto known = asked_.find(id); known != asked_.end()) {
    if (known->second.answer) {
      done(*known->second.answer);
    } else {
      known->second.waiting.push_back(std::move(done));
    }
    return;
  }
  if (asked_.size() >= kMostQuestions) {
    done({.status = 503, .json = R"({"error":"too many questions wait already"})"});
    return;
  }
  asked_[id].waiting.push_back(std::move(done));
  const auto worker = std::ranges::min_element(workers_, {}, &Worker::waiting);
  if (worker->thread == nullptr) {
    worker->thread = std::make_unique<env_posix::WorkerThread>("page");
  }
  ++worker->waiting;
  const auto number = static_cast<std::size_t>(worker - workers_.begin());
  worker->thread->add([this, id, number, question = std::move(question), alive = std::weak_ptr<bool>(alive_),
                       loop = loop_.shared_poster()] {
    loop->post([this, id, number, alive, answer = answer_safely(answer_, question)]() mutable {
      if (!alive.expired()) {
        take(id, number, std::move(answer));
      }
    });
  });
}

void Questions::take(const std::string& id, std::size_t worker, Answer answer) {
  --workers_[worker].waiting;
  Asked& asked = asked_.at(id);
  asked.answer = std::move(answer);
  asked.since = loop_.now();
  for (const Done& done : std::exchange(asked.waiting, {})) {
    done(*asked.answer);
  }
  if (id.starts_with(kOnce)) {  // a change makes earlier answers old
    ++answered_once_;
    std::erase_if(asked_, [](const auto& entry) { return entry.second.answer.has_value(); });
  } else if (!forgetting_.is_armed()) {
    forgetting_.arm(loop_.now() + kFresh);
  }
}

void Questions::forget_old(std::uint64_t) {
  const Instant now = loop_.now();
  Instant next = Instant::max();
  for (auto entry = asked_.begin(); entry != asked_.end();) {
    const bool is_old = entry->second.answer && now - entry->second.since >= kFresh;
    if (entry->second.answer && !is_old) {
      next = std::min(next, entry->second.since + kFresh);
    }
    entry = is_old ? asked_.erase(entry) : std::next(entry);
  }
  if (next != Instant::max()) {
    forgetting_.arm(next);
  }
}

}  // namespace quorate::ui
