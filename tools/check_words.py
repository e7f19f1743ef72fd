#!/usr/bin/env python3
"""One word for one thing: the tree uses the field's terms, not names of our own. One line per violation, exit code 1
if there is any.

WORDS lists names that must not come back, and the words to write instead. It applies to code, flags, metrics, log texts,
tests and documents. SUBJECT finds sentences of comments and documents that do not name their subject.
"""

import pathlib
import re
import subprocess
import sys

# (what, where it means this, what to write). `where` is a pattern of paths.
ALL = r""
CODE = r"\.(h|cc)$"
CODE_AND_DOCUMENTS = r"\.(h|cc|md)$"
WORDS = [
    (r"\bPosition\b", CODE_AND_DOCUMENTS, "LogIndex"),
    (r"\bTag(s|Runs)?\b", CODE_AND_DOCUMENTS, "Term"),
    (r"\bIo\b", CODE_AND_DOCUMENTS, "WriteSeq"),
    (r"\b(tag|position|everywhere|life|lives|io)_\b|\b\w+\.(tag|position|everywhere|life)\b", r"^src/(consensus|group|wal|simulator/(sim|runs|world)|(\w+/)?service|\w+/sim)/.*\.(h|cc)$",
     "term, index, min_match, incarnation, write_seq"),
    (r"(?i)courier", ALL, "forwarder"),
    (r"\b[Cc]ontacts?\b", CODE_AND_DOCUMENTS, "member URLs"),
    (r"(?i)\bmender|\bmending\b|\bmended\b|salvage", ALL, "repair"),
    (r"(?i)met[ _-]?lives", ALL, "known incarnations"),
    (r"\bPace\b|\bpace_\b", CODE, "rate limiter"),
    (r"(?i)\b(this|a|an earlier|earlier|new|one|each|its|own|later|another|first|last|that) li(fe|ves)\b(?! of (a|an|the) (lease|key|watch|request|session|cluster))", ALL, "incarnation"),
    (r"(?i)hand(s|ed|ing)?[ _-]over", ALL, "transfer leadership"),
    (r"(?i)\bplant(s|ed|ing)?\b|QUORATE_PLANT", ALL, "injected bug"),
    (r"\b[Ss]tor(y|ies)\b", ALL, "scenario"),
    (r"(?i)\b(this|a|each|one|the|same|next|later|that|of the) turn\b(?! of)|turns? of the loop", ALL, "loop iteration"),
    (r"(?<!take)(?<!their)_turns?(_|\b)|\bturns?_|[a-z]Turns?\b", CODE, "loop iteration"),
    (r"(?i)\bword of (a|the|its|that) (commit|leader)", ALL, "commit notification, message of the leader"),
    (r"trace_total\{+branch|\b[Bb]ranches\.h|\bkBranch(Names|Count)", CODE, "trace point"),
    (r"(?i)\bfloors?\b", r"(ARCHITECTURE|README)\.md$|layers\.toml$|CMakeLists\.txt$", "layer"),
    (r"\bk(Most|Least)", CODE_AND_DOCUMENTS, "kMax, kMin"),
    (r"\w*[a-z]Answer|\bAnswer(s?[A-Z]|s?::|&)", CODE, "response"),
    (r"(?i)\bresting\b|\bmay_rest\b", CODE_AND_DOCUMENTS, "quiesce"),
    (r"(?i)prefix_?log", ALL, "replicated log"),
    (r"(?i)range directory", ALL, "range table"),
    (r"(?i)bulletin", CODE_AND_DOCUMENTS, "node heartbeat"),
    (r"(?i)\bcensus", CODE_AND_DOCUMENTS, "statistics"),
    (r"Standstill", CODE_AND_DOCUMENTS, "GC blocker"),
    (r"(?i)unborn", CODE_AND_DOCUMENTS, "uninitialized"),
    (r"(?i)\bfeeder", CODE_AND_DOCUMENTS, "apply queue"),
    (r"(?i)\bexaminer", CODE_AND_DOCUMENTS, "checker"),
    (r"(?i)\broster", CODE_AND_DOCUMENTS, "member sync"),
    (r"(?i)nobody listens|cluster's page", CODE_AND_DOCUMENTS, "connection refused, web UI"),
    (r"[Pp]atience", CODE_AND_DOCUMENTS, "timeout"),
    (r"\bHappening\b|\bhappenings\b", CODE_AND_DOCUMENTS, "event"),
    (r"\bbehind (this|that) (index|entry|revision)", CODE_AND_DOCUMENTS, "after"),
    (r"(?i)\bswears?\b|\bfarewell\b|\bbetray", ALL, "a plain word"),
    (r"DESIGN section|etcd's facts|facts' section", ALL, "the fact itself, or a document of this repository"),
]
# The table itself; bytes on disk that keep their names; the texts of others.
EXEMPT = re.compile(r"^(tools/check_words(_test)?\.py|LICENSE|CHANGELOG\.md|bench/peers/.*|tests/system/formats/.*)$")
KEPT = ['"met_lives"', '"met_lives.new"', "`met_lives`"]  # the file's name in a data directory: an older binary must find it

# "What a node stores" or "Who asks" as the subject of a sentence must be read twice: "The state of a node", "The client".
# Questions are allowed, and so are headings of documents.
SUBJECT_WORDS = r"(What|Who|Whoever|Those|Whose) [a-z][^?]*$"
SUBJECT = re.compile(r"^\s*(//[/!]?<?|#:?|/?\*+|\"\"\")\s*(\d+\. )?" + SUBJECT_WORDS + r"|^\s*(//|#|/?\*).*[.] " + SUBJECT_WORDS)
SUBJECT_IN_DOCUMENT = re.compile(r"^\s*([-*] |\d+\. )?" + SUBJECT_WORDS)
HAS_COMMENTS = re.compile(r"\.(h|cc|js|css|py|sh|proto|java|go|rs)$|^dev$|^tests/verify/(run|steps)$|CMakeLists\.txt$")

RULES = [(re.compile(what), re.compile(where), write) for what, where, write in WORDS]


def check_text(name, text):
    """The violations of one file."""
    found = []
    rules = [(what, write) for what, where, write in RULES if where.search(name)]
    subject = SUBJECT_IN_DOCUMENT if name.endswith(".md") else SUBJECT if HAS_COMMENTS.search(name) else None
    for number, line in enumerate(text.splitlines(), 1):
        for kept in KEPT:
            line = line.replace(kept, "")
        for what, write in rules:
            if match := what.search(line):
                found.append(f"{name}:{number}: \"{match.group(0)}\" is called: {write}")
        if subject is not None and subject.search(line):
            found.append(f"{name}:{number}: name the subject of this sentence, such as \"the client\": {line.strip()}")
    return found


def main():
    root = pathlib.Path(__file__).resolve().parent.parent
    listing = subprocess.run(["git", "ls-files", "-z"], cwd=root, check=True, capture_output=True).stdout
    violations = []
    for name in listing.decode().split("\0"):
        if name and not EXEMPT.match(name) and (root / name).is_file():
            violations += check_text(name, name + "\n") if re.search(r"courier|mender|salvage|stor(y|ies)|plant", name) else []
            violations += check_text(name, (root / name).read_bytes().decode("utf-8", errors="replace"))
    print("\n".join(violations) if violations else "words: one for each thing")
    return 1 if violations else 0


if __name__ == "__main__":
    sys.exit(main())
