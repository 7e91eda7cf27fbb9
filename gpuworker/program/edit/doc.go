// Package edit gives each call of a generator its own configuration: it sets keys of YAML, JSON, TOML and INI files, and
// expressions of Python files. Package isolation shows the edited files to the call.
//
//   - edit.go: the key edit of hone.yaml, and the new content of its files
//   - value.go: placeholders, types, and the literals of each language
//   - literal.go: finding a value within brackets, for JSON, TOML and Python
//   - python.go, python_module.go, toml.go, ini.go, yaml.go: finding a key
//   - listing.go: all keys of a file, from which a project is drafted
//
// Apart from the edited values, a file keeps its bytes. A YAML file keeps its scalars, order and anchors.
//
// # Failure modes
//
// [Load] tries every edit, so a missing file or key fails before the first call. A value that a language cannot hold
// as text fails its call. The user's files are never written.
package edit
