"""MkDocs hooks. The site has the documents at their paths in the repository, so their relative links work in both places."""

import html
import pathlib
import posixpath
import re

from mkdocs.structure.files import File

ROOT = pathlib.Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
CONTENT = ["*.md", "docs/**/*.md", "docs/pictures/*", "apps/simulator/page/icon.svg"]
LESSONS = "lessons/index.html"
LESSON_FRAGMENT = re.compile(r"`(#(?:learn|raft|zab|paxos|multipaxos)/[^`]+)`")  # becomes a link to LESSONS
LINK = re.compile(r"\[([^\]]+)\]\(([^)#\s]*)(#[^)\s]*)?\)")
FENCE = re.compile(r"(^```.*?^```)", re.S | re.M)


def on_config(config):
    config.mdx_configs["toc"]["slugify"] = lambda heading, _: re.sub(r"[^\w -]", "", html.unescape(heading).lower()).replace(" ", "-")  # as GitHub
    config.nav = []
    for section in (DOCS / "README.md").read_text().split("\n## ")[1:]:
        pages = [{title: entry_of((DOCS / target).resolve())} for title, target, _ in LINK.findall(section)]
        config.nav.append({section.partition("\n")[0]: pages})


def entry_of(path):
    return [entry_of(page) for page in sorted(path.glob("*.md"))] if path.is_dir() else str(path.relative_to(ROOT))


def on_files(files, config):
    for file in [file for file in files if file.src_dir == config.docs_dir]:
        files.remove(file)
    sources = {str(path.relative_to(ROOT)): path for pattern in CONTENT for path in ROOT.glob(pattern)}
    for name, path in {**sources, LESSONS: ROOT / "build/web/index.html"}.items():
        files.append(File.generated(config, name, abs_src_path=str(path)))


def on_page_markdown(markdown, page, files, **_):
    folder = posixpath.dirname(page.file.src_uri)

    def on_site(link):
        text, target, _ = link.groups("")
        is_source = target and "://" not in target and not files.get_file_from_path(posixpath.normpath(posixpath.join(folder, target)))
        return text if is_source else link[0]  # tools/check_documents.py checks that it exists

    def to_lesson(fragment):
        return f'<a href="{posixpath.relpath(LESSONS, folder)}{html.escape(fragment[1])}">{fragment[0]}</a>'

    return "".join(part if part.startswith("```") else LESSON_FRAGMENT.sub(to_lesson, LINK.sub(on_site, part))
                   for part in FENCE.split(markdown))
