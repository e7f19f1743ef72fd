"""The library as a Conan 2 package, from the sources of this checkout: conan create packaging/conan --build=missing"""

import pathlib
import re

from conan import ConanFile
from conan.errors import ConanInvalidConfiguration
from conan.tools.build import check_min_cppstd
from conan.tools.cmake import CMake, CMakeDeps, CMakeToolchain, cmake_layout
from conan.tools.files import copy, rmdir


class Quorate(ConanFile):
    name = "quorate"
    description = "Replicated state machines for C++ and C"
    license = "Apache-2.0"
    topics = ("consensus", "raft", "paxos", "replication")
    package_type = "static-library"  # only the C interface is a shared library
    settings = "os", "arch", "compiler", "build_type"
    options = {"with_tls": [True, False], "with_zstd": [True, False]}
    default_options = {"with_tls": True, "with_zstd": True}

    @property
    def _checkout(self):
        return pathlib.Path(self.recipe_folder).parents[1]

    def set_version(self):
        self.version = re.search(r"^project\(quorate VERSION (\S+)", (self._checkout / "CMakeLists.txt").read_text(), re.M)[1]

    def export_sources(self):
        for name in ("CMakeLists.txt", "LICENSE", "tools/layers.toml", "cmake/*", "include/*", "src/*"):
            copy(self, name, self._checkout, self.export_sources_folder, excludes="build")

    def requirements(self):
        if self.options.with_tls:
            self.requires("openssl/[>=3 <4]")
        if self.options.with_zstd:
            self.requires("zstd/[>=1.5 <2]")

    def validate(self):
        if self.settings.os != "Linux":
            raise ConanInvalidConfiguration("Quorate runs only on Linux")
        if self.settings.compiler.get_safe("cppstd"):
            check_min_cppstd(self, 17)  # for the headers; the sources select C++23 themselves

    def layout(self):
        cmake_layout(self)

    def generate(self):
        toolchain = CMakeToolchain(self)
        toolchain.cache_variables.update(QUORATE_LIBRARY_ONLY=True, QUORATE_TLS=bool(self.options.with_tls),
                                         QUORATE_ZSTD=bool(self.options.with_zstd))
        toolchain.generate()
        CMakeDeps(self).generate()

    def build(self):
        cmake = CMake(self)
        cmake.configure()
        cmake.build()

    def package(self):
        CMake(self).install()
        package = pathlib.Path(self.package_folder)
        copy(self, "LICENSE", self.source_folder, package / "licenses")
        for generated_by_conan in ("cmake", "pkgconfig"):
            rmdir(self, package / "lib" / generated_by_conan)

    def package_info(self):
        self.cpp_info.set_property("cmake_target_name", "quorate::all")  # the default is the name of a component
        self.cpp_info.set_property("pkg_config_name", "quorate-all")
        for name, library in (("quorate", "quorate"), ("simulate", "quorate_simulate"), ("c", "quorate_c")):
            component = self.cpp_info.components[name]
            component.libs = [library]
            component.set_property("cmake_target_name", f"quorate::{name}")
            component.set_property("pkg_config_name", library.replace("_", "-"))
        components = self.cpp_info.components
        components["quorate"].system_libs = ["pthread"]
        components["simulate"].system_libs = ["dl"]
        components["simulate"].requires = ["quorate"]
        if "openssl" in self.dependencies.host:
            components["quorate"].requires = ["openssl::ssl", "openssl::crypto"]
        elif self.options.with_tls:  # the profile has OpenSSL in [platform_requires]
            components["quorate"].system_libs += ["ssl", "crypto"]
        if "zstd" in self.dependencies.host:
            components["quorate"].requires.append("zstd::zstdlib")
        elif self.options.with_zstd:
            components["quorate"].system_libs.append("zstd")
