// Package flags declares the common kinds of command-line flags. The parameters are in the order of the standard
// package flag. A flag that has an alias, an environment variable or an action is written as a literal instead.
// [Client] reads --server, for the commands of both hone and honeworker.
package flags
