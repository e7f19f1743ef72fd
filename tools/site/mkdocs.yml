# The website. `./dev site` builds it; hooks.py chooses its pages, and takes the navigation from docs/README.md.
site_name: Quorate
docs_dir: ../../docs
site_dir: ../../build/site
use_directory_urls: false
strict: true
hooks: [hooks.py]
validation:
  nav: {omitted_files: ignore}
  links: {anchors: warn, unrecognized_links: warn, absolute_links: warn}
theme:
  name: material
  font: false # no request to a third party
  logo: apps/simulator/page/icon.svg
  favicon: apps/simulator/page/icon.svg
  features: [navigation.tabs, navigation.top, search.highlight, content.code.copy]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default, primary: white}
    - {media: "(prefers-color-scheme: dark)", scheme: slate, primary: black}
markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  # Lists as on GitHub, for which the documents are written.
  - mdx_breakless_lists
  - mdx_truly_sane_lists
  - toc: {permalink: true}
