package humanize

import "strconv"

// Versioned returns NAME@VERSION, which names a version of a space, policy or dataset. Commands and the API parse this
// format.
func Versioned(name string, version int) string { return name + "@" + strconv.Itoa(version) }
