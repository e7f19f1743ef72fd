#include "env/posix/worker_thread.h"

#include <csignal>
#include <future>
#include <utility>

#include <pthread.h>

namespace quorate::posix {

WorkerThread::WorkerThread(const std::string& name) {
  sem_init(&pending_, /*pshared=*/0, 0);
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  thread_ = std::thread(&WorkerThread::run, this);
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  pthread_setname_np(thread_.native_handle(), name.substr(0, 15).c_str());
}

WorkerThread::~WorkerThread() {
  {
    const std::lock_guard lock(mutex_);
    stop_ = true;
  }
  sem_post(&pending_);
  thread_.join();
  sem_destroy(&pending_);
}

void WorkerThread::add(std::function<void()> job) {
  {
    const std::lock_guard lock(mutex_);
    jobs_.push_back(std::move(job));
  }
  sem_post(&pending_);  // without the mutex, or the thread would wake up only to wait for it
}

void WorkerThread::drain() {
  std::promise<void> reached;
  add([&reached] { reached.set_value(); });
  reached.get_future().wait();
}

void WorkerThread::run() {
  while (true) {
    if (sem_wait(&pending_) != 0) {
      continue;  // interrupted
    }
    std::unique_lock lock(mutex_);
    if (stop_) {
      return;
    }
    const std::function<void()> job = std::move(jobs_.front());
    jobs_.pop_front();
    lock.unlock();
    job();
  }
}

}  // namespace quorate::posix
