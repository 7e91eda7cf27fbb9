# Zensical's configuration. pages.py appends the navigation, which it takes from docs/README.md.
site_name: Hone
site_description: Hone decides which synthetic data your model should train on next.
docs_dir: pages
use_directory_urls: false # docs/team.md, as messages cite it, becomes docs/team.html

validation:
  invalid_links: true
  invalid_link_anchors: true

plugins:
  - offline
  - search:
      separator: '[\s\-,;:!=\[\](){}\\"`/]+|\.(?!\d)' # no underscore, so that a key such as quota_by is one word

extra_css: [assets/hone.css]
extra:
  polyfills: [{path: assets/iframe-worker.js}]

theme:
  font: false # the system's fonts
  logo: assets/logo.svg
  favicon: assets/logo.svg
  features: [content.code.copy, navigation.footer, navigation.path, search.highlight, toc.follow]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: {icon: lucide/sun, name: Switch to the dark theme}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: {icon: lucide/moon, name: Switch to the light theme}

# Only the syntax that GitHub renders too. The default extensions would take a {placeholder} for an HTML attribute.
markdown_extensions:
  - tables
  - sane_lists
  - pymdownx.escapeall
  - pymdownx.highlight
  - pymdownx.superfences:
      custom_fences: [{name: mermaid, class: mermaid}]
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}} # GitHub's anchors
