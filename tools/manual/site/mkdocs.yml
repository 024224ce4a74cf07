# Run tools/site. The navigation comes from docs/README.md and docs/zh-CN/README.md.
site_name: oneid
docs_dir: ../../../docs
site_dir: ../../../build/site
use_directory_urls: false
theme:
  name: material
  custom_dir: theme
  font: false
  logo: icon.svg
  favicon: icon.svg
extra_css: [assets/manual.css]
plugins: []  # the theme has its own search: see docs/internals/site.md
hooks: [hooks.py]
