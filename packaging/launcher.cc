// The programs in bin of the tarball. They need nothing of the system: each starts the real program of its name in
// lib/quorate with the loader and the libraries beside it.
//
// Linux names a process after the path that it executes. So lib/quorate/loader has a link to the loader for each
// command, and pgrep, pidof and ps find `etcd` or `quorate`.
//
// The real program sees its name in argv[0] and the path of this one in QUORATE_PROGRAM, because /proc/self/exe names
// the loader.

#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

#include <sys/auxv.h>
#include <unistd.h>

namespace {

std::string file_name_of(const std::string& path) { return path.substr(path.rfind('/') + 1); }

}  // namespace

int main(int argc, char** argv) {
  const char* called = reinterpret_cast<const char*>(::getauxval(AT_EXECFN));
  char* real = called == nullptr ? nullptr : ::realpath(called, nullptr);
  if (real == nullptr) {
    std::perror("quorate: where is this program?");
    return 1;
  }
  const std::string program = real;
  const std::string folder = program.substr(0, program.rfind("/bin/")) + "/lib/quorate";
  ::setenv("QUORATE_PROGRAM", program.c_str(), 1);

  std::string loader = folder + "/loader/" + file_name_of(called);
  if (::access(loader.c_str(), F_OK) != 0) {
    loader = folder + "/loader/" + file_name_of(program);  // called through a link that the user has named
  }
  const std::string command = argc > 0 ? argv[0] : called;
  const std::string real_program = folder + "/" + file_name_of(program);
  std::vector<std::string> words = {command, "--argv0", command, "--library-path", folder, real_program};
  for (int i = 1; i < argc; ++i) {
    words.emplace_back(argv[i]);
  }
  std::vector<char*> arguments;
  for (std::string& word : words) {
    arguments.push_back(word.data());
  }
  arguments.push_back(nullptr);
  ::execv(loader.c_str(), arguments.data());
  std::perror(("quorate: " + loader).c_str());
  return 1;
}
