//go:build !linux

package lake

// readDirect returns nil: only Linux has a faster way than os.Root to open a file without following links.
func readDirect(string, int64, int64) []byte { return nil }
