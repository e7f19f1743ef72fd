#include "terminal/interruption.h"

#include <atomic>
#include <csignal>
#include <initializer_list>

namespace quorate {
namespace {

std::atomic<bool> g_is_command_interrupted = false;

void note_interruption(int signal) {
  g_is_command_interrupted = true;
  std::signal(signal, SIG_DFL);
}

}  // namespace

void catch_interruptions() {
  for (const int signal : {SIGINT, SIGTERM, SIGHUP}) {
    if (std::signal(signal, note_interruption) == SIG_IGN) {
      std::signal(signal, SIG_IGN);  // keep ignoring a signal that was ignored, as under nohup
    }
  }
}

bool is_interrupted() { return g_is_command_interrupted; }

}  // namespace quorate
