package code

import "regexp"

// identity matches the name of a generator that ends with the digest of its manifest, and perhaps a version.
var identity = regexp.MustCompile(`^([^@]+)\.[0-9a-f]{24}(@|$)`)

// IsIdentity reports whether a generator's name identifies its files.
func IsIdentity(generator string) bool { return identity.MatchString(generator) }
