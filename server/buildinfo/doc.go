// Package buildinfo identifies this binary: its release, commit and toolchain.
package buildinfo
