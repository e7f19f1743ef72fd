// The programs in bin of the tarball and the container image. They need nothing of the system: each starts the real
// program of its name in lib/quorate with the loader and the libraries beside it.
//
// The real program sees its name in argv[0] and the path of this one in QUORATE_PROGRAM, because /proc/self/exe names
// the loader.

#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

#include <sys/auxv.h>
#include <unistd.h>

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

  std::string loader = folder + "/" LOADER;  // packaging/package defines the file name
  std::vector<std::string> words = {loader,           "--argv0", argc > 0 ? argv[0] : "quorate",
                                    "--library-path", folder,    folder + program.substr(program.rfind('/'))};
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
