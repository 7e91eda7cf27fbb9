// Package spacediff compares two spaces: their levels, shares and constraints, and the shares of the slices that
// campaigns track. `hone space diff` and `hone space drift` use it.
package spacediff
