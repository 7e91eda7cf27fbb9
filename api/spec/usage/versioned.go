package usage

import (
	"strconv"
	"strings"
)

// ParseVersioned splits NAME[@VERSION]; 0 is the latest version.
func ParseVersioned(s string) (name string, version int, err error) {
	name, text, ok := strings.Cut(s, "@")
	if !ok {
		return name, 0, nil
	}
	version, err = strconv.Atoi(text)
	if err != nil || version < 1 || name == "" {
		return "", 0, Errorf("%q is not NAME or NAME@VERSION, where VERSION is at least 1", s)
	}
	return name, version, nil
}
