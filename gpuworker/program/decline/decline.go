// Package decline recognises samples that a working generator has chosen not to make, as after a language model's
// refusal. Such an attempt is retried like a failed one, but does not suggest that the generator is broken.
package decline

import "strings"

// Prefix begins the error of a declined sample. It is part of the program protocol, and is text so that workers and
// servers of any release pass it on.
const Prefix = "Declined:"

// Is reports whether a sample's error says that the generator has declined it.
func Is(err error) bool { return strings.HasPrefix(err.Error(), Prefix) }
