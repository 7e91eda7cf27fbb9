// Package erased recognises the examples that a server has erased, so that no import revives them (C35). It compares
// bytes, so names and labels do not matter, and an edited image is another example. A copy that Hone has reduced or
// converted counts as its original.
package erased
