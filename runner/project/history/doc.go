// Package history lets a repeated hone run resume. It maps each version of a project's files to a name on the server.
//
// A run whose sources match an entry continues that entry's campaigns. A run with other sources gets a new name (NAME-2,
// NAME-3, ...), so that no campaign mixes two versions of the code. The history has no results: those are on the server.
//
// An entry also has the experiment's terms. A shared server keeps a copy, from which a clone resumes (shared.go).
package history
