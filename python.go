package hone

import "embed"

// Python is the source of the Python package, at python/src/hone. It has no dependencies, so it can be copied into a
// starter project. The pattern for the private subpackages excludes __pycache__.
//
//go:embed python/src/hone/*.py python/src/hone/_[a-z]*/*.py python/src/hone/py.typed
var Python embed.FS

// Examples are the projects that hone init writes, at examples/NAME. The default is examples/starter.
//
//go:embed examples/*/*.py examples/*/*.md examples/*/requirements.txt examples/*/*.yaml examples/python/*.csv examples/text/*.csv
var Examples embed.FS

// Tagger is the code that hone tag runs on top of Python, at python/src/hone/tag. It needs numpy and other packages,
// so a starter project does not include it.
//
//go:embed python/src/hone/tag/*.py python/src/hone/tag/*.html
var Tagger embed.FS
