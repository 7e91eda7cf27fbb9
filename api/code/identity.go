package code

import (
	"crypto/sha256"
	"fmt"
	"regexp"
)

// identity matches the name of a generator that ends with the digest of its manifest, and perhaps a version.
var identity = regexp.MustCompile(`^([^@]+)\.[0-9a-f]{24}(@|$)`)

// IsIdentity reports whether a generator's name identifies its files.
func IsIdentity(generator string) bool { return identity.MatchString(generator) }

// shorten leaves room for the digest, because a name has at most 63 bytes.
func shorten(name string) string { return fmt.Sprintf("%.38s", name) }

// IsNamed reports whether a generator has a name, or is an identity of that name.
func IsNamed(generator, name string) bool {
	match := identity.FindStringSubmatch(generator)
	return generator == name || (match != nil && match[1] == shorten(name))
}

// Identity returns the name under which workers offer a project's generator. It covers the space, so that code is
// never shared between spaces.
func (m *Manifest) Identity(space, name string) string {
	sum := sha256.New()
	fmt.Fprintf(sum, "%q %q %q %q %q\n", space, m.Command, m.Edits, m.Install, m.Variables)
	for _, f := range m.Files {
		fmt.Fprintf(sum, "%q %d %s\n", f.Path, f.Bytes, f.Digest)
	}
	return fmt.Sprintf("%s.%.12x", shorten(name), sum.Sum(nil))
}

// Identifies reports whether a generator's name is the manifest's identity in a space.
func (m *Manifest) Identifies(space, generator string) bool {
	match := identity.FindStringSubmatch(generator)
	return match != nil && m.Identity(space, match[1]) == generator
}
