package spec

import (
	"bytes"
	"cmp"
	"path/filepath"
	"slices"
	"strings"

	"hone/internal/invalid"
)

// Commands, campaigns and projects refer to a policy in three ways: FILE, NAME or NAME@VERSION. A server reads no files,
// so a client stores a file's policy, and replaces the reference, before it sends a campaign's document.

// builtInPolicies are the documents of the policies that campaigns may name without submitting them.
var builtInPolicies = map[string]string{
	"hone":    "# Built in: follows sample scores and failures. Every key has its default.\nname: hone\n",
	"reward":  "# Built in.\nname: reward\nobjective: reward\n",
	"tail":    "# Built in.\nname: tail\nobjective: tail\n",
	"uniform": "# Built in: samples all levels equally, whatever the evidence.\nname: uniform\nstrategy: uniform\n",
}

// BuiltInPolicy returns the document of a built-in policy, or "" if the name is not that of one.
func BuiltInPolicy(name string) string { return builtInPolicies[name] }

// IsPolicyFile reports whether a reference has the form of a file: a path with a directory, or a document's extension.
func IsPolicyFile(reference string) bool {
	return strings.ContainsRune(reference, filepath.Separator) ||
		slices.Contains([]string{".yaml", ".yml", ".json"}, filepath.Ext(reference))
}

// PolicyReference returns the key policy of a campaign's document as it is written, or the default policy's name.
func PolicyReference(campaign []byte) string {
	root, err := parse(campaign)
	if err != nil || child(root, "policy") == nil {
		return defaultPolicy
	}
	return cmp.Or(child(root, "policy").text, defaultPolicy)
}

// WithPolicyReference returns a campaign's document with another value of its key policy. It keeps every other byte, so
// the positions in later errors stay true.
func WithPolicyReference(campaign []byte, reference string) ([]byte, error) {
	e, err := newEditor(campaign)
	if err != nil {
		return nil, err
	}

	if value := child(e.root, "policy"); value != nil {
		from := e.offset(value)
		before, after, found := bytes.Cut(campaign[from:], []byte(value.text))
		edited := slices.Concat(campaign[:from], before, []byte(reference), after)
		if found && PolicyReference(edited) == reference {
			return edited, nil
		}
	}
	return nil, invalid.Errorf("policy", "the value cannot be replaced automatically").
		WithRemedy("write it on one line, without escapes")
}
