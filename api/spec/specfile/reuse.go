package specfile

import "github.com/goccy/go-yaml"

// ReuseLabel returns the key reuse of a valid campaign document, or "". Only the document stores that key.
func ReuseLabel(document string) string {
	var keys struct{ Reuse string }
	_ = yaml.Unmarshal([]byte(document), &keys) // without a label, nothing is reused
	return keys.Reuse
}
