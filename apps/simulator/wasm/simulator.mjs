// Runs the WebAssembly build of the simulator (simulator.cc), in the standalone page and in Node.js.

const WROTE = 0;
const IS_NOT_SUPPORTED = 58; // WASI's ENOTSUP

export class Simulator {
  /// `module`: a WebAssembly.Module
  constructor(module) {
    this.module = module;
    this.told = "";
  }

  start() {
    // The simulator makes no system calls, except to print a failed assertion.
    const imports = {};
    for (const { module, name } of WebAssembly.Module.imports(this.module)) (imports[module] ??= {})[name] = () => IS_NOT_SUPPORTED;
    imports.wasi_snapshot_preview1.fd_write = (_, pieces, count, written) => this.write(pieces, count, written);
    this.exports = new WebAssembly.Instance(this.module, imports).exports;
    this.exports._initialize();
  }

  write(pieces, count, written) {
    const { buffer } = this.exports.memory;
    const view = new DataView(buffer);
    let size = 0;
    for (let i = 0; i < count; ++i) {
      const [begin, length] = [view.getUint32(pieces + 8 * i, true), view.getUint32(pieces + 8 * i + 4, true)];
      this.told += new TextDecoder().decode(new Uint8Array(buffer, begin, length));
      size += length;
    }
    view.setUint32(written, size, true);
    return WROTE;
  }

  /// Returns the response as text, or null if the run does not exist.
  ask(question) {
    if (!this.exports) this.start();
    const { exports } = this;
    const bytes = new TextEncoder().encode(question);
    const place = exports.question_place(bytes.length);
    new Uint8Array(exports.memory.buffer, place, bytes.length).set(bytes);
    this.told = "";
    try {
      if (!exports.respond()) return null;
    } catch {
      this.exports = null; // a failed assertion has aborted this instance
      return `VIOLATION ${this.told.trim() || "the simulator aborted"}\n`;
    }
    return new TextDecoder().decode(new Uint8Array(exports.memory.buffer, exports.response_begin(), exports.response_size()));
  }
}
