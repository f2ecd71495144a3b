# scripts/make-site adds the folders and the navigation.
site_name: Dongting
use_directory_urls: false
theme:
  name: material
  font: false # It would be fetched from the network.
  features: [navigation.tabs, navigation.indexes, search.highlight]
plugins:
  - search:
      separator: '[\s=,()]+' # Flags and settings keep their hyphens.
markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - pymdownx.escapeall
  - sane_lists
  - toc: {permalink: true}
