// Package results saves what a tilted campaign has found, for hone make and hone run.
//
// A campaign's files are in hone-results/CAMPAIGN. They are in a subfolder because hone run treats a new YAML file in
// the project's own folder as an edit.
//
// # Failures
//
// An existing space file is never replaced, since the user may have edited it.
package results
