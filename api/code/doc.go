// Package code describes a project's generator by its command and its files. Only the fields of its requests and
// responses, which methods of api.Client use, are a public API.
//
// A run stores a [Manifest] on the server, whose digest becomes part of the generator's name. A worker offers that name
// only while a [Watch] finds the same files: in its own folder, or in one into which it has fetched them (C44). So the
// scheduler needs to know nothing of code.
package code
