// Package accept implements `bench accept`, which runs the whole demo on fresh seeds and checks the acceptance
// criteria. SIMULATIONS.md in the parent directory has the figures.
package accept
